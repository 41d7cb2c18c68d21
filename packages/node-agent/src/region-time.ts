// Translates a node's own time (`node/node-clock.ts`) into its region's, for every time that leaves the node.
import type { Clock } from "@steppe/model";
import type { AllocationUpdate, TaskState } from "@steppe/proto";

export interface OffsetClock extends Clock {
  /** The region's time minus `wallNs`. Absent from a clock that has the region's time. */
  readonly regionOffsetNs?: number;
}

/** For showing the time, and for comparing it with another machine's. It can jump, so it measures no duration. */
export function regionNs(clock: OffsetClock): number {
  return clock.wallNs() + (clock.regionOffsetNs ?? 0);
}

export function inRegionTime(update: AllocationUpdate, { regionOffsetNs = 0 }: OffsetClock): AllocationUpdate {
  if (regionOffsetNs === 0) return update;
  const at = (ns: number) => (ns === 0 ? 0 : ns + regionOffsetNs);
  const shifted = (task: TaskState): TaskState => ({
    ...task,
    StartedAt: at(task.StartedAt),
    FinishedAt: at(task.FinishedAt),
    LastRestart: at(task.LastRestart),
    Events: task.Events.map((event) => ({ ...event, Time: at(event.Time) })),
  });
  const { TaskStates, DeploymentStatus: health } = update;
  return {
    ...update,
    TaskStates: Object.fromEntries(Object.entries(TaskStates).map(([name, task]) => [name, shifted(task)])),
    DeploymentStatus: health && { ...health, Timestamp: at(health.Timestamp) },
  };
}
