// A register with read, write and compare-and-set. Unique values are decided by their zones, in O(n log n). Repeated
// values and acknowledged mismatches need a search, which may run into its limits.
//
// That general case is NP-complete. The cost of the search is linear in the length of the history, and exponential in
// the number of concurrent operations.

import { count } from "../../wording.ts";
import { byStart, deadlineOf, type Judgement, judge, type Limits, whyUnread } from "../judgement.ts";
import { findUnplaceable } from "./approximate.ts";
import { Budget, BudgetExceeded } from "./budget.ts";
import { explain, type Finding, unplaceable } from "./findings.ts";
import { isMismatch, type RegisterOperation, seenBy, writtenBy } from "./operation.ts";
import { checkSources } from "./sources.ts";
import { checkZones } from "./zones.ts";

export function checkRegister(history: readonly RegisterOperation[], limits: Limits): Judgement {
  const budget = new Budget(limits);
  const sorted = history.toSorted(byStart);
  const operations = sorted.filter(
    ({ call, outcome }) => outcome === "ok" || (outcome === "unknown" && call.op !== "read"),
  );
  const reads = operations.filter(({ call }) => call.op === "read");
  const writes = operations.filter((it) => it.outcome === "ok" && writtenBy(it) !== undefined);
  const observed = `${count(reads.length, "read")}, ${count(writes.length, "acknowledged write")}`;
  try {
    return judge(explain(find(operations, budget), sorted), observed, whyThin(sorted, reads, writes));
  } catch (error) {
    if (error instanceof BudgetExceeded) return judge([], observed, error.message);
    throw error;
  }
}

/** `reads` and `writes` are those that succeeded, by their start. */
function whyThin(
  history: readonly RegisterOperation[],
  reads: readonly RegisterOperation[],
  writes: readonly RegisterOperation[],
): string | undefined {
  const isFinal = ({ call }: RegisterOperation): boolean => call.op === "read" && call.final === true;
  if (writes.length === 0) return "no write was acknowledged";
  if (reads.length === 0) return "no read succeeded";
  if (history.some(isFinal) && !reads.some(isFinal)) return "no final read succeeded";
  // An unknown write may have taken effect in between, or the instances have diverged.
  if (new Set(reads.filter(isFinal).map(seenBy)).size > 1) return "the final reads returned different values";
  // A swap reads the register too.
  const readers = [...reads, ...writes.filter(({ call }) => call.op === "cas")].filter((it) => seenBy(it) !== null);
  if (readers.length === 0) return "no read returned a written value";
  const lastMs = readers.reduce((most, it) => Math.max(most, deadlineOf(it)), -Infinity);
  return whyUnread(writes.filter(({ start }) => start > lastMs).length, writes.length);
}

function find(operations: readonly RegisterOperation[], budget: Budget): Finding[] {
  // Leaving out the mismatches can hide a violation, but never makes one.
  const matches = operations.filter((it) => !isMismatch(it));
  const byZones = checkZones(matches);
  const findings = byZones ?? checkSources(matches);
  if (findings.length > 0 || (byZones !== undefined && matches.length === operations.length)) return findings;
  const operation = findUnplaceable(operations, budget);
  return operation === undefined ? [] : [unplaceable(operation, operations)];
}
