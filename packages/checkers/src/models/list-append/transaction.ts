// A transaction over lists: its steps, what its reads returned, and how a witness puts it.
import type { Operation } from "../../history.ts";
import { quote } from "../../wording.ts";
import type { Transaction, TransactionStep, Value } from "../calls.ts";

/** The result has one list for each read. */
export type TransactionOperation = Operation<Transaction, readonly (readonly Value[])[]>;

const STEPS_SHOWN_MAX = 8;
const VALUES_SHOWN_MAX = 3;
const ENDINGS = { ok: "committed", failed: "aborted", unknown: "unknown outcome" } as const;

/** Each step, with the list that it returned if it is a read of a committed transaction. */
export function stepsOf({ call, outcome, result }: TransactionOperation): [TransactionStep, (readonly Value[])?][] {
  let reads = 0;
  return call.steps.map((step) => (step[0] === "read" && outcome === "ok" ? [step, result?.[reads++] ?? []] : [step]));
}

/** Such as `read "x" → [1, 2]; append 3 to "y" (committed)`. Of a long transaction, only the steps on `keys`. */
export function describe(operation: TransactionOperation, keys: readonly Value[]): string {
  const all = stepsOf(operation);
  const relevant = all.length > STEPS_SHOWN_MAX ? all.filter(([[, key]]) => keys.includes(key)) : all;
  const shown = relevant.slice(0, STEPS_SHOWN_MAX).map(([step, list]) => {
    if (step[0] === "append") return `append ${quote(step[2])} to ${quote(step[1])}`;
    return `read ${quote(step[1])}${list === undefined ? "" : ` → ${describeList(list)}`}`;
  });
  if (shown.length < all.length) shown.push(`${all.length - shown.length} other steps`);
  return `${shown.join("; ")} (${operation.call.final ? "final, " : ""}${ENDINGS[operation.outcome]})`;
}

/** Its last values, which are the ones that tell its version. */
export function describeList(list: readonly Value[]): string {
  const last = list.slice(-VALUES_SHOWN_MAX).map(quote);
  return `[${[...(last.length < list.length ? ["…"] : []), ...last].join(", ")}]`;
}
