// Derives each group's rollout status from the job's deployment. Nothing here modifies the state.
import { DEPLOYMENT_DESCRIPTIONS, failoverPolicyOf, hasDeployments, own, regionsOf } from "@steppe/model";
import { Deployment, DeploymentState, type TaskGroup } from "@steppe/proto";
import {
  type AllocationView,
  currentDeployment,
  type DeploymentView,
  isSingleton,
  type JobView,
  movesCounts,
  spansRegions,
} from "@steppe/state";
import type { Pass } from "../pass.ts";
import { isRunnable } from "./runnable.ts";
import { Updates } from "./updates.ts";

/**
 * The rollout status of a job version:
 * - `none`: the version has no deployment; one begins if there is something to roll out
 * - `running`, `paused`, `failed`: the status of the version's deployment
 * - `done`: the version was rolled out or superseded; missing allocations are placed without a deployment
 */
export type RolloutStatus = "none" | "running" | "paused" | "failed" | "done";

/** What a deployment's status means to the scheduler. */
interface Stage {
  readonly status: RolloutStatus;
  readonly isFrozen: boolean;
  /** Undefined if the deployment's holds decide. */
  readonly isStalled: boolean | undefined;
}

const STAGES: Readonly<Record<string, Stage>> = {
  none: { status: "none", isFrozen: false, isStalled: false },
  initializing: { status: "running", isFrozen: true, isStalled: false },
  pending: { status: "paused", isFrozen: true, isStalled: undefined },
  running: { status: "running", isFrozen: false, isStalled: false },
  paused: { status: "paused", isFrozen: true, isStalled: false },
  blocked: { status: "running", isFrozen: true, isStalled: true },
  unblocking: { status: "running", isFrozen: true, isStalled: false },
  failed: { status: "failed", isFrozen: true, isStalled: true },
};
const DONE: Stage = { status: "done", isFrozen: false, isStalled: false };

/** The rollout as it applies to one task group. */
export interface GroupRollout {
  readonly status: RolloutStatus;
  /** Empty unless the current version's deployment is active. */
  readonly deploymentId: string;
  /** The group's state in the active deployment. Undefined if no active deployment includes the group. */
  readonly state: DeploymentState | undefined;
  /** The group's updates go through deployments. */
  readonly deploys: boolean;
  /** No allocation is updated: other regions come first, or a multiregion service's deployment is not running. */
  readonly pending: boolean;
}

export const NO_ROLLOUT: GroupRollout = {
  status: "none",
  deploymentId: "",
  state: undefined,
  deploys: false,
  pending: false,
};

/** The rollout of the job's current version. */
export class JobRollout {
  readonly status: RolloutStatus;
  readonly active: Deployment | undefined;
  /** Whether the job's type has deployments. Other types simply place their missing allocations. */
  readonly #deploys: boolean;
  /** The version is rolled out region by region. */
  readonly regional: boolean;
  /**
   * True for a batch job that runs in a limited number of regions at a time. Its deployment has no groups or
   * allocations, and only records whether this region's turn has come. The leader ends the deployment when the job has
   * finished.
   */
  readonly takesTurns: boolean;
  /** The rollout waits for earlier regions, or another region failed before this region placed anything. */
  readonly waits: boolean;
  readonly movesCounts: boolean;
  /** This region has no turn ahead: its deployment has failed, is held, or has already had its turn. */
  readonly isStalled: boolean;
  /** In a multiregion service job, only a running deployment moves allocations to its version. */
  readonly #isFrozen: boolean;

  constructor({ view, job, jobView }: Pass) {
    this.movesCounts = failoverPolicyOf(job) !== undefined || movesCounts(view, job);
    const latest = view.deployments.latest(job.Namespace, job.ID);
    const current = latest?.deployment === currentDeployment(view, job) ? latest : undefined;
    const { Status = "none", IsMultiregion = false, Holds = [] } = current?.deployment ?? {};
    const failed = latest?.deployment.IsMultiregion && latest.deployment.Status === "failed" ? latest : undefined;
    // Scaling or a local start creates a new version. That version must also wait for the region's turn, or it would
    // roll out an unproved or rejected registration.
    const isInDoubt =
      spansRegions(view, job) && job.Rollout === jobView.rollout && (!job.Proved || failed !== undefined);
    const isRegistered = jobView.rolloutVersion === job.Version || isInDoubt || IsMultiregion;
    // Even in its only region, a singleton can lose its lease before the version is proved, and then needs another turn.
    this.regional = jobView.rollout !== 0 && isRegistered && (regionsOf(job).length > 1 || isSingleton(view, job));
    this.#deploys = hasDeployments(job.Type);
    this.active = current?.active ? current.deployment : undefined;
    const { status, isFrozen, isStalled = Holds.length > 0 } = own(STAGES, Status) ?? DONE;
    this.status = status;
    this.isStalled = isStalled;
    this.#isFrozen = this.movesCounts && isFrozen;
    this.waits = current ? isHeldByOthers(current) : this.regional || rollsBackInTurn(jobView, failed);
    this.takesTurns = this.regional && !this.#deploys && (current !== undefined || needsTurn(jobView));
  }

  of(group: TaskGroup): GroupRollout {
    if (this.takesTurns) return this.waits || this.status === "paused" ? BEFORE_ITS_TURN : NO_ROLLOUT;
    const deploys = this.#deploys && (group.Update?.MaxParallel ?? 0) > 0;
    return {
      status: this.status,
      deploymentId: this.active?.ID ?? "",
      state: own(this.active?.TaskGroups, group.Name),
      deploys,
      pending: deploys && (this.waits || this.#isFrozen),
    };
  }
}

const BEFORE_ITS_TURN: GroupRollout = { ...NO_ROLLOUT, status: "paused", deploys: true, pending: true };

function isHeldByOthers({ deployment: { IsMultiregion, Status }, allocations }: DeploymentView): boolean {
  return Status === "pending" || (IsMultiregion && Status === "failed" && allocations.size === 0);
}

/** A rollback needs a turn only to replace healthy allocations, and only if the job limits the regions at a time. */
function rollsBackInTurn({ job }: JobView, failed: DeploymentView | undefined): boolean {
  if (failed?.deployment.ModifyIndex !== job.JobModifyIndex) return false;
  const updates = new Updates(job);
  const isAtStake = (it: AllocationView) => isInstance(it) && it.isHealthy && updates.of(it) === "destructive";
  return [...failed.allocations].some((it) => it.Job.Multiregion?.Strategy?.MaxParallel && isAtStake(it));
}

/** A version with allocations has had its turn, even if its deployment has since been garbage-collected. */
function needsTurn({ job, allocations }: JobView): boolean {
  if (!isRunnable(job) || (job.Multiregion?.Strategy?.MaxParallel ?? 0) === 0) return false;
  return ![...allocations].some(({ Job }) => Job.Version === job.Version && Job.CreateIndex === job.CreateIndex);
}

/** Whether the allocation is an unpromoted canary of the active deployment. */
export function isCanaryOf(allocation: AllocationView, { deploymentId }: GroupRollout): boolean {
  return deploymentId !== "" && allocation.DeploymentID === deploymentId && isCanary(allocation);
}

export function isCanary(allocation: AllocationView): boolean {
  return allocation.isCanary;
}

/** Whether the allocation counts towards its group's count. */
export function isInstance({ terminal, isCanary }: AllocationView): boolean {
  return !terminal && !isCanary;
}

export function isCanarying(state: DeploymentState | undefined): boolean {
  return state !== undefined && state.DesiredCanaries > 0 && !state.Promoted;
}

/** A group's initial state in a new deployment. */
export function beginGroup({ Update }: TaskGroup, total: number, canaries: number): DeploymentState {
  return DeploymentState.create({
    AutoRevert: Update?.AutoRevert ?? false,
    AutoPromote: Update?.AutoPromote ?? false,
    ProgressDeadline: Update?.ProgressDeadline ?? 0,
    DesiredCanaries: canaries,
    DesiredTotal: total,
  });
}

export function beginDeployment(
  { job, evaluation, context }: Pass,
  groups: Record<string, DeploymentState>,
  { regional, status, waits }: JobRollout,
): Deployment {
  const canarying = Object.values(groups).filter(isCanarying);
  const [Status, StatusDescription] = waits
    ? ["pending", DEPLOYMENT_DESCRIPTIONS.pendingForPeer]
    : ["running", describe(canarying)];
  return Deployment.create({
    ID: context.random.id(),
    Namespace: job.Namespace,
    JobID: job.ID,
    TaskGroups: groups,
    IsMultiregion: regional && status === "none",
    Status,
    StatusDescription,
    EvalPriority: evaluation.Priority,
  });
}

function describe(canarying: readonly DeploymentState[]): string {
  if (canarying.length === 0) return DEPLOYMENT_DESCRIPTIONS.running;
  const auto = canarying.every(({ AutoPromote }) => AutoPromote);
  return auto ? DEPLOYMENT_DESCRIPTIONS.autoPromotion : DEPLOYMENT_DESCRIPTIONS.needsPromotion;
}
