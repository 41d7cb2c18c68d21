// Builds this region's report to other regions: which regions it cannot reach, and the status of its jobs. Any server
// can build the report from its state.

import { hash } from "node:crypto";
import { failoverPolicyOf } from "@steppe/model";
import type { RegionReport, RegionReportRequest, SingletonReport } from "@steppe/proto";
import { isSingleton, type JobKey, type JobView, movesCounts, type StateView } from "@steppe/state";
import type { Observation } from "./health.ts";
import { jobReportOf } from "./job-report.ts";
import { progressOf, registrationsOf } from "./progress.ts";

export function regionReportOf(
  Region: string,
  state: StateView,
  observation: Observation,
  { JobsDigest: knownDigest, Rollouts, RegistrationsDigest, Singletons }: RegionReportRequest,
  singletons: { report(key: JobKey): SingletonReport },
): RegionReport {
  const Jobs = reportedJobs(state, new Set(Rollouts)).map((entry) => jobReportOf(state, entry, observation));
  const JobsDigest = hash("sha256", JSON.stringify(Jobs), "base64");
  return {
    Region,
    Now: observation.now,
    // A lagging replica misses renewals of the leader's lease, so `Deciding` also shows that the report is fresh.
    Deciding: (state.lease?.Expires ?? 0) > observation.now,
    LogVersion: state.logVersion,
    Regions: [...state.regions.values()],
    Jobs: JobsDigest === knownDigest ? [] : Jobs,
    JobsDigest,
    Progress: Rollouts.map((key) => progressOf(state, key)),
    Singletons: Singletons.map((key) => singletons.report(key)),
    Registrations: RegistrationsDigest === undefined ? undefined : registrationsOf(state, RegistrationsDigest),
  };
}

/**
 * The jobs with failover, including stopped ones, and the `asked` jobs whose counts an update may be moving between
 * regions. Sorted oldest first, so that all of this region's servers compute the same `JobsDigest`.
 */
function reportedJobs(state: StateView, asked: ReadonlySet<JobKey>): JobView[] {
  const found = [...state.jobs.multiregion].filter(
    ({ job, key }) =>
      failoverPolicyOf(job) !== undefined || (asked.has(key) && movesCounts(state, job) && !isSingleton(state, job)),
  );
  return found.sort((a, b) => a.job.CreateIndex - b.job.CreateIndex);
}
