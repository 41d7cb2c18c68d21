// What the check of a data model returns.
import type { Operation } from "../history.ts";

export interface Judgement {
  readonly status: "held" | "violated" | "unchecked";
  /** Such as `12 lost of 81 acknowledged`, or why the history is unchecked. */
  readonly observed: string;
  /** At most one of each kind: the earliest, with the count in its text. */
  readonly anomalies: readonly Anomaly[];
}

export interface Anomaly {
  readonly kind: string;
  /** One sentence. */
  readonly text: string;
  /** The few operations that show it, in the order of their starts. A `text` names neither time nor client. */
  readonly witness: readonly { readonly operation: Operation; readonly text: string }[];
}

/** Bounds on the search that a register with repeated values needs. No other check searches. */
export interface Limits {
  /** Default: 60 s. */
  readonly timeoutMs?: number | undefined;
  /** For the states of the search, apart from the history. Default: 256. */
  readonly memoryMb?: number | undefined;
  /** A monotonic clock in milliseconds. This package reads none itself: without it, time is estimated from work done. */
  readonly now?: (() => number) | undefined;
}

/** A violation takes precedence over a reason why the history is unchecked. */
export function judge(anomalies: readonly Anomaly[], observed: string, whyUnchecked: string | undefined): Judgement {
  if (anomalies.length > 0) return { status: "violated", observed, anomalies };
  return { status: whyUnchecked === undefined ? "held" : "unchecked", observed: whyUnchecked ?? observed, anomalies };
}

/** Leaves out repeated and undefined operations. */
export function witnessOf<Op extends Operation>(
  operations: readonly (Op | undefined)[],
  describe: (operation: Op) => string,
): Anomaly["witness"] {
  return [...new Set(operations)]
    .filter((it) => it !== undefined)
    .sort(byStart)
    .map((operation) => ({ operation, text: describe(operation) }));
}

export function byStart(a: Operation, b: Operation): number {
  return a.start - b.start || (a.end ?? a.start) - (b.end ?? b.start);
}

/** The latest time at which the operation can have taken effect. */
export function deadlineOf({ outcome, end = Infinity }: Operation): number {
  return outcome === "ok" ? end : Infinity;
}

/** The first item with the least measure. */
export function least<Item>(items: readonly Item[], measure: (item: Item) => number): Item | undefined {
  return items.length === 0 ? undefined : items.reduce((best, it) => (measure(it) < measure(best) ? it : best));
}
