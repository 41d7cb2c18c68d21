// Identical reads of another region that arrive together are forwarded once. They share the round trip, the decoded
// response, and so the JSON that is cached with it.
//
// The call is made after the last of them has arrived, so it is as fresh as each one's own would be. The token is part of
// the request, so only callers with the same rights share.
import type { Call } from "@steppe/model";
import type { ApiRequest, ApiResponse } from "./messages.ts";

const NEVER_ABORTED = new AbortController().signal;

interface SharedRead {
  readers: number;
  readonly response: Promise<ApiResponse>;
}

export class SharedReads {
  /** Not sent yet. */
  readonly #pending = new Map<string, SharedRead>();

  /** Not for blocking queries: a call that is shared goes on until its timeout, even if all its callers have left. */
  read<Response extends ApiResponse>(
    method: string,
    request: ApiRequest,
    call: Call,
    send: (call: Call) => Promise<Response>,
  ): Promise<Response> {
    const key = JSON.stringify([method, call.timeoutMs, request]);
    const read: SharedRead = this.#pending.get(key) ?? {
      readers: 0,
      // A microtask, because the HTTP server starts the handlers of a whole batch of requests without yielding.
      response: Promise.resolve().then(() => {
        this.#pending.delete(key);
        return send(read.readers === 1 ? call : { signal: NEVER_ABORTED, timeoutMs: call.timeoutMs });
      }),
    };
    read.readers += 1;
    this.#pending.set(key, read);
    return read.response as Promise<Response>;
  }
}
