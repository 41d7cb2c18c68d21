// The outcome of a change, from its progress in each region. Pure.
import type { RegionProgress, RegionState } from "./progress.ts";

/**
 * - `successful`: in all regions; for a singleton, in the region that holds its lease
 * - `failed`: in some region, or the job was stopped or reverted there
 * - `superseded`: by a later registration
 * - `incomplete`: nothing has failed, but some region lacks capacity, a worker or contact; the servers keep trying
 * - `promotable`: healthy canaries await a promotion
 */
export type Outcome = "successful" | "failed" | "superseded" | "incomplete" | "promotable";

export interface Verdict {
  /** `deploying`: some region is taking its turn. `waiting`: none is, as between two turns. */
  readonly outcome: Outcome | "deploying" | "waiting";
  /** The regions that make the change `failed`, `incomplete` or `promotable`. */
  readonly causes: readonly RegionProgress[];
}

export const SUCCEEDED: readonly RegionState[] = ["successful", "none"];
const FAILED: readonly RegionState[] = ["failed", "cancelled", "reverted", "stopped"];
const IN_TURN: readonly RegionState[] = ["running", "paused", "stopping"];

/** `awaited` are the regions that have to succeed. `isStalled`: none has been in its turn for long. */
export function verdict(
  regions: readonly RegionProgress[],
  awaited: readonly RegionProgress[],
  isStalled: boolean,
): Verdict {
  const having = (...states: readonly RegionState[]): RegionProgress[] =>
    regions.filter((it) => states.includes(it.state));
  if (having("superseded").length > 0) return { outcome: "superseded", causes: [] };
  // A refusal fails no deploy by itself, but `on_failure` can fail the other regions for it.
  if (having(...FAILED).length > 0) return { outcome: "failed", causes: atFault(having(...FAILED, "refused")) };
  const open = awaited.filter(({ state }) => !SUCCEEDED.includes(state));
  if (open.length === 0) return { outcome: "successful", causes: [] };
  // Waiting does not mend a misspelled name.
  if (open.some(({ state }) => state === "unknown")) return { outcome: "incomplete", causes: having("unknown") };
  if (having(...IN_TURN).length > 0) return { outcome: "deploying", causes: [] };
  if (having("promotable").length > 0) return { outcome: "promotable", causes: having("promotable") };
  if (!isStalled && open.some(({ state }) => state !== "unplaced")) return { outcome: "waiting", causes: [] };
  return { outcome: "incomplete", causes: atFault([...new Set([...regions, ...open])]) };
}

/** Leaves out the regions that only wait for others, or were failed by them, unless there are only such. */
function atFault(regions: readonly RegionProgress[]): RegionProgress[] {
  const behind = regions.filter(({ state }) => !SUCCEEDED.includes(state));
  const own = behind.filter(
    ({ state, detail }) =>
      !["pending", "blocked", "unblocking"].includes(state) && !detail.includes("error in peer region"),
  );
  const held = behind.filter(({ state }) => state === "pending");
  return [own, held].find((it) => it.length > 0) ?? behind;
}
