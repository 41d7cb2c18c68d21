import type { Deployment } from "@steppe/proto";
import { isOpen, type JobKey, type JobView, type StateView } from "@steppe/state";
import type { Progress } from "./progress.ts";

type View = Pick<StateView, "jobs" | "deployments" | "evaluations">;

/** How far this region is with the job's last registration in several regions. */
export function rolloutStatus(view: View, key: JobKey): Progress {
  const entry = view.jobs.byKey.get(key);
  if (entry === undefined) return { Rollout: 0, Status: "none", Idle: true };
  const { job, rollout: Rollout, rolloutVersion } = entry;
  const deployments = [...(view.deployments.ofJob(job.Namespace, job.ID)?.entries ?? [])];
  const own = deployments.findLast(
    ({ deployment: it }) => it.JobVersion === rolloutVersion && it.JobCreateIndex === job.CreateIndex,
  );
  if (own !== undefined) return { Rollout, Status: own.deployment.Status, Idle: isIdle(own.deployment) };
  const open = [...(view.evaluations.ofJob(job.Namespace, job.ID)?.ids ?? [])].some((id) => {
    const evaluation = view.evaluations.get(id);
    return evaluation !== undefined && evaluation.Status === "pending" && isOpen(evaluation);
  });
  const isCurrent = job.Version === rolloutVersion;
  if (open && isCurrent) return { Rollout, Status: "initializing", Idle: false };
  return { Rollout, Status: "none", Idle: !isCurrent || entry.liveAllocations === 0 };
}

/** Whether it runs nothing, as in a standby or a drained region. That of a batch job has no groups to tell by. */
export function isIdle({ TaskGroups }: Deployment): boolean {
  const groups = Object.values(TaskGroups);
  return groups.length > 0 && groups.every(({ DesiredTotal }) => DesiredTotal === 0);
}

/** How a batch job has ended here; undefined while anything of it runs or is still to come, and for other jobs. */
export function batchOutcome(
  view: View,
  { job, allocations, liveAllocations }: JobView,
): "complete" | "failed" | undefined {
  if ((job.Type !== "batch" && job.Type !== "sysbatch") || liveAllocations > 0) return undefined;
  if ((view.evaluations.ofJob(job.Namespace, job.ID)?.open ?? 0) > 0) return undefined;
  const last = [...allocations].filter((it) => it.Job.Version === job.Version && it.NextAllocation === "");
  return last.some(({ ClientStatus }) => ClientStatus === "failed") ? "failed" : "complete";
}
