// A register with read, write and compare-and-set. Unique values are decided by their zones, in O(n log n). Repeated
// values and acknowledged mismatches need a search, which may run into its limits.
//
// That general case is NP-complete. The cost of the search is linear in the length of the history, and exponential in
// the number of concurrent operations.
//
//   stale read        A read returned a value that had been overwritten.
//   lost update       A cas swapped a value that had been overwritten, as when two swap the same value.
//   never written     A read or a cas saw a value that no write can have stored by then.
//   wrong version     The versions contradict each other, the values or the order in time. They are checked apart from
//                     the values, so a violation that shows only in their combined order can be missed.
//   not linearizable  The search found no order, for another reason. Its witness is no proof by itself.
//
// The history is unchecked if no write was acknowledged, no read returned a written value, most acknowledged writes came
// after the last read, or the final reads all failed or disagree.
//
// Compared with public histories, which are not in this repository: it agrees on all 102 etcd histories of Porcupine's
// tests, of which 79 are not linearizable, and on elle-cli's 8 registers. Of Knossos's, it finds all 7 bad ones
// violated and 109 good ones holding; the other 4 are unchecked, because they have no acknowledged write.

import { count } from "../../wording.ts";
import type { Value } from "../calls.ts";
import { findGaps } from "../final-reads.ts";
import {
  byStart,
  deadlineOf,
  type Gap,
  type Guarantees,
  type Judgement,
  judge,
  type Limits,
  whyUnread,
} from "../judgement.ts";
import { findUnplaceable } from "./approximate.ts";
import { Budget, BudgetExceeded } from "./budget.ts";
import { explain, type Finding, unplaceable } from "./findings.ts";
import { isMismatch, type RegisterOperation, seenBy, writtenBy } from "./operation.ts";
import { checkSources } from "./sources.ts";
import { checkVersions } from "./versions.ts";
import { checkZones } from "./zones.ts";

export function checkRegister(history: readonly RegisterOperation[], options: Limits & Guarantees): Judgement {
  const budget = new Budget(options);
  const sorted = history.toSorted(byStart);
  const operations = sorted.filter(
    ({ call, outcome }) => outcome === "ok" || (outcome === "unknown" && call.op !== "read"),
  );
  const reads = operations.filter(({ call }) => call.op === "read");
  const writes = operations.filter((it) => it.outcome === "ok" && writtenBy(it) !== undefined);
  const observed = `${count(reads.length, "read")}, ${count(writes.length, "acknowledged write")}`;
  const gaps = gapsOf(reads.filter(isFinal));
  const initial = options.initial === undefined ? [] : [initialWrite(options.initial)];
  const ofVersions = checkVersions([...initial, ...operations]);
  try {
    const anomalies = explain(find([...initial, ...operations], budget), sorted).map((it) => ({
      ...it,
      witness: it.witness.filter(({ operation }) => operation !== initial[0]),
    }));
    const whyUnchecked =
      whyThin(sorted, reads, writes) ?? (gaps.length > 0 ? "the final reads returned different values" : undefined);
    return { ...judge([...anomalies, ...ofVersions], observed, whyUnchecked), ...(gaps.length > 0 && { gaps }) };
  } catch (error) {
    if (error instanceof BudgetExceeded) return judge(ofVersions, observed, error.message);
    throw error;
  }
}

/** Precedes every operation. */
function initialWrite(value: Value): RegisterOperation {
  const ms = -Number.MAX_VALUE;
  return { client: "", key: "", call: { op: "write", value }, start: ms, end: ms, outcome: "ok" };
}

function isFinal({ call }: RegisterOperation): boolean {
  return call.op === "read" && call.final === true;
}

/**
 * A register owes only its newest value. A gap that no late write explains is also a stale read, which `find` reports
 * with a better witness.
 */
function gapsOf(finals: readonly RegisterOperation[]): Gap[] {
  const last = finals.at(-1);
  const newest = { acknowledged: undefined, writtenMs: Infinity, firstRead: last, isRead: true, finalRead: last };
  return [...findGaps([newest], finals, (read) => () => read.result === last?.result).values()];
}

/** `reads` and `writes` are those that succeeded, by their start. */
function whyThin(
  history: readonly RegisterOperation[],
  reads: readonly RegisterOperation[],
  writes: readonly RegisterOperation[],
): string | undefined {
  if (writes.length === 0) return "no write was acknowledged";
  if (reads.length === 0) return "no read succeeded";
  if (history.some(isFinal) && !reads.some(isFinal)) return "no final read succeeded";
  const written = new Set<unknown>(history.map(writtenBy));
  // A swap reads the register too.
  const readers = [...reads, ...writes.filter(({ call }) => call.op === "cas")].filter((it) => written.has(seenBy(it)));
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
