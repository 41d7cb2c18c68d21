// The merge rule of replicated variables. Pure. The newest version wins, and the peers of all versions are united, so
// regions that have seen the same versions agree, whatever the order and however often each arrived.
import type { VariablePeer, VariableVersion } from "@steppe/proto";

/** The version for a new write. It is always newer than `held`, even if `held` came from a clock that is ahead. */
export function nextVersion(held: VariableVersion | undefined, write: Omit<VariableVersion, "Peers">): VariableVersion {
  const Time = Math.max(write.Time, (held?.Time ?? 0) + 1);
  return mergeVersions(held, { ...write, Time, Peers: write.Regions.map((Region) => ({ Region, Named: Time })) });
}

/** Returns the newer version with the peers of both: a region named only by the loser must learn of the winner. */
export function mergeVersions(held: VariableVersion | undefined, arrived: VariableVersion): VariableVersion {
  const names = new Set([...(held?.Peers ?? []), ...arrived.Peers].map(({ Region }) => Region));
  const peerOf = (Region: string): VariablePeer => {
    return { Region, Named: Math.max(namedAt(held, Region), namedAt(arrived, Region)) };
  };
  return { ...(held === undefined || isNewer(arrived, held) ? arrived : held), Peers: [...names].sort().map(peerOf) };
}

export function isNewer(version: VariableVersion, than: VariableVersion | undefined): boolean {
  return than === undefined || version.Time > than.Time || (version.Time === than.Time && version.ID > than.ID);
}

/** Whether merging the version would change the one that is held. */
export function addsTo(version: VariableVersion, held: VariableVersion | undefined): boolean {
  return isNewer(version, held) || version.Peers.some(({ Region, Named }) => Named > namedAt(held, Region));
}

/** When a write last listed `region` among the variable's regions, as far as `version` records; otherwise 0. */
export function namedAt(version: VariableVersion | undefined, region: string): number {
  return version?.Peers.find(({ Region }) => Region === region)?.Named ?? 0;
}

/** Whether the version's items are replicated to the region. A version that names only one region is local to it. */
export function replicatesTo({ Regions }: VariableVersion, region: string): boolean {
  return Regions.length > 1 && Regions.includes(region);
}
