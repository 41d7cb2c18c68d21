import type { JobRegion, JobRegions, JobStatus, Reason } from "@steppe/api-client";
import { liveRegions } from "./multiregion.ts";

export const ACTIVE_DEPLOYMENT = ["initializing", "pending", "running", "paused", "blocked", "unblocking"];

/** How a job is, in one word: what its status `running` does not tell. */
export function healthOf({
  Type,
  Status,
  Stop,
  Allocs,
  GroupCountSum,
  LatestDeployment,
  ChildStatuses,
}: JobStatus): string {
  if (Stop) return "stopped";
  if (ChildStatuses !== null) return Status === "dead" ? "stopped" : "waiting";
  const allocations = Allocs ?? [];
  const ofVersion = allocations.filter(({ ClientStatus }) => ClientStatus === "running").length;
  if (LatestDeployment?.IsActive) return "deploying";
  if (Type === "batch" || Type === "sysbatch") {
    if (Status !== "dead") return Status;
    return allocations.some(({ ClientStatus }) => ClientStatus === "failed") ? "failed" : "complete";
  }
  if (Status === "pending") return "pending";
  if (ofVersion === 0 && GroupCountSum > 0) return allocations.length === 0 ? "pending" : "failed";
  const wanted = Type === "system" ? 0 : GroupCountSum;
  return ofVersion < wanted ? "degraded" : "healthy";
}

/** The health of a multiregion job. `status` is that of any one of its regions. */
export function healthOverRegions(job: JobRegions, status: JobStatus | undefined): string {
  if (job.Status !== "healthy") return job.Status;
  if (status?.ChildStatuses) return "waiting";
  return liveRegions(job).some(isDeploying) ? "deploying" : "healthy";
}

export function isDeploying({ Job }: JobRegion): boolean {
  return ACTIVE_DEPLOYMENT.includes(Job?.DeploymentStatus ?? "");
}

/** A job that makes no progress is not `deploying`. */
export function withReasons(health: string, reasons: readonly Reason[]): string {
  if (!["deploying", "pending"].includes(health)) return health;
  if (reasons.some(({ kind }) => ["failed", "restarting", "restarted", "unhealthy"].includes(kind))) return "failing";
  return reasons.length > 0 ? "blocked" : health;
}

/** Undefined for a region that just runs its own count. */
export function roleOf(region: JobRegion): string | undefined {
  if (region.Contact !== "reachable") return region.Contact;
  if (region.Undelivered?.some(({ Status }) => Status === "refused")) return "refused";
  if (region.Job?.Status === "stopped") return region.Differences?.length ? "stopped" : undefined;
  if (region.Differences?.length) return "differs";
  if (region.Draining) return region.Running > 0 ? "draining" : "drained";
  if (region.TakenOver > 0) return "covering";
  return region.Standby ? "standby" : undefined;
}
