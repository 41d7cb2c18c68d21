// The jobs that a periodic or parameterized job has launched or dispatched. They outlive a purge of their parent.
import { own } from "@steppe/model";
import { type Job, JobChildrenSummary } from "@steppe/proto";
import { logSupports } from "../log-version.ts";
import type { State } from "../state.ts";
import type { Step } from "../step.ts";
import type { JobState } from "../tables/jobs.ts";

const BUCKETS: Readonly<Record<string, "Pending" | "Running" | "Dead">> = {
  pending: "Pending",
  running: "Running",
  dead: "Dead",
};

/** Includes the children of an earlier job with the parent's ID, except in earlier log versions. */
export function childrenOf({ jobs, logVersion }: State, parent: JobState): Job[] {
  const since = logSupports(logVersion, "children") ? 0 : parent.job.CreateIndex;
  const all = [...parent.children].map((key) => (jobs.byKey.get(key) as JobState).job);
  return all.filter(({ CreateIndex }) => CreateIndex >= since);
}

/** Moves a child between statuses in its parent's summary. `from` is empty for a new child. */
export function countChild(state: State, step: Step, child: Job, from: string, to: string): void {
  const parent = child.ParentID === "" ? undefined : state.jobs.get(child.Namespace, child.ParentID);
  if (parent === undefined) return;
  const summary = state.changeSummary(step, parent);
  summary.Children ??= JobChildrenSummary.create();
  const [before, after] = [own(BUCKETS, from), own(BUCKETS, to)];
  if (before !== undefined) summary.Children[before] -= 1;
  if (after !== undefined) summary.Children[after] += 1;
}

/** Counts the children that exist, and forgets the others. */
export function recountChildren(state: State, step: Step, parent: JobState): void {
  const children = childrenOf(state, parent);
  const summary = state.changeSummary(step, parent);
  if (summary.Children !== undefined || children.length > 0) summary.Children = JobChildrenSummary.create();
  for (const child of children) countChild(state, step, child, "", child.Status);
}

/** Earlier log versions did not count the children that a job inherited with its ID. */
export function countInheritedChildren(state: State, step: Step): void {
  for (const parent of state.jobs.byKey.values()) {
    const hasInherited = childrenOf(state, parent).some((it) => it.CreateIndex < parent.job.CreateIndex);
    if (hasInherited) recountChildren(state, step, parent);
  }
}
