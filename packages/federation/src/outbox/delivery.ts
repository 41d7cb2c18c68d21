// The outbox holds what this region has yet to deliver to others: registrations and global stops of multiregion jobs,
// and queued writes. It is part of the state, so a new leader continues where the last one stopped.
//
// Each target region has two independent delivery queues, called lanes: one for jobs and one for queued writes. Queued
// writes keep their order, so an unacknowledged write blocks later writes. A job that fails is retried separately, and
// blocks nothing.
import { Alarm, exponentialMs, RETRY_MS } from "@steppe/concurrency";
import { ageOf, MILLISECOND } from "@steppe/model";
import type { OwedCopies } from "@steppe/proto";
import { isOver, jobKey } from "@steppe/state";
import type { LeaderContext } from "../context.ts";
import { isBehindQueuedWrite } from "./order.ts";
import { deliverWrite, expiryOf } from "./queued-writes.ts";
import { isNotApplied, isRejection, recordResponse } from "./rejections.ts";
import { requestIdOf, sendJob } from "./send-job.ts";

/** The leader leaves a new registration alone for this long, while the server that received it attempts delivery. */
const FIRST_ATTEMPT_MS = 5_000;
const BACKOFF = { baseMs: RETRY_MS, maxMs: 15_000 };
/** Jobs delivered to a region in parallel. Different jobs need no ordering, and concurrent writes share log entries. */
const JOBS_AT_ONCE = 32;

interface Backoff {
  readonly untilMs: number;
  readonly failures: number;
}

/**
 * Delivers one job or queued write. Rejects if its whole lane (all jobs, or all queued writes, for one region) must
 * back off and retry.
 */
type Delivery = () => Promise<void>;

/** Delivers the outbox's jobs and queued writes to other regions, with retries, for one leader term. */
export async function runOutbox(term: number, context: LeaderContext, signal: AbortSignal): Promise<void> {
  const { state, clock, logger } = context;
  const alarm = new Alarm();
  /** Keyed by lane, such as `jobs of eu`, or by job and region for a single job that failed. */
  const backoffs = new Map<string, Backoff>();
  const busy = new Set<string>();
  let live: readonly string[] = [];
  let isIdle = true;
  const retryNow = (region: string) => {
    for (const key of backoffs.keys()) if (key.endsWith(` of ${region}`)) backoffs.delete(key);
  };
  const unsubscribe = context.onApplied(({ changes }) => {
    // Retry when a region is recorded as reachable: a short partition ends before the member list reflects it.
    for (const [region, { after }] of changes.regions) if (!after?.Unreachable) retryNow(region);
    // Wake only an idle loop. A busy loop runs within `RETRY_MS` anyway, and a pass per change would be quadratic.
    if (isIdle && state.owed.byJob.size > 0) alarm.ring();
    if (changes.tables.has("queued-writes") || changes.regions.size > 0) alarm.ring();
  });

  const backOff = (key: string, err: unknown) => {
    const failures = backoffs.get(key)?.failures ?? 0;
    const delayMs = exponentialMs(BACKOFF, failures);
    backoffs.set(key, { untilMs: clock.monotonicMs() + delayMs, failures: failures + 1 });
    if (signal.aborted) return;
    logger.warn(
      { err, owed: key, againMs: delayMs },
      "delivering a multiregion job or queued write failed; trying again",
    );
  };
  const runLane = async (lane: string, deliveries: readonly Delivery[]) => {
    busy.add(lane);
    try {
      const width = lane.startsWith("jobs") ? JOBS_AT_ONCE : 1;
      for (let at = 0; at < deliveries.length; at += width) {
        await Promise.all(deliveries.slice(at, at + width).map((deliver) => deliver()));
        backoffs.delete(lane);
      }
    } catch (error) {
      backOff(lane, error);
    }
    busy.delete(lane);
    alarm.ring();
  };
  const deliverJob = async (job: OwedCopies, region: string) => {
    const { Namespace, JobID, Rollout } = job;
    // Send the job's last good version (proved healthy, or reverted to) first: a wiped region runs it until its turn to
    // deploy the new version, and a region that has kept its data ignores it.
    const good = job.Job && context.lastGoodRegistration(jobKey(Namespace, JobID), region);
    try {
      if (good && good.Rollout < Rollout) await sendJob(good, region, context.route).catch(unlessRejection);
      await sendJob(job, region, context.route);
    } catch (error) {
      if (isNotApplied(error) || signal.aborted) throw error;
      // A rejection is retried too: its cause, such as a missing namespace, may be fixed.
      backOff(backoffKey(job, region), error);
      if (isRejection(error)) await recordResponse(term, context, { job, region, reason: error.message }, signal);
      return;
    }
    await recordResponse(term, context, { job, region }, signal);
    const value = { Term: term, Namespace, JobID, Rollout, Regions: [region] };
    await context.propose({ $case: "SettleCopies", value }, { signal });
  };

  while (!signal.aborted) {
    const liveBefore = live;
    live = context.liveRegions();
    // Retry immediately when a region returns, because a new write to that region may be waiting for an earlier queued
    // write to the same object.
    for (const region of live) if (!liveBefore.includes(region)) retryNow(region);
    // Read the clock once per pass: if a region's backoff ended mid-pass, its later writes would be sent without the
    // earlier ones.
    const nowMs = clock.monotonicMs();
    const isDue = (key: string) => (backoffs.get(key)?.untilMs ?? 0) <= nowMs;
    const lanes = new Map<string, Delivery[]>();
    const add = (lane: string, delivery: Delivery) => {
      if (busy.has(lane) || !isDue(lane)) return;
      const deliveries = lanes.get(lane) ?? [];
      deliveries.push(delivery);
      lanes.set(lane, deliveries);
    };
    for (const job of state.owed.byJob.values()) {
      if (ageOf(job.Rollout, clock.wallNs()) < FIRST_ATTEMPT_MS * MILLISECOND) continue;
      for (const region of job.Regions) {
        if (!live.includes(region) || !isDue(backoffKey(job, region))) continue;
        if (!isBehindQueuedWrite(state, job, region)) add(`jobs of ${region}`, () => deliverJob(job, region));
      }
    }
    const writes = [...state.queuedWrites.values()].filter(({ Queued }) => !isOver(Queued));
    for (const write of writes) {
      const { Region = "" } = write.Queued ?? {};
      // Changes of a write's status (`sent`, then `waiting` again) cost log entries, so skip unreachable regions,
      // except to expire a write.
      if (live.includes(Region) || expiryOf(write, clock.wallNs()) !== undefined)
        add(`writes of ${Region}`, () => deliverWrite(term, context, write, signal));
    }
    for (const [lane, deliveries] of lanes) void runLane(lane, deliveries);
    for (const [key, { untilMs }] of backoffs) if (untilMs + BACKOFF.maxMs < nowMs) backoffs.delete(key);
    isIdle = state.owed.byJob.size + writes.length === 0;
    await alarm.wait(clock, isIdle ? Number.POSITIVE_INFINITY : RETRY_MS, signal);
  }
  unsubscribe();
}

function backoffKey(job: OwedCopies, region: string): string {
  return `${requestIdOf(job)} of ${region}`;
}

function unlessRejection(error: unknown): void {
  if (!isRejection(error)) throw error;
}
