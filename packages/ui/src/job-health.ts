import type { JobRegion, JobStatus } from "@steppe/api-client";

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

/** Combines the health of one region's part with the job's status over all regions. */
export function healthOverRegions(own: string, region: JobRegion, overall: string): string {
  const { Contact, Wanted, Healthy, TakenOver } = region;
  if (Contact !== "reachable" || TakenOver > 0) return overall;
  if (["stopped", "failed", "waiting"].includes(own)) return own;
  // The region's own list counts what runs, even if it crashes again and again or its node is gone.
  if (own === "healthy" && Healthy < Wanted) return "degraded";
  return Wanted === 0 || ["degraded", "unknown"].includes(overall) ? overall : own;
}

/** Undefined for a region that just runs its own count. */
export function roleOf(region: JobRegion): string | undefined {
  if (region.Contact !== "reachable") return region.Contact;
  if (region.Undelivered?.some(({ Status }) => Status === "refused")) return "refused";
  if (region.Differences?.length) return "differs";
  if (region.Job?.Status === "stopped") return undefined;
  if (region.Draining) return region.Running > 0 ? "draining" : "drained";
  if (region.TakenOver > 0) return "covering";
  return region.Standby ? "standby" : undefined;
}
