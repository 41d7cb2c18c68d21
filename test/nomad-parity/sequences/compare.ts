// Plays a sequence on both systems, finds the first call after which they differ, and shrinks the sequence.
import { shrink } from "@steppe/checkers";
import type { Mismatch } from "../compare.ts";
import { mismatchesOf } from "./allowances.ts";
import type { Call } from "./draw.ts";
import { parting } from "./partings.ts";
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
  | {
      readonly kind: "different";
      readonly agreed: number;
      readonly mismatches: readonly Mismatch[];
      /** What Steppe had to do under a listed difference, and did not. */
      readonly broken: readonly string[];
    };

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
    const mismatches = mismatchesOf(ours, theirs);
    if (mismatches.length === 0) continue;
    // The answer's path has no label, and so no listed difference excuses it.
    const partings = [...new Set(mismatches.map(({ path }) => path.split("/")[2] ?? ""))].map((label) => {
      const sideOf = (steps: readonly Step[]) => ({
        before: steps[agreed - 1]?.view[label],
        job: steps[agreed]?.view[label],
      });
      return parting(call, sideOf(steppe), sideOf(nomad));
    });
    const subjects = partings.flatMap(({ subjects: [first] }) => first ?? []);
    const broken = partings.flatMap((it) => (it.subjects.length > 0 ? it.broken : []));
    const isListed = subjects.length === partings.length && broken.length === 0;
    return isListed
      ? { kind: "listed", agreed, subject: subjects.join("; ") }
      : { kind: "different", agreed, mismatches, broken };
  }
  return { kind: "same", agreed: nomad.length };
}

/**
 * The calls after a listed difference, as a sequence of their own. It begins with the last registration on which the
 * systems agreed, or else with the next one.
 */
export function remainder(calls: readonly Call[], { kind, agreed }: Result): Call[] {
  const later = kind === "listed" ? calls.slice(agreed + 1) : [];
  const isRegistration = ({ name }: Call) => name === "register";
  const registration = calls.slice(0, agreed).findLast(isRegistration);
  if (registration && later.length > 0) return [registration, ...later];
  return later.some(isRegistration) ? later.slice(later.findIndex(isRegistration)) : [];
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
  const { mismatches = [], broken = [] } = last.kind === "different" ? last : {};
  return [
    ...items.slice(0, last.agreed + 1).map((call) => JSON.stringify(call)),
    ...mismatches.map((it) => `${it.path}: Steppe ${JSON.stringify(it.steppe)}, Nomad ${JSON.stringify(it.nomad)}`),
    ...broken.map((it) => `A listed difference applies, but of Steppe's job it is not true that ${it}.`),
  ].join("\n");
}
