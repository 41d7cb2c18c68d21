// Whose turn it is in a rollout over several regions. Pure.
import { DEPLOYMENT_DESCRIPTIONS, own } from "@steppe/model";
import type { RolloutHold } from "@steppe/proto";

/**
 * How far another region is with the same rollout:
 * - `away`: it is skipped, because it is lost, lacks the job, or has its work covered
 * - `waiting`, `running`: before and in its own deployment
 * - `done`: that is complete, or it needed none, or something newer took over there
 * - `over`: the same, and all regions of the rollout may end
 * - `failed`
 */
export type Phase = "away" | "waiting" | "running" | "done" | "over" | "failed";

export type RolloutStep =
  | {
      readonly kind: "move";
      readonly status: "pending" | "running" | "blocked" | "unblocking" | "successful";
      readonly description: string;
      readonly holds?: readonly RolloutHold[];
    }
  | { readonly kind: "fail"; readonly description: string }
  | { readonly kind: "wait" };

export interface Turns {
  /** Of this region's deployment. */
  readonly status: string;
  /** Regions at a time; 0 = all. */
  readonly maxParallel: number;
  /** Which regions fail with one that does: "" those after it, "fail_all" all, "fail_local" none. */
  readonly onFailure: string;
  /** The regions whose turn is before this one's, and after it. */
  readonly before: readonly Phase[];
  readonly after: readonly Phase[];
}

const WAIT: RolloutStep = { kind: "wait" };
const FAIL: RolloutStep = { kind: "fail", description: DEPLOYMENT_DESCRIPTIONS.failedByPeer };

/** What ends the turn of a batch job. */
export const AFTER_BATCH: Readonly<Record<"complete" | "failed", RolloutStep>> = {
  complete: { kind: "move", status: "blocked", description: DEPLOYMENT_DESCRIPTIONS.blocked },
  failed: { kind: "fail", description: DEPLOYMENT_DESCRIPTIONS.failedAllocations },
};

/** What this region's deployment does next. Each region decides for itself, from what the others report. */
export function decideTurn({ status, maxParallel, onFailure, before, after }: Turns): RolloutStep {
  const others = [...before, ...after];
  const failsWith = own({ fail_all: others, "": before }, onFailure);
  if (failsWith?.includes("failed")) return FAIL;
  switch (status) {
    case "pending": {
      const ahead = before.filter(isUnfinished).length;
      const besides = after.filter((it) => it === "running").length;
      if (maxParallel > 0 && ahead + besides >= maxParallel) return WAIT;
      return { kind: "move", status: "running", description: DEPLOYMENT_DESCRIPTIONS.running };
    }
    case "blocked":
      // After a failure the regions no longer agree, so a complete deployment waits for a user to unblock it.
      if (others.some(isUnfinished) || others.includes("failed")) return WAIT;
      return { kind: "move", status: "unblocking", description: DEPLOYMENT_DESCRIPTIONS.unblocking };
    case "unblocking":
      // From here on only an outcome that all know of may come.
      if (others.some(isActive)) return WAIT;
      return { kind: "move", status: "successful", description: DEPLOYMENT_DESCRIPTIONS.successful };
    default:
      return WAIT;
  }
}

const PHASES: Readonly<Record<string, Phase>> = {
  initializing: "waiting",
  pending: "waiting",
  paused: "waiting",
  running: "running",
  blocked: "done",
  failed: "failed",
};

/** The phase of a region that reports this status. */
export function phaseOf(status: string): Phase {
  return own(PHASES, status) ?? "over";
}

/** The region's turn is still to come, or under way. */
export function isUnfinished(phase: Phase): boolean {
  return phase === "waiting" || phase === "running";
}

/** The region's deployment can still fail. */
export function isActive(phase: Phase): boolean {
  return isUnfinished(phase) || phase === "done";
}
