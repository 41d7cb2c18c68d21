// What the deployment of a job says to its groups. Reads the state; nothing here is written.
import { DEPLOYMENT_DESCRIPTIONS, failoverPolicyOf, hasDeployments, own, regionsOf } from "@steppe/model";
import { Deployment, DeploymentState, type TaskGroup } from "@steppe/proto";
import { type AllocationView, type DeploymentView, failsOver, type JobView, PLAN_LOG_VERSION } from "@steppe/state";
import type { Pass } from "../pass.ts";
import { isRunnable } from "./runnable.ts";

/**
 * Where the rollout of a version stands:
 * - `none`: no deployment looks after it; one begins where there is something to roll out
 * - `running`, `paused`, `failed`: its deployment
 * - `done`: it was rolled out, or another version took over; what is missing is simply placed
 */
export type RolloutStatus = "none" | "running" | "paused" | "failed" | "done";

/** The same for one group. */
export interface GroupRollout {
  readonly status: RolloutStatus;
  /** Empty unless its deployment is active. */
  readonly deploymentId: string;
  /** Undefined where the deployment is not about this group, or there is none. */
  readonly state: DeploymentState | undefined;
  /** The group's updates go through deployments. */
  readonly deploys: boolean;
  /** What runs is left as it is: other regions come first, or the deployment of a job with failover is not running. */
  readonly pending: boolean;
}

export const NO_ROLLOUT: GroupRollout = {
  status: "none",
  deploymentId: "",
  state: undefined,
  deploys: false,
  pending: false,
};

/** The rollout of the version that a pass looks at. */
export class JobRollout {
  readonly status: RolloutStatus;
  readonly active: Deployment | undefined;
  /** Jobs of other types just place what is missing. */
  readonly #deploys: boolean;
  /** The version is rolled out region by region. */
  readonly regional: boolean;
  /**
   * A batch job that runs in some of its regions at a time. Its deployment has no groups and no allocations: it only
   * says whether it is this region's turn, and the leader ends it when the job has run its course.
   */
  readonly takesTurns: boolean;
  /** Other regions come first, or one of them failed before anything was done here. */
  readonly waits: boolean;
  readonly failsOver: boolean;
  /** No turn is coming: it has failed, is held, or has had its turn. */
  readonly isStalled: boolean;
  /** With failover, only a running deployment moves allocations to its version. */
  readonly #isFrozen: boolean;

  constructor({ view, job, jobView }: Pass) {
    this.failsOver = failoverPolicyOf(job) !== undefined || failsOver(view, job);
    // A scaling or a local start makes a version of its own, which must not take the registration past its turn.
    const isUnproved =
      this.failsOver && view.logVersion >= PLAN_LOG_VERSION && job.Rollout === jobView.rollout && !job.Proved;
    this.regional =
      jobView.rollout !== 0 && (jobView.rolloutVersion === job.Version || isUnproved) && regionsOf(job).length > 1;
    this.#deploys = hasDeployments(job.Type);
    const latest = view.deployments.latest(job.Namespace, job.ID);
    const own = latest?.deployment.JobVersion === job.Version && latest.deployment.JobCreateIndex === job.CreateIndex;
    this.active = own && latest.active ? latest.deployment : undefined;
    this.status = own ? statusOf(latest) : "none";
    this.waits = own ? isHeldByOthers(latest) : this.regional;
    this.isStalled =
      this.status === "failed" ||
      this.active?.Status === "blocked" ||
      (this.active?.Status === "pending" && this.active.Holds.length > 0);
    this.#isFrozen = this.failsOver && own && this.status !== "done" && latest.deployment.Status !== "running";
    this.takesTurns = this.regional && !this.#deploys && (own || needsTurn(jobView));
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

/** A version that has begun to run had its turn, even if that deployment has been collected. */
function needsTurn({ job, allocations }: JobView): boolean {
  if (!isRunnable(job) || (job.Multiregion?.Strategy?.MaxParallel ?? 0) === 0) return false;
  return ![...allocations].some(({ Job }) => Job.Version === job.Version && Job.CreateIndex === job.CreateIndex);
}

function statusOf({ active, deployment }: DeploymentView): RolloutStatus {
  if (deployment.Status === "failed") return "failed";
  if (!active) return "done";
  return deployment.Status === "paused" || deployment.Status === "pending" ? "paused" : "running";
}

/** A canary of the deployment under way, not promoted yet. */
export function isCanaryOf(allocation: AllocationView, { deploymentId }: GroupRollout): boolean {
  return deploymentId !== "" && allocation.DeploymentID === deploymentId && isCanary(allocation);
}

export function isCanary(allocation: AllocationView): boolean {
  return allocation.isCanary;
}

export function isCanarying(state: DeploymentState | undefined): boolean {
  return state !== undefined && state.DesiredCanaries > 0 && !state.Promoted;
}

/** A group's part in a deployment that begins. */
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
  IsMultiregion: boolean,
): Deployment {
  const canarying = Object.values(groups).filter(isCanarying);
  return Deployment.create({
    ID: context.random.id(),
    Namespace: job.Namespace,
    JobID: job.ID,
    TaskGroups: groups,
    IsMultiregion,
    Status: IsMultiregion ? "pending" : "running",
    StatusDescription: IsMultiregion ? DEPLOYMENT_DESCRIPTIONS.pendingForPeer : describe(canarying),
    EvalPriority: evaluation.Priority,
  });
}

function describe(canarying: readonly DeploymentState[]): string {
  if (canarying.length === 0) return DEPLOYMENT_DESCRIPTIONS.running;
  const auto = canarying.every(({ AutoPromote }) => AutoPromote);
  return auto ? DEPLOYMENT_DESCRIPTIONS.autoPromotion : DEPLOYMENT_DESCRIPTIONS.needsPromotion;
}
