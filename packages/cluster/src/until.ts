import { retry } from "@steppe/concurrency";

const POLL_MS = 50;
const CLOCK = { after: (ms: number) => new Promise<void>((resolve) => setTimeout(resolve, ms)) };

/** Options of `until`. */
export interface UntilOptions {
  /** Default: 30 s. */
  readonly timeoutMs?: number;
  /** The delay between attempts. Default: 50 ms. */
  readonly pauseMs?: number;
  /** Stops waiting, and rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * Calls `attempt` until it returns something other than `undefined` or `false` without throwing, and resolves with that
 * value. On timeout, it rejects with an error that names `what` and has the last error as its `cause`.
 */
export async function until<T>(
  what: string,
  attempt: () => T | Promise<T>,
  { timeoutMs = 30_000, pauseMs = POLL_MS, signal = new AbortController().signal }: UntilOptions = {},
): Promise<Exclude<T, undefined | false>> {
  const end = performance.now() + timeoutMs;
  const check = async () => {
    const found = await attempt();
    return found === undefined || found === false ? Promise.reject() : (found as Exclude<T, undefined | false>);
  };
  const found = await retry(CLOCK, signal, check, (cause) => {
    if (performance.now() > end) throw new Error(`timed out after ${timeoutMs} ms waiting for: ${what}`, { cause });
    return pauseMs;
  });
  if (found === undefined) throw signal.reason;
  return found;
}
