import { useSignal } from "@preact/signals";
import { useEffect, useRef } from "preact/hooks";
import { follow } from "./changes.ts";
import { EVERYWHERE, token } from "./request.ts";

export interface Loaded<T> {
  /** Undefined until it is there the first time. */
  readonly value: T | undefined;
  /** Why it could not be loaded the last time; what is shown then is old. */
  readonly error: Error | undefined;
  readonly reload: () => void;
}

export interface LoadOptions {
  /** Loaded again when one of these changes; see `Follower`. */
  readonly topics?: readonly string[];
  readonly region?: string | undefined;
  /** Loaded again so often, for what no event tells. */
  readonly everyMs?: number;
}

/** A region that changes all the time is not asked more often. */
const PAUSE_MS = 1000;

/** Loads for as long as it is shown. `key`: all that `load` depends on; for another one it begins again. */
export function useLoaded<T>(
  key: string,
  load: (signal: AbortSignal) => Promise<T>,
  { topics = [], region, everyMs = 0 }: LoadOptions = {},
): Loaded<T> {
  const state = useSignal<{ key: string; value?: T; error?: Error }>({ key });
  const latest = useRef(load);
  latest.current = load;
  const reload = useRef(() => {});
  const followed = topics.join(" ");
  useEffect(() => {
    const over = new AbortController();
    const { signal } = over;
    let [isLoading, isWanted, lastMs] = [false, false, Number.NEGATIVE_INFINITY];
    const run = async (): Promise<void> => {
      isWanted = true;
      if (isLoading) return;
      isLoading = true;
      while (isWanted && !signal.aborted) {
        const waitMs = lastMs + PAUSE_MS - performance.now();
        if (waitMs > 0) await new Promise((resolve) => setTimeout(resolve, waitMs));
        isWanted = false;
        if (signal.aborted) break;
        try {
          const value = await latest.current(signal);
          if (!signal.aborted) state.value = { key, value };
        } catch (error) {
          const { value } = state.value.key === key ? state.value : {};
          const why = error instanceof Error ? error : new Error(String(error));
          if (!signal.aborted) state.value = { key, error: why, ...(value !== undefined && { value }) };
        }
        lastMs = performance.now();
      }
      isLoading = false;
    };
    const now = () => {
      lastMs = Number.NEGATIVE_INFINITY;
      void run();
    };
    reload.current = now;
    const timer = everyMs > 0 ? setInterval(() => document.hidden || void run(), everyMs) : undefined;
    // Calls it at once, and again for another token.
    const stopToken = token.subscribe(now);
    const stop =
      followed === ""
        ? undefined
        : follow({
            topics: followed.split(" "),
            region: region === EVERYWHERE ? undefined : region,
            changed: () => void run(),
          });
    return () => {
      over.abort();
      clearInterval(timer);
      stopToken();
      stop?.();
    };
  }, [key, followed, region, everyMs]);
  const { value, error } = state.value.key === key ? state.value : {};
  return { value, error, reload: () => reload.current() };
}
