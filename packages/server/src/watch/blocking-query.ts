import { hash } from "node:crypto";
import { timer } from "@steppe/concurrency";
import { type Call, type Clock, MINUTE } from "@steppe/model";
import { onEnd } from "./until-ended.ts";
import type { Watches, WatchKey } from "./watches.ts";

const MILLISECOND_NS = 1e6;

/** What a query of the state gives. */
export interface Found<T> {
  /** Index of the last change of the thing asked about: what blocking compares. */
  readonly changedAt: number;
  /** Index that the client is told and comes back with; never 0, never smaller than before. */
  readonly index: number;
  readonly value: T;
  /**
   * For a query that also depends on heartbeats or on time, which no log index stands for: a `hashedIndex`, which the
   * client is told instead of `index`. Any other index is then answered at once. 0 while the state alone decides.
   */
  readonly hashed?: number;
  /** After how long the value may change by time alone. */
  readonly validForMs?: number;
}

/** Above any log index. Hashed indexes stay below twice this, so that a thousand times one is exact as a JSON number. */
const HASHED_MIN = 2 ** 42;

/** The same on every server that finds the same. */
export function hashedIndex(content: unknown): number {
  return HASHED_MIN + (hash("sha256", JSON.stringify(content), "buffer").readUIntBE(0, 6) % HASHED_MIN);
}

function hasChanged({ changedAt, hashed }: Found<unknown>, minIndex: number): boolean {
  if (hashed) return hashed !== minIndex;
  return changedAt > minIndex || (hashed === 0 && minIndex >= HASHED_MIN);
}

export interface BlockingOptions {
  /** 0 = answer at once. */
  readonly minIndex: number;
  /** Nanoseconds; 0 = the default. */
  readonly maxTime: number;
  /** How much of `maxTime` has passed already, as while the replica caught up. Default 0. */
  readonly waitedMs?: number;
  /** Several: any of them. */
  readonly key: WatchKey | readonly WatchKey[];
  /** Its signal, which may be made at the first look, is looked at only when the query waits. */
  readonly call: Pick<Call, "signal">;
  /** Its signal fails a query that waits, or would have to. */
  readonly cutOff?: { signal(): AbortSignal } | undefined;
}

/** As documented by Nomad: 5 minutes unless asked otherwise, 10 minutes at most. */
const WAIT_DEFAULT_NS = 5 * MINUTE;
const WAIT_MAX_NS = 10 * MINUTE;

/** Waits of many clients that began together shall not end together. */
const JITTER = 1 / 16;

/**
 * Runs `find` now and again after each change of the key, until what it finds has changed after
 * `minIndex` or the time is up (then the answer is what there is). Nothing can be missed: the
 * state does not move between `find` and the subscription, as both happen without an await.
 */
export async function blockingQuery<T>(
  find: () => Found<T>,
  options: BlockingOptions,
  watches: Watches,
  clock: Clock,
  fraction: () => number,
): Promise<Found<T>> {
  const first = find();
  if (options.minIndex === 0 || hasChanged(first, options.minIndex)) return first;
  const asked = options.maxTime > 0 ? Math.min(options.maxTime, WAIT_MAX_NS) : WAIT_DEFAULT_NS;
  const waitMs = Math.max(0, (asked * (1 + fraction() * JITTER)) / MILLISECOND_NS - (options.waitedMs ?? 0));
  options.call.signal.throwIfAborted();
  return await untilOver(find, first, options, watches, clock, waitMs);
}

/** Thousands wait, and one change may wake them all: for each there is one promise, one listener and one timer. */
function untilOver<T>(
  find: () => Found<T>,
  first: Found<T>,
  { minIndex, key, call: { signal }, cutOff }: BlockingOptions,
  watches: Watches,
  clock: Clock,
  waitMs: number,
): Promise<Found<T>> {
  return new Promise((resolve, reject) => {
    let stopExpiry: (() => void) | undefined;
    const end = cutOff?.signal();
    const leave = () => {
      stopEnd?.();
      stopExpiry?.();
      for (const stop of stops) stop();
      signal.removeEventListener("abort", gone);
      stopTimer();
    };
    const gone = () => {
      leave();
      reject(end?.reason ?? signal.reason);
    };
    // First, because it throws if the server is cut off already.
    const stopEnd = end && onEnd(end, gone);
    const answerIf = (isDue: (found: Found<T>) => boolean) => {
      try {
        const found = find();
        if (!isDue(found)) return expire(found);
        leave();
        resolve(found);
      } catch (error) {
        leave();
        reject(error);
      }
    };
    const look = () => answerIf((it) => hasChanged(it, minIndex));
    const expire = ({ validForMs = Infinity }: Found<T>) => {
      stopExpiry?.();
      stopExpiry = validForMs < waitMs ? timer(clock, validForMs, look) : undefined;
    };
    const stops = keysOf(key).map((one) => watches.subscribe(one, look));
    const stopTimer = timer(clock, waitMs, () => answerIf(() => true));
    expire(first);
    signal.addEventListener("abort", gone);
  });
}

function keysOf(key: WatchKey | readonly WatchKey[]): readonly WatchKey[] {
  return "kind" in key ? [key] : key;
}
