import { ALLOCATION_DESCRIPTIONS, isRegionalJob, ranSuccessfully, SECOND, wasStoppedByNode } from "@steppe/model";
import type { Node } from "@steppe/proto";
import type { AllocationView } from "@steppe/state";
import { Case, type GroupCase } from "./case.ts";
import { maySurvive } from "./disconnect.ts";
import { isCanary, isCanarying, isCanaryOf } from "./rollout.ts";

/**
 * The reconciler's classification of an allocation. "Counted" means that it counts towards the group's size.
 * - `ignore`: ended or stopping; neither counted nor changed
 * - `done`: a finished batch allocation; counted, and its name stays taken
 * - `spent`: failed, and not to be replaced; counted, since the group would otherwise retry for ever
 * - `wait`: failed or lost, to be replaced later; counted until then
 * - `replace`: failed or stopped by its node, to be replaced now
 * - `outdated`: failed in an older version; not counted, and the next allocation of its name succeeds it
 * - `lost`: its node is down; to be replaced
 * - `stop`: no longer wanted
 * - `disconnect`: its node has just disconnected, and may still be running it
 * - `unknown`: marked unknown by an earlier pass, and not reconnected yet
 * - `reconnect`: its node has reconnected and still runs it
 * - `migrate`: marked for migration off its node
 * - `retire`: an unfinished batch allocation on a draining node; stopped and not replaced
 * - `keep`: live, and may continue
 */
export type Bucket =
  | "ignore"
  | "done"
  | "spent"
  | "wait"
  | "replace"
  | "outdated"
  | "lost"
  | "stop"
  | "disconnect"
  | "unknown"
  | "reconnect"
  | "migrate"
  | "retire"
  | "keep";

/** A deadline this close counts as reached: clocks drift, and the wait is not worth another evaluation. */
const DUE_WITHIN = SECOND;

type Rule = readonly [name: string, holds: (it: Case) => boolean, bucket: Bucket];

/** The classification rules for service and batch jobs. The first matching rule decides. */
export const RULES: readonly Rule[] = [
  ["batch, stopped by the drain of its node: not begun again in this version", isRetired, "done"],
  ["told to stop, but a batch task of this version ended well first", isDoneDespiteStop, "done"],
  ["told to stop for a replacement that was then refused", isAwaitingReplacement, "replace"],
  ["lost, or stopped by a user to be rescheduled, and its time has not come", isAwaitingFollowUp, "wait"],
  ["lost or stopped so, and this is the evaluation it waited for", isLeftLongEnough, "replace"],
  ["told to stop", (it) => it.isStopRequested, "ignore"],
  ["failed, service, and its group is to run nothing: the next start begins anew", isFailedInIdleGroup, "stop"],
  ["ended, and no longer wanted", (it) => it.allocation.clientTerminal && !it.wanted, "ignore"],
  ["ended, batch, of an older version: a new version starts again", isOldBatch, "ignore"],
  ["stopped by its node, and not replaced yet", isInterrupted, "replace"],
  ["stopped by its node before", (it) => wasStoppedByNode(it.allocation), "ignore"],
  ["complete, batch: never again in this version", (it) => isComplete(it) && it.isBatch, "done"],
  ["complete, service: should not have ended", isComplete, "ignore"],
  ["lost before", (it) => it.allocation.ClientStatus === "lost", "ignore"],
  ["failed, a canary whose deployment has ended", (it) => it.hasFailed && isLeftCanary(it), "stop"],
  ["failed and replaced", (it) => it.hasFailed && it.allocation.NextAllocation !== "", "ignore"],
  ["failed, of an older version whose tasks differ: a new version starts again", isOldFailure, "outdated"],
  ["failed, and a user wants it replaced now", (it) => it.hasFailed && it.allocation.ForceReschedule, "replace"],
  ["failed, and its deployment does not let it be replaced", isHeldByDeployment, "spent"],
  ["failed, and this is the evaluation it waited for", isFollowedUp, "replace"],
  ["failed, and its delay is over", isDue, "replace"],
  ["failed, and its delay is not over", (it) => it.hasFailed && it.next.eligible, "wait"],
  ["failed, without attempts left", (it) => it.hasFailed, "spent"],
  ["a canary that was never promoted, and its deployment has ended", isLeftCanary, "stop"],
  ["its node is down or gone", (it) => isGone(it.node), "lost"],
  ["the job is stopped, or has no such group", (it) => !it.wanted, "stop"],
  ["unknown for longer than its group allows", isExpired, "lost"],
  ["its node is disconnected, as its group allows", (it) => maySurvive(it.allocation, it.node), "disconnect"],
  ["unknown, and not heard of since", isAway, "unknown"],
  ["unknown before, and back", (it) => it.isUnknown, "reconnect"],
  ["its node is disconnected, which its group does not allow", (it) => isDown(it.node), "lost"],
  ["batch, and its node is drained before it ended", isDrainedBatch, "retire"],
  ["it is to leave its node", (it) => it.allocation.Migrate, "migrate"],
  ["runs", () => true, "keep"],
];

export function classify(allocation: AllocationView, of: GroupCase): Bucket {
  const it = new Case(allocation, of);
  for (const [, holds, bucket] of RULES) {
    if (holds(it)) return bucket;
  }
  return "keep";
}

/** Whether the servers cannot reach the node. Unlike `isGone`, this includes a disconnected node. */
export function isDown(node: Node | undefined): boolean {
  return node === undefined || node.Status === "down" || node.Status === "disconnected";
}

function isComplete(it: Case): boolean {
  return it.allocation.ClientStatus === "complete";
}

function isInterrupted(it: Case): boolean {
  return wasStoppedByNode(it.allocation) && it.allocation.NextAllocation === "" && !isLeftCanary(it);
}

/**
 * As in Nomad, a batch allocation stopped by a drain is not replaced, even if other nodes have capacity. An allocation
 * stopped by a user is replaced.
 */
function isDrainedBatch(it: Case): boolean {
  return it.isBatch && it.allocation.Migrate && it.node?.DrainStrategy !== undefined;
}

function isRetired(it: Case): boolean {
  const isDrained = it.isStopRequested && it.allocation.DesiredDescription === ALLOCATION_DESCRIPTIONS.drained;
  return isDrained && it.isBatch && it.wanted && it.isCurrent;
}

/**
 * A batch allocation that succeeded although it was asked to stop. A migrated allocation is excluded: its tasks were
 * interrupted, even if they exited cleanly on the signal.
 */
function isDoneDespiteStop(it: Case): boolean {
  return (
    it.isStopRequested &&
    it.allocation.DesiredDescription !== ALLOCATION_DESCRIPTIONS.migrating &&
    it.isBatch &&
    it.wanted &&
    it.isCurrent &&
    isComplete(it) &&
    ranSuccessfully({ TaskStates: it.allocation.TaskForms })
  );
}

/** An earlier plan stopped the failed allocation, but its replacement was rejected: another worker filled the node. */
function isAwaitingReplacement(it: Case): boolean {
  const { DesiredDescription, NextAllocation } = it.allocation;
  const stopped = it.isStopRequested && it.hasFailed && DesiredDescription === ALLOCATION_DESCRIPTIONS.rescheduled;
  return stopped && NextAllocation === "" && it.wanted && (!it.isBatch || it.isCurrent);
}

function isFailedInIdleGroup({ hasFailed, isBatch, allocation, of: { group, failover } }: Case): boolean {
  const isIdle = group === undefined || (group.Count === 0 && failover === undefined);
  return hasFailed && isIdle && !isBatch && allocation.NextAllocation === "";
}

function isOldBatch(it: Case): boolean {
  return it.allocation.clientTerminal && it.isBatch && !it.isCurrent;
}

/**
 * While canaries await promotion, the rollout is paused or failed, or the update fits no node, the older version should
 * still run. Then only a version that was abandoned gives way.
 */
function isOldFailure({ hasFailed, allocation, of: { job, rollout, failover, updates } }: Case): boolean {
  if (!hasFailed) return false;
  const { state, status } = rollout;
  if (isCanarying(state) || status === "paused" || status === "failed" || failover?.isUnplaceable)
    return failover?.isAbandoned(allocation) ?? false;
  // A multiregion rollout waits for every instance, so its turn also starts again if the tasks are the same, as in a retry.
  const isInTurn = isRegionalJob(job) && rollout.deploys && !rollout.pending && status !== "done";
  return isInTurn ? !updates.isCurrent(allocation) : updates.of(allocation) === "destructive";
}

function isFollowedUp(it: Case): boolean {
  return it.hasFailed && it.allocation.FollowupEvalID === it.of.evaluation.ID && it.next.eligible;
}

function isDue(it: Case): boolean {
  return it.hasFailed && it.next.eligible && it.next.at <= it.of.now + DUE_WITHIN;
}

/** Whether the node is down or removed, and so can neither run nor stop its allocations. */
export function isGone(node: Node | undefined): boolean {
  return node === undefined || node.Status === "down";
}

/**
 * Whether `lost_after` has elapsed: this is the timeout's evaluation or, in case that was lost, the time has passed.
 */
function isExpired(it: Case): boolean {
  if (!it.isUnknown || it.allocation.ClientStatus !== "unknown") return false;
  const { FollowupEvalID, UnknownSince } = it.allocation;
  return FollowupEvalID === it.of.evaluation.ID || UnknownSince + it.lostAfter <= it.of.now + DUE_WITHIN;
}

function isAway(it: Case): boolean {
  return it.isUnknown && (it.allocation.ClientStatus === "unknown" || it.node?.Status !== "ready");
}

/** Whether a user stopped this batch allocation with `reschedule=true`, so that the reschedule policy applies to it. */
export function followsPolicy({ Job, Migrate, Reschedule }: AllocationView): boolean {
  return Job.Type === "batch" && Migrate && Reschedule;
}

function isUnreplaced(it: Case): boolean {
  const { ClientStatus, DesiredDescription, NextAllocation } = it.allocation;
  // An allocation that was stopped for another reason before its node went down needs no replacement.
  const isLost = ClientStatus === "lost" && DesiredDescription === ALLOCATION_DESCRIPTIONS.lost;
  const hasEnded = isLost || (it.isStopRequested && followsPolicy(it.allocation));
  const isOpen = hasEnded && NextAllocation === "" && !isLeftCanary(it);
  return isOpen && it.wanted && (!it.isBatch || it.isCurrent);
}

/**
 * Whether the replacement waits for a follow-up evaluation. For example, a disconnected node gets time to stop the
 * allocation, because an earlier replacement could run alongside it.
 */
function isAwaitingFollowUp(it: Case): boolean {
  const { evaluation, view, now } = it.of;
  if (!isUnreplaced(it) || it.allocation.FollowupEvalID === evaluation.ID) return false;
  const followUp = view.evaluations.get(it.allocation.FollowupEvalID);
  return followUp?.Status === "pending" && followUp.WaitUntil > now;
}

function isLeftLongEnough(it: Case): boolean {
  return isUnreplaced(it) && it.allocation.FollowupEvalID === it.of.evaluation.ID;
}

function isLeftCanary(it: Case): boolean {
  return isCanary(it.allocation) && !isCanaryOf(it.allocation, it.of.rollout);
}

/**
 * Whether a deployment prevents rescheduling a failed allocation. In an active deployment, the deployment watcher
 * decides for allocations that are not marked healthy. In a failed deployment, allocations are rescheduled only with an
 * earlier start version.
 */
function isHeldByDeployment(it: Case): boolean {
  const { rollout, failover } = it.of;
  const { DeploymentID, isHealthy, Reschedule } = it.allocation;
  if (!it.hasFailed || DeploymentID === "") return false;
  if (rollout.deploymentId === DeploymentID) return !Reschedule && isHealthy !== true;
  return rollout.status === "failed" && it.isCurrent && failover?.fallback === undefined;
}
