// Finds what a fault did to allocations by asking the operating system or Docker, because servers learn of it much
// later.
import type { LiveTask } from "../process.ts";
import type { RegionView } from "./views.ts";

export interface ObservedTask extends LiveTask {
  /** Whether the task's node agent is running. */
  readonly hasAgent: boolean;
}

/**
 * What happened to a region's allocations during an action, such as injecting or ending a fault, according to the
 * operating system or Docker. Each number counts allocations.
 */
export interface AllocationChanges {
  readonly region: string;
  /** Allocations with a running task before the action. Undefined if the tasks could not be listed. */
  readonly before: number | undefined;
  /** Allocations with a running task after the action. Undefined if the tasks could not be listed. */
  readonly after: number | undefined;
  /** Allocations that kept running. */
  readonly ranOn: number;
  /** Allocations that kept running although their node agent stopped running. Also counted in `ranOn`. */
  readonly unattended: number;
  /** Allocations whose tasks stopped. */
  readonly ended: number;
  readonly restarted: number;
  readonly frozen: number;
  /** Allocations that resumed after a freeze. */
  readonly thawed: number;
  /** Running allocations that had no task before the action. */
  readonly started: number;
}

/** Another name for `AllocationChanges`. */
export type Running = AllocationChanges;

type Change = "ranOn" | "unattended" | "ended" | "restarted" | "frozen" | "thawed" | "stillFrozen";
type Tasks = readonly ObservedTask[];

export async function listTasks({ clients }: RegionView): Promise<Tasks | undefined> {
  const lists = clients.map(async (node) =>
    (await node.tasks()).map((task) => ({ ...task, hasAgent: node.state === "running" })),
  );
  return (await Promise.all(lists).catch(() => undefined))?.flat();
}

export function compareTasks(region: string, before: Tasks | undefined, after: Tasks | undefined): AllocationChanges {
  const of = (tasks: Tasks, id: string) => tasks.filter(({ allocation }) => allocation === id);
  const changes = before && after ? allocationsOf(before).map((id) => changeOf(of(before, id), of(after, id))) : [];
  const count = (change: Change): number => changes.filter((it) => it === change).length;
  return {
    region,
    before: before && runningAllocations(before).length,
    after: after && runningAllocations(after).length,
    ranOn: count("ranOn") + count("unattended"),
    unattended: count("unattended"),
    ended: count("ended"),
    restarted: count("restarted"),
    frozen: count("frozen"),
    thawed: count("thawed"),
    started: before && after ? runningAllocations(after).filter((id) => of(before, id).length === 0).length : 0,
  };
}

function changeOf(before: Tasks, after: Tasks): Change {
  if (after.length === 0) return "ended";
  if (!after.some(isRunning)) return before.some(isRunning) ? "frozen" : "stillFrozen";
  const isReplaced = (old: ObservedTask) =>
    after.some(({ task, instance }) => task === old.task && instance !== old.instance);
  if (before.some(isReplaced)) return "restarted";
  if (!before.some(isRunning)) return "thawed";
  return before[0]?.hasAgent && !after[0]?.hasAgent ? "unattended" : "ranOn";
}

export function runningAllocations(tasks: readonly LiveTask[]): string[] {
  return allocationsOf(tasks.filter(isRunning));
}

function allocationsOf(tasks: readonly LiveTask[]): string[] {
  return [...new Set(tasks.map(({ allocation }) => allocation))];
}

function isRunning({ state }: LiveTask): boolean {
  return state === "running";
}
