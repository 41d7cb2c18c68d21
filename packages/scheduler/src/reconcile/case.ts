import { type NextReschedule, nextReschedule } from "@steppe/model";
import type { Evaluation, Job, Node, TaskGroup } from "@steppe/proto";
import type { AllocationView, StateView } from "@steppe/state";
import { disconnectOf } from "./disconnect.ts";
import type { GroupFailover } from "./failover.ts";
import { failureTime } from "./failure-time.ts";
import type { GroupRollout } from "./rollout.ts";
import type { Updates } from "./updates.ts";

/** The inputs of the classification rules that all allocations of a group share. */
export interface GroupCase {
  readonly view: StateView;
  readonly evaluation: Evaluation;
  readonly job: Job;
  /** Undefined when the job no longer has the group, or is stopped. */
  readonly group: TaskGroup | undefined;
  readonly updates: Updates;
  readonly rollout: GroupRollout;
  /** Set only for a multiregion service job. */
  readonly failover?: GroupFailover | undefined;
  /** Unix nanoseconds. */
  readonly now: number;
}

/** One allocation to classify, with the derived facts that the rules in rules.ts test. */
export class Case {
  readonly allocation: AllocationView;
  readonly of: GroupCase;
  #next: NextReschedule | undefined = undefined;

  constructor(allocation: AllocationView, of: GroupCase) {
    this.allocation = allocation;
    this.of = of;
  }

  get wanted(): boolean {
    return this.of.group !== undefined;
  }

  get isBatch(): boolean {
    return this.of.job.Type === "batch";
  }

  get isStopRequested(): boolean {
    return this.allocation.DesiredStatus !== "run";
  }

  get hasFailed(): boolean {
    return this.allocation.ClientStatus === "failed";
  }

  /** Undefined when the node is gone. */
  get node(): Node | undefined {
    return this.of.view.nodes.get(this.allocation.NodeID);
  }

  /** The allocation's node disconnected, and the scheduler has not yet decided whether the allocation continues. */
  get isUnknown(): boolean {
    return this.allocation.UnknownSince !== 0;
  }

  /** How long the node may stay disconnected before the allocation is lost, in nanoseconds. 0 means immediately. */
  get lostAfter(): number {
    return disconnectOf(this.allocation)?.LostAfter ?? 0;
  }

  /** Whether the allocation runs the current version of the job. */
  get isCurrent(): boolean {
    return this.of.updates.isCurrent(this.allocation);
  }

  /** Whether and when the current version's reschedule policy allows replacing this failed allocation. */
  get next(): NextReschedule {
    const { group, now } = this.of;
    const { RescheduleTracker } = this.allocation;
    this.#next ??= nextReschedule(group?.ReschedulePolicy, RescheduleTracker, failureTime(this.allocation, now));
    return this.#next;
  }
}
