// A registration that moves counts between regions is one change. If only some regions rolled back, the job would have
// neither its old total nor its new one. So a rollback in any region restores the earlier counts in all regions.
import { regionsOf, registeredCounts } from "@steppe/model";
import { groupNameIn, groupOf, type JobView, type StateView } from "@steppe/state";
import type { Counts } from "../regional-jobs/counts.ts";
import { isRolledBack } from "../regional-jobs/differences.ts";
import { storedRegistrations } from "../regional-jobs/registrations.ts";
import type { FederationView } from "../view/view.ts";

/**
 * Each region's counts from before a registration that moved counts between regions and was then rolled back. Uses the
 * local region's group names.
 */
export function countsBeforeMove(state: StateView, view: FederationView, entry: JobView): Map<string, Counts> {
  const { key, job } = entry;
  const reports = [...view.peers.values()].flatMap((peer) => peer.job(key)?.report ?? []);
  const target = isRolledBack(state, entry)
    ? job.Rollout
    : reports.find((it) => it.Rollout === entry.rollout && it.RolledBackTo > 0)?.RolledBackTo;
  const stored = target === undefined ? [] : storedRegistrations(state, key);
  const [earlier, newest] = [target, entry.rollout].map((number) => stored.find(({ Rollout }) => Rollout === number));
  if (earlier === undefined || newest === undefined) return new Map();

  const registered = (of: typeof newest, region: string, TaskGroup: string) =>
    registeredCounts(of, region).get(groupNameIn(of.Job, { Job: job, TaskGroup }));
  const changeIn = (region: string, group: string) => {
    const { Count = 0, Since } = registered(newest, region, group) ?? {};
    return Since !== undefined && Since <= earlier.Rollout
      ? 0
      : Math.sign(Count - (registered(earlier, region, group)?.Count ?? 0));
  };
  const regions = regionsOf(newest.Job);
  const moved = job.TaskGroups.filter(({ Name }) =>
    [-1, 1].every((sign) => regions.some((it) => changeIn(it, Name) === sign)),
  );
  const countsIn = (region: string): Counts => {
    const counts = moved.map(({ Name }) => [Name, registered(earlier, region, Name)?.Count] as const);
    return new Map(
      counts.flatMap(([name, count]) => (count === undefined || changeIn(region, name) === 0 ? [] : [[name, count]])),
    );
  };
  return new Map(regions.map((region) => [region, countsIn(region)]));
}

/**
 * The local group counts that must still be set back, because a registration that moved counts between regions was
 * rolled back. None if the job was scaled, stopped or reverted here since the registration.
 */
export function countsToRestore(state: StateView, view: FederationView, entry: JobView): Counts {
  const { job, rolloutVersion } = entry;
  const counts = job.Version === rolloutVersion ? countsBeforeMove(state, view, entry).get(job.Region) : undefined;
  return new Map([...(counts ?? [])].filter(([name, count]) => groupOf(job, name)?.Count !== count));
}
