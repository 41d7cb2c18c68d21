// Which unknown operations took effect is the hard part of a search. So it is approximated from both sides, ever more
// closely, until one side decides: a linearization found with fewer choices is real, and so is a dead end with more.
import { deadlineOf } from "../judgement.ts";
import type { Budget } from "./budget.ts";
import type { Approximation } from "./frontier.ts";
import { type RegisterOperation, writtenBy } from "./operation.ts";
import { search } from "./search.ts";

/** These decide nearly every history. A violation usually shows within a window of the last few operations. */
const QUICK_ROUNDS = [
  { guesses: "none", windows: [10] },
  { guesses: "shortest", windows: [10, 100, 1_000] },
] as const;

/**
 * An operation by whose end the history is no longer linearizable, or undefined if it is. `operations` are sorted by
 * start, and none failed.
 */
export function findUnplaceable(
  operations: readonly RegisterOperation[],
  budget: Budget,
): RegisterOperation | undefined {
  for (let round = 0; ; round++) {
    const { guesses, windows } = QUICK_ROUNDS[round] ?? { guesses: "all", windows: [Infinity] };
    const width = 4 ** Math.max(0, round - QUICK_ROUNDS.length);
    const fewer: Approximation = { guesses, width, overflow: "drop", isExact: true };
    const suspect = search(operations, fewer, budget);
    if (suspect === undefined || fewer.isExact) return suspect;
    for (const length of windows) {
      const window = length === Infinity ? operations : windowUpTo(suspect, operations, length);
      const culprit = search(window, { guesses: "all", width, overflow: "merge", isExact: true }, budget);
      if (culprit !== undefined) return culprit;
    }
  }
}

/**
 * A short history that is linearizable if the whole is. It begins at an acknowledged write, which hides all that came
 * before, and ends when `last` returns. Operations that straddle either bound become unknown.
 */
export function windowUpTo(
  last: RegisterOperation,
  operations: readonly RegisterOperation[],
  length: number,
): RegisterOperation[] {
  const begun = operations.filter(({ start }) => start <= deadlineOf(last));
  const from = operations.indexOf(last) - length;
  const write = begun.findLast((it, n) => n <= from && it.call.op === "write" && deadlineOf(it) <= deadlineOf(last));
  return begun.flatMap((it): RegisterOperation | RegisterOperation[] => {
    const isAfterWrite = write === undefined || it === write || it.start > deadlineOf(write);
    if (isAfterWrite && deadlineOf(it) <= deadlineOf(last)) return it;
    return deadlineOf(it) < (write?.start ?? -Infinity) || writtenBy(it) === undefined
      ? []
      : { ...it, outcome: "unknown" };
  });
}
