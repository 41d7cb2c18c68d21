import type { Operation, Violation } from "./history.ts";

/** A call with a `value` is a write, and no two writes have the same value. */
type Call = { readonly op: string; readonly value?: string };

const LISTED_VALUES_MAX = 5;

/**
 * Checks that each acknowledged write took effect once, each `unknown` one at most once, and no other at all. A write
 * whose result has `applied: false` was rejected, and counts as failed.
 *
 * `effects` are the values found in the system after it has recovered, once for each time that a write took effect.
 */
export function checkExactlyOnce(history: readonly Operation<Call>[], effects: readonly string[]): Violation[] {
  const writes = new Map(history.flatMap((it) => (it.call.value === undefined ? [] : [[it.call.value, it]])));
  const counts = new Map([...writes.keys()].map((value) => [value, 0]));
  for (const value of effects) counts.set(value, (counts.get(value) ?? 0) + 1);

  const find = (kind: string, isViolated: (count: number, outcome?: string) => boolean): Violation[] => {
    const values = [...counts].filter(([value, count]) => isViolated(count, outcomeOf(writes.get(value))));
    if (values.length === 0) return [];
    const listed = values.slice(0, LISTED_VALUES_MAX).map(([value]) => value);
    const text = `${kind}: ${listed.join(", ")}${values.length > listed.length ? `, … (${values.length} in all)` : ""}`;
    return [{ kind, text, operations: values.flatMap(([value]) => writes.get(value) ?? []) }];
  };
  return [
    ...find("lost", (count, outcome) => count === 0 && outcome === "ok"),
    ...find("doubled", (count) => count > 1),
    ...find("failed but applied", (count, outcome) => count > 0 && outcome === "failed"),
    ...find("never written", (_, outcome) => outcome === undefined),
  ];
}

function outcomeOf(write: Operation | undefined): string | undefined {
  const result = write?.result as { readonly applied?: unknown } | null | undefined;
  return result?.applied === false ? "failed" : write?.outcome;
}
