// The jobs that a periodic or parameterized job has launched or dispatched. They outlive a purge of their parent.
import { own } from "@steppe/model";
import { type Job, JobChildrenSummary } from "@steppe/proto";
import { CHILD_BUCKETS } from "../job-summary.ts";
import { logSupports } from "../log-version.ts";
import type { State } from "../state.ts";
import type { Step } from "../step.ts";
import type { JobState } from "../tables/jobs.ts";

/** Includes the children of an earlier job with the parent's ID, except in earlier log versions. */
export function childrenOf({ jobs, logVersion }: State, parent: JobState): Job[] {
  const all = [...parent.children].flatMap((key) => jobs.byKey.get(key)?.job ?? []);
  return logSupports(logVersion, "children") ? all : all.filter((it) => it.CreateIndex >= parent.job.CreateIndex);
}

/** Moves a child between statuses in its parent's summary. `from` is empty for a new child. */
export function countChild(state: State, step: Step, child: Job, from: string, to: string): void {
  const parent = child.ParentID === "" ? undefined : state.jobs.get(child.Namespace, child.ParentID);
  if (parent === undefined) return;
  const summary = state.changeSummary(step, parent);
  summary.Children ??= JobChildrenSummary.create();
  const [before, after] = [own(CHILD_BUCKETS, from), own(CHILD_BUCKETS, to)];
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
