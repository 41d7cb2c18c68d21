// Whose turn it is in a rollout over several regions. Pure.
import { DEPLOYMENT_DESCRIPTIONS } from "@steppe/model";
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
  if (others.includes("failed")) {
    if (onFailure === "fail_all") return FAIL;
    if (onFailure === "" && before.includes("failed")) return FAIL;
    // What is complete stays so until a user unblocks it: the regions no longer agree.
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

/** The phase of a region that reports this status. */
export function phaseOf(status: string): Phase {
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
