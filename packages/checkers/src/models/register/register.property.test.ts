import { runs, SEED } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { registerHistory, seededRandom } from "../../testing/histories.ts";
import { ended, ok } from "../../testing/operations.ts";
import { byStart } from "../judgement.ts";
import { checkModel } from "../models.ts";
import { findUnplaceable, windowUpTo } from "./approximate.ts";
import { Budget } from "./budget.ts";
import type { RegisterOperation, State } from "./operation.ts";
import { search } from "./search.ts";

const RUNS = runs(2_500);

/** Tries every order, and every subset of the unknown operations. */
function isLinearizable(history: readonly RegisterOperation[]): boolean {
  const dead = new Set<string>();
  const from = (rest: readonly RegisterOperation[], state: State): boolean => {
    const ends = rest.flatMap(({ outcome, end = 0 }) => (outcome === "ok" ? end : []));
    if (ends.length === 0) return true;
    const key = JSON.stringify([state, rest.map((it) => history.indexOf(it))]);
    if (dead.has(key)) return false;
    dead.add(key);
    return rest.some(({ call, start, result }, n) => {
      if (ends.some((end) => end < start)) return false;
      const others = rest.toSpliced(n, 1);
      if (call.op === "write") return from(others, call.value);
      if (call.op === "read") return result === state && from(others, state);
      if (result === false) return state !== call.expected && from(others, state);
      return state === call.expected && from(others, call.value);
    });
  };
  return from(
    history.filter(({ outcome }) => outcome !== "failed"),
    null,
  );
}

/** A correct history with up to three changes, which makes for near misses. Integer times cause ties. */
function smallHistory(seed: number, values: number | undefined, acknowledgesMismatches: boolean): RegisterOperation[] {
  const random = seededRandom(seed);
  const below = (n: number): number => Math.floor(random() * n);
  random();
  const load = { operations: 3 + below(12), clients: 1 + below(8), unknownShare: below(4) * 0.2, seed };
  const history = registerHistory({
    ...load,
    acknowledgesMismatches,
    ...(values && { values }),
  }) as RegisterOperation[];
  for (let changes = below(4); changes > 0; changes--) {
    const n = below(history.length);
    const it = history[n] as RegisterOperation;
    const { call } = history[below(history.length)] as RegisterOperation;
    const other = call.op === "read" ? null : call.value;
    const shift = below(13) - 6;
    if (below(3) === 0) history[n] = { ...it, start: it.start + shift, end: (it.end ?? 0) + shift };
    else if (it.call.op === "read") history[n] = { ...it, outcome: "ok", result: other };
    else if (it.outcome !== "ok" && below(2) === 0) history[n] = { ...it, outcome: "ok" };
    else history[n] = { ...it, call: { op: "cas", expected: other, value: it.call.value } };
  }
  return history.map((it) => ({ ...it, start: Math.floor(it.start), end: Math.floor(it.end ?? 0) })).reverse();
}

test.each([
  ["unique values", undefined, false],
  ["unique values and mismatches", undefined, true],
  ["two values", 2, false],
  ["three values and mismatches", 3, true],
])("register: the verdict on small histories with %s matches brute force", (_, values, mismatches) => {
  let violated = 0;
  for (let seed = SEED; seed < SEED + RUNS; seed++) {
    const history = smallHistory(seed, values, mismatches);
    const { status, anomalies } = checkModel("register", history);
    expect(status === "violated", `seed ${seed}`).toBe(!isLinearizable(history));
    if (status === "violated") violated++;
    for (const { kind, witness } of anomalies) {
      const shown = witness.map(({ operation }) => operation as RegisterOperation);
      expect(shown.length).toBeLessThanOrEqual(8);
      if (kind !== "not linearizable") expect(isLinearizable(shown), `witness of seed ${seed}`).toBe(false);
      if (values !== undefined || mismatches) continue;
      // A witness must not convince only because it leaves out the write that would explain it.
      const rest = history.filter((it) => !shown.includes(it) && it.outcome !== "failed" && it.call.op !== "read");
      const doubted = rest.map((it): RegisterOperation => ({ ...it, outcome: "unknown" }));
      expect(isLinearizable([...shown, ...doubted]), `witness of seed ${seed} in its history`).toBe(false);
    }
  }
  expect(Math.min(violated, RUNS - violated)).toBeGreaterThan(RUNS / 8);
});

/** A few unknown operations, and then reads that only the right choice among them explains. */
function scarceHistory(seed: number): RegisterOperation[] {
  const random = seededRandom(seed);
  const value = (): number => Math.floor(random() * 999) % 3;
  const call = (): RegisterOperation["call"] =>
    value() === 0 ? { op: "write", value: value() } : { op: "cas", expected: value(), value: value() };
  return [
    ...Array.from({ length: 6 }, () => ended("unknown", 0, 0, call())),
    ok(0, 0, { op: "write", value: value() }),
    ...[1, 2, 3, 4, 5].map((ms): RegisterOperation => ok(ms, ms, { op: "read" }, value())),
  ];
}

// A small history seldom gets past the first sweep, so the later sweeps are tested separately.
test("register search: each approximation errs in only one direction", () => {
  const errors = { drop: 0, merge: 0 };
  for (let seed = SEED; seed < SEED + RUNS; seed++) {
    const history = searchable(seed % 2 === 0 ? scarceHistory(seed) : smallHistory(seed, 3, seed % 4 === 1));
    const isLegal = isLinearizable(history);
    expect(findUnplaceable(history, new Budget({})) === undefined, `seed ${seed}`).toBe(isLegal);
    for (const [guesses, overflow, width] of [
      ["none", "drop", 1],
      ["shortest", "drop", 1],
      ["all", "drop", 1],
      ["all", "drop", Infinity],
      ["all", "merge", 1],
    ] as const) {
      const approximation = { guesses, overflow, width, isExact: true };
      const passes = search(history, approximation, new Budget({})) === undefined;
      if (passes === isLegal) continue;
      expect([passes, approximation.isExact], `seed ${seed}, ${guesses}`).toEqual([overflow === "merge", false]);
      errors[overflow]++;
    }
  }
  expect(Math.min(errors.drop, errors.merge)).toBeGreaterThan(0);
});

test("register search: any window of a linearizable history is linearizable", () => {
  for (let seed = SEED; seed < SEED + RUNS / 2; seed++) {
    const history = searchable(smallHistory(seed, 3, true));
    if (!isLinearizable(history)) continue;
    for (const last of history.filter(({ outcome }) => outcome === "ok")) {
      expect(isLinearizable(windowUpTo(last, history, seed % 4)), `seed ${seed}`).toBe(true);
    }
  }
});

function searchable(history: readonly RegisterOperation[]): RegisterOperation[] {
  return history
    .filter(({ call, outcome }) => outcome === "ok" || (outcome === "unknown" && call.op !== "read"))
    .sort(byStart);
}
