import { DEPLOYMENT_DESCRIPTIONS, SECOND } from "@steppe/model";
import type { Deployment, JobRolloutResponse, QueuedWrite, RegionRecord } from "@steppe/proto";

/**
 * How far another region is with the same rollout:
 * - `away`: it cannot be reached, or has not got its copy, for so long that nobody waits for it
 * - `waiting`, `running`: before and in its own deployment
 * - `done`: that is complete, or it needed none, or something newer took over there
 * - `over`: the same, and all regions of the rollout may end
 * - `failed`
 */
export type Part = "away" | "waiting" | "running" | "done" | "over" | "failed";

export type RolloutStep =
  | {
      readonly kind: "move";
      readonly status: "pending" | "running" | "blocked" | "unblocking" | "successful";
      readonly description: string;
    }
  | { readonly kind: "fail"; readonly description: string }
  | { readonly kind: "wait" };

export interface RolloutView {
  /** Of this region's deployment. */
  readonly status: string;
  /** Regions at a time; 0 = all. */
  readonly maxParallel: number;
  /** Which regions fail with one that does: "" those after it, "fail_all" all, "fail_local" none. */
  readonly onFailure: string;
  /** Regions that the job names before this one, and after it. */
  readonly before: readonly Part[];
  readonly after: readonly Part[];
}

const WAIT: RolloutStep = { kind: "wait" };
const FAIL: RolloutStep = { kind: "fail", description: DEPLOYMENT_DESCRIPTIONS.failedByPeer };

/** What ends the turn of a batch job. */
export const AFTER_BATCH: Readonly<Record<"complete" | "failed", RolloutStep>> = {
  complete: { kind: "move", status: "blocked", description: DEPLOYMENT_DESCRIPTIONS.blocked },
  failed: { kind: "fail", description: DEPLOYMENT_DESCRIPTIONS.failedAllocations },
};

/** What this region's deployment does next. Each region decides for itself, from what all others tell. */
export function decideRollout({ status, maxParallel, onFailure, before, after }: RolloutView): RolloutStep {
  const others = [...before, ...after];
  if (others.includes("failed")) {
    if (onFailure === "fail_all") return FAIL;
    if (onFailure === "" && before.includes("failed")) return FAIL;
    // What is complete stays so until a user lets it go: the regions no longer agree.
    if (status === "blocked") return WAIT;
  }
  switch (status) {
    case "pending": {
      const ahead = before.filter((it) => it === "waiting" || it === "running").length;
      const besides = after.filter((it) => it === "running").length;
      if (maxParallel > 0 && ahead + besides >= maxParallel) return WAIT;
      return { kind: "move", status: "running", description: DEPLOYMENT_DESCRIPTIONS.running };
    }
    case "blocked":
      if (others.some((it) => it === "waiting" || it === "running")) return WAIT;
      return { kind: "move", status: "unblocking", description: DEPLOYMENT_DESCRIPTIONS.unblocking };
    case "unblocking":
      // From here on only an outcome that all know of may come.
      if (others.some((it) => it === "waiting" || it === "running" || it === "done")) return WAIT;
      return { kind: "move", status: "successful", description: DEPLOYMENT_DESCRIPTIONS.successful };
    default:
      return WAIT;
  }
}

/** A region is noticed to be gone a moment after it went. */
const NOTICED_WITHIN = 2 * SECOND;

interface EarlierRegion {
  readonly name: string;
  readonly part: Part | undefined;
  /** Its last answer to this leader. */
  readonly last: Pick<JobRolloutResponse, "Rollout" | "Status"> | undefined;
  readonly record: RegionRecord | undefined;
}

/**
 * The region that went away while it tried a version that no region has proved. That version may be why it went, so
 * the others do not skip it. A new leader has not seen it try, and goes by whether it was lost after the registration.
 */
export function lostInTurn(before: readonly EarlierRegion[], rollout: number): string | undefined {
  const lastPart = ({ last }: EarlierRegion) => (last?.Rollout === rollout ? partOf(last.Status) : undefined);
  if (before.some((it) => lastPart(it) === "done")) return undefined;
  const wasInTurn = (it: EarlierRegion) =>
    it.last === undefined
      ? it.record?.Unreachable === true && it.record.Since > rollout + NOTICED_WITHIN
      : lastPart(it) === "running" || lastPart(it) === "waiting";
  return before.find((it) => it.part === "away" && wasInTurn(it))?.name;
}

export function holdFor(region: string, { StatusDescription }: Deployment): RolloutStep {
  const remedy = "unblock the deployment to go on, or register another version";
  const description = `${DEPLOYMENT_DESCRIPTIONS.held}: region "${region}" was lost during its turn; ${remedy}`;
  return description === StatusDescription ? WAIT : { kind: "move", status: "pending", description };
}

/** A deployment that ends without some of its regions says so. */
export function explainSkipped(step: RolloutStep, skipped: readonly string[]): RolloutStep {
  if (step.kind !== "move" || step.status !== "successful") return step;
  const notes = skipped.map((name) => `; region "${name}" is unreachable or unknown, and was skipped`);
  return { ...step, description: step.description + notes.join("") };
}

/** Adds to a deployment that fails or stays blocked why other regions refused its job. */
export function explainRefusals(
  step: RolloutStep,
  deployment: Deployment,
  refusals: readonly QueuedWrite[],
): RolloutStep {
  const reasons = refusals.map((it) => `; region "${it.Region}" refused the job: ${it.StatusDescription}`).join("");
  if (step.kind === "fail") return { ...step, description: step.description + reasons };
  if (step.kind !== "wait" || deployment.Status !== "blocked") return step;
  const description = DEPLOYMENT_DESCRIPTIONS.blocked + reasons;
  return description === deployment.StatusDescription ? step : { kind: "move", status: "blocked", description };
}

/** What the status that a region tells of a rollout makes of it for the others. */
export function partOf(status: string): Part {
  switch (status) {
    case "initializing":
    case "pending":
    case "paused":
      return "waiting";
    case "running":
      return "running";
    case "blocked":
      return "done";
    case "failed":
      return "failed";
    default:
      return "over";
  }
}
