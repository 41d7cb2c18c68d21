import type { JobStatus } from "@steppe/api-client";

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
