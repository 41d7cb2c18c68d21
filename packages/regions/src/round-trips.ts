// How far away the other regions are, as the member exchange measures it about once a second.

/** The shortest of so many counts, since a busy moment only ever adds time. */
const SAMPLES = 10;
/** Regions whose times differ by less are equally near. Otherwise noise would move traffic between them. */
const MARGIN_MS = 10;

export class RoundTrips {
  readonly #samples = new Map<string, readonly number[]>();

  record(region: string, ms: number): void {
    this.#samples.set(region, [...(this.#samples.get(region) ?? []), ms].slice(-SAMPLES));
  }

  /** Equally near ones are in the order of their names. One that never answered comes last. */
  nearestFirst(regions: readonly string[]): string[] {
    const left = regions.toSorted().map((name) => ({ name, ms: Math.min(...(this.#samples.get(name) ?? [])) }));
    return regions.flatMap(() => {
      const shortestMs = Math.min(...left.map(({ ms }) => ms));
      const next = left.findIndex(({ ms }) => ms <= shortestMs + MARGIN_MS);
      return left.splice(next, 1).map(({ name }) => name);
    });
  }
}
