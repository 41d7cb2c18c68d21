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
import { decideTurn, type Phase, phaseOf, type RolloutStep } from "./turns.ts";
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
  /** This region, if the version has failed here, and a scaling or a local start has made another deployment of it. */
  readonly failedHere: string | undefined;
  readonly awaitsLease: boolean;
  /** It has instances to run, and no node responds. Its scheduler may not have given up on those nodes yet. */
  readonly lacksNodes: boolean;
  /** In the order of their turns. */
  readonly before: readonly OtherRegion[];
  readonly after: readonly OtherRegion[];
}

export function nextStep(situation: Situation): RolloutStep {
  const { deployment, strategy, before, after, release } = situation;
  const others = [...before, ...after];
  const isProved = isProvedIn(situation);
  const vetoes = others.flatMap((it) => vetoOf(it, situation, isProved) ?? []);
  if (situation.failedHere !== undefined) vetoes.push({ Region: situation.failedHere, Reason: "failed" });
  const isCoveredAfterTurn = deployment.Status === "blocked" && situation.progress.Placed && situation.isCovered;
  // The other regions have kept the turn for this one, which a drain had left nothing to run.
  if (isCoveredAfterTurn && situation.isOutdated && !isProved)
    return { kind: "move", status: situation.resumesAs, description: DEPLOYMENT_DESCRIPTIONS.pendingForPeer };
  const isPending = awaitsTurn(situation, isProved, vetoes);
  const holders = isPending ? turnHolders(situation) : [];
  const phaseFor = (it: OtherRegion): Phase => {
    // A region that keeps rejecting the job is not skipped like one that is away.
    if (it.phase === "away" && it.rejection !== undefined) return "failed";
    if (holders.some(({ Region }) => Region === it.name)) return "running";
    return isSkipped(it, isProved, situation) ? "away" : it.phase;
  };
  const step = decideTurn({
    status: isPending ? "pending" : deployment.Status,
    maxParallel: strategy?.MaxParallel ?? 0,
    // A cover puts the region last, but a turn that it has had does not come after a failure for that.
    onFailure: strategy?.OnFailure || (isCoveredAfterTurn ? "fail_local" : ""),
    before: before.map(phaseFor),
    after: after.map(phaseFor),
  });
  const rejections = others.flatMap(({ name, rejection }) =>
    rejection === undefined ? [] : `region "${name}" refused the job: ${rejection}`,
  );
  const stay = (status: "pending" | "blocked", texts: string[], holds: Hold[] = []): RolloutStep => {
    return { kind: "move", status, description: texts.join("; "), holds };
  };
  const { blocked, held, pendingForPeer } = DEPLOYMENT_DESCRIPTIONS;

  if (step.kind === "fail") return { ...step, description: [step.description, ...rejections].join("; ") };
  if (isPending) {
    const holds = [...(step.kind === "wait" ? holders : []), ...vetoes];
    const reasons = holds.map(({ Region, Reason }) => WHY_HELD[Reason](Region)).join(", ");
    const remedy = `${release} the deployment to continue, or register another version`;
    if (holds.length > 0) return stay("pending", [`${held}: ${reasons}`, remedy], holds);
    // A region that was skipped, or has a new leader, must first learn what the later ones have made of the version.
    const awaitsReports =
      others.some((it) => it.isAwaited) || (situation.isOrderNew && !isProved && !!strategy?.MaxParallel);
    if (step.kind === "wait" || situation.awaitsLease || awaitsReports) return stay("pending", [pendingForPeer]);
    // A placement on a dead node proves nothing, and would count as a turn that the region has begun.
    return situation.lacksNodes && !isProved
      ? stay("pending", [pendingForPeer, "no node of this region responds"])
      : step;
  }
  if (step.kind === "wait") return deployment.Status === "blocked" ? stay("blocked", [blocked, ...rejections]) : step;
  if (step.status === "unblocking" && situation.needsProof && !isProved) {
    if (situation.isOutdated) return stay("pending", [pendingForPeer]);
    return stay("blocked", [blocked, "no region has proved this version", "unblock the deployment to accept it"]);
  }
  if (step.status !== "successful") return step;
  const skipped = others
    .filter((it) => phaseFor(it) === "away")
    .map((it) => `region "${it.name}" ${WHY_SKIPPED[it.cover ?? it.membership]}, and was skipped`);
  return { ...step, description: [step.description, ...skipped].join("; ") };
}

function isProvedIn({ progress, before, after }: Situation): boolean {
  return hasProved(progress) || [...before, ...after].some(({ last }) => last !== undefined && hasProved(last));
}

/** A turn begins with its first placement. An operator's `unblock` overrules the holds. */
function awaitsTurn(situation: Situation, isProved: boolean, vetoes: readonly Hold[]): boolean {
  const { deployment, progress, holds, storesHolds, isCovered, needsProof } = situation;
  if (deployment.Status !== "running") return deployment.Status === "pending";
  const mayWait = storesHolds && holds.length === 0 && !progress.Placed && !progress.Idle;
  return mayWait && needsProof && (vetoes.length > 0 || (isCovered && !isProved));
}

/**
 * A covered region is not waited for, unless it is trying an unproved version, which may be why it is covered. One that
 * has placed nothing gives its turn back, if the log version allows that. Covered regions take turns among themselves,
 * and before the second turn of a region that had nothing to run.
 */
function isSkipped(region: OtherRegion, isProved: boolean, situation: Situation): boolean {
  const { deployment, storesHolds, isCovered, before } = situation;
  const { cover, phase, last } = region;
  const goesFirst = deployment.Status === "blocked" || (isCovered && before.includes(region));
  if (cover === undefined || (goesFirst && !isProved && cover !== "no-nodes")) return false;
  if (phase === "done" || phase === "over") return last?.Idle ?? false;
  return isProved || !(phase === "failed" || (phase === "running" && (last?.Placed || storesHolds)));
}

/** Rule 1. The regions that keep their turn although they are gone. */
export function turnHolders(situation: Situation): Hold[] {
  const { before, after } = situation;
  return (isProvedIn(situation) ? [] : [...before, ...after]).flatMap((it): Hold[] => {
    if (it.cover && it.phase === "done" && it.last?.Placed) return [{ Region: it.name, Reason: "drained" }];
    if (wasLostInTurn(it, situation)) return [{ Region: it.name, Reason: "lost" }];
    return it.phase === "away" && it.mayBeRunning && before.includes(it)
      ? [{ Region: it.name, Reason: "unheard" }]
      : [];
  });
}

function wasLostInTurn(region: OtherRegion, situation: Situation): boolean {
  const { holds, strategy, origin, submitTime, before, after } = situation;
  const { name, membership, phase, isSilent, last, unreachableSince, cover } = region;
  if (cover === "no-nodes" && !isSilent) return phase === "running" && last?.Placed === true;
  if (!isSilent || membership === "removed" || last?.Idle) return false;
  if (holds.some(({ Region, Reason }) => Region === name && Reason === "lost")) return true;
  if ([...before, ...after].some((it) => it.last?.LostInTurn.includes(name))) return true;
  if (phase !== "away" && unreachableSince === undefined) return false;
  if (last !== undefined && phaseOf(last.Status) !== "waiting") return last.Status === "running";
  const turn = before.indexOf(region);
  const ahead = before.slice(0, turn).filter((it) => it.phase === "waiting" || it.phase === "running");
  if (turn < 0 || ahead.length >= (strategy?.MaxParallel ?? 0)) return false;
  // Its turn had come, so it may have begun unseen if it ever had the version.
  return last !== undefined || name === origin || (unreachableSince ?? 0) > submitTime + NOTICED_WITHIN;
}

/** Rule 2. A revert counts against a proved version too. What was recorded stands while the region is not heard. */
function vetoOf(region: OtherRegion, { holds, strategy }: Situation, isProved: boolean): Hold | undefined {
  const { name: Region, membership, isSilent, isAhead, last } = region;
  const isRecorded = (Reason: string) => isSilent && holds.some((it) => it.Region === Region && it.Reason === Reason);
  const hasFailed = last?.Status === "failed";
  const vetoes: [Hold["Reason"], boolean | undefined][] = [
    ["failed", !isProved && strategy?.OnFailure !== "fail_local" && (hasFailed || isRecorded("failed"))],
    ["reverted", !hasFailed && (last?.Reverted || isRecorded("reverted"))],
    ["superseded", !isProved && isAhead],
    ["stopped", !isProved && ((last?.Status === "cancelled" && last.Placed) || isRecorded("stopped"))],
  ];
  const [Reason] = vetoes.find(([, holds]) => holds) ?? [];
  return membership === "removed" || Reason === undefined ? undefined : { Region, Reason };
}

/** An older release does not say, so its complete deployment is taken for the proof. */
export function hasProved({ Proved, Idle, Reverted, Status }: RolloutProgress): boolean {
  return Proved ?? (!Idle && !Reverted && ["blocked", "unblocking", "successful", "none"].includes(Status));
}
