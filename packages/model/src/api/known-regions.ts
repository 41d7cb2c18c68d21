// Which regions belong to the federation, reachable or not. Every server publishes its view in its member tag `regions`.
import type { Member } from "@steppe/proto";

/**
 * How often each region was added or removed: odd means known, even means removed. Views merge by taking the larger
 * count, so servers agree without clocks, and one that missed a removal does not bring the region back.
 */
export type RegionVersions = ReadonlyMap<string, number>;

export function isKnownVersion(version: number = 0): boolean {
  return version % 2 === 1;
}

/** `eu=1&old=2&us=1`. */
export function formatRegionVersions(versions: RegionVersions): string {
  const tag = new URLSearchParams();
  for (const [region, version] of versions) tag.set(region, String(version));
  tag.sort();
  return tag.toString();
}

export function parseRegionVersions(tag: string = ""): RegionVersions {
  const pairs = [...new URLSearchParams(tag)].filter(([region, version]) => region !== "" && /^\d{1,9}$/.test(version));
  return new Map(pairs.map(([region, version]) => [region, Number(version)]));
}

/** The sorted regions known to the server that gave this list, which begins with its own record. */
export function knownRegions(members: readonly Pick<Member, "Tags">[]): string[] {
  return [...parseRegionVersions(members[0]?.Tags.regions)].flatMap(([region, version]) =>
    isKnownVersion(version) ? region : [],
  );
}
