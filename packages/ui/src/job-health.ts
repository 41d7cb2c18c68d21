import type { JobRegion, JobRegions, JobStatusesJob, Reason } from "@steppe/api-client";
import { liveRegions } from "./multiregion.ts";

export const ACTIVE_DEPLOYMENT = ["initializing", "pending", "running", "paused", "blocked", "unblocking"];

/** How a job is, in one word: what its status `running` does not tell. */
export function healthOf(job: JobStatusesJob): string {
  const { Type, Status, Stop, Version, GroupCountSum, LatestDeployment, ChildStatuses } = job;
  if (Stop) return "stopped";
  if (ChildStatuses !== null) return Status === "dead" ? "stopped" : "waiting";
  if (LatestDeployment?.IsActive) return "deploying";
  const isBatch = Type === "batch" || Type === "sysbatch";
  const allocations = (job.Allocs ?? []).filter(({ JobVersion }) => !isBatch || JobVersion === Version);
  const count = (...statuses: string[]) => {
    const found = allocations.filter(({ ClientStatus }) => statuses.includes(ClientStatus));
    return Type.startsWith("sys") ? instancesOf(found) : found.length;
  };
  if (isBatch) {
    if (Status !== "dead") return Status;
    const wanted = Type === "batch" ? GroupCountSum : count("complete", "failed", "lost");
    return count("failed", "lost") > 0 && count("complete") < wanted ? "failed" : "complete";
  }
  if (Status === "pending") return "pending";
  if (count("running") === 0 && GroupCountSum > 0) {
    if (count("pending") > 0) return "pending";
    if (count("unknown") > 0) return "unknown";
    return count("failed") > 0 ? "failed" : "pending";
  }
  const wanted = Type === "system" ? count("running", "pending", "failed") : GroupCountSum;
  return count("running") < wanted ? "degraded" : "healthy";
}

/** A system job has one instance of each group on a node, however many allocations that took. */
export function instancesOf(allocations: readonly { readonly NodeID: string; readonly Group: string }[]): number {
  return new Set(allocations.map((it) => `${it.NodeID} ${it.Group}`)).size;
}

export interface JobCounts {
  readonly running: number;
  /** Those that should run, and are blocked, failing, degraded or still starting. */
  readonly notRunning: number;
}

/** The status `running` also covers jobs that are blocked or fail. One that is to run nothing is in neither count. */
export function countJobs(jobs: readonly JobStatusesJob[]): JobCounts {
  const wanted = jobs.filter(
    (it) => !it.Stop && it.Status !== "dead" && it.ChildStatuses === null && it.GroupCountSum > 0,
  );
  const running = wanted.filter(isRunning).length;
  return { running, notRunning: wanted.length - running };
}

function isRunning(job: JobStatusesJob): boolean {
  const allocations = job.Allocs ?? [];
  const current = allocations.filter(({ JobVersion }) => JobVersion === job.Version);
  const runs = ({ ClientStatus }: { readonly ClientStatus: string }) => ClientStatus === "running";
  // The previous version may run in full while the new one is blocked or fails.
  if (job.LatestDeployment?.IsActive && (current.length === 0 || !current.every(runs))) return false;
  return allocations.some(runs) && ["healthy", "running"].includes(healthOf({ ...job, LatestDeployment: null }));
}

/** The health of a multiregion job. `status` is that of any one of its regions. */
export function healthOverRegions(job: JobRegions, status: JobStatusesJob | undefined): string {
  if (job.Status !== "healthy") return job.Status;
  if (status?.ChildStatuses) return "waiting";
  return liveRegions(job).some(isDeploying) ? "deploying" : "healthy";
}

export function isDeploying({ Job }: JobRegion): boolean {
  return ACTIVE_DEPLOYMENT.includes(Job?.DeploymentStatus ?? "");
}

/** A job that makes no progress is not `deploying`, and a sysbatch job that found no node is not `complete`. */
export function withReasons(health: string, reasons: readonly Reason[]): string {
  if (health === "complete" && reasons.some(({ kind }) => kind === "unplaced")) return "blocked";
  if (!["deploying", "pending"].includes(health)) return health;
  if (reasons.some(({ kind }) => ["failed", "restarting", "restarted", "unhealthy"].includes(kind))) return "failing";
  return reasons.length > 0 ? "blocked" : health;
}

/** Undefined for a region that just runs its own count. */
export function roleOf(region: JobRegion): string | undefined {
  if (region.Contact !== "reachable") return region.Contact;
  if (region.Undelivered?.some(({ Status }) => Status === "refused")) return "refused";
  if (region.Job?.Status === "stopped") return region.Differences?.length ? "stopped" : undefined;
  if (region.GivenUpBy === "rollback") return "rolled back";
  if (region.Draining) return region.Running > 0 ? "draining" : "drained";
  if (region.TakenOver > 0) return "covering";
  if (region.Differences?.length) return "differs";
  return region.Standby ? "standby" : undefined;
}
