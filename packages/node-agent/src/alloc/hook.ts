// The contract between the allocation runner and the features of an allocation, which `hooks/list.ts` lists.
import type { AllocationUpdate, AssignedAllocation, Task } from "@steppe/proto";
import type { PrestartStep } from "../task/prestart.ts";
import type { TaskRunner } from "../task/runner.ts";
import type { AllocEvent, KillReason } from "./state-machine.ts";
import type { AllocationSnapshot } from "./store.ts";
import type { TaskPlace } from "./task-context.ts";
import type { TaskRequests } from "./task-requests.ts";

/** One feature of an allocation. At each of these points, the runner calls the hooks in the order of their list. */
export interface AllocHook {
  /** Prepares a new allocation. The next hook and the tasks wait for the promise, even if the allocation is stopped. */
  prerun?(request: PrerunRequest): Promise<void>;
  /** Called after an agent restart, before the tasks are recovered. `prerun` follows only if it had not finished. */
  restore?(snapshot: AllocationSnapshot): void;
  /** Called when all tasks have been received or recovered, before the first report. */
  initialized?(): void;
  /** A step to run before each start of the task, ahead of the task's own steps. */
  prestart?(task: Task): PrestartStep;
  /** Called when the servers have updated the allocation in place. `Allocation.place` already has the update. */
  update?(assigned: AssignedAllocation, isNewJob: boolean): void;
  /** Called after every change, before the allocation is stored and reported. */
  changed?(): void;
  /** Called once when a stop is requested, before the shutdown delay. */
  prekill?(reason: KillReason): void;
  /** Called once when every task is dead. A replacement on this node waits for the promise, which must not reject. */
  postrun?(): Promise<void> | void;
  /** Called when the agent exits. The tasks keep running. */
  detach?(): void;
  /** The fields that the hook stores for `restore`. */
  snapshot?(): Partial<AllocationSnapshot>;
  /** Adds the hook's fields to a status report for the servers. */
  report?(update: AllocationUpdate): void;
}

export interface PrerunRequest {
  /** The allocation that this allocation replaces, if that ran on the same node. */
  readonly previous: { readonly ended: Promise<void>; readonly root: string } | undefined;
  /** The node's allocations at the time of the call. */
  readonly neighbours: () => readonly Neighbour[];
  /** Whether the allocation could not be stored, so that its tasks will fail without starting. */
  readonly hasFailed: boolean;
  /** Aborts when the node itself stops the allocation, or the agent exits. Work that needs other nodes ends then. */
  readonly signal: AbortSignal;
}

/** An allocation as the hooks of other allocations on its node see it. */
export interface Neighbour {
  readonly place: TaskPlace;
  /** Whether it uses resources of the node: `none` before its tasks may start, and once `ended` has resolved. */
  readonly occupancy: "none" | "staying" | "leaving";
  readonly ended: Promise<void>;
}

/** The allocation as its hooks see it. */
export interface Allocation {
  readonly place: TaskPlace;
  /** Empty while the hooks are being created. */
  readonly taskRunners: ReadonlyMap<string, TaskRunner>;
  readonly requests: TaskRequests;
  /** Whether every task is dead. */
  readonly terminal: boolean;
  readonly isStopRequested: boolean;
  /** Aborts when every task is dead, or the agent exits. */
  readonly closing: AbortSignal;
  dispatch(event: AllocEvent): void;
  /** Ends every task as failed, so that the servers reschedule the allocation. */
  fail(reason: string): void;
  /** Writes the allocation's snapshot now. Returns an error message on failure. */
  save(): string | undefined;
}
