// Raw requests, for tests that check what is on the wire.
import { fetchTransport, rawRequest } from "@steppe/api-client";
import type { HttpResponse as Answer, RequestOptions } from "@steppe/cluster/testing";
import { DEADLINE_MS, eventually } from "@steppe/runtime/internal";

export type { Answer };

// biome-ignore lint/suspicious/noExplicitAny: bodies are the API's JSON; tests look at what they need
export type Json = any;

export function call<T = Json>(method: string, url: string, body?: unknown, options?: RequestOptions) {
  return rawRequest<T>(fetchTransport, method, url, body, { timeoutMs: DEADLINE_MS, ...options });
}

/** `eventually` for a body, by blocking queries. */
export function watchUntil<T = Json>(
  url: string,
  done: (body: T) => boolean,
  options: { headers?: Record<string, string> } = {},
): Promise<Answer<T>> {
  let index = 0;
  return eventually(url, async () => {
    const query = `${url.includes("?") ? "&" : "?"}index=${index}&wait=5s`;
    const answer = await call<T>("GET", url + query, undefined, options);
    if (answer.status === 200 && done(answer.body)) return answer;
    index = answer.index;
    throw new Error(`the last answer was ${answer.status} ${JSON.stringify(answer.body)}`);
  });
}
