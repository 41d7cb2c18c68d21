// What this region tells the others: whom it cannot reach, and how its jobs stand. Any server can answer from its state.

import { hash } from "node:crypto";
import { failoverPolicyOf } from "@steppe/model";
import type { RegionReport } from "@steppe/proto";
import { FAILOVER_LOG_VERSION, type JobView, type StateView } from "@steppe/state";
import type { Observation } from "./health.ts";
import { jobReportOf } from "./job-report.ts";

/** `knownDigest`: of the jobs that the caller has from an earlier report. */
export function regionReportOf(view: StateView, observed: Observation, knownDigest: string): RegionReport {
  const { now: Now } = observed;
  const Jobs = failoverJobs(view).map((entry) => jobReportOf(view, entry, observed));
  const JobsDigest = hash("sha256", JSON.stringify(Jobs), "base64");
  return {
    Now,
    // A replica that lags misses the lease's renewals, so this also says that the report is fresh.
    Deciding: view.logVersion >= FAILOVER_LOG_VERSION && (view.lease?.Expires ?? 0) > Now,
    LogVersion: view.logVersion,
    Regions: [...view.regions.values()],
    Jobs: JobsDigest === knownDigest ? [] : Jobs,
    JobsDigest,
    Region: "",
    Progress: [],
    Registrations: undefined,
  };
}

/** Those that ask for failover, stopped ones too. Oldest first, so that all replicas' reports have the same digest. */
export function failoverJobs({ jobs }: StateView): JobView[] {
  const found = [...jobs.multiregion].filter(({ job }) => failoverPolicyOf(job) !== undefined);
  return found.sort((a, b) => a.job.CreateIndex - b.job.CreateIndex);
}
