// Status reports for a stopped allocation that the servers want running again, because a snapshot restore discarded the
// stop. The servers take a plain `complete` to mean that the tasks ended by themselves. They replace the allocation
// only if the report says that the node stopped it.
import { STOPPED_BY_NODE, setOwn } from "@steppe/model";
import { AllocationUpdate, type AssignedAllocation, type Job, type TaskState } from "@steppe/proto";
import * as taskEvents from "../../task/events.ts";
import type { AllocHook } from "../hook.ts";
import type { AllocationSnapshot } from "../store.ts";

export class InterruptedHook implements AllocHook {
  #isWantedAgain = false;

  markWantedAgain(): void {
    this.#isWantedAgain = true;
  }

  restore({ isWantedAgain = false }: AllocationSnapshot): void {
    this.#isWantedAgain = isWantedAgain;
  }

  snapshot(): Partial<AllocationSnapshot> {
    return { isWantedAgain: this.#isWantedAgain };
  }

  report({ TaskStates }: AllocationUpdate): void {
    if (!this.#isWantedAgain) return;
    for (const [name, state] of Object.entries(TaskStates)) setOwn(TaskStates, name, asStoppedByNode(state));
  }
}

function asStoppedByNode(state: TaskState): TaskState {
  const Events = state.Events.map((it) => (it.Type === "Killing" ? { ...it, KillReason: STOPPED_BY_NODE } : it));
  return { ...state, Events };
}

/** Builds the final report for an allocation whose task states the node has already garbage-collected. */
export function interruptedEnd({ ID, TaskGroup }: AssignedAllocation, job: Job, nowNs: number): AllocationUpdate {
  const { Tasks = [] } = job.TaskGroups.find(({ Name }) => Name === TaskGroup) ?? {};
  const Events = [taskEvents.killedBecause(STOPPED_BY_NODE)(nowNs), taskEvents.killed(nowNs)];
  const TaskStates = Object.fromEntries(Tasks.map(({ Name }) => [Name, { State: "dead", FinishedAt: nowNs, Events }]));
  return AllocationUpdate.create({
    ID,
    ClientStatus: "complete",
    ClientDescription: "No tasks are running",
    TaskStates,
  });
}
