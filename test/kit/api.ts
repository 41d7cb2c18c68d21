// Raw requests, for tests that check what is on the wire.
import { fetchTransport, rawRequest } from "@steppe/api-client";
import { type Answer, type RequestOptions, until } from "@steppe/cluster/testing";

export type { Answer };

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

/** Tries until `attempt` resolves; rejects with its last error when time is up. For real processes only. */
export async function eventually<T>(
  what: string,
  timeoutMs: number,
  attempt: () => Promise<T>,
  pauseMs = 20,
): Promise<T> {
  // Boxed, because `until` takes `undefined` and `false` for "not yet".
  return (await until(what, async () => ({ value: await attempt() }), { timeoutMs, pauseMs })).value;
}
