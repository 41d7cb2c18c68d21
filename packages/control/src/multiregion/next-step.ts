// Adds two things to the turns of `decide.ts`: an unproved version is held back, and descriptions give reasons. Pure.
import { DEPLOYMENT_DESCRIPTIONS, SECOND } from "@steppe/model";
import type { Deployment, MultiregionStrategy, RegionRecord } from "@steppe/proto";
import { decideRollout, type Part, partOf, type RolloutStep } from "./decide.ts";
import type { RegionStanding } from "./needs.ts";
import { isIdle } from "./own-part.ts";
import type { Progress } from "./progress.ts";

/** A region is noticed to be gone a moment after it went. */
const NOTICED_WITHIN = 2 * SECOND;

const SKIPPED: Readonly<Record<RegionStanding, string>> = {
  known: "could not be reached",
  removed: "was removed",
  unknown: "is not a known region",
};

/** Another region of the job. */
export interface Peer {
  readonly name: string;
  readonly standing: RegionStanding;
  readonly part: Part;
  /** It did not answer just now, or lacks the registration. */
  readonly isSilent: boolean;
  /** The last that it told this leader about this version. */
  readonly last: Progress | undefined;
  readonly record: RegionRecord | undefined;
  /** Why it refuses the job. */
  readonly refusal: string | undefined;
}

export interface Situation {
  readonly deployment: Deployment;
  readonly strategy: MultiregionStrategy | undefined;
  /** The region that took the registration, if that is known. */
  readonly origin: string | undefined;
  /** When this region got the version, by its own clock. */
  readonly submitTime: number;
  /** The command that starts a held deployment. */
  readonly release: "unblock" | "resume";
  /** In the job's order. */
  readonly before: readonly Peer[];
  readonly after: readonly Peer[];
}

export function nextStep(situation: Situation): RolloutStep {
  const { deployment, strategy, before, after, release } = situation;
  const peers = [...before, ...after];
  const lost = deployment.Status === "pending" ? lostInTurn(situation) : [];
  const partFor = (peer: Peer): Part => {
    // A region that keeps refusing the job is not skipped like one that is away.
    if (peer.part === "away" && peer.refusal !== undefined) return "failed";
    return lost.includes(peer) ? "running" : peer.part;
  };
  const step = decideRollout({
    status: deployment.Status,
    maxParallel: strategy?.MaxParallel ?? 0,
    onFailure: strategy?.OnFailure ?? "",
    before: before.map(partFor),
    after: after.map(partFor),
  });
  const refusals = peers.flatMap(({ name, refusal }) =>
    refusal === undefined ? [] : `region "${name}" refused the job: ${refusal}`,
  );
  const stay = (status: "pending" | "blocked", ...texts: string[]): RolloutStep => {
    const description = texts.join("; ");
    return description === deployment.StatusDescription ? { kind: "wait" } : { kind: "move", status, description };
  };
  const { blocked, held, pendingForPeer } = DEPLOYMENT_DESCRIPTIONS;

  if (step.kind === "fail") return { ...step, description: [step.description, ...refusals].join("; ") };
  if (step.kind === "wait") {
    if (deployment.Status === "blocked") return stay("blocked", blocked, ...refusals);
    if (deployment.Status !== "pending") return step;
    if (lost.length === 0) return stay("pending", pendingForPeer);
    const remedy = `${release} the deployment to continue, or register another version`;
    return stay("pending", `${held}: ${lost.map(lossOf).join(", ")}`, remedy);
  }
  if (step.status === "unblocking" && awaitsProof(deployment, peers)) {
    return stay("blocked", blocked, "no region has proved this version", "unblock the deployment to accept it");
  }
  if (step.status !== "successful") return step;
  const skipped = peers
    .filter(({ part }) => part === "away")
    .map((it) => `region "${it.name}" ${SKIPPED[it.standing]}, and was skipped`);
  return { ...step, description: [step.description, ...skipped].join("; ") };
}

/** The regions that went away while they tried an unproved version. It may be why they went, so they keep their turn. */
export function lostInTurn({ deployment, strategy, origin, submitTime, before, after }: Situation): Peer[] {
  const peers = [...before, ...after];
  if (peers.some(hasProved)) return [];
  return peers.filter((peer, at) => {
    const { name, standing, part, isSilent, last, record } = peer;
    if (!isSilent || standing === "removed" || last?.Idle) return false;
    // The description is in the log, so it carries the hold from one leader to the next.
    if (deployment.StatusDescription.includes(lossOf(peer))) return true;
    if (part !== "away" && !record?.Unreachable) return false;
    if (last !== undefined && partOf(last.Status) !== "waiting") return last.Status === "running";
    const ahead = peers.slice(0, at).filter((it) => it.part === "waiting" || it.part === "running");
    if (at >= before.length || ahead.length >= (strategy?.MaxParallel ?? 0)) return false;
    // Its turn had come, so it may have begun unseen if it ever had the version.
    const wasLostLater = record?.Unreachable === true && record.Since > submitTime + NOTICED_WITHIN;
    return last !== undefined || name === origin || wasLostLater;
  });
}

/** Success marks the version stable, and a standby takes over with the stable one. So it needs another region's proof. */
function awaitsProof(deployment: Deployment, peers: readonly Peer[]): boolean {
  const couldProve = peers.filter(({ standing, last }) => standing !== "removed" && !last?.Idle);
  return isIdle(deployment) && couldProve.length > 0 && !peers.some(hasProved);
}

function hasProved({ last }: Peer): boolean {
  return last !== undefined && !last.Idle && ["blocked", "unblocking", "successful", "none"].includes(last.Status);
}

function lossOf({ name }: Peer): string {
  return `region "${name}" was lost during its turn`;
}
