// A version of a multiregion job is "proved" once its instances have been healthy in some region.
//
// Proof is stored apart from stability. A version is stable only when all regions have finished, and `fail_all` must be
// able to roll back a region that has already proved it. Scaling, a revert and a local stop keep a proof. A global stop
// clears it, because the job may have been stopped for a migration, after which the old code must not start again. A
// job without deployments has no proved version.
import type { Deployment, DeploymentState, Job } from "@steppe/proto";
import { groupOf } from "./tables/allocations.ts";
import type { JobView } from "./view.ts";

const COMPLETE: readonly string[] = ["blocked", "unblocking", "successful"];

/**
 * The job's proved versions, oldest first. A global stop clears all proofs. In log versions that do not store `Proved`,
 * only the stable versions since the last stop count.
 */
export function provedVersions({ versions }: Pick<JobView, "versions">): Job[] {
  const stoppedAt = versions.findLastIndex(({ Stop }) => Stop);
  return versions.filter((it, at) => !it.Stop && (it.Proved || (it.Stable && at > stoppedAt)));
}

/**
 * Whether the deployment rolls out the job's newest multiregion registration. A scaling or a local start of an unproved
 * version has a multiregion deployment of its own.
 */
export function deploysRegistration({ job, rolloutVersion }: JobView, deployment: Deployment): boolean {
  const { JobCreateIndex, JobVersion, IsMultiregion } = deployment;
  const isOfVersion = JobVersion === rolloutVersion || (JobVersion > rolloutVersion && IsMultiregion);
  return JobCreateIndex === job.CreateIndex && isOfVersion;
}

/**
 * Whether the deployment completed with healthy instances. Completion alone is not enough: a deployment also completes
 * when a drain or a handover leaves it nothing to run.
 */
export function provesVersion({ Status, TaskGroups }: Deployment, version: Job): boolean {
  const groups = Object.entries(TaskGroups);
  // A standby region (all counts 0) may have taken over only some groups, so none of its groups counts as unused.
  const isStandby = version.TaskGroups.every(({ Count }) => Count === 0);
  const isUnused = (name: string) => !isStandby && groupOf(version, name)?.Count === 0;
  const tried = groups.filter(([name, { PlacedAllocs }]) => PlacedAllocs > 0 || !isUnused(name));
  // The deployment of a batch job has no groups.
  const isHealthy = groups.length === 0 || (tried.length > 0 && tried.every(([, it]) => hasBeenHealthy(it)));
  return isHealthy && COMPLETE.includes(Status);
}

/** A canary proves nothing until it is promoted, even if a drain ends its deployment first. */
function hasBeenHealthy({ HealthyAllocs, PlacedCanaries, Promoted }: DeploymentState): boolean {
  return HealthyAllocs > 0 && (Promoted || PlacedCanaries.length === 0);
}
