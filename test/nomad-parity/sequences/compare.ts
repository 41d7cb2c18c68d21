// Plays a sequence on both systems, finds the first call after which they differ, and shrinks the sequence.
import { shrink } from "@steppe/checkers";
import { compare, type Mismatch } from "../compare.ts";
import { comparable, parting } from "./allowances.ts";
import type { Call } from "./draw.ts";
import { JOB_ID } from "./jobs.ts";
import type { Player } from "./play.ts";
import type { Step } from "./view.ts";

export interface Players {
  readonly steppe: Player;
  readonly nomad: Player;
}

/** `agreed` is the number of calls before the first difference. */
export type Result =
  | { readonly kind: "same"; readonly agreed: number }
  | { readonly kind: "listed"; readonly agreed: number; readonly subject: string }
  | { readonly kind: "different"; readonly agreed: number; readonly mismatches: readonly Mismatch[] };

/** Some of Nomad's results depend on which report of a node comes first. Steppe's must be one of those. */
const NOMAD_PLAYS_MAX = 3;
const SHRINK_TRIALS_MAX = 40;

export async function compareSequence(calls: readonly Call[], { steppe, nomad }: Players): Promise<Result> {
  const plays = [steppe.play(calls), nomad.play(calls)] as const;
  await Promise.allSettled(plays);
  const [ours, theirs] = await Promise.all(plays);
  let result = resultOf(calls, ours, theirs);
  for (let plays = 1; plays < NOMAD_PLAYS_MAX && result.kind === "different"; plays++) {
    const again = await nomad.play(calls, (steps) => resultOf(calls, ours, steps).kind === "same");
    const next = resultOf(calls, ours, again);
    if (next.agreed > result.agreed || next.kind !== "different") result = next;
  }
  return result;
}

export function resultOf(calls: readonly Call[], steppe: readonly Step[], nomad: readonly Step[]): Result {
  for (const [agreed, theirs] of nomad.entries()) {
    const [call, ours] = [calls[agreed] as Call, steppe[agreed] as Step];
    const mismatches = compare("", comparable(ours), comparable(theirs));
    if (mismatches.length === 0) continue;
    // The paths are "/answer", or start with "/view/" and the job's label.
    const subjects = [...new Set(mismatches.map(({ path }) => path.split("/")[2] ?? JOB_ID))].map((job) =>
      parting({ call, before: nomad[agreed - 1]?.view[job], steppe: ours.view[job], nomad: theirs.view[job] }),
    );
    const [subject] = subjects;
    if (subject !== undefined && !subjects.includes(undefined)) return { kind: "listed", agreed, subject };
    return { kind: "different", agreed, mismatches };
  }
  return { kind: "same", agreed: nomad.length };
}

/** The shortest part of a sequence that still ends in a difference, with that difference. */
export async function shortestDifference(calls: readonly Call[], found: Result, players: Players): Promise<string> {
  let last = found;
  const differs = async (candidate: readonly Call[]) => {
    const result = await compareSequence(candidate, players);
    if (result.kind === "different") last = result;
    return result.kind === "different";
  };
  const { items } = await shrink(calls.slice(0, found.agreed + 1), differs, SHRINK_TRIALS_MAX);
  const mismatches = last.kind === "different" ? last.mismatches : [];
  return [
    ...items.slice(0, last.agreed + 1).map((call) => JSON.stringify(call)),
    ...mismatches.map((it) => `${it.path}: Steppe ${JSON.stringify(it.steppe)}, Nomad ${JSON.stringify(it.nomad)}`),
  ].join("\n");
}
