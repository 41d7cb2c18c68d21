// The rule for the end of a history, which sets, lists and registers share. A write is known once it is acknowledged or
// a read has returned any part of it, and every final read must have all of every known write. So nothing that was seen
// vanishes, the instances agree, and a transaction is whole or absent.
//
//   lost            A final read lacks an acknowledged value.
//   vanished        A read returned a value whose write was not acknowledged, and all final reads lack it.
//   diverged        Such a value is in only some of the final reads.
//   partial commit  One append of an unknown transaction was read, and the final reads lack another.
//
// If an unknown write first appears after a final read has ended, the history is unchecked, unless a later final read of
// that instance has the value.
import type { Operation } from "../history.ts";
import { deadlineOf, type Gap } from "./judgement.ts";

/** What a history shows of one written value. */
export interface Evidence {
  /** The write of the value that was acknowledged first. */
  readonly acknowledged: Operation | undefined;
  /** When the last client that wrote the value stopped waiting. */
  readonly writtenMs: number;
  /** The first read to return the value, or another value of the same transaction. */
  readonly firstRead: Operation | undefined;
  /** Whether a read returned this very value. */
  readonly isRead: boolean;
  /** A final read that returned the value. */
  readonly finalRead: Operation | undefined;
}

/**
 * For each value that the end lacks, the first final read that shows it. `finals` are sorted by start. `contentOf` is
 * called once for each, and returns a test of whether that read has a value.
 */
export function findGaps<Item extends Evidence, Read extends Operation>(
  items: readonly Item[],
  finals: readonly Read[],
  contentOf: (read: Read) => (item: Item) => boolean,
): Map<Item, Gap<Read>> {
  const gaps = new Map<Item, Gap<Read>>();
  const lastStarts = new Map(finals.map((it) => [instanceOf(it), it.start]));
  for (const read of finals) {
    const has = contentOf(read);
    const isRepeated = deadlineOf(read) < (lastStarts.get(instanceOf(read)) as number);
    for (const item of items) {
      if (has(item) || isViolation(gaps.get(item))) continue;
      if (isDue(item, read)) gaps.set(item, { kind: kindOf(item), read });
      else if (item.acknowledged === undefined && item.firstRead !== undefined && !isRepeated)
        gaps.set(item, { kind: "unsettled", read });
    }
  }
  return gaps;
}

export function isViolation(gap: Gap | undefined): boolean {
  return gap !== undefined && gap.kind !== "unsettled";
}

/** Why a history with these gaps cannot pass, even if none is a violation. */
export function whyUnsettled(gaps: readonly Gap[]): string | undefined {
  return gaps.length === 0 ? undefined : "a final read lacks a value whose write may have taken effect after that read";
}

export function knownAt({ acknowledged, firstRead }: Evidence): number {
  return Math.min(acknowledged?.end ?? Infinity, firstRead?.end ?? Infinity);
}

/**
 * An unknown write may take effect late, between two reads. But reads that overlap stand for one moment, and must agree
 * on every write that was no longer in progress.
 */
function isDue(item: Evidence, read: Operation): boolean {
  if (knownAt(item) < read.start) return true;
  return item.firstRead !== undefined && item.firstRead.start <= deadlineOf(read) && item.writtenMs < read.start;
}

function kindOf({ acknowledged, isRead, finalRead }: Evidence): Gap["kind"] {
  if (acknowledged !== undefined) return "lost";
  if (finalRead !== undefined) return "diverged";
  return isRead ? "vanished" : "partial commit";
}

/** A client stands for the instance that a call does not name. */
export function instanceOf({ call, client }: Operation): unknown {
  return (call as { readonly instance?: unknown }).instance ?? client;
}
