// A set that only grows. Only final reads must be complete, so that a replica may lag while the run lasts.
import type { Operation } from "../history.ts";
import type { Read, Value, Write } from "./calls.ts";
import { type Anomaly, byStart, deadlineOf, type Judgement, judge, least, witnessOf } from "./judgement.ts";
import { count, ENDINGS, figure, firstOf, quote } from "./wording.ts";

type SetWrite = Operation<Write>;
type SetRead = Operation<Read> & { readonly result: readonly Value[] };

/** What is known of one value that was written or read. */
interface Element {
  readonly value: Value;
  /** Those that did not fail, by their start. */
  writes: SetWrite[];
  /** The write that was acknowledged first. */
  acknowledged: SetWrite | undefined;
  /** The last read so far that returned it, and how many times. */
  read: SetRead | undefined;
  copies: number;
}

/** For each value with an anomaly, the first read that shows it. */
type Findings = Map<Element, SetRead>;

/** A witness lists no more writes of one value. */
const WRITES_SHOWN_MAX = 6;

export function checkSet(history: readonly Operation<Write | Read>[]): Judgement {
  const writes = history.filter((it): it is SetWrite => it.call.op === "write").sort(byStart);
  const reads = history.filter((it): it is SetRead => it.call.op === "read" && it.outcome === "ok").sort(byStart);
  const acknowledged = writes.filter(({ outcome }) => outcome === "ok");
  const isMarked = history.some(({ call }) => call.op === "read" && call.final);
  const finals = new Set(
    isMarked
      ? reads.filter(({ call }) => call.final)
      : reads.slice(-1).filter((read) => acknowledged.every((write) => deadlineOf(write) < read.start)),
  );
  const { lost, lostFromAll, unwritten, doubled } = scan(writes, reads, finals);
  const anomalies = [
    ...explainLost(lost, lostFromAll, finals.size),
    ...explainUnwritten(unwritten, writes),
    ...explainDoubled(doubled),
  ];

  const lastStart = [...finals].at(-1)?.start ?? -Infinity;
  const late = acknowledged.filter((write) => deadlineOf(write) >= lastStart).length;
  const observed = [
    `${finals.size > 0 ? `${figure(lost.size)} lost` : "no final read"} of ${figure(acknowledged.length)} acknowledged`,
    ...(finals.size > 0 && late > 0 ? [`${figure(late)} too late for a final read`] : []),
    ...(unwritten.size > 0 ? [`${figure(unwritten.size)} never written`] : []),
    ...(doubled.size > 0 ? [`${figure(doubled.size)} doubled`] : []),
  ].join(", ");
  if (acknowledged.length === 0) return judge(anomalies, observed, "no write was acknowledged");
  if (finals.size === 0)
    return judge(
      anomalies,
      observed,
      isMarked ? "no final read succeeded" : "no read began after the last acknowledged write",
    );
  const isEmpty = late === acknowledged.length;
  return judge(anomalies, observed, isEmpty ? "no write was acknowledged before a final read" : undefined);
}

/** Takes time in proportion to the values that the reads returned, and to those that final reads should have. */
function scan(
  writes: readonly SetWrite[],
  reads: readonly SetRead[],
  finals: ReadonlySet<SetRead>,
): { lost: Findings; lostFromAll: number; unwritten: Findings; doubled: Findings } {
  const elements = new Map<Value, Element>();
  const elementOf = (value: Value): Element => {
    const element = elements.get(value) ?? { value, writes: [], acknowledged: undefined, read: undefined, copies: 0 };
    if (element.writes.length === 0) elements.set(value, element);
    return element;
  };
  for (const write of writes) {
    if (write.outcome === "failed") continue;
    const element = elementOf(write.call.value);
    // A first push would reserve room for 17.
    if (element.writes.length === 0) element.writes = [write];
    else element.writes.push(write);
    if (deadlineOf(write) < acknowledgedAt(element)) element.acknowledged = write;
  }

  const [lost, unwritten, doubled]: [Findings, Findings, Findings] = [new Map(), new Map(), new Map()];
  for (const read of reads) {
    for (const value of read.result) {
      const element = elementOf(value);
      element.copies = element.read === read ? element.copies + 1 : 1;
      element.read = read;
      if (canExplain(element.writes[element.copies - 1], read)) continue;
      const findings = canExplain(element.writes[0], read) ? doubled : unwritten;
      if (!findings.has(element)) findings.set(element, read);
    }
    if (!finals.has(read)) continue;
    for (const element of elements.values()) {
      if (element.read !== read && acknowledgedAt(element) < read.start && !lost.has(element)) lost.set(element, read);
    }
  }
  const missing = new Set([...lost].map(([{ value }]) => value));
  if (missing.size > 0) for (const read of finals) for (const value of read.result) missing.delete(value);
  return { lost, lostFromAll: missing.size, unwritten, doubled };
}

function acknowledgedAt({ acknowledged }: Element): number {
  return acknowledged?.end ?? Infinity;
}

function canExplain(write: SetWrite | undefined, read: SetRead): boolean {
  return write !== undefined && write.start <= deadlineOf(read);
}

function explainLost(lost: Findings, fromAll: number, finals: number): Anomaly[] {
  const first = least([...lost], ([element]) => acknowledgedAt(element));
  if (first === undefined) return [];
  const [{ value, acknowledged }, read] = first;
  const all = finals === 1 ? "the final read" : `${finals === 2 ? "both" : `all ${finals}`} final reads`;
  const mixed = `: ${figure(fromAll)} from ${all}, ${figure(lost.size - fromAll)} from only some`;
  const where =
    fromAll === lost.size ? ` from ${all}` : fromAll === 0 ? ` from only some of the ${finals} final reads` : mixed;
  const text = `${count(lost.size, "acknowledged value")} ${lost.size === 1 ? "is" : "are"} missing${where}.`;
  const returned = `final read returned ${count(read.result.length, "value")}, without ${quote(value)}`;
  return [{ kind: "lost", text, witness: witness([acknowledged], read, returned) }];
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
  return [{ kind: "never written", text, witness: witness([write], read, describeRead(read, value)) }];
}

function explainDoubled(doubled: Findings): Anomaly[] {
  const [first] = doubled;
  if (first === undefined) return [];
  const [{ value, writes }, read] = first;
  const begun = writes.filter((write) => canExplain(write, read));
  const copies = times(read.result.filter((it) => it === value).length);
  const text = `${quote(value)} was written ${times(begun.length)}, but a read returned it ${copies}`;
  return [
    {
      kind: "doubled",
      text: `${text}${firstOf(doubled.size, "such value")}`,
      witness: witness(begun.slice(0, WRITES_SHOWN_MAX), read, `${describeRead(read, value)} ${copies}`),
    },
  ];
}

function witness(writes: readonly (SetWrite | undefined)[], read: SetRead, returned: string): Anomaly["witness"] {
  return witnessOf<SetWrite | SetRead>([...writes, read], ({ call, outcome }) =>
    call.op === "write" ? `write ${quote(call.value)} ${ENDINGS[outcome]}` : returned,
  );
}

function describeRead({ call, result }: SetRead, value: Value): string {
  return `${call.final ? "final " : ""}read returned ${count(result.length, "value")}, with ${quote(value)}`;
}

function times(n: number): string {
  return n === 1 ? "once" : n === 2 ? "twice" : count(n, "time");
}
