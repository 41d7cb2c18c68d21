import { specChanged } from "@steppe/model";
import type { Job, OwedCopies } from "@steppe/proto";
import { COUNTS_RESTORED, hasRestoredCounts, type JobView, type StateView } from "@steppe/state";

/** Whether a write for all regions stops the job: it is a global stop, or the registration of a job with `Stop`. */
export function stopsEverywhere(write: OwedCopies | undefined): boolean {
  return write?.Job?.Stop ?? true;
}

/**
 * Whether this region has gone back from the multiregion job's newest registration to an earlier version, by an
 * operator's revert or by `auto_revert`.
 */
export function isReverted(entry: JobView): boolean {
  return localChange(entry) === "reverted or changed";
}

/** Whether `auto_revert`, rather than an operator, has reverted the newest registration in this region. */
export function isRolledBack(view: StateView, entry: JobView): boolean {
  return isReverted(entry) && revertedRollouts(view, entry).length === 0;
}

/**
 * The registrations, by their `Rollout` number, that an operator has reverted here since the newest one arrived. A
 * rollback by `auto_revert` does not count, because its cause may lie in this region.
 */
export function revertedRollouts({ registrations }: StateView, entry: JobView): number[] {
  if (!isReverted(entry)) return [];
  const later = entry.versions.flatMap(({ Version, Rollout }) => (Version > entry.rolloutVersion ? Rollout : []));
  const left = later.filter((it) => it !== entry.job.Rollout && it !== entry.rollout);
  return registrations.get(entry.key)?.GivenUpAs === "failed" ? left : [entry.rollout, ...left];
}

/**
 * The `Rollout` number of the registration that this region replicates to other regions: the newest, or the one that it
 * has reverted to. After a stop in all regions it is 0, even if a revert has started the job here again.
 */
export function rolloutInForce({ registrations }: StateView, entry: JobView): number {
  const newest = registrations.get(entry.key)?.Write;
  if (newest !== undefined && newest.Job === undefined) return 0;
  return (isReverted(entry) && entry.job.Rollout) || entry.rollout;
}

/**
 * How this region's job was changed by writes that reached no other region. The job's status shows these differences,
 * and replication never undoes them.
 */
export function localDifferences(view: StateView, entry: JobView): string[] {
  // Unlike the last message below, this one omits "in this region alone": other regions may have rolled back too.
  if (isRolledBack(view, entry)) return ["was rolled back after a failed deployment"];
  if (hasRestoredCounts(entry, entry.job)) return [COUNTS_RESTORED];
  if (entry.job.Stop)
    return stopsEverywhere(view.registrations.get(entry.key)?.Write) ? [] : ["was stopped in this region alone"];
  const change = localChange(entry);
  return change === undefined ? [] : [`was ${change} in this region alone`];
}

function localChange(entry: JobView): "scaled" | "changed" | "reverted or changed" | undefined {
  const { job, rolloutVersion } = entry;
  if (entry.rollout === 0 || job.Version === rolloutVersion || job.Stop) return undefined;
  const version = entry.version(rolloutVersion);
  // A region that was stopped when the job was registered does not differ once it has started the job.
  const registered = version && { ...version, Stop: false };
  // Many later versions, such as an autoscaler's, have pushed the registered version out of the history.
  if (registered === undefined) {
    if (job.Rollout === 0) return "changed";
    return job.Rollout === entry.rollout ? "scaled" : "reverted or changed";
  }
  if (!specChanged(registered, job)) return undefined;
  const uncounted = (it: Job) => ({ ...it, TaskGroups: it.TaskGroups.map((group) => ({ ...group, Count: 0 })) });
  return specChanged(uncounted(registered), uncounted(job)) ? "reverted or changed" : "scaled";
}
