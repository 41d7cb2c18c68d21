// Raw requests, for tests that check what is on the wire.
import { setTimeout as sleep } from "node:timers/promises";
import { fetchTransport, rawRequest } from "@steppe/api-client";
import type { Answer, RequestOptions } from "@steppe/cluster/testing";

export type { Answer };

const PAUSE_MAX_MS = 250;

// biome-ignore lint/suspicious/noExplicitAny: bodies are the API's JSON; tests look at what they need
export type Json = any;

export function call<T = Json>(method: string, url: string, body?: unknown, options?: RequestOptions) {
  return rawRequest<T>(fetchTransport, method, url, body, options);
}

/** Asks again by blocking query until `done` holds for the body. Rejects, with the last body, when time is up. */
export async function watchUntil<T = Json>(
  url: string,
  done: (body: T) => boolean,
  timeoutMs: number,
  options: { headers?: Record<string, string> } = {},
): Promise<Answer<T>> {
  const end = performance.now() + timeoutMs;
  let index = 0;
  let last: Answer<T> | undefined;
  while (performance.now() < end) {
    const left = Math.ceil(Math.min(end - performance.now(), 5000));
    const separator = url.includes("?") ? "&" : "?";
    last = await call<T>("GET", `${url}${separator}index=${index}&wait=${left}ms`, undefined, {
      ...options,
      timeoutMs: left + 10_000,
    });
    if (last.status === 200 && done(last.body)) return last;
    index = last.index;
  }
  throw new Error(
    `not so within ${timeoutMs} ms; last answer of ${url}: ${last?.status} ${JSON.stringify(last?.body)}`,
  );
}

/**
 * Tries until `attempt` resolves; rejects with its last error when time is up. For real processes only. The pause grows
 * with the time waited, so that a test that waits for an election leaves the processors to the others.
 */
export async function eventually<T>(
  what: string,
  timeoutMs: number,
  attempt: () => Promise<T>,
  pauseMs = 20,
): Promise<T> {
  const startMs = performance.now();
  for (;;) {
    try {
      return await attempt();
    } catch (cause) {
      const waitedMs = performance.now() - startMs;
      if (waitedMs > timeoutMs) throw new Error(`timed out after ${timeoutMs} ms waiting for: ${what}`, { cause });
      await sleep(Math.max(pauseMs, Math.min(waitedMs / 5, PAUSE_MAX_MS)));
    }
  }
}
