// A set that only grows. Its final reads follow the rule of final-reads.ts, and other reads may lag.
//
//   never written  A read has a value that nobody wrote, whose write failed, or whose write began after the read ended.
//   doubled        A read has a value more often than it was written, or with `retry` twice. `duplicates` allows that.
//   stale read     A value was missing from a read for longer than `maxLagMs` after it was acknowledged or first read.
//
// If no read is marked final, the last one is, provided that it began after the last acknowledgement. The history is
// unchecked without a final read, without an acknowledged write before one, or if most acknowledged writes came later.
//
// It agrees with the expected results of elle-cli's 3 public histories of sets.
import { seconds } from "../availability.ts";
import type { Operation } from "../history.ts";
import { count, ENDINGS, figure, firstOf, quote } from "../wording.ts";
import type { Read, Value, Write } from "./calls.ts";
import { type Evidence, findGaps, isViolation, knownAt, whyUnsettled } from "./final-reads.ts";
import {
  type Anomaly,
  byStart,
  deadlineOf,
  type Gap,
  type Guarantees,
  type Judgement,
  judge,
  least,
  whyUnread,
  witnessOf,
} from "./judgement.ts";

type SetWrite = Operation<Write>;
type SetRead = Operation<Read> & { readonly result: readonly Value[] };

/** What is known of one value that was written or read. */
interface Element extends Evidence {
  readonly value: Value;
  /** Those that did not fail, by their start. */
  writes: SetWrite[];
  writtenMs: number;
  acknowledged: SetWrite | undefined;
  /** The read that returned the value first, among those that a write explains. */
  firstRead: SetRead | undefined;
  isRead: boolean;
  finalRead: SetRead | undefined;
  /** The read that a scan is at, if that returned the value, and how many times. */
  read: SetRead | undefined;
  copies: number;
}

/** For each value with an anomaly, the first read that shows it. */
type Findings = Map<Element, SetRead>;

interface Lag {
  readonly element: Element;
  /** The read that lacked the value. */
  readonly read: SetRead;
  readonly ms: number;
}

/** A witness lists no more writes of one value. */
const WRITES_SHOWN_MAX = 6;

export function checkSet(history: readonly Operation<Write | Read>[], guarantees: Guarantees): Judgement {
  const { converges = true, maxLagMs = Infinity, isPrefix = false, retry = false, duplicates = false } = guarantees;
  const writes = history.filter((it): it is SetWrite => it.call.op === "write").sort(byStart);
  const reads = history.filter((it): it is SetRead => it.call.op === "read" && it.outcome === "ok").sort(byStart);
  const acknowledged = writes.filter(({ outcome }) => outcome === "ok");
  const isMarked = isPrefix || history.some(({ call }) => call.op === "read" && call.final);
  const lastReads = isMarked ? reads.filter(({ call }) => call.final) : reads.slice(-1);
  const finals = lastReads.filter((read) => isMarked || acknowledged.every((write) => deadlineOf(write) < read.start));
  const { elements, unwritten, doubled } = scan(writes, reads, new Set(lastReads), retry);
  // A last read amid the writes may lag behind them, so it owes only the values that were read before it.
  const isOwed = ({ firstRead }: Element): boolean =>
    finals.length > 0 || lastReads.some(({ start }) => (firstRead?.end ?? Infinity) < start);
  const owed = [...elements.values()].filter((it) => isOwed(it) && (converges || it.finalRead === undefined));
  const gapsByElement = findGaps(owed, lastReads, (read) => {
    mark(elements, read);
    return (element) => element.read === read;
  });
  const gaps = [...gapsByElement.values()];
  const among = (matches: (gap: Gap) => boolean): Findings =>
    new Map([...gapsByElement].filter(([, gap]) => matches(gap)).map(([element, { read }]) => [element, read]));
  const missing = among(isViolation);
  const lost = among(({ kind }) => kind === "lost");
  const vanished = among(({ kind }) => kind === "vanished");
  const diverged = among(({ kind }) => kind === "diverged");
  const lag = findLongestLag(elements, reads, missing);
  const anomalies = [
    ...explainLost(lost, lastReads.length),
    ...explainVanished(vanished, lastReads.length),
    ...explainDiverged(diverged, lastReads.length),
    ...explainUnwritten(unwritten, writes),
    ...(duplicates ? [] : explainDoubled(doubled, retry ? writes : [])),
    ...explainLag(lag, maxLagMs),
  ];

  const lastStart = finals.at(-1)?.start ?? -Infinity;
  const late = acknowledged.filter((write) => deadlineOf(write) >= lastStart).length;
  const hasOtherReads = reads.length > finals.length;
  const counts = { vanished, "on only some instances": diverged, "never written": unwritten };
  const observed = [
    `${finals.length + missing.size > 0 ? `${figure(lost.size)} lost` : "no final read"} of ${figure(acknowledged.length)} acknowledged`,
    ...(finals.length > 0 && late > 0 ? [`${figure(late)} too late for a final read`] : []),
    ...Object.entries(counts).flatMap(([label, { size }]) => (size > 0 ? `${figure(size)} ${label}` : [])),
    ...(duplicates || doubled.size > 0 ? [`${figure(doubled.size)} ${duplicates ? "duplicated" : "doubled"}`] : []),
    ...(retry ? [`${figure(countRetried(writes))} retried`] : []),
    ...(hasOtherReads ? [`longest lag ${seconds(lag?.ms ?? 0)}`] : []),
  ].join(", ");
  const whyThin = (): string | undefined => {
    if (acknowledged.length === 0) return "no write was acknowledged";
    if (finals.length === 0)
      return isMarked ? "no final read succeeded" : "no read began after the last acknowledged write";
    if (late === acknowledged.length) return "no write was acknowledged before a final read";
    if (maxLagMs < Infinity && !hasOtherReads) return "only final reads succeeded, so the lag is unknown";
    return whyUnsettled(gaps) ?? whyUnread(late, acknowledged.length);
  };
  const gone = [...missing.keys()].map((it) => ({
    value: it.value,
    write: it.acknowledged ?? (it.writes[0] as SetWrite),
  }));
  return {
    ...judge(anomalies, observed, whyThin()),
    ...(gone.length > 0 && { lost: gone }),
    ...(gaps.length > 0 && { gaps }),
    ...(hasOtherReads && { longestLagMs: lag?.ms ?? 0 }),
  };
}

/** Takes time in proportion to the values that the reads returned. */
function scan(
  writes: readonly SetWrite[],
  reads: readonly SetRead[],
  finals: ReadonlySet<SetRead>,
  retry: boolean,
): { elements: Map<Value, Element>; unwritten: Findings; doubled: Findings } {
  const elements = new Map<Value, Element>();
  const elementOf = (value: Value): Element => {
    const element = elements.get(value) ?? {
      value,
      writes: [],
      writtenMs: -Infinity,
      acknowledged: undefined,
      firstRead: undefined,
      isRead: false,
      finalRead: undefined,
      read: undefined,
      copies: 0,
    };
    if (element.writes.length === 0) elements.set(value, element);
    return element;
  };
  for (const write of writes) {
    if (write.outcome === "failed") continue;
    const element = elementOf(write.call.value);
    // A first push would reserve room for 17.
    if (element.writes.length === 0) element.writes = [write];
    else element.writes.push(write);
    element.writtenMs = Math.max(element.writtenMs, write.end ?? write.start);
    if (deadlineOf(write) < acknowledgedAt(element)) element.acknowledged = write;
  }

  const [unwritten, doubled]: [Findings, Findings] = [new Map(), new Map()];
  for (const read of reads) {
    const [isFinal, endMs] = [finals.has(read), deadlineOf(read)];
    for (const value of read.result) {
      const element = elementOf(value);
      element.copies = element.read === read ? element.copies + 1 : 1;
      element.read = read;
      if (!(retry && element.copies > 1) && canExplain(element.writes[element.copies - 1], read)) {
        if (endMs < (element.firstRead?.end ?? Infinity)) element.firstRead = read;
        element.isRead = true;
        if (isFinal) element.finalRead ??= read;
        continue;
      }
      const findings = canExplain(element.writes[0], read) ? doubled : unwritten;
      if (!findings.has(element)) findings.set(element, read);
    }
  }
  return { elements, unwritten, doubled };
}

/** How many values were sent more than once. */
function countRetried(writes: readonly SetWrite[]): number {
  const [sent, retried] = [new Set<Value>(), new Set<Value>()];
  for (const { call } of writes) (sent.has(call.value) ? retried : sent).add(call.value);
  return retried.size;
}

/** Afterwards, `element.read === read` says whether the read returned that value. */
function mark(elements: ReadonlyMap<Value, Element>, read: SetRead): void {
  for (const value of read.result) (elements.get(value) as Element).read = read;
}

/** The `missing` values are left out: those are lost, not late. */
function findLongestLag(
  elements: ReadonlyMap<Value, Element>,
  reads: readonly SetRead[],
  missing: Findings,
): Lag | undefined {
  const known = [...elements.values()]
    .filter((it) => knownAt(it) < Infinity && !missing.has(it))
    .sort((a, b) => knownAt(a) - knownAt(b));
  let longest: Lag | undefined;
  for (const read of reads) {
    mark(elements, read);
    const element = known.find((it) => it.read !== read);
    if (element === undefined) continue;
    const ms = read.start - knownAt(element);
    if (ms > (longest?.ms ?? 0)) longest = { element, read, ms };
  }
  return longest;
}

function acknowledgedAt({ acknowledged }: Element): number {
  return acknowledged?.end ?? Infinity;
}

function canExplain(write: SetWrite | undefined, read: SetRead): boolean {
  return write !== undefined && write.start <= deadlineOf(read);
}

function explainLost(lost: Findings, finals: number): Anomaly[] {
  const first = least([...lost], ([element]) => acknowledgedAt(element));
  if (first === undefined) return [];
  const [{ value, acknowledged }, read] = first;
  const fromAll = [...lost].filter(([{ finalRead }]) => finalRead === undefined).length;
  const all = allOf(finals);
  const mixed = `: ${figure(fromAll)} from ${all}, ${figure(lost.size - fromAll)} from only some`;
  const where =
    fromAll === lost.size ? ` from ${all}` : fromAll === 0 ? ` from only some of the ${finals} final reads` : mixed;
  const text = `${count(lost.size, "acknowledged value")} ${lost.size === 1 ? "is" : "are"} missing${where}.`;
  return [{ kind: "lost", text, witness: witness([acknowledged, read], value) }];
}

function explainVanished(vanished: Findings, finals: number): Anomaly[] {
  const first = least([...vanished], ([element]) => knownAt(element));
  if (first === undefined) return [];
  const [{ value, writes, firstRead }, read] = first;
  const text = `A read returned ${quote(value)}, which is missing from ${allOf(finals)}${firstOf(vanished.size, "such value")}`;
  return [{ kind: "vanished", text, witness: witness([writes[0], firstRead, read], value) }];
}

function explainDiverged(diverged: Findings, finals: number): Anomaly[] {
  const first = least([...diverged], ([element]) => element.writtenMs);
  if (first === undefined) return [];
  const [{ value, writes, finalRead }, read] = first;
  const text = `The instances ended with different data: only some of the ${finals} final reads have ${quote(value)}${firstOf(diverged.size, "such value")}`;
  return [{ kind: "diverged", text, witness: witness([writes[0], finalRead, read], value) }];
}

function explainLag(lag: Lag | undefined, maxMs: number): Anomaly[] {
  if (lag === undefined || lag.ms <= maxMs) return [];
  const { element, read, ms } = lag;
  const isByWrite = knownAt(element) === acknowledgedAt(element);
  const text = `A read lacked ${quote(element.value)} ${seconds(ms)} after it was ${isByWrite ? "acknowledged" : "first read"}, and the limit is ${seconds(maxMs)}.`;
  const source = isByWrite ? element.acknowledged : element.firstRead;
  return [{ kind: "stale read", text, witness: witness([source, read], element.value) }];
}

function explainUnwritten(unwritten: Findings, writes: readonly SetWrite[]): Anomaly[] {
  const [first] = unwritten;
  if (first === undefined) return [];
  const [{ value, writes: later }, read] = first;
  const write = writes.find(({ call }) => call.value === value);
  const why =
    write === undefined
      ? ", which no client wrote"
      : write === later[0]
        ? " before its write began"
        : ", whose write failed";
  const text = `A read returned ${quote(value)}${why}${firstOf(unwritten.size, "such value")}`;
  return [{ kind: "never written", text, witness: witness([write, read], value) }];
}

/** `attempts` are all writes of a history with `retry`, including those that failed, and otherwise none. */
function explainDoubled(doubled: Findings, attempts: readonly SetWrite[]): Anomaly[] {
  const [first] = doubled;
  if (first === undefined) return [];
  const [{ value, writes }, read] = first;
  const begun = writes.filter((write) => canExplain(write, read));
  const copies = times(read.result.filter((it) => it === value).length);
  const [original, ...retries] = attempts.filter((write) => write.call.value === value && canExplain(write, read));
  const isRetried = retries.length > 0;
  const sent = isRetried ? `retried ${times(retries.length)}, and` : `written ${times(begun.length)}, but`;
  const text = `${quote(value)} was ${sent} a read returned it ${copies}${firstOf(doubled.size, "such value")}`;
  // An outage adds many attempts that are all alike.
  const shown = isRetried ? [original, begun[0], retries.at(-1)] : begun.slice(0, WRITES_SHOWN_MAX);
  return [
    {
      kind: "doubled",
      text: `${text} If the service promises only at-least-once delivery, set duplicates = true.`,
      witness: witness([...shown, read], value, ` ${copies}`, retries),
    },
  ];
}

/** Says of each read whether it returned the value, followed by `remark`. */
function witness(
  operations: readonly (SetWrite | SetRead | undefined)[],
  value: Value,
  remark = "",
  retries: readonly Operation[] = [],
): Anomaly["witness"] {
  return witnessOf(operations, (operation) => {
    const { call, outcome, result } = operation;
    if (call.op === "write")
      return `${retries.includes(operation) ? "retry of " : ""}write ${quote(call.value)} ${ENDINGS[outcome]}`;
    const values = result as readonly Value[];
    const returned = `${count(values.length, "value")}, ${values.includes(value) ? "with" : "without"} ${quote(value)}`;
    return `${call.final ? "final " : ""}read returned ${returned}${remark}`;
  });
}

function allOf(finals: number): string {
  return finals === 1 ? "the final read" : `${finals === 2 ? "both" : `all ${finals}`} final reads`;
}

function times(n: number): string {
  return n === 1 ? "once" : n === 2 ? "twice" : count(n, "time");
}
