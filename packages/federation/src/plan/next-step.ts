// The next step of the local region's deployment: rule 2 of `plan.ts`, on top of `turns.ts`, which says whose turn it
// is to deploy. Pure. Until some region has proved a version, by deploying it with healthy instances,
//
// 1. a region keeps a turn that it may have begun, even if the region is lost: the version may have caused the loss;
// 2. the version starts nowhere else once a region has given it up (failed, reverted, stopped or superseded it);
// 3. a region that had nothing to run does not finish, and takes another turn after the others if it has instances by
//    then.
//
// A turn begins with its first placement. Until then, the running deployment returns to `pending` if rule 2 of this
// list applies, or if other regions run its region's instances. A region in which no node responds begins no turn with
// an unproved version.
import { DEPLOYMENT_DESCRIPTIONS, SECOND } from "@steppe/model";
import type { RolloutHold, RolloutProgress } from "@steppe/proto";
import { coverOf, isAwaited, isSilent, type OtherRegion, rejectionOf } from "./other-region.ts";
import { decideTurn, isUnfinished, type Phase, phaseOf, type RolloutStep } from "./turns.ts";
import type { Rollout } from "./whole-job.ts";

/**
 * How long it may take to notice that a region is lost. A region that was first found unreachable later than this after
 * a version was submitted may have received that version.
 */
const NOTICED_WITHIN = 2 * SECOND;

const WHY_SKIPPED = {
  known: "could not be reached",
  removed: "was removed",
  unknown: "is not a known region",
  draining: "is draining",
  "no-nodes": "has no nodes",
  unhealthy: "is covered by other regions",
} as const;

/** Display text for each `RolloutHold.Reason`. No code parses these texts. */
const WHY_HELD = {
  lost: (name) => `region "${name}" was lost during its turn`,
  drained: (name) => `region "${name}" was drained during its turn`,
  unheard: (name) => `region "${name}" cannot be reached from here, and no majority has lost it`,
  failed: (name) => `it has failed in region "${name}"`,
  reverted: (name) => `region "${name}" has reverted it`,
  stopped: (name) => `region "${name}" has stopped it`,
  superseded: (name) => `region "${name}" has a later version`,
} satisfies Record<string, (region: string) => string>;

interface Hold extends RolloutHold {
  readonly Reason: keyof typeof WHY_HELD;
}

type Veto = "failed" | "reverted" | "superseded" | "stopped";

export interface Situation extends Omit<Rollout, "lastSeen" | "rejectionBy"> {
  /** When this region got the version, by its own clock. */
  readonly submitTime: number;
  /** Other regions run this region's instances, and skip its rollout turn. */
  readonly isCovered: boolean;
  /**
   * The set of regions whose instances run elsewhere has just changed, and with it the order of turns. Another region
   * may be starting its deployment by the old order.
   */
  readonly isOrderNew: boolean;
  /**
   * The version must be proved by a deployment with healthy instances: the job has deployments, and instances to run.
   */
  readonly needsProof: boolean;
  /**
   * Reasons from the local region not to start the version. Has one entry if the version failed here, and a scaling or
   * local start created another deployment of it.
   */
  readonly ownVetoes: readonly Hold[];
  readonly awaitsLease: boolean;
  /** This region has instances to run, but no node responds. The nodes may not be marked as down yet. */
  readonly lacksNodes: boolean;
  /** The regions whose turns come before and after this region's turn, in order. */
  readonly before: readonly OtherRegion[];
  readonly after: readonly OtherRegion[];
}

/** The restrictions that apply to a version until some region has proved it healthy. */
interface Caution {
  /**
   * The regions that the rollout still waits for although they are lost, drained or unreachable, because they may have
   * begun to deploy the version.
   */
  readonly holders: readonly Hold[];
  /** The events in another region that stop the version from starting here, most important first. */
  readonly vetoes: readonly Veto[];
  /** The regions that the rollout waits for even if other regions run their instances. */
  readonly unskipped: readonly OtherRegion[];
  /** The deployment may not finish until some region has proved the version healthy. */
  readonly needsProof: boolean;
  /**
   * The local region was drained during its turn to deploy, and now has instances again. The other regions are still
   * waiting for it to finish that turn.
   */
  readonly resumesTurn: boolean;
  readonly yieldsTurn: boolean;
  readonly awaitsOrder: boolean;
  /** Wait for a live node: a placement on a dead node proves nothing, but would count as the start of the turn. */
  readonly awaitsNodes: boolean;
}

const ONCE_PROVED: Caution = {
  holders: [],
  vetoes: ["reverted"],
  unskipped: [],
  needsProof: false,
  resumesTurn: false,
  yieldsTurn: false,
  awaitsOrder: false,
  awaitsNodes: false,
};

export function cautionOf(situation: Situation): Caution {
  const { progress, strategy, before, after } = situation;
  const others = [...before, ...after];
  if ([progress, ...others.flatMap(({ last }) => last ?? [])].some(hasProved)) return ONCE_PROVED;
  return {
    holders: others.flatMap((it) => turnHeldBy(it, situation) ?? []),
    vetoes: ["failed", "reverted", "superseded", "stopped"],
    unskipped: others.filter((it) => isWaitedFor(it, situation)),
    needsProof: situation.needsProof,
    resumesTurn: isCoveredAfterTurn(situation) && situation.isOutdated,
    yieldsTurn: situation.isCovered,
    awaitsOrder: situation.isOrderNew && !!strategy?.MaxParallel,
    awaitsNodes: situation.lacksNodes,
  };
}

export function nextStep(situation: Situation): RolloutStep {
  const { deployment, strategy, before, after } = situation;
  const { blocked, held, pendingForPeer } = DEPLOYMENT_DESCRIPTIONS;
  const others = [...before, ...after];
  const caution = cautionOf(situation);
  if (caution.resumesTurn) return { kind: "move", status: "running", description: pendingForPeer };
  const vetoes = [...others.flatMap((it) => vetoOf(it, situation, caution) ?? []), ...situation.ownVetoes];
  const isPending = deployment.Status === "pending" || givesTurnBack(situation, caution, vetoes);
  const [status, holders] = isPending ? ["pending", caution.holders] : [deployment.Status, []];
  const phaseFor = (it: OtherRegion): Phase => {
    // A region that keeps rejecting the job counts as failed, instead of being skipped like an unreachable region.
    if (it.phase === "away" && rejectionOf(it) !== undefined) return "failed";
    if (holders.some(({ Region }) => Region === it.name)) return "running";
    return isSkipped(it, caution) ? "away" : it.phase;
  };
  const step = decideTurn({
    status,
    maxParallel: strategy?.MaxParallel ?? 0,
    // While other regions run the local region's instances, it is at the end of the rollout's order. By default, a
    // failure also fails all later regions, which must not include the local region if it has already deployed.
    onFailure: strategy?.OnFailure || (isCoveredAfterTurn(situation) ? "fail_local" : ""),
    before: before.map(phaseFor),
    after: after.map(phaseFor),
  });
  const rejections = others
    .filter(isSilent)
    .flatMap(({ name, rejection }) =>
      rejection === undefined ? [] : `region "${name}" refused the job: ${rejection}`,
    );

  if (step.kind === "fail") return { ...step, description: [step.description, ...rejections].join("; ") };
  if (isPending) {
    const holds = [...(step.kind === "wait" ? holders : []), ...vetoes];
    const reasons = holds.map(({ Region, Reason }) => WHY_HELD[Reason](Region)).join(", ");
    const remedy = "unblock the deployment to continue, or register another version";
    if (holds.length > 0) return stay("pending", [`${held}: ${reasons}`, remedy], holds);
    // If the rollout has skipped the local region, or the local leader is new, later regions may have tried the version
    // already. Wait for their reports.
    const awaitsReports = others.some(isAwaited) || caution.awaitsOrder;
    if (step.kind === "wait" || situation.awaitsLease || awaitsReports) return stay("pending", [pendingForPeer]);
    return caution.awaitsNodes ? stay("pending", [pendingForPeer, "no node of this region responds"]) : step;
  }
  if (step.kind === "wait") return status === "blocked" ? stay("blocked", [blocked, ...rejections]) : step;
  if (step.status === "unblocking") return caution.needsProof ? withoutProof(situation) : step;
  const skipped = others
    .filter((it) => phaseFor(it) === "away")
    .map((it) => `region "${it.name}" ${WHY_SKIPPED[coverOf(it) ?? it.membership]}, and was skipped`);
  return { ...step, description: [step.description, ...skipped].join("; ") };
}

function stay(status: "pending" | "blocked", texts: readonly string[], holds: readonly Hold[] = []): RolloutStep {
  return { kind: "move", status, description: texts.join("; "), holds };
}

/** The step when every region has had its turn to deploy, but none has proved the version with healthy instances. */
function withoutProof({ isOutdated }: Situation): RolloutStep {
  const { blocked, pendingForPeer } = DEPLOYMENT_DESCRIPTIONS;
  if (isOutdated) return stay("pending", [pendingForPeer]);
  return stay("blocked", [blocked, "no region has proved this version", "unblock the deployment to accept it"]);
}

function isCoveredAfterTurn({ deployment, progress, isCovered }: Situation): boolean {
  return deployment.Status === "blocked" && progress.Placed && isCovered;
}

/** Whether a running deployment that has placed nothing returns to `pending`. An operator's `unblock` prevents that. */
function givesTurnBack(situation: Situation, { yieldsTurn }: Caution, vetoes: readonly Hold[]): boolean {
  const { deployment, progress, holds, needsProof } = situation;
  const isAboutToBegin = deployment.Status === "running" && !progress.Placed && !progress.Idle;
  return isAboutToBegin && holds.length === 0 && needsProof && (vetoes.length > 0 || yieldsTurn);
}

/** The rollout skips a covered region, unless it has already run the version. */
function isSkipped(region: OtherRegion, { unskipped }: Caution): boolean {
  const { phase, last } = region;
  const hasRun = (phase === "done" || phase === "over") && !last?.Idle;
  return coverOf(region) !== undefined && !hasRun && !unskipped.includes(region);
}

/**
 * Whether to wait for another region's turn to deploy even if it is covered: the new version may be what made it
 * unhealthy. If it has placed nothing, its deployment returns to `pending` by itself. Covered regions also wait for
 * each other, in order, and a region that had nothing to run in its first turn waits for them before its second.
 */
function isWaitedFor(region: OtherRegion, { deployment, isCovered, before }: Situation): boolean {
  const { phase } = region;
  const goesFirst = deployment.Status === "blocked" || (isCovered && before.includes(region));
  return phase === "running" || phase === "failed" || (goesFirst && coverOf(region) !== "no-nodes");
}

/**
 * Returns a reason to hold the rollout if the other region may have begun to deploy the version, and is now drained,
 * lost or unreachable.
 */
function turnHeldBy(region: OtherRegion, situation: Situation): Hold | undefined {
  const { name: Region, phase, last } = region;
  if (coverOf(region) && phase === "done" && last?.Placed) return { Region, Reason: "drained" };
  if (wasLostInTurn(region, situation)) return { Region, Reason: "lost" };
  const mayBeRunning = region.kind === "unresponsive" && region.mayBeRunning;
  const isUnheard = phase === "away" && mayBeRunning && situation.before.includes(region);
  return isUnheard ? { Region, Reason: "unheard" } : undefined;
}

function wasLostInTurn(region: OtherRegion, situation: Situation): boolean {
  const { strategy, origin, submitTime, before, after } = situation;
  const { name, membership, phase, last } = region;
  if (!isSilent(region)) return region.cover === "no-nodes" && phase === "running" && last?.Placed === true;
  if (membership === "removed") return false;
  // A region that was drained during its turn to deploy has nothing to run (`Idle`), but has not finished that turn.
  if (isRecorded(region, situation, "lost", "drained")) return true;
  if (last?.Idle) return false;
  if ([...before, ...after].some((it) => it.last?.LostInTurn.includes(name))) return true;
  const unreachableSince = region.kind === "unresponsive" ? region.unreachableSince : undefined;
  if (phase !== "away" && unreachableSince === undefined) return false;
  if (last !== undefined && phaseOf(last.Status) !== "waiting") return last.Status === "running";
  const turn = before.indexOf(region);
  const ahead = before.slice(0, turn).filter((it) => isUnfinished(it.phase));
  if (turn < 0 || ahead.length >= (strategy?.MaxParallel ?? 0)) return false;
  // The region's turn had come, so if it ever received the version, it may have started deploying unobserved.
  return last !== undefined || name === origin || (unreachableSince ?? 0) > submitTime + NOTICED_WITHIN;
}

/**
 * Whether the local deployment records that it is kept pending because of `region`, for one of `reasons`. Such a record
 * applies only while the region reports on neither this version nor a later one.
 */
function isRecorded(region: OtherRegion, { holds }: Situation, ...reasons: readonly string[]): boolean {
  return isSilent(region) && holds.some(({ Region, Reason }) => Region === region.name && reasons.includes(Reason));
}

/** Returns a reason to hold the rollout if the other region has given up the version, so it must not start here. */
function vetoOf(region: OtherRegion, situation: Situation, { vetoes }: Caution): Hold | undefined {
  const { name: Region, kind, membership, last } = region;
  const hasFailed = last?.Status === "failed";
  const isKnown = (veto: Veto, isReported: boolean | undefined) => isReported || isRecorded(region, situation, veto);
  const applies = {
    failed: situation.strategy?.OnFailure !== "fail_local" && isKnown("failed", hasFailed),
    reverted: !hasFailed && isKnown("reverted", last?.Reverted),
    superseded: kind === "ahead",
    stopped: isKnown("stopped", last?.Status === "cancelled" && last.Placed),
  };
  const Reason = vetoes.find((veto) => applies[veto]);
  return membership === "removed" || Reason === undefined ? undefined : { Region, Reason };
}

/** Whether a region has deployed the version with healthy instances. */
export function hasProved({ Proved }: RolloutProgress): boolean {
  return Proved === true;
}
