// Whose turn it is in a rollout over several regions. Pure.
import { DEPLOYMENT_DESCRIPTIONS, own } from "@steppe/model";
import type { RolloutHold } from "@steppe/proto";

/**
 * Another region's progress in the same rollout:
 * - `away`: skipped, because the region is lost, lacks the job, or has its instances run by other regions
 * - `waiting`, `running`: before and during its deployment
 * - `done`: its deployment is complete, and is blocked until the other regions finish
 * - `over`: its deployment is unblocked or cancelled, was not needed, or was superseded
 * - `failed`: its deployment has failed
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
  /** The status of this region's deployment. */
  readonly status: string;
  /** How many regions deploy at a time; 0 means all. */
  readonly maxParallel: number;
  /** Which regions fail when one region fails: the later regions (""), all ("fail_all") or none ("fail_local"). */
  readonly onFailure: string;
  /** The phases of the regions whose turns come before and after this region's turn. */
  readonly before: readonly Phase[];
  readonly after: readonly Phase[];
}

const WAIT: RolloutStep = { kind: "wait" };
const FAIL: RolloutStep = { kind: "fail", description: DEPLOYMENT_DESCRIPTIONS.failedByPeer };

/** The step that ends a region's turn when its batch job completes or fails. */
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
      // If another region has failed, this region's complete deployment stays blocked until a user unblocks it.
      if (others.some(isUnfinished) || others.includes("failed")) return WAIT;
      return { kind: "move", status: "unblocking", description: DEPLOYMENT_DESCRIPTIONS.unblocking };
    case "unblocking":
      // Success is final, so wait until no other region's deployment can still fail.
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

/** The phase of a region whose deployment has this status. */
export function phaseOf(status: string): Phase {
  return own(PHASES, status) ?? "over";
}

/** The region's deployment has yet to start, or is running. */
export function isUnfinished(phase: Phase): boolean {
  return phase === "waiting" || phase === "running";
}

/** The region's deployment can still fail. */
export function isActive(phase: Phase): boolean {
  return isUnfinished(phase) || phase === "done";
}
