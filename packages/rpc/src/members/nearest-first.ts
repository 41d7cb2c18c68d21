/**
 * Regions whose round-trip times differ by at most this much are equally near. Otherwise noise would move traffic
 * between them.
 */
const MARGIN_MS = 10;

/** Equally near regions are sorted by name. A region that has never responded comes last. */
export function nearestFirst(
  regions: readonly string[],
  roundTripMs: (region: string) => number | undefined,
): string[] {
  const left = regions.toSorted().map((name) => ({ name, ms: roundTripMs(name) ?? Number.POSITIVE_INFINITY }));
  return regions.flatMap(() => {
    const shortestMs = Math.min(...left.map(({ ms }) => ms));
    const next = left.findIndex(({ ms }) => ms <= shortestMs + MARGIN_MS);
    return left.splice(next, 1).map(({ name }) => name);
  });
}
