// The anomalies that show in the reads of one list, without a cycle of dependencies.
import { quote } from "../../wording.ts";
import type { Value } from "../calls.ts";
import { divergenceOf, type List, type Read } from "./lists.ts";
import { describeList, type TransactionOperation } from "./transaction.ts";

export interface Finding {
  readonly kind: string;
  readonly keys: readonly Value[];
  /** The sentence calls these T1, T2 and so on. */
  readonly transactions: readonly number[];
  /** The value of T1 that a final read lacks. */
  readonly value?: Value;
  /** Called only for the finding that is reported. */
  sentence(): string;
}

type History = readonly TransactionOperation[];

export interface ReadCheck {
  readonly findings: readonly Finding[];
  /** Whether the reads agree on an order of committed appends. If not, dependencies on this list would be guesses. */
  readonly hasOrder: boolean;
}

/** Also marks the appends that were read. `isRepeatable`: a transaction must not see others commit while it runs. */
export function checkReads(list: List, history: History, isRepeatable: boolean): ReadCheck {
  const { longest, reads } = list;
  if (longest === undefined) return { findings: [], hasOrder: true };
  const strays = reads.filter(({ values }) => divergenceOf(values, longest.values) >= 0);
  const disorder = [
    ...[longest, ...strays].flatMap((it) => checkValues(list, it, history)),
    ...strays.map((it) => incompatible(list, it, longest)),
  ];
  const findings = [
    ...disorder,
    ...reads.flatMap((it) => checkOwnAppends(list, it) ?? checkIntermediate(list, it, history) ?? []),
    ...(isRepeatable ? reads.flatMap((it) => checkRepeated(list, it) ?? []) : []),
    ...(isRepeatable ? findLostUpdates(list) : []),
  ];
  return { findings, hasOrder: disorder.length === 0 };
}

function finding({ key }: List, kind: string, transactions: readonly number[], sentence: () => string): Finding {
  return { kind, keys: [key], transactions, sentence };
}

function checkValues(list: List, { reader, values }: Read, history: History): Finding[] {
  const seen = new Set<Value>();
  return values.flatMap((value) => {
    const append = list.appends.get(value);
    const what = (): string => `read ${quote(value)} in ${quote(list.key)}`;
    if (append === undefined)
      return finding(list, "never written", [reader], () => `T1 ${what()}, which no transaction appended`);
    if (seen.size === seen.add(value).size)
      return finding(list, "doubled", [reader], () => `T1 ${what()} twice, although it was appended once`);
    append.isRead = true;
    const { writer, previous } = append;
    if (history[writer]?.outcome === "failed")
      return finding(list, "G1a", [writer, reader], () => `T2 ${what()}, although T1, which appended it, aborted`);
    if (previous === undefined || seen.has(previous)) return [];
    const sentence = () =>
      `T1 ${what()}, but not after ${quote(previous)}, which the same transaction had appended first`;
    return finding(list, "incompatible order", [...new Set([reader, writer])], sentence);
  });
}

function incompatible(list: List, read: Read, longest: Read): Finding {
  return finding(list, "incompatible order", [...new Set([read.reader, longest.reader])], () => {
    const at = divergenceOf(read.values, longest.values);
    const [one, other] = [read, longest].map(({ values }) => quote(values[at] as Value));
    const second = read.reader === longest.reader ? "T1 also" : "T2";
    return `At position ${at + 1} of ${quote(list.key)}, T1 read ${one}, and ${second} read ${other}`;
  });
}

/** A read ends with all that its own transaction has appended so far, and has nothing else of that transaction. */
function checkOwnAppends(list: List, { reader, values, own }: Read): Finding | undefined {
  const start = values.length - own.length;
  const isBefore = list.appends.get(values[start - 1] as Value)?.writer === reader;
  if (!isBefore && own.every(({ value }, n) => values[start + n] === value)) return undefined;
  const appended = (): string => (own.length === 0 ? "nothing" : describeList(own.map(({ value }) => value)));
  const sentence = () =>
    `T1 read ${describeList(values)} in ${quote(list.key)}, to which it had appended ${appended()}`;
  return finding(list, "internal", [reader], sentence);
}

function checkIntermediate(list: List, { reader, values }: Read, history: History): Finding | undefined {
  const last = list.appends.get(values.at(-1) as Value);
  if (last === undefined || last.isLast || last.writer === reader || history[last.writer]?.outcome === "failed")
    return undefined;
  const sentence = () => `T2 read ${quote(list.key)} up to ${quote(last.value)}, without what T1 appended after that`;
  return finding(list, "G1b", [last.writer, reader], sentence);
}

function checkRepeated(list: List, read: Read): Finding | undefined {
  const { reader, values, previous } = read;
  // Two reads of one length that differ have an incompatible order.
  if (previous === undefined || foreignLength(previous) === foreignLength(read)) return undefined;
  const both = (): string => `${describeList(previous.values)} and then ${describeList(values)}`;
  return finding(list, "internal", [reader], () => `T1 read ${quote(list.key)} twice, and got ${both()}`);
}

function foreignLength({ values, own }: Read): number {
  return values.length - own.length;
}

/**
 * Two transactions that saw one version and both appended. Whichever committed second has missed the first. If a read
 * shows which that is, the cycle is found among the dependencies.
 */
function findLostUpdates(list: List): Finding[] {
  const unread = new Set([...list.appends.values()].flatMap(({ writer, isRead }) => (isRead ? [] : writer)));
  const firstByVersion = new Map<number, number>();
  return list.reads.flatMap(({ reader, values, own }) => {
    if (own.length > 0 || !unread.has(reader)) return [];
    const first = firstByVersion.get(values.length) ?? reader;
    firstByVersion.set(values.length, first);
    const sentence = () => `T1 and T2 both read ${describeList(values)} in ${quote(list.key)}, and both appended to it`;
    return first === reader ? [] : finding(list, "lost update", [first, reader], sentence);
  });
}
