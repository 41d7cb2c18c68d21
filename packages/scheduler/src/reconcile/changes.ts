import type { DeploymentState, DesiredUpdates, Job, RescheduleTracker, TaskGroup } from "@steppe/proto";
import type { AllocationView } from "@steppe/state";
import type { StopReason } from "../plan/stop-reasons.ts";

export interface Stop {
  readonly allocation: AllocationView;
  readonly reason: StopReason;
}

/** An allocation that is to be placed. */
export interface Wanted {
  readonly nameIndex: number;
  readonly previous?: AllocationView;
  readonly tracker?: RescheduleTracker | undefined;
  /** The stop of the previous allocation, which is drafted only if this placement succeeds. */
  readonly stop?: Stop;
  /** Nodes on which earlier attempts failed. They get the reschedule penalty. */
  readonly penalisedNodeIds?: readonly string[];
  readonly canary?: boolean;
  /** The job version to run, if not the current version. */
  readonly version?: Job;
  /** An instance taken over from another region. Failing to place it must not block a rollout. */
  readonly extra?: boolean;
}

/** Whether the placement replaces a running allocation, and so can use that allocation's resources. */
export function bringsRoom({ stop }: Wanted): boolean {
  return stop !== undefined && !stop.allocation.terminal;
}

/** The running allocations that the placements in `wanted` replace. */
export function replacedBy(wanted: readonly Wanted[]): AllocationView[] {
  return wanted.filter(bringsRoom).map(({ stop }) => (stop as Stop).allocation);
}

/** An allocation that needs a follow-up evaluation at the time `at`, in Unix nanoseconds. */
export interface Later {
  readonly allocation: AllocationView;
  readonly at: number;
}

/** The reconciler's result for one group: the changes that bring its allocations in line with the job. */
export interface GroupChanges {
  readonly group: TaskGroup;
  readonly stops: readonly Stop[];
  readonly inPlace: readonly AllocationView[];
  /** Allocations that keep occupying their nodes, unchanged or updated in place. */
  readonly staying: readonly AllocationView[];
  /** Allocations to place. Replacements of running allocations come first, so that they can use the freed resources. */
  readonly wanted: readonly Wanted[];
  /** Delayed replacements: of failed allocations, and of lost allocations that their nodes may still be stopping. */
  readonly later: readonly Later[];
  /** Allocations to mark as unknown. */
  readonly disconnects: readonly AllocationView[];
  /** The deadlines at which unknown allocations become lost. */
  readonly timeouts: readonly Later[];
  /** The allocations in `staying` that were unknown and have reconnected. */
  readonly reconnects: readonly AllocationView[];
  /** Number of destructive updates that must wait for a later pass. */
  readonly heldBack: number;
  /** The group's state in a new deployment, if the group needs one. */
  readonly begun: DeploymentState | undefined;
  /** The active deployment is complete for this group, unless this pass manages to place an extra instance. */
  readonly complete: boolean;
  readonly desired: DesiredUpdates;
}
