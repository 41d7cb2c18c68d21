import type { Job, SchedulerConfiguration } from "@steppe/proto";
import type { AllocationView, HoldingsOverlay, NodeColumns } from "@steppe/state";
import type { Room } from "../room.ts";
import type { NodeFit } from "./node-fit.ts";
import { chooseVictims } from "./victims.ts";

/** An allocation can be preempted only by a job whose priority is at least this much higher. */
const PRIORITY_GAP = 10;

/** Whether the scheduler configuration enables preemption for the job type. */
export function mayPreempt({ PreemptionConfig: config }: SchedulerConfiguration, type: string): boolean {
  switch (type) {
    case "service":
      return config?.ServiceSchedulerEnabled ?? false;
    case "batch":
      return config?.BatchSchedulerEnabled ?? false;
    case "system":
      return config?.SystemSchedulerEnabled ?? false;
    case "sysbatch":
      return config?.SysBatchSchedulerEnabled ?? false;
    default:
      return false;
  }
}

/** The allocations of other jobs that one plan evicts. */
export class Evictions {
  readonly #nodes: NodeColumns;
  readonly #job: Job;
  readonly #room: Room;
  readonly #holdings: HoldingsOverlay;
  /** The allocations whose resources count as free already. */
  readonly #freed: Set<AllocationView>;
  /** Number of evicted allocations, by job and task group. */
  readonly #counts: Map<string, number> = new Map();

  constructor(nodes: NodeColumns, job: Job, room: Room, holdings: HoldingsOverlay, freed: readonly AllocationView[]) {
    this.#freed = new Set(freed);
    this.#nodes = nodes;
    this.#job = job;
    this.#room = room;
    this.#holdings = holdings;
  }

  /**
   * The allocations to evict so that one more allocation fits on the node, or undefined if no evictions suffice. No live
   * allocation is evicted for room that stopping allocations are about to free. Leaves `nodeFit` unchanged.
   */
  victims(slot: number, nodeFit: NodeFit): readonly AllocationView[] | undefined {
    const holders = [...(this.#nodes.allocations[slot] ?? [])].filter(
      (it) => this.#nodes.isHolder(it) && !this.#freed.has(it),
    );
    const lower = holders.filter((it) => this.#mayEvict(it));
    if (lower.length === 0) return undefined;
    const stopping = holders.filter((it) => it.isStopping);
    const fitsSoon = stopping.length > 0 && nodeFit.fitsWithout(slot, stopping);
    const candidates = fitsSoon ? lower.filter((it) => it.isStopping) : lower;
    return chooseVictims(nodeFit, slot, candidates, (it) => this.#counts.get(groupKey(it)) ?? 0);
  }

  evict(slot: number, victims: readonly AllocationView[]): void {
    for (const victim of victims) {
      this.#freed.add(victim);
      this.#counts.set(groupKey(victim), (this.#counts.get(groupKey(victim)) ?? 0) + 1);
      this.#room.free(slot, victim.Ask);
      this.#holdings.free(slot, victim.Claims);
    }
  }

  /** A job whose priority was raised must not evict its own earlier versions. */
  #mayEvict({ Job }: AllocationView): boolean {
    const { ID, Namespace, Priority } = this.#job;
    return Job.Priority <= Priority - PRIORITY_GAP && (Job.ID !== ID || Job.Namespace !== Namespace);
  }
}

function groupKey({ Namespace, JobID, TaskGroup }: AllocationView): string {
  return `${Namespace}/${JobID}/${TaskGroup}`;
}
