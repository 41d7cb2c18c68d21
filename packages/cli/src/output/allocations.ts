import type { Allocation, AllocListStub } from "@steppe/api-client";
import { shortId, tableOf } from "./print.ts";
import { formatWhen } from "./time.ts";

/** The fields that a list stub shares with a full allocation, plus the job version. */
export type AllocationRow = Pick<AllocListStub, (keyof AllocListStub & keyof Allocation) | "JobVersion">;

export function allocationTable(allocations: readonly AllocationRow[], verbose = false): string {
  if (allocations.length === 0) return "No allocations placed";
  return tableOf(allocations, [
    ["ID", (it) => shortId(it.ID, verbose)],
    ["Eval ID", (it) => it.EvalID, verbose],
    ["Node ID", (it) => shortId(it.NodeID, verbose)],
    ["Node Name", (it) => it.NodeName, verbose],
    ["Task Group", (it) => it.TaskGroup],
    ["Version", (it) => it.JobVersion],
    ["Desired", (it) => it.DesiredStatus],
    ["Status", (it) => it.ClientStatus],
    ["Created", (it) => formatWhen(it.CreateTime, verbose)],
    ["Modified", (it) => formatWhen(it.ModifyTime, verbose)],
  ]);
}
