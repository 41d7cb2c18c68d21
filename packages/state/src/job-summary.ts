// How a job's allocations are counted in its summary.
import { own, recordOf, setOwn } from "@steppe/model";
import { type JobSummary, TaskGroupSummary } from "@steppe/proto";

const BUCKETS: Readonly<Record<string, "Starting" | "Running" | "Complete" | "Failed" | "Lost" | "Unknown">> = {
  pending: "Starting",
  running: "Running",
  complete: "Complete",
  failed: "Failed",
  lost: "Lost",
  unknown: "Unknown",
};

export function countAs(group: TaskGroupSummary, status: string, by: 1 | -1): void {
  const bucket = own(BUCKETS, status);
  if (bucket !== undefined) group[bucket] += by;
}

/** A deep copy with a new `ModifyIndex`, whose counts can change without affecting the original. */
export function copySummary(summary: JobSummary, ModifyIndex: number): JobSummary {
  const { Children } = summary;
  const Summary = recordOf(Object.entries(summary.Summary).map(([group, counts]) => [group, { ...counts }]));
  return { ...summary, Summary, Children: Children && { ...Children }, ModifyIndex };
}

/** Returns the group's counts, and adds them to the summary if they are missing. */
export function groupSummary(summary: JobSummary, group: string): TaskGroupSummary {
  let found = own(summary.Summary, group);
  if (found === undefined) {
    found = TaskGroupSummary.create();
    setOwn(summary.Summary, group, found);
  }
  return found;
}
