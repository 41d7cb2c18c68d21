// An allocation is steady once its tasks have run for `min_healthy_time`, with passing checks. A multiregion job's plan
// and the scheduler both ask here, so the scheduler never keeps a restarting instance in place of one that the plan counts.
//
// `min_healthy_time` counts from a task's last start, which a node reports in the region's time. A node of 0.5.0 uses its
// own clock, so the servers' times bound the report: no start is earlier than the allocation's creation, or later than
// its last change. The creation is a poor bound for a restart, so `CLOCK_LAG_MAX` is added to a restart's time, and a
// smaller lag cannot shorten the wait.
import { own, SECOND } from "@steppe/model";
import type { Task, TaskGroup } from "@steppe/proto";
import { groupOf } from "./tables/allocations.ts";
import type { AllocationView } from "./view.ts";

/** The log has no lower bound for a restart, so a node's clock is assumed to lag by up to this much. */
const CLOCK_LAG_MAX = 60 * SECOND;

/** When the allocation becomes steady if nothing changes, in Unix nanoseconds. Undefined if it is down or failing. */
export function steadyFrom(allocation: AllocationView, now: number): number | undefined {
  const { Job, ClientStatus, FailingChecks, DeploymentID, isHealthy } = allocation;
  const group = groupOf(Job, allocation.TaskGroup);
  if (group === undefined || ClientStatus !== "running" || FailingChecks?.Unhealthy) return undefined;
  const isService = Job.Type === "service";
  if ((isService || Job.Type === "system") && !runsAllTasks(allocation, group)) return undefined;

  const isDeployed = DeploymentID !== "";
  // An instance that missed its health deadline may recover, but a manual result is final.
  if (isDeployed && isHealthy === false && group.Update?.HealthCheck === "manual") return undefined;
  if (!isService) return 0;
  const minHealthyTime = group.Update?.MinHealthyTime ?? 0;
  // Fast path: most allocations have not changed recently, so their task states need not be decoded.
  // A change far in the future was made before the region's time was set back.
  const unchangedFor = now - allocation.ModifyTime;
  if (unchangedFor >= minHealthyTime || -unchangedFor > minHealthyTime + CLOCK_LAG_MAX) return 0;

  const startedAt = lastStartOf(allocation, group);
  // A health result covers only one run. A start after a node reboot is a new run, though not counted as a restart.
  // Outside a deployment, the result follows the `migrate` block, whose `min_healthy_time` may be shorter.
  const judgedAfter = (allocation.DeploymentStatus?.Timestamp ?? 0) - startedAt;
  if (isHealthy && judgedAfter >= (isDeployed ? 0 : minHealthyTime)) return 0;
  // The node's clock may be wrong, so clamp the start time with timestamps from the log.
  const earliest = hasRestarted(allocation) ? startedAt + CLOCK_LAG_MAX : allocation.CreateTime;
  const bounded = Math.min(Math.max(startedAt, earliest), allocation.ModifyTime);
  return bounded + minHealthyTime;
}

/** Checks each task, because an allocation's status is `running` as long as any one of its tasks runs. */
function runsAllTasks({ TaskForms }: AllocationView, { Tasks }: TaskGroup): boolean {
  return Tasks.every((task) => !isLongRunning(task) || own(TaskForms, task.Name)?.State === "running");
}

function lastStartOf({ TaskStates }: AllocationView, { Tasks }: TaskGroup): number {
  return Math.max(...Tasks.filter(isLongRunning).map(({ Name }) => own(TaskStates, Name)?.StartedAt ?? 0));
}

/** True for main tasks and sidecars. */
function isLongRunning({ Lifecycle }: Task): boolean {
  return !Lifecycle?.Hook || (Lifecycle.Sidecar && Lifecycle.Hook !== "poststop");
}

export function hasRestarted({ TaskForms }: AllocationView): boolean {
  return Object.values(TaskForms).some(({ Restarts }) => Restarts > 0);
}
