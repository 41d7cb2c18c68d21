import { specChanged } from "@steppe/model";
import type { Job } from "@steppe/proto";
import type { JobView, StateView } from "@steppe/state";

/** Whether this region has gone back from the newest registration to an earlier version, by a revert or a rollback. */
export function isReverted(entry: JobView): boolean {
  return localChange(entry) === "reverted or changed";
}

/** Whether `auto_revert` did that. It is known until garbage collection removes the failed deployment. */
export function isRolledBack({ deployments }: StateView, entry: JobView): boolean {
  const all = isReverted(entry) ? deployments.ofJob(entry.job.Namespace, entry.job.ID)?.entries : undefined;
  return [...(all ?? [])].some(
    ({ deployment: { JobVersion, Status, TaskGroups } }) =>
      JobVersion === entry.rolloutVersion &&
      Status === "failed" &&
      Object.values(TaskGroups).some((it) => it.AutoRevert),
  );
}

/** How this region's job was changed by writes that reached no other region. These are shown, and never undone. */
export function localDifferences(view: StateView, entry: JobView): string[] {
  const change = localChange(entry);
  const isGlobalStop = change === "stopped" && view.registrations.get(entry.key)?.Write?.Job === undefined;
  return change === undefined || isGlobalStop ? [] : [`was ${change} in this region alone`];
}

function localChange(entry: JobView): "stopped" | "scaled" | "changed" | "reverted or changed" | undefined {
  const { job, rolloutVersion } = entry;
  if (entry.rollout === 0 || job.Version === rolloutVersion) return undefined;
  if (job.Stop) return "stopped";
  const registered = entry.version(rolloutVersion);
  // Many changes, such as an autoscaler's, have pushed it out of the history.
  if (registered === undefined) {
    if (job.Rollout === 0) return "changed";
    return job.Rollout === entry.rollout ? "scaled" : "reverted or changed";
  }
  if (!specChanged(registered, job)) return undefined;
  const uncounted = (it: Job) => ({ ...it, TaskGroups: it.TaskGroups.map((group) => ({ ...group, Count: 0 })) });
  return specChanged(uncounted(registered), uncounted(job)) ? "reverted or changed" : "scaled";
}
