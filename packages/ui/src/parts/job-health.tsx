import type { JobRegions, JobStatus, Reason } from "@steppe/api-client";
import { isDark, statusIn } from "../api/read.ts";
import type { JobVersionIn } from "../api/use-reasons.ts";
import { healthOf, healthOverRegions, isDeploying, roleOf, withReasons } from "../job-health.ts";
import { liveRegions, namesOf } from "../multiregion.ts";
import { Badge } from "./badge.tsx";

interface Subject {
  readonly region: string;
  /** In that region. A multiregion job can do without it. */
  readonly status: JobStatus | undefined;
  /** Undefined for a job of one region. */
  readonly overall: JobRegions | undefined;
}

/** A job's health and, for a multiregion job, the regions that do anything other than run their own count. */
export function JobHealth({ region, status, overall, reasons }: Subject & { readonly reasons: readonly Reason[] }) {
  if (overall === undefined)
    return status && <Badge status={withReasons(statusIn(region, healthOf(status)), reasons)} />;
  const roles = Map.groupBy(overall.Regions ?? [], roleOf);
  return (
    <span class="group">
      <Badge status={withReasons(healthOverRegions(overall, status), reasons)} />
      {[...roles].map(
        ([role, regions]) => role && <Badge key={role} status={role}>{`${namesOf(regions).join(", ")} ${role}`}</Badge>,
      )}
    </span>
  );
}

/** The regions that are worth asking why the job is not running. */
export function regionsInTrouble({ region, status, overall }: Subject): JobVersionIn[] {
  if (overall !== undefined) {
    const troubled = liveRegions(overall).filter(
      (it) => it.Healthy < it.Wanted || isDeploying(it) || it.Job?.DeploymentStatus === "failed",
    );
    return troubled.map(({ Region, Job }) => ({ region: Region, Version: Job?.Version ?? 0 }));
  }
  if (status === undefined || isDark(region) || status.Stop || status.ChildStatuses !== null) return [];
  const { Version, Allocs, GroupCountSum, LatestDeployment, Type } = status;
  const current = (Allocs ?? []).filter(({ JobVersion }) => JobVersion === Version);
  const well = current.filter(({ ClientStatus }) => ["running", "complete"].includes(ClientStatus));
  // The count of a system job is that of each node.
  const wanted = Type.startsWith("sys") ? Math.max(current.length, 1) : GroupCountSum;
  const isRollingOut = LatestDeployment?.IsActive || LatestDeployment?.Status === "failed";
  const isWell =
    ["healthy", "running", "complete"].includes(healthOf(status)) && well.length >= wanted && !isRollingOut;
  return isWell ? [] : [{ region, Version }];
}
