/**
 * Decides what goes into the next entry of the log, and when. Pure. An entry costs the same however few commands are in
 * it, so commands are gathered while others are under way.
 */
import { type Conflicts, EntryConflicts } from "./conflicts.ts";
import { entrySizeOf, framedSizeOf } from "./entry-bytes.ts";
import type { CommandKind } from "./proposals.ts";

/** A command that waits. */
export interface Queued {
  readonly bytes: Uint8Array;
  readonly conflicts: Conflicts;
  /** It may wait for others to go with; see `isDeferrable`. */
  readonly deferrable: boolean;
}

/** An entry that was sent and is not acknowledged. */
export interface Ahead {
  readonly sinceMs: number;
  readonly commands: number;
  /** The log did not take it at once. */
  readonly failed: boolean;
}

/** Many callers whose commands were in the last entry. Most of them write again as soon as they are answered. */
export interface Crowd {
  /** The next entry waits for as many commands, but no longer than this. */
  readonly commands: number;
  readonly untilMs: number;
}

export interface Standing {
  readonly queue: readonly Queued[];
  readonly crowd: Crowd | undefined;
  readonly nowMs: number;
  /** When the last entry was sent. */
  readonly sentMs: number;
  /**
   * Other loops that send entries, and the entry of the first one: undefined while that one probes the log, or
   * pauses.
   */
  readonly senders: number;
  readonly ahead: Ahead | undefined;
}

export interface EntryOptions {
  /** Most commands in one entry: more would hold up the event loop of every replica. */
  readonly commandsMax: number;
  /** Age of an entry from which on no other is sent behind it. */
  readonly slowMs: number;
  /** How long after an entry what is deferrable waits for another to go with, and how many bytes of it wait. */
  readonly gatherMs: number;
  readonly gatherBytes: number;
  /** So many callers in one entry are a crowd, and so long after their answers they are waited for. */
  readonly crowdMin: number;
  readonly lingerMs: number;
}

/** When the next entry is to be sent; infinite when something else has to happen first. */
export function nextEntryMs({ queue, crowd, nowMs, sentMs, senders, ahead }: Standing, options: EntryOptions): number {
  if (queue.length === 0 || senders > 1) return Number.POSITIVE_INFINITY;
  if (senders === 1) {
    const isWell = ahead !== undefined && !ahead.failed && nowMs - ahead.sinceMs < options.slowMs;
    if (!isWell || 2 * queue.length < ahead.commands) return Number.POSITIVE_INFINITY;
  }
  if (crowd !== undefined && queue.length < crowd.commands && nowMs < crowd.untilMs) return crowd.untilMs;
  let size = 0;
  for (const { bytes, deferrable } of queue) {
    size += bytes.length;
    if (!deferrable || size > options.gatherBytes) return nowMs;
  }
  return sentMs + options.gatherMs;
}

/** How many commands from the front of the queue go into it: one at least, and no two that conflict. */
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
 * Whether a command may wait a little for others, to share their entry. An entry costs each replica and each NATS
 * node a message, a sync and a few wake-ups, whatever is in it; and while it is under way, what a client waits for
 * waits behind it. So what agents report and what the leader notes goes with what somebody waits for, where
 * there is such. (Nomad gathers such reports for 50 ms always, and its agents for 200.)
 */
export function isDeferrable(kind: CommandKind): boolean {
  switch (kind.$case) {
    case "ReportAllocations":
    case "UpdateAllocations":
    case "AdvanceDeployments":
      return true;
    case "ClaimLease":
      // A renewal. The claim of a lease that has run out is urgent: until then nobody leads.
      return kind.value.Term > 0;
    default:
      return false;
  }
}

/** Whether the answer to a command is likely to bring another one. Plans and reports come when there is work. */
export function isRecurring(kind: CommandKind): boolean {
  return kind.$case !== "ApplyPlan" && !isDeferrable(kind);
}
