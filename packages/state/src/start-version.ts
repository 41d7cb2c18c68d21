// Which version of a multiregion job a region starts. The scheduler, the job's plan, the region's reports and the job's
// status all ask here, so they agree while the newest version is not the one that runs.
import { hasDeployments, isRegionalJob, own, regionsOf } from "@steppe/model";
import type { Deployment, Job, TaskGroup } from "@steppe/proto";
import { logSupports } from "./log-version.ts";
import { provedVersions, provesVersion } from "./proof.ts";
import { groupNameIn } from "./renamed-groups.ts";
import { groupOf } from "./tables/allocations.ts";
import type { JobView, StateView } from "./view.ts";
import { failsOver } from "./wanted-count.ts";

export interface StartVersion {
  readonly version: Job;
  /** The task group in that version, which may have another name there. */
  readonly group: TaskGroup;
}

type View = Pick<StateView, "logVersion" | "deployments">;

/** Whether the rules "Proved" and "Make before break" apply to the job. Other jobs are updated as in Nomad. */
export function spansRegions(view: Pick<StateView, "logVersion">, job: Job): boolean {
  const isMultiregion = isRegionalJob(job) && regionsOf(job).length > 1 && hasDeployments(job.Type);
  return (isMultiregion && logSupports(view.logVersion, "startVersions")) || failsOver(view, job);
}

/** Whether the job can have extra instances here. A system job has no count to move. */
export function movesCounts(view: Pick<StateView, "logVersion">, job: Job): boolean {
  return job.Type === "service" && spansRegions(view, job);
}

/**
 * The version that this region would start now for a missing instance of the group:
 *
 * 1. the newest, once it is proved and the region has accepted it;
 * 2. otherwise the last good one or, for a group that was added since, the last one that another region has proved;
 * 3. the newest, if there is no other.
 *
 * Undefined for an added group without such a version. Only a running deployment tries the newest version earlier.
 */
export function startVersionOf(view: View, entry: JobView, group: TaskGroup): StartVersion | undefined {
  const { job } = entry;
  const isInDoubt = spansRegions(view, job) && !!group.Update?.MaxParallel && !isAccepted(view, entry, group);
  const lastGood = isInDoubt ? lastGoodVersion(entry) : undefined;
  if (lastGood === undefined) return { version: job, group };
  const later = provedVersions(entry).filter((it) => it.Version > lastGood.Version && mayReturnTo(entry, it));
  for (const version of [lastGood, ...later.reverse()]) {
    const earlier = groupOf(version, groupNameIn(version, { Job: job, TaskGroup: group.Name }));
    if (earlier !== undefined) return { version, group: earlier };
  }
  return undefined;
}

/** The latest deployment of the job's newest version. */
export function currentDeployment({ deployments }: View, job: Job): Deployment | undefined {
  const latest = deployments.latest(job.Namespace, job.ID)?.deployment;
  return latest?.JobVersion === job.Version && latest.JobCreateIndex === job.CreateIndex ? latest : undefined;
}

/** Whether the deployment has found no node for the group. Otherwise only a placement starts the progress deadline. */
export function hasFoundNoNode(deployment: Deployment | undefined, { Name }: TaskGroup): boolean {
  const group = own(deployment?.TaskGroups, Name);
  return group?.PlacedAllocs === 0 && group.RequireProgressBy > 0;
}

function isAccepted(view: View, { job }: JobView, { Name }: TaskGroup): boolean {
  const deployment = currentDeployment(view, job);
  if (deployment === undefined) return job.Stable;
  if (!job.Proved && !job.Stable) return provesVersion(deployment, job);
  if (deployment.Status !== "running") return !["pending", "paused", "failed"].includes(deployment.Status);
  const { PlacedAllocs = 0, DesiredCanaries = 0, Promoted = false } = own(deployment.TaskGroups, Name) ?? {};
  return PlacedAllocs > 0 && (Promoted || DesiredCanaries === 0);
}

/** Prefers a proved version that this region has run well: one that was proved elsewhere may have failed here. */
export function lastGoodVersion(entry: JobView): Job | undefined {
  const { versions } = entry;
  const promoted = [...entry.allocations].filter(({ isCanary }) => !isCanary);
  const allocationsOf = ({ Version }: Job) => promoted.filter(({ Job }) => Job.Version === Version);
  const ranWell = (version: Job) => {
    const verdicts = allocationsOf(version).map(({ isHealthy }) => isHealthy);
    return verdicts.includes(true) && !verdicts.includes(false);
  };
  const isCandidate = (it: Job) => mayReturnTo(entry, it);
  const proved = provedVersions(entry).filter(isCandidate);
  // An update can overtake a first deployment, and a version without deployments is never proved.
  const stillRuns = (version: Job) =>
    allocationsOf(version).some(
      (it) => !it.terminal && it.ClientStatus === "running" && (it.isHealthy ?? it.DeploymentID === ""),
    );
  return (
    proved.findLast((it) => it.Stable || ranWell(it)) ?? proved.at(-1) ?? versions.filter(isCandidate).find(stillRuns)
  );
}

/** Whether the version is an earlier one whose registration was not reverted. */
function mayReturnTo({ job, versions }: JobView, version: Job): boolean {
  const reverts = (it: Job) => it.Version > version.Version && it.Rollout > 0 && it.Rollout < version.Rollout;
  return version !== job && !versions.some(reverts);
}
