// Round-trip times to other regions, which member gossip measures about once a second.

/** A region's round-trip time is the minimum of this many recent samples, since load only ever adds time. */
const SAMPLES = 10;
/**
 * Regions whose round-trip times differ by at most this much are equally near. Otherwise noise would move traffic
 * between them.
 */
const MARGIN_MS = 10;

export class RoundTrips {
  readonly #samples = new Map<string, readonly number[]>();

  record(region: string, ms: number): void {
    this.#samples.set(region, [...(this.#samples.get(region) ?? []), ms].slice(-SAMPLES));
  }

  /** Equally near regions are sorted by name. A region that has never responded comes last. */
  nearestFirst(regions: readonly string[]): string[] {
    const left = regions.toSorted().map((name) => ({ name, ms: Math.min(...(this.#samples.get(name) ?? [])) }));
    return regions.flatMap(() => {
      const shortestMs = Math.min(...left.map(({ ms }) => ms));
      const next = left.findIndex(({ ms }) => ms <= shortestMs + MARGIN_MS);
      return left.splice(next, 1).map(({ name }) => name);
    });
  }
}
