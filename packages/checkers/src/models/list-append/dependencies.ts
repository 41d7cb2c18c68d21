// The dependencies between transactions that a history proves, after Kingsbury and Alvaro, "Elle: Inferring Isolation
// Anomalies from Experimental Observations" (VLDB 2020).
//
//   ww  T2 appended the value that follows T1's.
//   wr  T2 read a list that ends with T1's value.
//   rw  T1 read a list, and T2 appended the next value. This is an anti-dependency.
//
// A committed append that nobody read follows all values that somebody did read, unless it is missing for good.
import { quote } from "../../wording.ts";
import { deadlineOf } from "../judgement.ts";
import { FREE, Graph, REAL_TIME, RW, WR, WW } from "./graph.ts";
import type { Append, List } from "./lists.ts";
import type { TransactionOperation } from "./transaction.ts";

/** An edge is labelled with its list, unless it comes from real time. */
export type Dependencies = Graph<List | undefined>;

/** Every value that the reads of `lists` returned must have an append. */
export function inferDependencies(lists: readonly List[], history: readonly TransactionOperation[]): Dependencies {
  const graph: Dependencies = new Graph(history.length);
  const isCommitted = history.map(({ outcome }) => outcome === "ok");
  for (const { appends } of lists) for (const { writer, isRead } of appends.values()) isCommitted[writer] ||= isRead;
  for (const list of lists) addList(graph, list, isCommitted);
  return graph;
}

function addList(graph: Dependencies, list: List, isCommitted: readonly boolean[]): void {
  const order = (list.longest?.values ?? []).map((it) => list.appends.get(it) as Append);
  const unread = [...list.appends.values()].filter((it) => !it.isRead && !it.isMissing && isCommitted[it.writer]);
  const laterWriters = new Set(unread.map(({ writer }) => writer));
  for (const [n, { writer }] of order.entries()) {
    const next = order[n + 1];
    for (const follower of next ? [next.writer] : laterWriters) graph.addEdge(writer, follower, WW, list);
  }
  const lastReaders = new Set<number>();
  for (const { reader, values, own } of list.reads) {
    const [last, next] = [order[values.length - 1], order[values.length]];
    // A read of the reader's own append adds nothing to ww, and a read of an intermediate version is G1b.
    if (own.length > 0 || last?.isLast === false) continue;
    if (last !== undefined) graph.addEdge(last.writer, reader, WR, list);
    if (next !== undefined) graph.addEdge(reader, next.writer, RW, list);
    else lastReaders.add(reader);
  }
  if (laterWriters.size > 0) addUnread(graph, list, lastReaders, laterWriters);
}

/** Each reader of the last known version precedes each later writer other than itself. */
function addUnread(graph: Dependencies, list: List, readers: ReadonlySet<number>, writers: ReadonlySet<number>): void {
  const junction = graph.addJunction();
  for (const writer of writers) graph.addEdge(junction, writer, FREE, list);
  for (const reader of readers) if (!writers.has(reader)) graph.addEdge(reader, junction, RW, list);
  // A second such transaction is a lost update, which needs no cycle.
  const both = [...readers].filter((it) => writers.has(it));
  for (const reader of both.slice(0, 1)) for (const writer of writers) graph.addEdge(reader, writer, RW, list);
}

/** From each transaction to all that began after it was acknowledged. `history` is sorted by start. */
export function addRealTime(graph: Dependencies, history: readonly TransactionOperation[]): void {
  const endOf = (n: number): number => deadlineOf(history[n] as TransactionOperation);
  const byEnd = [...history.keys()].filter((n) => endOf(n) < Infinity).sort((a, b) => endOf(a) - endOf(b));
  const hasEnded = (position: number, ms: number): boolean =>
    position < byEnd.length && endOf(byEnd[position] ?? 0) < ms;
  let [ended, moment] = [0, -1];
  for (const [n, { start }] of history.entries()) {
    if (hasEnded(ended, start)) {
      const earlier = moment;
      moment = graph.addJunction();
      if (earlier >= 0) graph.addEdge(earlier, moment, FREE, undefined);
      while (hasEnded(ended, start)) graph.addEdge(byEnd[ended++] as number, moment, REAL_TIME, undefined);
    }
    if (moment >= 0) graph.addEdge(moment, n, FREE, undefined);
  }
}

export const TYPE_NAMES = ["ww", "wr", "rw", "rt"] as const;

/** Why the transaction `from` must precede `to`. `names` are theirs in the witness. */
export function explainEdge(type: number, list: List | undefined, from: number, to: number, names: string[]): string {
  const [first, second] = names;
  if (list === undefined) return `${first} was acknowledged before ${second} began`;
  const appendsOf = (writer: number): Append[] => [...list.appends.values()].filter((it) => it.writer === writer);
  const [key, order] = [quote(list.key), list.longest?.values ?? []];
  const positionOf = ({ value, isRead }: Append): number => (isRead ? order.indexOf(value) : order.length);
  if (type === WR)
    return `${second} read ${quote(appendsOf(from).at(-1)?.value ?? null)} in ${key}, which ${first} appended`;
  // The appends of `to` that directly follow a version that `from` wrote or read.
  const versions =
    type === WW
      ? appendsOf(from).map((it) => positionOf(it) + 1)
      : list.reads.flatMap(({ reader, values }) => (reader === from ? values.length : []));
  const next = appendsOf(to).find((it) => versions.includes(positionOf(it))) as Append;
  if (type === RW) return `${first} read ${key} without ${quote(next.value)}, which ${second} appended`;
  return `${second} appended ${quote(next.value)} to ${key} after ${first}'s ${quote(order[positionOf(next) - 1] ?? null)}`;
}
