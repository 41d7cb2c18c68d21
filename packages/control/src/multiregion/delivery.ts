import type { OwedCopies } from "@steppe/proto";
import { isOver } from "@steppe/state";
import { Alarm } from "../alarm.ts";
import { copyRequestId, handOut } from "./hand-out.ts";
import type { RolloutNeeds, RolloutTiming } from "./needs.ts";
import { isBehindQueuedWrite } from "./order.ts";
import { handOverWrite, lateness } from "./queued-writes.ts";
import { isNotDone, isRefusal, recordAnswer } from "./refusals.ts";

interface Attempt {
  readonly atMs: number;
  readonly delayMs: number;
}

/** Gives a region one thing that it is owed. Rejects when it is to be tried again. */
type HandOver = () => Promise<void>;

/**
 * Gives other regions what this one owes them, during one term, until they have it: copies of jobs, and writes that were
 * kept for them. What is owed is in the state, so a new leader goes on with it. Each region has a line for either. Writes
 * keep their order, so an unanswered one holds up those behind it. A copy that fails is retried by itself and holds up nothing.
 */
export async function deliverOwed(
  term: number,
  needs: RolloutNeeds,
  timing: RolloutTiming,
  signal: AbortSignal,
): Promise<void> {
  const { view, clock, onApplied } = needs;
  const alarm = new Alarm();
  /** By line, or by copy: when it is tried next, after a failure. */
  const later = new Map<string, Attempt>();
  const busy = new Set<string>();
  let reachable: readonly string[] = [];
  let isIdle = true;
  const retryNow = (region: string) => {
    for (const key of later.keys()) if (key.endsWith(` of ${region}`)) later.delete(key);
  };
  const unsubscribe = onApplied(({ changes }) => {
    // A short cut ends before the member list shows it.
    for (const [region, { after }] of changes.regions) if (!after?.Unreachable) retryNow(region);
    // Otherwise the next pass is at most `retryMs` away, and one for each change would be quadratic.
    if (isIdle && view.owed.byJob.size > 0) alarm.ring();
    if (changes.tables.has("queued-writes") || changes.regions.size > 0) alarm.ring();
  });

  const postpone = (key: string, err: unknown) => {
    const delayMs = Math.min((later.get(key)?.delayMs ?? timing.retryMs / 2) * 2, timing.retryMaxMs);
    later.set(key, { atMs: clock.monotonicMs() + delayMs, delayMs });
    if (!signal.aborted)
      needs.logger.warn(
        { err, owed: key, againMs: delayMs },
        "delivering a multiregion job or queued write failed; trying again",
      );
  };
  const give = async (line: string, all: readonly HandOver[]) => {
    busy.add(line);
    try {
      const width = line.startsWith("jobs") ? COPIES_AT_ONCE : 1;
      for (let at = 0; at < all.length; at += width) {
        await Promise.all(all.slice(at, at + width).map((handOver) => handOver()));
        later.delete(line);
      }
    } catch (error) {
      postpone(line, error);
    }
    busy.delete(line);
    alarm.ring();
  };
  const giveCopy = async (owed: OwedCopies, region: string) => {
    const { Namespace, JobID, Rollout } = owed;
    try {
      await handOut(owed, region, needs.route, CALL_MS);
    } catch (error) {
      if (isNotDone(error) || signal.aborted) throw error;
      // A refusal is retried too: its cause, such as a missing namespace, may be fixed.
      postpone(copyKey(owed, region), error);
      if (isRefusal(error)) await recordAnswer(term, needs, { copy: owed, region, reason: error.message }, signal);
      return;
    }
    await recordAnswer(term, needs, { copy: owed, region }, signal);
    const value = { Term: term, Namespace, JobID, Rollout, Regions: [region] };
    await needs.propose({ $case: "SettleCopies", value }, { signal });
  };

  while (!signal.aborted) {
    const before = reachable;
    reachable = needs.writes?.regions() ?? [];
    // Callers may be waiting behind the writes of a region that is back.
    for (const region of reachable) if (!before.includes(region)) retryNow(region);
    // One reading for the whole pass: a line that fell due halfway would start without its first writes.
    const nowMs = clock.monotonicMs();
    const isDue = (key: string) => (later.get(key)?.atMs ?? 0) <= nowMs;
    const due = new Map<string, HandOver[]>();
    const add = (line: string, handOver: HandOver) => {
      if (busy.has(line) || !isDue(line)) return;
      const all = due.get(line) ?? [];
      all.push(handOver);
      due.set(line, all);
    };
    for (const owed of view.owed.byJob.values()) {
      if (owed.Rollout / 1e6 + timing.handOverMs > clock.wallNs() / 1e6) continue;
      for (const region of owed.Regions) {
        if (needs.writes !== undefined && !reachable.includes(region)) continue;
        if (!isDue(copyKey(owed, region)) || isBehindQueuedWrite(view, owed, region)) continue;
        add(`jobs of ${region}`, () => giveCopy(owed, region));
      }
    }
    const open = [...view.queuedWrites.values()].filter(({ Queued }) => !isOver(Queued));
    for (const owed of open) {
      const { Region = "" } = owed.Queued ?? {};
      // Attempts are written down, so there are none without need.
      if (reachable.includes(Region) || lateness(owed, clock.wallNs()) !== undefined)
        add(`writes of ${Region}`, () => handOverWrite(term, needs, owed, signal));
    }
    for (const [line, all] of due) void give(line, all);
    for (const [key, { atMs }] of later) if (atMs + timing.retryMaxMs < nowMs) later.delete(key);
    isIdle = view.owed.byJob.size + open.length === 0;
    await alarm.wait(clock, isIdle ? Number.POSITIVE_INFINITY : timing.retryMs, signal);
  }
  unsubscribe();
}

function copyKey(owed: OwedCopies, region: string): string {
  return `${copyRequestId(owed)} of ${region}`;
}

const CALL_MS = 5_000;
/** Copies of different jobs need no order, and those that arrive together share log entries. */
const COPIES_AT_ONCE = 32;
