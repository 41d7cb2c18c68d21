import { useSignal } from "@preact/signals";
import { ApiError } from "@steppe/api-client";
import { useEffect, useRef } from "preact/hooks";
import { follow } from "./changes.ts";
import { agentLostSince } from "./region-states.ts";
import { EVERYWHERE, token } from "./request.ts";

export interface Loaded<T> {
  /** Undefined until it is there the first time, and once the API says that it is missing or denied. */
  readonly value: T | undefined;
  /** Why it could not be loaded the last time; what is shown then is old. */
  readonly error: Error | undefined;
  /** Whether it was there, and has been deleted since. */
  readonly isGone: boolean;
  readonly reload: () => void;
}

export interface LoadOptions {
  /** Loaded again when one of these changes; see `Follower`. */
  readonly topics?: readonly string[];
  readonly region?: string | undefined;
  /** Loaded again so often, for what no event tells. */
  readonly everyMs?: number;
}

type State<T> = { readonly key: string } & Partial<Pick<Loaded<T>, "value" | "error" | "isGone">>;

/** A region that changes all the time is not asked more often. */
const PAUSE_MS = 1000;

/** Loads for as long as it is shown. `name`: all that `load` depends on; for another one it begins again. */
export function useLoaded<T>(
  name: string,
  load: (signal: AbortSignal) => Promise<T>,
  { topics = [], region, everyMs = 0 }: LoadOptions = {},
): Loaded<T> {
  const key = `${token.value} ${name}`;
  const state = useSignal<State<T>>({ key });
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
          if (!signal.aborted) state.value = afterFailure(state.value.key === key ? state.value : { key }, error);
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
    // Calls it at once, when the agent is lost, and when it is back.
    const stopAgent = agentLostSince.subscribe(now);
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
      stopAgent();
      stop?.();
    };
  }, [key, followed, region, everyMs]);
  const { value, error, isGone = false } = state.value.key === key ? state.value : {};
  return { value, error, isGone, reload: () => reload.current() };
}

/** Whether the API says that it does not exist. A draft is shown then, but not to a token that may not read its original. */
export function isMissing({ error }: Loaded<unknown>): boolean {
  return error instanceof ApiError && error.status === 404;
}

/** "Not found" and "denied" are answers, and replace the value. Other failures leave it as the last known one. */
function afterFailure<T>(before: State<T>, thrown: unknown): State<T> {
  const error = thrown instanceof Error ? thrown : new Error(String(thrown));
  const status = error instanceof ApiError ? error.status : 0;
  if (status !== 404 && status !== 403) return { ...before, error };
  return { key: before.key, error, isGone: status === 404 && (before.isGone || before.value !== undefined) };
}
