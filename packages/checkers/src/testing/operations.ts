// Operations for small histories in tests.
import fc from "fast-check";
import type { Operation, Outcome } from "../history.ts";

export function ok<Call>(start: number, end: number, call: Call, result?: unknown): Operation<Call> {
  return { client: "c", key: "k", call, start, end, outcome: "ok", result };
}

export function ended<Call>(outcome: Outcome, start: number, end: number, call: Call): Operation<Call> {
  return { client: "c", key: "k", call, start, end, outcome };
}

/** Whole times from a small range, so that operations often touch. */
export function anyOperation<Call>(
  calls: fc.Arbitrary<readonly [call: Call, result: unknown]>,
  lastStart: number,
): fc.Arbitrary<Operation<Call>> {
  const outcomes = fc.constantFrom<Outcome>("ok", "ok", "ok", "ok", "ok", "unknown", "unknown", "failed");
  return fc
    .noBias(fc.tuple(calls, outcomes, fc.nat(lastStart), fc.constantFrom(0, 1, 1, 2, 4, 8)))
    .map(([[call, result], outcome, start, length]) =>
      outcome === "ok" ? ok(start, start + length, call, result) : ended(outcome, start, start + length, call),
    );
}
