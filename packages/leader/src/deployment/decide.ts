import { DEPLOYMENT_DESCRIPTIONS, nextReschedule, own } from "@steppe/model";
import type { DeploymentState, Evaluation, Job } from "@steppe/proto";
import type { AllocationView, DeploymentView } from "@steppe/state";

/** The leader's next action for an active deployment. */
export type Decision =
  | { readonly kind: "fail"; readonly description: string; readonly rollback: boolean }
  | { readonly kind: "promote" }
  /** Create an evaluation, which may replace the unhealthy allocations whose IDs are in `replace`. */
  | { readonly kind: "advance"; readonly replace: readonly string[] }
  | { readonly kind: "wait" };

const WAIT: Decision = { kind: "wait" };

/** A summary of a deployment's allocations, computed in one pass because there may be thousands. */
export interface Census {
  /** Unhealthy allocations whose desired status is still `run`. */
  readonly unhealthy: readonly AllocationView[];
  /** The latest log index at which an allocation with desired status `run` was reported healthy; 0 if there is none. */
  readonly newestHealthy: number;
  readonly groups: ReadonlyMap<string, GroupCensus>;
  /** The number of non-terminal allocations across all task groups. */
  readonly live: number;
}

export interface GroupCensus {
  readonly live: number;
  /** How many of the live allocations are healthy. */
  readonly healthy: number;
  /** How many of the healthy allocations are canaries. */
  readonly canaries: number;
}

export function takeCensus({ allocations }: DeploymentView): Census {
  const unhealthy: AllocationView[] = [];
  const groups = new Map<string, { live: number; healthy: number; canaries: number }>();
  let [newestHealthy, live] = [0, 0];
  for (const it of allocations) {
    if (it.DesiredStatus !== "run") continue;
    if (isUnhealthy(it)) unhealthy.push(it);
    if (isHealthy(it)) newestHealthy = Math.max(newestHealthy, it.healthIndex);
    if (it.terminal) continue;
    let group = groups.get(it.TaskGroup);
    if (group === undefined) {
      group = { live: 0, healthy: 0, canaries: 0 };
      groups.set(it.TaskGroup, group);
    }
    live += 1;
    group.live += 1;
    if (!isHealthy(it)) continue;
    group.healthy += 1;
    if (it.isCanary) group.canaries += 1;
  }
  return { unhealthy, newestHealthy, groups, live };
}

/**
 * Decides from the current state alone, so a new leader decides as the previous leader would have. `liveOfJob` counts
 * the job's live allocations, including those from before this deployment. Health reports up to the log index
 * `seenIndex` are already covered by a processed or pending evaluation.
 */
export function decideDeployment(
  entry: DeploymentView,
  job: Job,
  liveOfJob: number,
  seenIndex: number,
  nowNs: number,
  census: Census = takeCensus(entry),
): Decision {
  if (!entry.active) return WAIT;
  const { unhealthy } = census;
  const hopeless = unhealthy.filter((it) => !it.Reschedule && isHopeless(it, entry, job, nowNs));
  if (hopeless.length > 0) return fail(entry, DEPLOYMENT_DESCRIPTIONS.failedAllocations, groupsOf(hopeless));
  const late = laggards(entry, census).filter(([, { RequireProgressBy }]) => RequireProgressBy <= nowNs);
  if (late.length > 0)
    return fail(entry, DEPLOYMENT_DESCRIPTIONS.progressDeadline, new Set(late.map(([name]) => name)));
  if (isToBePromoted(entry, census)) return { kind: "promote" };
  const replace = unhealthy.filter(({ Reschedule }) => !Reschedule).map(({ ID }) => ID);
  if (replace.length > 0) return { kind: "advance", replace };
  const isNews = census.newestHealthy > seenIndex;
  return isNews && !isRolledOut(entry, census, liveOfJob) ? { kind: "advance", replace } : WAIT;
}

/**
 * Whether the deployment only waits for health: all allocations are placed, no older ones remain, and some are not
 * healthy yet. An evaluation would then have nothing to do. The first deployment of a job with thousands of allocations
 * stays in this state until it ends.
 */
function isRolledOut({ deployment }: DeploymentView, { groups, live }: Census, liveOfJob: number): boolean {
  const all = Object.entries(deployment.TaskGroups);
  if (liveOfJob > live || all.some(([, { DesiredCanaries, Promoted }]) => DesiredCanaries > 0 && !Promoted))
    return false;
  const isHealthy = [...groups.values()].every((group) => group.healthy === group.live);
  return !isHealthy && all.every(([name, { DesiredTotal }]) => (groups.get(name) ?? NOBODY).live >= DesiredTotal);
}

/** The deployment's earliest progress deadline, in Unix nanoseconds; infinite if no deadline applies. */
export function dueAtNs(entry: DeploymentView, census: Census = takeCensus(entry)): number {
  if (!entry.active) return Number.POSITIVE_INFINITY;
  const due = laggards(entry, census).map(([, { RequireProgressBy }]) => RequireProgressBy);
  return Math.min(Number.POSITIVE_INFINITY, ...due);
}

/** The log index up to which a job's evaluations have taken, or will take, changes into account. */
export function seenIndexOf(evaluations: Iterable<Evaluation>): number {
  let seen = 0;
  for (const { Status, WaitUntil, CreateIndex, SnapshotIndex } of evaluations) {
    if (Status === "canceled") continue;
    // A queued evaluation will soon see every change up to its creation. A delayed or blocked evaluation may wait a
    // long time, so only the state that it has already seen counts.
    const isComing = Status === "pending" && WaitUntil === 0;
    seen = Math.max(seen, isComing ? CreateIndex : SnapshotIndex);
  }
  return seen;
}

/** Whether the allocation was reported unhealthy, or failed before its health was reported. */
function isUnhealthy({ ClientStatus, isHealthy }: AllocationView): boolean {
  return isHealthy === false || (isHealthy === undefined && ClientStatus === "failed");
}

function isHealthy(allocation: AllocationView): boolean {
  return allocation.isHealthy === true;
}

/** Whether the allocation will not be replaced: its group has no progress deadline, or may not reschedule it again. */
function isHopeless(allocation: AllocationView, { deployment }: DeploymentView, job: Job, nowNs: number): boolean {
  const state = own(deployment.TaskGroups, allocation.TaskGroup);
  if (state === undefined) return false;
  if (state.ProgressDeadline === 0) return true;
  const policy = job.TaskGroups.find(({ Name }) => Name === allocation.TaskGroup)?.ReschedulePolicy;
  return !nextReschedule(policy, allocation.RescheduleTracker, nowNs).eligible;
}

function groupsOf(allocations: readonly AllocationView[]): ReadonlySet<string> {
  return new Set(allocations.map(({ TaskGroup }) => TaskGroup));
}

function fail({ deployment }: DeploymentView, description: string, groups: ReadonlySet<string>): Decision {
  const rollback = [...groups].some((name) => own(deployment.TaskGroups, name)?.AutoRevert === true);
  return { kind: "fail", description, rollback };
}

/** The task groups whose progress deadline applies. A group with all canaries healthy waits for promotion instead. */
function laggards(entry: DeploymentView, { groups, unhealthy }: Census): [string, DeploymentState][] {
  // No deadline applies while the deployment is paused, although placements and health reports still set
  // `RequireProgressBy`. Resuming the deployment renews the deadline.
  if (entry.deployment.Status === "paused") return [];
  return Object.entries(entry.deployment.TaskGroups).filter(([name, state]) => {
    if (state.RequireProgressBy === 0) return false;
    const { live, healthy, canaries } = groups.get(name) ?? NOBODY;
    const waitsForPromotion = state.DesiredCanaries > 0 && !state.Promoted;
    // A multiregion deployment can wait for promotion, or for other regions, long past its progress deadline. Losing an
    // allocation during that wait must not fail the deployment.
    const isWaiting = waitsForPromotion
      ? state.HealthyAllocs >= state.DesiredCanaries
      : entry.deployment.Status === "blocked";
    if (entry.deployment.IsMultiregion && isWaiting && live === healthy && unhealthy.length === 0) return false;
    return waitsForPromotion ? canaries < state.DesiredCanaries : healthy < state.DesiredTotal;
  });
}

function isToBePromoted({ deployment }: DeploymentView, { groups }: Census): boolean {
  const { Status, TaskGroups } = deployment;
  const waiting = Object.entries(TaskGroups).filter(([, it]) => it.DesiredCanaries > 0 && !it.Promoted);
  if (Status !== "running" || waiting.length === 0) return false;
  return waiting.every(([name, it]) => it.AutoPromote && (groups.get(name) ?? NOBODY).canaries >= it.DesiredCanaries);
}

const NOBODY: GroupCensus = { live: 0, healthy: 0, canaries: 0 };
