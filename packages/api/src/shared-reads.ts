// Identical reads of another region that arrive together are forwarded once. They share the round trip, the decoded
// response, and the JSON that is cached with it.
//
// The call is sent after the last of these reads has arrived, so it is as fresh as separate calls would be. The token
// is part of the request, so only callers with the same permissions share a call.

import { orAborted } from "@steppe/concurrency";
import type { Call } from "@steppe/model";
import type { ApiRequest, ApiResponse } from "./messages.ts";

interface SharedRead {
  /** How many callers are still waiting. */
  readers: number;
  readonly abandoned: AbortController;
  readonly response: Promise<ApiResponse>;
}

export class SharedReads {
  /** Reads that have not been sent yet, and that further callers can still join. */
  readonly #pending = new Map<string, SharedRead>();

  /** Each caller's signal ends its own wait. The call is cancelled when the last caller has left. */
  async read<Response extends ApiResponse>(
    method: string,
    request: ApiRequest,
    { signal, timeoutMs }: Call,
    send: (call: Call) => Promise<Response>,
  ): Promise<Response> {
    const key = JSON.stringify([method, timeoutMs, request]);
    const read: SharedRead = this.#pending.get(key) ?? {
      readers: 0,
      abandoned: new AbortController(),
      // A microtask, because the HTTP server starts the handlers of a whole batch of requests without yielding.
      response: Promise.resolve().then(() => {
        this.#pending.delete(key);
        return send({ signal: read.abandoned.signal, timeoutMs });
      }),
    };
    read.readers += 1;
    this.#pending.set(key, read);
    try {
      return await orAborted(read.response as Promise<Response>, signal);
    } finally {
      read.readers -= 1;
      if (read.readers === 0 && signal.aborted) read.abandoned.abort(signal.reason);
    }
  }
}
