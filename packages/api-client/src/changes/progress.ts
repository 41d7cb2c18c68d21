// Where a change of a job stands in one region. Pure.
import type { AllocListStub, Deployment, Evaluation, Job, JobRegion, RegionRollout } from "../../gen/bodies.ts";
import type { Reason } from "../explain/reason.ts";
import { currentAllocations, type JobState, whyNotRunning } from "../explain/why-not-running.ts";

/**
 * The status of the region's deployment, its `Contact` if it does not respond, or:
 * - `none`: it is done, and needed no deployment
 * - `promotable`: its canaries are healthy, and await a promotion
 * - `unplaced`: some allocation fits no node
 * - `undelivered`, `refused`: it has not received the job, or rejects it
 * - `starting`, `no-lease`: a singleton is not healthy yet, or no region holds its lease
 * - `stopping`: the tasks of a stopped job have yet to end
 * - `stopped`, `reverted`, `superseded`: by a later command
 */
export type RegionState =
  | Exclude<RegionRollout["Status"] | JobRegion["Contact"], "reachable" | "dropped">
  | "promotable"
  | "unplaced"
  | "refused"
  | "starting"
  | "no-lease"
  | "stopping"
  | "superseded";

export interface RegionProgress {
  readonly region: string;
  readonly state: RegionState;
  /** For people: the counts so far, or the reason for the state. May be empty. */
  readonly detail: string;
  /** Why the region has failed or stands still, as far as is known. */
  readonly reasons: readonly Reason[];
}

export interface RegionalJobState extends JobState {
  /** That of the change's version. */
  readonly deployment: Deployment | undefined;
}

export function progress(region: string, state: RegionState, detail = ""): RegionProgress {
  return { region, state, detail, reasons: [] };
}

export function hasEnded({ Status }: Deployment): boolean {
  return ["successful", "failed", "cancelled"].includes(Status);
}

export function isActive({ ClientStatus }: Pick<AllocListStub, "ClientStatus">): boolean {
  return ClientStatus === "pending" || ClientStatus === "running";
}

/** Periodic and parameterized jobs only launch other jobs. */
export function runsAllocations({ Periodic, ParameterizedJob, Dispatched, Stop }: Job): boolean {
  return !(Periodic || (ParameterizedJob && !Dispatched) || Stop);
}

/** A rolling update's next step counts too. Other delayed evaluations, such as for a rescheduling, do not. */
export function awaitsScheduler({ Status, WaitUntil, TriggeredBy }: Evaluation): boolean {
  return Status === "pending" && (TriggeredBy === "rolling-update" || !(Date.parse(WaitUntil) > 0));
}

/** From the region's own objects. `jobModifyIndex` is that of the change's version. */
export function regionalProgress(state: RegionalJobState, jobModifyIndex: number): RegionProgress {
  const { job, deployment, evaluations } = state;
  const at = (status: RegionState, detail?: string): RegionProgress => progress(job.Region, status, detail);
  const isCurrent = job.JobModifyIndex === jobModifyIndex;
  const groups = Object.values(deployment?.TaskGroups ?? {});
  const sum = (field: "HealthyAllocs" | "DesiredTotal"): number => groups.reduce((all, it) => all + it[field], 0);
  // An unchanged job keeps its deployment, but its registration can still find that an allocation has no room.
  const isEvaluated = !evaluations.some((it) => awaitsScheduler(it) && it.TriggeredBy === "job-register");
  if (isCurrent && !isEvaluated) return at("initializing");
  // A reason without a group is drawn from the lack of allocations, which are not read once a deployment has placed some.
  const isUnplaced = ({ kind, group }: Reason): boolean =>
    kind === "unplaced" && (group !== "" || !hasPlaced(deployment));
  const unplaced = isCurrent ? whyNotRunning(state).find(isUnplaced) : undefined;
  // In Nomad, the deployment of a system job succeeds even if nothing could be placed.
  if (deployment?.Status === "successful" && !unplaced) return at("successful");
  if (deployment?.Status === "failed") return at("failed", deployment.StatusDescription);
  if (!isCurrent) return job.Stop ? at("stopped", "the job was stopped") : at("superseded");
  if (deployment?.Status === "cancelled") return at("cancelled", deployment.StatusDescription);
  if (unplaced) return at("unplaced", UNPLACED);
  if (deployment === undefined) return allocationProgress(state);
  if (deployment.Status !== "running") return at(deployment.Status, deployment.StatusDescription);
  if (isPromotable(deployment)) return at("promotable");
  return at("running", `${sum("HealthyAllocs")}/${sum("DesiredTotal")} healthy`);
}

const UNPLACED = "not all allocations could be placed";

export function hasPlaced(deployment: Deployment | undefined): boolean {
  return Object.values(deployment?.TaskGroups ?? {}).some(({ PlacedAllocs }) => PlacedAllocs > 0);
}

export function isPromotable({ Status, TaskGroups }: Deployment): boolean {
  const groups = Object.values(TaskGroups ?? {}).filter((it) => it.DesiredCanaries > 0 && !it.Promoted);
  const areHealthy = groups.every((it) => it.HealthyAllocs >= it.DesiredCanaries);
  return Status === "running" && areHealthy && groups.some((it) => !it.AutoPromote);
}

/** Without a deployment, nothing judges health: a service has to start, a batch job to complete, and a stopped job to end. */
export function allocationProgress(state: JobState): RegionProgress {
  const { job, allocations, evaluations } = state;
  const at = (status: RegionState, detail?: string): RegionProgress => progress(job.Region, status, detail);
  const isScheduled = !evaluations.some(awaitsScheduler);
  if (!runsAllocations(job)) {
    const left = job.Stop ? allocations.filter(isActive).length : 0;
    return left === 0 ? at("none") : isScheduled ? at("stopping", `${left} left`) : at("initializing");
  }
  const isBatch = job.Type.endsWith("batch");
  const current = currentAllocations(state);
  const count = (...statuses: string[]): number => current.filter((it) => statuses.includes(it.ClientStatus)).length;
  const done = isBatch ? count("complete") : count("running", "complete");
  // An allocation that was stopped, as by a drain, is not among the current ones.
  const wanted =
    job.Type === "batch" ? (job.TaskGroups ?? []).reduce((all, it) => all + (it.Count ?? 1), 0) : current.length;
  const counts = `${done}/${wanted} ${isBatch ? "complete" : "started"}`;
  if (isScheduled && done >= wanted) return at("none");
  // A batch job's failed allocation may be rescheduled until the job is dead.
  const hasFailed = isBatch ? isScheduled && job.Status === "dead" && !current.some(isActive) : count("failed") > 0;
  if (hasFailed) return at("failed", counts);
  return isScheduled || current.some(isActive) ? at("running", counts) : at("initializing");
}

/**
 * From a multiregion job's status in all regions. The region's deployment cannot tell: it stays `blocked` after a failure
 * elsewhere, and succeeds without a region that was skipped. Undefined for a region that the job no longer names.
 */
export function rolloutProgress(row: JobRegion, isStop: boolean): RegionProgress | undefined {
  const { Contact, Rollout, Job } = row;
  const at = (status: RegionState, detail?: string): RegionProgress => progress(row.Region, status, detail);
  // A region of which nothing is known has no `Rollout`.
  const state = Rollout?.Status ?? "undelivered";
  if (state === "dropped") return undefined;
  if (Contact !== "reachable") return at(Contact, row.ContactDescription);
  if (isStop) return at(!Job || Job.Status === "stopped" ? "none" : "undelivered");
  const refusal = row.Undelivered?.find(({ Kind, Status }) => Kind === "registration" && Status === "refused");
  if (refusal) return at("refused", refusal.Reason);
  const lacksRoom = Job?.Unplaceable || (row.Blocked && row.Running < row.Own);
  if (lacksRoom && ["running", "successful", "none", "blocked", "unblocking"].includes(state))
    return at("unplaced", UNPLACED);
  if (state === "running" && Rollout?.Desired) return at(state, `${Rollout.Healthy}/${Rollout.Desired} healthy`);
  return at(state, ["pending", "blocked", "failed"].includes(state) ? Rollout?.Description : "");
}
