import { recordOf } from "@steppe/model";
import { logSupports } from "../log-version.ts";
import type { State } from "../state.ts";
import type { Step } from "../step.ts";
import type { JobState } from "../tables/jobs.ts";

/**
 * Bounds a job's history: its versions, and what it keeps by group name. Call after a version was added or untagged, or
 * allocations were deleted. Nomad keeps every group that a job ever had in its summary.
 */
export function pruneJob(state: State, step: Step, job: JobState): void {
  job.pruneVersions(state.logVersion);
  if (!logSupports(state.logVersion, "jobHistory")) return;
  const former = job.formerGroups();
  for (const group of former) job.forgetGroup(group);
  // Name counts are not in snapshots, so they alone must not change the summary's index.
  if (![...former].some((group) => Object.hasOwn(job.summary.Summary, group))) return;
  const summary = state.changeSummary(step, job);
  summary.Summary = recordOf(Object.entries(summary.Summary).filter(([group]) => !former.has(group)));
}
