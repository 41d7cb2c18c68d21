// Adds two things to the turns of `turns.ts`: an unproved version is held back, and descriptions give reasons. Pure.
import { DEPLOYMENT_DESCRIPTIONS, SECOND } from "@steppe/model";
import type { Deployment, MultiregionStrategy, RolloutProgress } from "@steppe/proto";
import type { RegionMembership } from "../context.ts";
import { isIdle } from "../view/progress.ts";
import { decideTurn, type Phase, phaseOf, type RolloutStep } from "./turns.ts";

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

export interface Situation {
  readonly deployment: Deployment;
  readonly strategy: MultiregionStrategy | undefined;
  /** The region that received the registration, if that is known. */
  readonly origin: string | undefined;
  /** When this region got the version, by its own clock. */
  readonly submitTime: number;
  /** The command that starts a held deployment. */
  readonly release: "unblock" | "resume";
  /** In the order of their turns. */
  readonly before: readonly OtherRegion[];
  readonly after: readonly OtherRegion[];
}

export function nextStep(situation: Situation): RolloutStep {
  const { deployment, strategy, before, after, release } = situation;
  const others = [...before, ...after];
  const isPending = deployment.Status === "pending";
  const isProved = others.some(hasProved);
  const holders = isPending ? turnHolders(situation) : new Map<OtherRegion, string>();
  const phaseFor = (it: OtherRegion): Phase => {
    // A region that keeps rejecting the job is not skipped like one that is away.
    if (it.phase === "away" && it.rejection !== undefined) return "failed";
    if (holders.has(it)) return "running";
    return isSkipped(it, isProved) ? "away" : it.phase;
  };
  const step = decideTurn({
    status: deployment.Status,
    maxParallel: strategy?.MaxParallel ?? 0,
    onFailure: strategy?.OnFailure ?? "",
    before: before.map(phaseFor),
    after: after.map(phaseFor),
  });
  const rejections = others.flatMap(({ name, rejection }) =>
    rejection === undefined ? [] : `region "${name}" refused the job: ${rejection}`,
  );
  const stay = (status: "pending" | "blocked", ...texts: string[]): RolloutStep => {
    const description = texts.join("; ");
    return description === deployment.StatusDescription ? { kind: "wait" } : { kind: "move", status, description };
  };
  const { blocked, held, pendingForPeer } = DEPLOYMENT_DESCRIPTIONS;

  if (step.kind === "fail") return { ...step, description: [step.description, ...rejections].join("; ") };
  if (isPending) {
    const reasons = [...(step.kind === "wait" ? holders.values() : []), ...objections(situation, isProved)];
    const remedy = `${release} the deployment to continue, or register another version`;
    if (reasons.length > 0) return stay("pending", `${held}: ${reasons.join(", ")}`, remedy);
    // A region that was skipped, or has a new leader, must first learn what the later ones have made of the version.
    return step.kind === "wait" || others.some((it) => it.isAwaited) ? stay("pending", pendingForPeer) : step;
  }
  if (step.kind === "wait") return deployment.Status === "blocked" ? stay("blocked", blocked, ...rejections) : step;
  if (step.status === "unblocking" && awaitsProof(deployment, others)) {
    return stay("blocked", blocked, "no region has proved this version", "unblock the deployment to accept it");
  }
  if (step.status !== "successful") return step;
  const skipped = others
    .filter((it) => phaseFor(it) === "away")
    .map((it) => `region "${it.name}" ${WHY_SKIPPED[it.cover ?? it.membership]}, and was skipped`);
  return { ...step, description: [step.description, ...skipped].join("; ") };
}

/** A covered region is not waited for, unless it is trying an unproved version, which may be why it is covered. */
function isSkipped({ cover, phase, last }: OtherRegion, isProved: boolean): boolean {
  if (cover === undefined) return false;
  if (phase === "done" || phase === "over") return last?.Idle ?? false;
  return isProved || !(phase === "failed" || (phase === "running" && last?.Placed));
}

/** The regions that keep their turn with an unproved version although they are gone, each with the reason. */
export function turnHolders(situation: Situation): Map<OtherRegion, string> {
  const { before, after } = situation;
  const others = [...before, ...after];
  if (others.some(hasProved)) return new Map();
  const holders = others.flatMap((it): [OtherRegion, string][] => {
    if (wasLostInTurn(it, situation)) return [[it, lossOf(it)]];
    if (it.phase !== "away" || !it.mayBeRunning || !before.includes(it)) return [];
    return [[it, `region "${it.name}" cannot be reached from here, and no majority has lost it`]];
  });
  return new Map(holders);
}

/** The version may be why it went. */
function wasLostInTurn(region: OtherRegion, situation: Situation): boolean {
  const { deployment, strategy, origin, submitTime, before } = situation;
  const { name, membership, phase, isSilent, last, unreachableSince, cover } = region;
  if (cover === "no-nodes" && !isSilent) return phase === "running" && last?.Placed === true;
  if (!isSilent || membership === "removed" || last?.Idle) return false;
  // The description is in the log, so it carries the hold from one leader to the next.
  if (deployment.StatusDescription.includes(lossOf(region))) return true;
  if (phase !== "away" && unreachableSince === undefined) return false;
  if (last !== undefined && phaseOf(last.Status) !== "waiting") return last.Status === "running";
  const turn = before.indexOf(region);
  const ahead = before.slice(0, turn).filter((it) => it.phase === "waiting" || it.phase === "running");
  if (turn < 0 || ahead.length >= (strategy?.MaxParallel ?? 0)) return false;
  // Its turn had come, so it may have begun unseen if it ever had the version.
  return last !== undefined || name === origin || (unreachableSince ?? 0) > submitTime + NOTICED_WITHIN;
}

/**
 * Why the version must not start here even if it is this region's turn. A region that was skipped meets versions that
 * have failed, or been reverted or replaced, in the regions after it.
 */
function objections({ deployment, strategy, before, after }: Situation, isProved: boolean): string[] {
  return [...before, ...after].flatMap(({ name, membership, isSilent, isAhead, last }) => {
    const [failed, reverted] = [`it has failed in region "${name}"`, `region "${name}" has reverted it`];
    if (membership === "removed") return [];
    if (last?.Status === "failed") return isProved || strategy?.OnFailure === "fail_local" ? [] : failed;
    if (last?.Reverted) return reverted;
    if (isAhead && !isProved) return `region "${name}" has a later version`;
    if (last?.Status === "cancelled" && last.Placed && !isProved) return `region "${name}" has stopped it`;
    return isSilent ? [failed, reverted].filter((it) => deployment.StatusDescription.includes(it)) : [];
  });
}

/** Success marks the version stable, and a standby takes over with the stable one. So it needs another region's proof. */
function awaitsProof(deployment: Deployment, others: readonly OtherRegion[]): boolean {
  const couldProve = others.filter(({ membership, last }) => membership !== "removed" && !last?.Idle);
  return isIdle(deployment) && couldProve.length > 0 && !others.some(hasProved);
}

function hasProved({ last }: OtherRegion): boolean {
  if (last === undefined || last.Idle || last.Reverted) return false;
  return ["blocked", "unblocking", "successful", "none"].includes(last.Status);
}

function lossOf({ name }: OtherRegion): string {
  return `region "${name}" was lost during its turn`;
}
