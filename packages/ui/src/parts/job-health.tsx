import type { JobRegion, JobRegions, JobStatusesJob, Reason } from "@steppe/api-client";
import { partitionHiding } from "../api/faults.ts";
import { isAgentLost, isDark, statusIn } from "../api/read.ts";
import { healthOf, healthOverRegions, isDeploying, roleOf, withReasons } from "../job-health.ts";
import { liveRegions, namesOf } from "../multiregion.ts";
import { Badge } from "./badge.tsx";

interface Subject {
  readonly region: string;
  /** In that region. A multiregion job can do without it. */
  readonly status: JobStatusesJob | undefined;
  /** Undefined for a job of one region. */
  readonly overall: JobRegions | undefined;
}

/** A job's health and, for a multiregion job, the regions that do anything other than run their own count. */
export function JobHealth({ region, status, overall, reasons }: Subject & { readonly reasons: readonly Reason[] }) {
  if (isAgentLost()) return <Badge status="unknown" />;
  if (overall === undefined)
    return status && <Badge status={withReasons(statusIn(region, healthOf(status)), reasons)} />;
  const roles = Map.groupBy(overall.Regions ?? [], shownRoleOf);
  return (
    <span class="group">
      <Badge status={withReasons(healthOverRegions(overall, status), reasons)} />
      {[...roles].map(
        ([role, regions]) => role && <Badge key={role} status={role}>{`${namesOf(regions).join(", ")} ${role}`}</Badge>,
      )}
    </span>
  );
}

/** A region is not to blame for a partition of the one that serves the page. */
export function shownRoleOf(region: JobRegion): string | undefined {
  const role = roleOf(region);
  return role === "unreachable" && partitionHiding(region.Region) !== undefined ? "not visible" : role;
}

/** The regions that can say why the job is not running. A task that keeps crashing may look well at the moment. */
export function regionsToAsk({ region, status, overall }: Subject): string[] {
  if (overall !== undefined) return namesOf(liveRegions(overall));
  return status === undefined || isDark(region) || status.Stop || status.ChildStatuses !== null ? [] : [region];
}

/** Those that are worth asking for each row of a list. */
export function regionsInTrouble({ region, status, overall }: Subject): string[] {
  if (overall !== undefined) {
    // Such a job wants nothing in a region where it suits no node.
    const isOnEachNode =
      overall.Status !== "stopped" && status?.Type.startsWith("sys") && status.ChildStatuses === null;
    const troubled = liveRegions(overall).filter(
      (it) =>
        it.Healthy < it.Wanted ||
        (isOnEachNode && it.Running === 0) ||
        isDeploying(it) ||
        it.Job?.DeploymentStatus === "failed",
    );
    return namesOf(troubled);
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
  return isWell ? [] : [region];
}
