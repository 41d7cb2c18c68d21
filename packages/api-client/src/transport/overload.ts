// An overloaded agent has done nothing for the request, and says when to send it again.
import { readChunks } from "./http.ts";
import { sleep } from "./sleep.ts";
import type { HttpResponse, Transport } from "./transport.ts";
import { isStreamed } from "./transports.ts";

export const RETRY_FOR_MS = 30_000;

/** The pause that the response asks for, or 0. Up to half is added, so that a crowd does not return together. */
export function retryAfterMs({ headers }: HttpResponse): number {
  const seconds = Number(headers["retry-after"]);
  return seconds > 0 ? seconds * 1000 * (1 + Math.random() / 2) : 0;
}

/** Repeats a request that is refused as `overloaded`, for up to 30 s. For clients without `Failover`, which does so too. */
export function waitingOutOverload(send: Transport): Transport {
  return async (request) => {
    const giveUpAt = performance.now() + Math.min(request.timeoutMs ?? RETRY_FOR_MS, RETRY_FOR_MS);
    for (;;) {
      const response = await send(request);
      const pauseMs = response.headers["steppe-error-code"] === "overloaded" ? retryAfterMs(response) : 0;
      if (pauseMs === 0 || isStreamed(request.body) || performance.now() + pauseMs > giveUpAt) return response;
      await readChunks(response.body);
      await sleep(pauseMs, request.signal);
    }
  };
}
