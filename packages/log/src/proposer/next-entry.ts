/**
 * Decides which commands go into the next log entry, and when to send it. Pure. An entry has a fixed cost however few
 * commands it holds, so commands are batched while earlier entries are in flight.
 */
import { type Conflicts, EntryConflicts } from "./conflicts.ts";
import { entrySizeOf, framedSizeOf } from "./entry-bytes.ts";
import type { CommandKind } from "./proposals.ts";

/** A command waiting to be sent. */
export interface Queued {
  readonly bytes: Uint8Array;
  readonly conflicts: Conflicts;
  /** Whether the command may be delayed to share an entry; see `isDeferrable`. */
  readonly deferrable: boolean;
}

/** An entry that was sent and is not acknowledged. */
export interface SentEntry {
  readonly sinceMs: number;
  readonly commands: number;
  /** Whether an attempt to append the entry has failed. */
  readonly failed: boolean;
}

/** The burst of writes expected after an entry with many callers, most of whom write again right after the response. */
export interface Burst {
  /** The next entry waits until this many commands are queued, or until `untilMs`. */
  readonly commands: number;
  readonly untilMs: number;
}

export interface BatchingState {
  readonly queue: readonly Queued[];
  readonly burst: Burst | undefined;
  readonly nowMs: number;
  /** When the last entry was sent. */
  readonly sentMs: number;
  /**
   * Number of other running send loops. `ahead` is the oldest entry in flight, and is undefined while the other loop
   * probes the log or backs off.
   */
  readonly senders: number;
  readonly ahead: SentEntry | undefined;
}

export interface EntryOptions {
  /** Maximum commands per entry. More would block the event loop of every replica. */
  readonly commandsMax: number;
  /** Once an entry has been in flight for this long, no second entry is pipelined behind it. */
  readonly slowMs: number;
  /** Deferrable commands wait until `gatherMs` after the previous entry, or until they exceed `gatherBytes`. */
  readonly gatherMs: number;
  readonly gatherBytes: number;
  /**
   * After responding to at least `burstMin` callers of one entry, wait up to `lingerMs` for their next writes. With
   * fewer callers, the wait would slow down a client that writes sequentially.
   */
  readonly burstMin: number;
  readonly lingerMs: number;
}

/** When to send the next entry. Infinite if the queue is empty or must wait for an entry in flight. */
export function nextEntryMs(
  { queue, burst, nowMs, sentMs, senders, ahead }: BatchingState,
  options: EntryOptions,
): number {
  if (queue.length === 0 || senders > 1) return Number.POSITIVE_INFINITY;
  if (senders === 1) {
    const isWell = ahead !== undefined && !ahead.failed && nowMs - ahead.sinceMs < options.slowMs;
    if (!isWell || 2 * queue.length < ahead.commands) return Number.POSITIVE_INFINITY;
  }
  if (burst !== undefined && queue.length < burst.commands && nowMs < burst.untilMs) return burst.untilMs;
  let size = 0;
  for (const { bytes, deferrable } of queue) {
    size += bytes.length;
    if (!deferrable || size > options.gatherBytes) return nowMs;
  }
  return sentMs + options.gatherMs;
}

/** Number of commands from the front of the queue for the next entry: at least one, and no two that conflict. */
export function nextEntryLength(queue: readonly Queued[], payloadMax: number, commandsMax: number): number {
  const taken = new EntryConflicts();
  let size = 0;
  let count = 0;
  for (const { bytes, conflicts } of queue) {
    size += count === 0 ? entrySizeOf(bytes) : framedSizeOf(bytes);
    if (count > 0 && (size > payloadMax || count === commandsMax)) break;
    if (!taken.tryAdd(conflicts)) break;
    count++;
  }
  return count;
}

/**
 * Whether a command may be delayed briefly to share an entry. Every entry costs each replica and NATS node a message, a
 * sync and a few wake-ups, and delays the client writes queued behind it. So node agents' reports and the leader's
 * bookkeeping share an entry with urgent commands where possible. (Nomad always batches such reports for 50 ms on
 * servers, and for 200 ms on clients.)
 */
export function isDeferrable(kind: CommandKind): boolean {
  switch (kind.$case) {
    case "ReportAllocations":
    case "UpdateAllocations":
    case "AdvanceDeployments":
      return true;
    case "ClaimLease":
      // Only a renewal can wait. Claiming an expired lease is urgent, because the region has no leader until then.
      return kind.value.Term > 0;
    default:
      return false;
  }
}

/** Whether the caller is likely to write again right after the response. Plans and reports come only with new work. */
export function isRecurring(kind: CommandKind): boolean {
  return kind.$case !== "ApplyPlan" && !isDeferrable(kind);
}
