// Applies the rule of final-reads.ts to each list. An isolation level lets a reader see the past, but not at the end.
import { quote } from "../../wording.ts";
import type { Value } from "../calls.ts";
import { type Evidence, findGaps, isViolation, knownAt, whyUnsettled } from "../final-reads.ts";
import { deadlineOf, type Gap } from "../judgement.ts";
import type { Append, List } from "./lists.ts";
import type { Finding } from "./reads.ts";
import type { TransactionOperation } from "./transaction.ts";

/** A read of one list by a transaction. */
type Sighting = TransactionOperation & { readonly reader: number; readonly list: Value };

interface Item extends Evidence {
  readonly append: Append;
  readonly firstRead: Sighting | undefined;
  readonly finalRead: Sighting | undefined;
}

export interface EndCheck {
  readonly gaps: readonly Gap[];
  readonly findings: readonly Finding[];
  readonly whyUnchecked: string | undefined;
}

/** Also marks the appends that are missing. `checkReads` must have marked those that were read. */
export function checkEnd(lists: readonly List[], history: readonly TransactionOperation[]): EndCheck {
  const [gaps, findings]: [Gap[], Finding[]] = [[], []];
  const last = history.findLast(({ call }) => call.final && call.steps.some(([action]) => action === "read"));
  if (last === undefined) return { gaps, findings, whyUnchecked: undefined };
  const firstReads = firstReadsByWriter(lists, history);
  let whyUnread: string | undefined;
  for (const list of lists) {
    const finals = list.reads.flatMap(({ reader, values }) => {
      const read = history[reader];
      return read?.call.final ? { ...read, reader, list: list.key, values: new Set(values) } : [];
    });
    const items = [...list.appends.values()].flatMap((append): Item | [] => {
      const write = history[append.writer] as TransactionOperation;
      if (write.outcome === "failed") return [];
      return {
        append,
        acknowledged: write.outcome === "ok" ? write : undefined,
        writtenMs: write.end ?? write.start,
        firstRead: firstReads.get(append.writer),
        isRead: append.isRead,
        finalRead: finals.find(({ values }) => values.has(append.value)),
      };
    });
    if (finals.length === 0 && items.some((it) => knownAt(it) < last.start))
      whyUnread ??= `no final read returned the list ${quote(list.key)}`;
    for (const [item, gap] of findGaps(items, finals, (read) => (it) => read.values.has(it.append.value))) {
      item.append.isMissing = isViolation(gap);
      gaps.push({ kind: gap.kind, read: history[gap.read.reader] as TransactionOperation });
      findings.push(...explain(list, item, gap));
    }
  }
  return { gaps, findings, whyUnchecked: whyUnsettled(gaps) ?? whyUnread };
}

/** For each transaction, the first read to return any of its appends. */
function firstReadsByWriter(lists: readonly List[], history: readonly TransactionOperation[]): Map<number, Sighting> {
  const firstReads = new Map<number, Sighting>();
  for (const { key, reads, appends } of lists) {
    for (const { reader, values } of reads) {
      const read = history[reader] as TransactionOperation;
      for (const value of values) {
        const writer = appends.get(value)?.writer;
        if (writer !== undefined && deadlineOf(read) < (firstReads.get(writer)?.end ?? Infinity))
          firstReads.set(writer, { ...read, reader, list: key });
      }
    }
  }
  return firstReads;
}

function explain({ key, reads }: List, item: Item, { kind, read }: Gap<Sighting>): Finding[] {
  const { writer, value } = item.append;
  const what = `${quote(value)} to ${quote(key)}`;
  /** The transaction `source` shows that the writer committed. It is T2, unless it is the writer. */
  const finding = (source: number | undefined, text: string, keys = [key]): Finding[] => {
    const transactions = [...new Set([writer, source ?? writer, read.reader])];
    const sentence = (): string => `${text} is missing from the final read T${transactions.length}`;
    return [{ kind, keys, transactions, value, sentence }];
  };
  switch (kind) {
    case "lost":
      return finding(writer, `T1 committed ${what}, which`);
    case "vanished":
      return finding(reads.find((it) => it.values.includes(value))?.reader, `T2 read T1's append of ${what}, which`);
    case "diverged":
      return finding(item.finalRead?.reader, `The final read T2 has T1's append of ${what}, which`);
    case "partial commit": {
      const { reader, list: other } = item.firstRead as Sighting;
      return finding(reader, `T2 read an append of T1 in ${quote(other)}, but T1's append of ${what}`, [key, other]);
    }
    case "unsettled":
      return [];
  }
}
