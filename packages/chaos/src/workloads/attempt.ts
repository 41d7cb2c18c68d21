import { setMaxListeners } from "node:events";
import { formatDuration } from "@steppe/cluster";
import { orAborted } from "@steppe/concurrency";
import { messageOf } from "@steppe/model/text";
import { abridge } from "../target/output.ts";
import { cannotStart } from "../target/program.ts";

export interface AttemptResult {
  readonly ok: boolean;
  readonly detail?: string | undefined;
  /** A program could not be started, so trying again will not help. */
  readonly isPermanent?: true;
}

export class Timeout extends Error {}

/** Passes by resolving, perhaps with a detail for the report. It releases what it holds when the signal aborts. */
export type Attempt = (signal: AbortSignal) => Promise<string | undefined>;

/** Shared, because the default reason of an abort captures a stack, which takes longer than a fast operation does. */
const ENDED = new DOMException("This operation was aborted", "AbortError");

/** Never rejects, and returns in time even if the attempt ignores its signal. */
export async function attemptWithin(timeoutMs: number, stop: AbortSignal, attempt: Attempt): Promise<AttemptResult> {
  try {
    return { ok: true, detail: await within(timeoutMs, stop, attempt) };
  } catch (error) {
    return { ok: false, detail: abridge(messageOf(error)), ...(cannotStart(error) && { isPermanent: true }) };
  }
}

/** Rejects after the timeout or at `stop`. The action's signal aborts as soon as nobody waits for it, also on success. */
export async function within<T>(
  timeoutMs: number,
  stop: AbortSignal,
  action: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const ended = new AbortController();
  setMaxListeners(Infinity, ended.signal);
  const timer = setTimeout(() => ended.abort(new Timeout(`timed out after ${formatDuration(timeoutMs)}`)), timeoutMs);
  try {
    return await unlessAborted(stop, () => unlessAborted(ended.signal, () => action(ended.signal)));
  } finally {
    clearTimeout(timer);
    ended.abort(ENDED);
  }
}

/** Like `orAborted`, but does not begin the action if the signal has already aborted. */
export async function unlessAborted<T>(signal: AbortSignal, action: () => Promise<T>): Promise<T> {
  signal.throwIfAborted();
  return await orAborted(action(), signal);
}

export async function callFunction(run: (signal: AbortSignal) => unknown, signal: AbortSignal): Promise<undefined> {
  if ((await run(signal)) === false) throw new Error("returned false");
}
