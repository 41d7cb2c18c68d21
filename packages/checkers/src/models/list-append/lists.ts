// What a history shows of each list: who appended each value, and in which order the values were committed. A list only
// grows, so the longest read of a key gives that order, and every other read must be a prefix of that read.
import type { Value } from "../calls.ts";
import { stepsOf, type TransactionOperation } from "./transaction.ts";

/** Transactions are known by their positions in the history. */
export interface Append {
  readonly writer: number;
  readonly value: Value;
  /** What its transaction had appended to the list last. */
  readonly previous: Value | undefined;
  /** False if its transaction appended to the list again. */
  isLast: boolean;
  isRead: boolean;
  /** Whether a final read should have had the value, and lacked it. */
  isMissing: boolean;
}

export interface Read {
  readonly reader: number;
  readonly values: readonly Value[];
  /** What the reader itself had appended to the list by then. */
  readonly own: readonly Append[];
  /** The reader's previous read of the list. */
  readonly previous: Read | undefined;
}

export interface List {
  readonly key: Value;
  readonly appends: Map<Value, Append>;
  /** In the order of the history. */
  readonly reads: Read[];
  longest: Read | undefined;
}

export interface Lists {
  readonly lists: readonly List[];
  /** A value that was appended to one list twice, so that a read does not tell who appended the value. */
  readonly ambiguous: { readonly key: Value; readonly value: Value } | undefined;
}

export function collectLists(history: readonly TransactionOperation[]): Lists {
  const lists = new Map<Value, List>();
  let ambiguous: Lists["ambiguous"];
  for (const [index, operation] of history.entries()) {
    const appended = new Map<Value, readonly Append[]>();
    for (const [step, values] of stepsOf(operation)) {
      const [, key] = step;
      const list: List = lists.get(key) ?? { key, appends: new Map(), reads: [], longest: undefined };
      lists.set(key, list);
      const own = appended.get(key) ?? NONE;
      if (values !== undefined) addRead(list, index, values, own);
      if (step[0] !== "append") continue;
      const append = {
        writer: index,
        value: step[2],
        previous: own.at(-1)?.value,
        isLast: true,
        isRead: false,
        isMissing: false,
      };
      for (const earlier of own) earlier.isLast = false;
      appended.set(key, [...own, append]);
      // A client may repeat a transaction that was aborted.
      const rival = history[list.appends.get(append.value)?.writer ?? -1];
      if (rival === undefined || rival.outcome === "failed") list.appends.set(append.value, append);
      else if (operation.outcome !== "failed") ambiguous ??= { key, value: append.value };
    }
  }
  return { lists: [...lists.values()], ambiguous };
}

const NONE: readonly Append[] = [];

function addRead(list: List, reader: number, values: readonly Value[], own: readonly Append[]): void {
  const last = list.reads.at(-1);
  const read = { reader, values, own, previous: last?.reader === reader ? last : undefined };
  list.reads.push(read);
  if (values.length > (list.longest?.values.length ?? -1)) list.longest = read;
}

/** The first position at which `values` leaves `order`; -1 if it is a prefix. */
export function divergenceOf(values: readonly Value[], order: readonly Value[]): number {
  return values.findIndex((value, n) => value !== order[n]);
}
