const POLL_MS = 50;

export interface UntilOptions {
  /** Default 30 s. */
  readonly timeoutMs?: number;
  /** Between attempts. Default 50 ms. */
  readonly pauseMs?: number;
  /** Gives up with its reason. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * Tries until `attempt` gives something other than `undefined` or `false`, and does not throw. Rejects when time is up,
 * with the last error as its cause.
 */
export async function until<T>(
  what: string,
  attempt: () => T | Promise<T>,
  { timeoutMs = 30_000, pauseMs = POLL_MS, signal }: UntilOptions = {},
): Promise<Exclude<T, undefined | false>> {
  const end = performance.now() + timeoutMs;
  for (;;) {
    signal?.throwIfAborted();
    let cause: unknown;
    try {
      const found = await attempt();
      if (found !== undefined && found !== false) return found as Exclude<T, undefined | false>;
    } catch (error) {
      cause = error;
    }
    if (performance.now() > end) throw new Error(`not within ${timeoutMs} ms: ${what}`, { cause });
    await new Promise((resolve) => setTimeout(resolve, pauseMs));
  }
}
