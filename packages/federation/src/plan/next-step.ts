// Rule 2 of `plan.ts`, on top of the turns of `turns.ts`. Pure. Until a version is proved,
//
// 1. a region keeps a turn that it may have begun, whatever becomes of the region: the version may be the cause;
// 2. the version starts nowhere else once a region has given it up;
// 3. a region that had nothing to run does not finish, and takes another turn after the others if it has by then.
//
// A turn begins with its first placement. Until then, the running deployment returns to `pending`
// if rule 2 applies or its region is covered. A region in which no node responds begins no turn with an unproved version.
import { DEPLOYMENT_DESCRIPTIONS, SECOND } from "@steppe/model";
import type { RolloutHold, RolloutProgress } from "@steppe/proto";
import type { RegionMembership } from "../context.ts";
import { decideTurn, isUnfinished, type Phase, phaseOf, type RolloutStep } from "./turns.ts";
import type { Rollout } from "./whole-job.ts";

/** A region is noticed to be gone a moment after it went. */
const NOTICED_WITHIN = 2 * SECOND;

const WHY_SKIPPED = {
  known: "could not be reached",
  removed: "was removed",
  unknown: "is not a known region",
  draining: "is draining",
  "no-nodes": "has no nodes",
  unhealthy: "is covered by other regions",
} as const;

/** By `RolloutHold.Reason`, for people. Nothing reads these texts back. */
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

/** Another region of the job. */
export interface OtherRegion {
  readonly name: string;
  readonly membership: RegionMembership;
  readonly phase: Phase;
  /** It is not heard, or lacks the registration. */
  readonly isSilent: boolean;
  /** The last that this leader has heard from it about this version. */
  readonly last: RolloutProgress | undefined;
  /** Why it rejects the job. */
  readonly rejection: string | undefined;
  /** Set while neither this region nor any that it hears can reach it. Unix nanoseconds. */
  readonly unreachableSince?: number | undefined;
  /** It is not heard, but no majority has lost it: it may be taking its turn unseen. */
  readonly mayBeRunning?: boolean;
  /** Its progress is not known yet, but is about to arrive. */
  readonly isAwaited?: boolean;
  /** It has a later registration or global stop, and so no longer tells how this version fared. */
  readonly isAhead?: boolean;
  /** Set if it is heard, and other regions run instances for it. */
  readonly cover?: "draining" | "no-nodes" | "unhealthy" | undefined;
}

export interface Situation extends Omit<Rollout, "lastSeen" | "rejectionBy"> {
  /** When this region got the version, by its own clock. */
  readonly submitTime: number;
  /** Other regions run this one's instances, and skip it. */
  readonly isCovered: boolean;
  /** The covers, and so the order of turns, have just changed. Another region may be starting by the old order. */
  readonly isOrderNew: boolean;
  /** The job has deployments, and instances to run. */
  readonly needsProof: boolean;
  /** One, if the version has failed here, and a scaling or a local start has made another deployment of it. */
  readonly ownVetoes: readonly Hold[];
  readonly awaitsLease: boolean;
  /** It has instances to run, and no node responds. Its scheduler may not have given up on those nodes yet. */
  readonly lacksNodes: boolean;
  /** In the order of their turns. */
  readonly before: readonly OtherRegion[];
  readonly after: readonly OtherRegion[];
}

/** Everything that holds a version back only until it is proved. */
interface Caution {
  /** Rule 1. */
  readonly holders: readonly Hold[];
  /** Rule 2. What another region may have done to veto the version, the weightiest first. */
  readonly vetoes: readonly Veto[];
  /** The regions that a cover does not skip. */
  readonly unskipped: readonly OtherRegion[];
  /** Rule 3. */
  readonly needsProof: boolean;
  /** A drain left this region nothing to run, and the others have kept its turn. */
  readonly resumesTurn: boolean;
  readonly yieldsTurn: boolean;
  readonly awaitsOrder: boolean;
  /** A placement on a dead node proves nothing, and would count as a turn that the region has begun. */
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
  const { deployment, strategy, before, after, release } = situation;
  const { blocked, held, pendingForPeer } = DEPLOYMENT_DESCRIPTIONS;
  const others = [...before, ...after];
  const caution = cautionOf(situation);
  if (caution.resumesTurn) return { kind: "move", status: situation.resumesAs, description: pendingForPeer };
  const vetoes = [...others.flatMap((it) => vetoOf(it, situation, caution) ?? []), ...situation.ownVetoes];
  const isPending = deployment.Status === "pending" || givesTurnBack(situation, caution, vetoes);
  const [status, holders] = isPending ? ["pending", caution.holders] : [deployment.Status, []];
  const phaseFor = (it: OtherRegion): Phase => {
    // A region that keeps rejecting the job is not skipped like one that is away.
    if (it.phase === "away" && it.rejection !== undefined) return "failed";
    if (holders.some(({ Region }) => Region === it.name)) return "running";
    return isSkipped(it, caution) ? "away" : it.phase;
  };
  const step = decideTurn({
    status,
    maxParallel: strategy?.MaxParallel ?? 0,
    // A cover puts the region last, but a turn that it has had does not come after a failure for that.
    onFailure: strategy?.OnFailure || (isCoveredAfterTurn(situation) ? "fail_local" : ""),
    before: before.map(phaseFor),
    after: after.map(phaseFor),
  });
  const rejections = others.flatMap(({ name, rejection }) =>
    rejection === undefined ? [] : `region "${name}" refused the job: ${rejection}`,
  );

  if (step.kind === "fail") return { ...step, description: [step.description, ...rejections].join("; ") };
  if (isPending) {
    const holds = [...(step.kind === "wait" ? holders : []), ...vetoes];
    const reasons = holds.map(({ Region, Reason }) => WHY_HELD[Reason](Region)).join(", ");
    const remedy = `${release} the deployment to continue, or register another version`;
    if (holds.length > 0) return stay("pending", [`${held}: ${reasons}`, remedy], holds);
    // A region that was skipped, or has a new leader, must first learn what the later ones have made of the version.
    const awaitsReports = others.some((it) => it.isAwaited) || caution.awaitsOrder;
    if (step.kind === "wait" || situation.awaitsLease || awaitsReports) return stay("pending", [pendingForPeer]);
    return caution.awaitsNodes ? stay("pending", [pendingForPeer, "no node of this region responds"]) : step;
  }
  if (step.kind === "wait") return status === "blocked" ? stay("blocked", [blocked, ...rejections]) : step;
  if (step.status === "unblocking") return caution.needsProof ? withoutProof(situation) : step;
  const skipped = others
    .filter((it) => phaseFor(it) === "away")
    .map((it) => `region "${it.name}" ${WHY_SKIPPED[it.cover ?? it.membership]}, and was skipped`);
  return { ...step, description: [step.description, ...skipped].join("; ") };
}

function stay(status: "pending" | "blocked", texts: readonly string[], holds: readonly Hold[] = []): RolloutStep {
  return { kind: "move", status, description: texts.join("; "), holds };
}

/** Rule 3. All turns are over. */
function withoutProof({ isOutdated }: Situation): RolloutStep {
  const { blocked, pendingForPeer } = DEPLOYMENT_DESCRIPTIONS;
  if (isOutdated) return stay("pending", [pendingForPeer]);
  return stay("blocked", [blocked, "no region has proved this version", "unblock the deployment to accept it"]);
}

function isCoveredAfterTurn({ deployment, progress, isCovered }: Situation): boolean {
  return deployment.Status === "blocked" && progress.Placed && isCovered;
}

/** A turn begins with its first placement. An operator's `unblock` overrules the holds. */
function givesTurnBack(situation: Situation, { yieldsTurn }: Caution, vetoes: readonly Hold[]): boolean {
  const { deployment, progress, holds, storesHolds, needsProof } = situation;
  const isAboutToBegin = deployment.Status === "running" && !progress.Placed && !progress.Idle;
  return isAboutToBegin && storesHolds && holds.length === 0 && needsProof && (vetoes.length > 0 || yieldsTurn);
}

/** A covered region is skipped, unless it has already run the version. */
function isSkipped(region: OtherRegion, { unskipped }: Caution): boolean {
  const { cover, phase, last } = region;
  const hasRun = (phase === "done" || phase === "over") && !last?.Idle;
  return cover !== undefined && !hasRun && !unskipped.includes(region);
}

/**
 * An unproved version may be why the region that tries it is covered. A region that has placed nothing gives its turn
 * back, if the log version allows that. Covered regions take turns among themselves, and before the second turn of a
 * region that had nothing to run.
 */
function isWaitedFor(region: OtherRegion, { deployment, storesHolds, isCovered, before }: Situation): boolean {
  const { cover, phase, last } = region;
  const goesFirst = deployment.Status === "blocked" || (isCovered && before.includes(region));
  const isTrying = phase === "running" && (last?.Placed || storesHolds);
  return isTrying || phase === "failed" || (goesFirst && cover !== "no-nodes");
}

/** Rule 1. Set if the region keeps its turn although it is gone. */
function turnHeldBy(region: OtherRegion, situation: Situation): Hold | undefined {
  const { name: Region, cover, phase, last, mayBeRunning } = region;
  if (cover && phase === "done" && last?.Placed) return { Region, Reason: "drained" };
  if (wasLostInTurn(region, situation)) return { Region, Reason: "lost" };
  const isUnheard = phase === "away" && mayBeRunning && situation.before.includes(region);
  return isUnheard ? { Region, Reason: "unheard" } : undefined;
}

function wasLostInTurn(region: OtherRegion, situation: Situation): boolean {
  const { strategy, origin, submitTime, before, after } = situation;
  const { name, membership, phase, isSilent, last, unreachableSince, cover } = region;
  if (!isSilent) return cover === "no-nodes" && phase === "running" && last?.Placed === true;
  if (membership === "removed" || last?.Idle) return false;
  if (isRecorded(region, situation, "lost")) return true;
  if ([...before, ...after].some((it) => it.last?.LostInTurn.includes(name))) return true;
  if (phase !== "away" && unreachableSince === undefined) return false;
  if (last !== undefined && phaseOf(last.Status) !== "waiting") return last.Status === "running";
  const turn = before.indexOf(region);
  const ahead = before.slice(0, turn).filter((it) => isUnfinished(it.phase));
  if (turn < 0 || ahead.length >= (strategy?.MaxParallel ?? 0)) return false;
  // Its turn had come, so it may have begun unseen if it ever had the version.
  return last !== undefined || name === origin || (unreachableSince ?? 0) > submitTime + NOTICED_WITHIN;
}

/** A recorded hold stands while its region is not heard. */
function isRecorded({ name, isSilent }: OtherRegion, { holds }: Situation, reason: Hold["Reason"]): boolean {
  return isSilent && holds.some(({ Region, Reason }) => Region === name && Reason === reason);
}

/** Rule 2. */
function vetoOf(region: OtherRegion, situation: Situation, { vetoes }: Caution): Hold | undefined {
  const { name: Region, membership, isAhead, last } = region;
  const hasFailed = last?.Status === "failed";
  const isKnown = (veto: Veto, isReported: boolean | undefined) => isReported || isRecorded(region, situation, veto);
  const applies = {
    failed: situation.strategy?.OnFailure !== "fail_local" && isKnown("failed", hasFailed),
    reverted: !hasFailed && isKnown("reverted", last?.Reverted),
    superseded: isAhead,
    stopped: isKnown("stopped", last?.Status === "cancelled" && last.Placed),
  };
  const Reason = vetoes.find((veto) => applies[veto]);
  return membership === "removed" || Reason === undefined ? undefined : { Region, Reason };
}

/** An older release does not say, so its complete deployment is taken for the proof. */
export function hasProved({ Proved, Idle, Reverted, Status }: RolloutProgress): boolean {
  return Proved ?? (!Idle && !Reverted && ["blocked", "unblocking", "successful", "none"].includes(Status));
}
