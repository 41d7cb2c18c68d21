// Transactions that read lists and append to them, under an isolation level. The anomalies have the names of Adya's
// "Weak Consistency" (1999), and those of Elle where Adya has none. Each level also forbids the anomalies above it.
// dependencies.ts defines the edges, and final-reads.ts applies at every level.
//
//   read-committed       never written, doubled  A read has a value that nobody appended to the list, or has one twice.
//                        incompatible order      Of two reads of a list, neither is a prefix of the other.
//                        internal                A transaction does not read its own appends as it made them.
//                        G0                      A cycle of ww.
//                        G1a                     A read has the append of an aborted transaction.
//                        G1b                     A read has only some of a transaction's appends to that list.
//                        G1c                     A cycle of ww and wr.
//   snapshot             internal                A transaction sees another commit between two of its reads of a list.
//                        G-single, lost update   A cycle with one rw.
//                        G-nonadjacent           A cycle with several rw, but no two in a row.
//   serializable         G2                      Any cycle with rw.
//   strict-serializable  G0-realtime and so on   Such a cycle with an edge of real time.
//
// An unknown transaction counts as committed if one of its appends was read. Appends that nobody read have no known order,
// which under `snapshot` can hide a violation, but never makes one up. The history is unchecked if no append was both
// committed and read, most acknowledged appends were never read, or the final reads all failed or leave out a list.
//
// Compared with public histories, which are not in this repository: it agrees on elle-cli's 3. Of Elle's, it finds
// G-single in the paper's example, G2 but a valid snapshot in `si-without-g-single`, and G-single-realtime in
// `huge-scc`.
import { count, figure, firstOf, quote } from "../../wording.ts";
import { isRead } from "../calls.ts";
import {
  type Anomaly,
  byStart,
  type Guarantees,
  groupBy,
  type Isolation,
  type Judgement,
  judge,
  least,
  whyUnread,
  witnessOf,
} from "../judgement.ts";
import { type CycleKind, type Edge, findCycles, kindOf } from "./cycles.ts";
import { addRealTime, explainEdge, inferDependencies, TYPE_NAMES } from "./dependencies.ts";
import { checkEnd } from "./end.ts";
import { REAL_TIME } from "./graph.ts";
import { collectLists, type List } from "./lists.ts";
import { checkReads, type Finding } from "./reads.ts";
import { describe, type TransactionOperation } from "./transaction.ts";

type Cycle = readonly Edge<List | undefined>[];

/** The mildest cycle that each level forbids. */
const FORBIDDEN: Readonly<Record<Isolation, CycleKind>> = {
  "read-committed": "G1c",
  snapshot: "G-nonadjacent",
  serializable: "G2",
  "strict-serializable": "G2",
};

/** In the order in which they are reported. */
const TITLES: ReadonlyMap<string, string> = new Map([
  ["lost", "Lost commit"],
  ["vanished", "Vanished commit"],
  ["diverged", "The instances ended with different data"],
  ["partial commit", "Partial commit"],
  ["never written", "Garbage read"],
  ["doubled", "Duplicate append"],
  ["incompatible order", "Incompatible order"],
  ["G0", "G0 (write cycle)"],
  ["G1a", "G1a (aborted read)"],
  ["G1b", "G1b (intermediate read)"],
  ["G1c", "G1c (circular information flow)"],
  ["G-single", "G-single (one anti-dependency in a cycle)"],
  ["lost update", "G-single (lost update)"],
  ["G-nonadjacent", "G-nonadjacent (G2 without two anti-dependencies in a row)"],
  ["G2", "G2 (anti-dependency cycle)"],
  ["internal", "Internal inconsistency"],
]);

export function checkListAppend(operations: readonly TransactionOperation[], guarantees: Guarantees): Judgement {
  const { isolation } = guarantees;
  if (isolation === undefined) return judge([], "", "no isolation level was given");
  const history = operations.toSorted(byStart);
  const { lists, ambiguous } = collectLists(history);
  if (ambiguous !== undefined)
    return judge([], "", `${quote(ambiguous.value)} was appended to ${quote(ambiguous.key)} twice: use unique values`);
  const checks = lists.map((it) => checkReads(it, history, isolation !== "read-committed"));
  const { gaps, findings: missing, whyUnchecked } = checkEnd(lists, history);
  const ordered = lists.filter((_, n) => checks[n]?.hasOrder);
  const graph = inferDependencies(ordered, history);
  let cycles = findCycles(graph, FORBIDDEN[isolation]);
  // A cycle without real time says more, since it is one for every observer.
  if (cycles.length === 0 && isolation === "strict-serializable") {
    addRealTime(graph, history);
    cycles = findCycles(graph, FORBIDDEN[isolation]);
  }
  const findings = [...missing, ...checks.flatMap((it) => it.findings), ...cycles.map(findingOf)];
  const byKind = groupBy(findings, ({ kind }) => kind);
  const anomalies = [...TITLES.keys()].flatMap((kind) => explain(byKind.get(kind) ?? [], history) ?? []);
  const committed = history.filter(({ outcome }) => outcome === "ok");
  const total = `${count(committed.length, "committed transaction")} on ${count(lists.length, "key")}`;
  const observed = anomalies.length === 0 ? total : `${anomalies.map(({ kind }) => kind).join(", ")} in ${total}`;
  const lost = missing.map(({ value, transactions: [writer = 0] }) => ({
    value,
    write: history[writer] as TransactionOperation,
  }));
  return {
    ...judge(anomalies, observed, whyThin(history, lists) ?? whyUnchecked),
    ...(lost.length > 0 && { lost }),
    ...(gaps.length > 0 && { gaps }),
  };
}

function whyThin(history: readonly TransactionOperation[], lists: readonly List[]): string | undefined {
  const appends = lists.flatMap((it) => [...it.appends.values()]);
  const acknowledged = appends.filter(({ writer }) => history[writer]?.outcome === "ok");
  const finals = history.filter(({ call }) => call.final && isRead(call));
  if (acknowledged.length === 0) return "no append was committed";
  if (!appends.some((it) => it.isRead)) return "no read returned an appended value";
  if (finals.length > 0 && finals.every(({ outcome }) => outcome !== "ok")) return "no final read succeeded";
  return whyUnread(acknowledged.filter((it) => !it.isRead).length, acknowledged.length);
}

function findingOf(cycle: Cycle): Finding & { readonly cycle: Cycle } {
  return {
    kind: kindOf(cycle),
    keys: cycle.flatMap(({ label }) => label?.key ?? []),
    transactions: cycle.map(({ from }) => from),
    sentence: () => `Each of ${figure(cycle.length)} transactions must precede the next, and the last the first`,
    cycle,
  };
}

/** Of the findings of one kind, the earliest of those with the fewest transactions. */
function explain(
  findings: readonly (Finding & { readonly cycle?: Cycle })[],
  history: readonly TransactionOperation[],
): Anomaly | undefined {
  const best = least(findings, ({ transactions }) => transactions.length * history.length + (transactions[0] ?? 0));
  if (best === undefined) return undefined;
  const { keys, transactions, cycle } = best;
  const suffix = cycle?.some(({ type }) => type === REAL_TIME) ? "-realtime" : "";
  const title = TITLES.get(best.kind)?.replace(/^\S+/, `$&${suffix}`);
  const names = new Map(transactions.map((index, n) => [history[index], `T${n + 1}`]));
  const nameOf = (index: number): string => names.get(history[index]) ?? "";
  const edges = cycle?.map(({ from, to, type, label }) => ({
    from: nameOf(from),
    to: nameOf(to),
    type: TYPE_NAMES[type] ?? "",
    text: explainEdge(type, label, from, to, [from, to].map(nameOf)),
  }));
  return {
    kind: best.kind + suffix,
    text: `${title}: ${best.sentence()}${firstOf(findings.length, "such case")}`,
    witness: witnessOf([...names.keys()], (it) => `${names.get(it)}: ${describe(it, keys)}`),
    ...(edges && { cycle: edges }),
  };
}
