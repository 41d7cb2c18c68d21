import { createInbox, type Msg, type MsgHdrs, type NatsConnection } from "@nats-io/nats-core";
import { timer } from "@steppe/concurrency";
import { type Clock, messageOf } from "@steppe/model";
import type { NatsLink } from "./nats-link.ts";

/**
 * A failed request, with whether it was sent. The client library's requests cannot report this: they are buffered
 * during a reconnect and sent later, and they wait for their timeout when the connection breaks.
 *
 * - `not-sent`: the request never left this process, for example because the connection was down.
 * - `no-responders`: the request was sent, and NATS reported that nobody received it.
 * - `no-answer`: the request was sent, and then the connection broke or the request timed out.
 */
export class RequestError extends Error {
  readonly reason: "not-sent" | "no-responders" | "no-answer";

  constructor(reason: "not-sent" | "no-responders" | "no-answer", message: string, options?: ErrorOptions) {
    super(message, options);
    this.name = "RequestError";
    this.reason = reason;
  }
}

export interface Answer {
  readonly message: Pick<Msg, "json">;
  /** True if the request was sent more than once. An error response then does not prove that all attempts failed. */
  readonly repeated: boolean;
}

export interface RequestOptions {
  /** Interval at which the request is resent, because a hung leader stays silent and may have been replaced. Default: never. */
  readonly resendMs?: number;
  /** No resend is made, and the timeout does not advance, until this long after the request was sent. */
  readonly graceMs?: (() => number) | undefined;
  readonly headers?: MsgHdrs;
}

export interface NatsRequests {
  /** Resolves with the first response. */
  request(
    subject: string,
    payload: Uint8Array,
    timeoutMs: number,
    signal?: AbortSignal,
    options?: RequestOptions,
  ): Promise<Answer>;
  /** Rejects all pending requests with `no-answer` and stops resending them. The requests may still have arrived. */
  abandon(why: string): void;
  close(): void;
}

interface Pending {
  repeated: boolean;
  resolve(message: Msg): void;
  reject(error: RequestError): void;
}

export function createNatsRequests(connection: NatsConnection, link: NatsLink, clock: Clock): NatsRequests {
  const inbox = `${createInbox()}.`;
  const pending = new Map<string, Pending>();
  let count = 0;

  const subscription = connection.subscribe(`${inbox}*`, {
    callback: (error, message) => {
      if (error) {
        for (const request of [...pending.values()]) {
          request.reject(new RequestError("no-answer", error.message, { cause: error }));
        }
        return;
      }
      link.heard();
      const request = pending.get(message.subject.slice(inbox.length));
      if (request === undefined) return;
      if (message.data.length === 0 && message.headers?.code === 503) {
        const reason = request.repeated ? "no-answer" : "no-responders";
        request.reject(new RequestError(reason, "NATS has no responders for the request"));
      } else {
        request.resolve(message);
      }
    },
  });
  const abandon = (why: string) => {
    for (const request of [...pending.values()]) request.reject(new RequestError("no-answer", why));
  };
  const stopListening = link.onDown(() => abandon("the connection to NATS was lost"));

  return {
    request(subject, payload, timeoutMs, signal, { resendMs = Number.POSITIVE_INFINITY, graceMs, headers } = {}) {
      if (!link.connected) return Promise.reject(new RequestError("not-sent", "not connected to NATS"));
      if (signal?.aborted) {
        return Promise.reject(new RequestError("not-sent", "cancelled before it was sent", { cause: signal.reason }));
      }
      const token = (count++).toString(36);
      return new Promise((resolve, reject) => {
        let stopTimer = () => {};
        const stop = () =>
          settle(() => reject(new RequestError("no-answer", "cancelled while in progress", { cause: signal?.reason })));
        const settle = (how: () => void) => {
          if (!pending.delete(token)) return;
          stopTimer();
          signal?.removeEventListener("abort", stop);
          how();
        };
        const entry: Pending = {
          repeated: false,
          resolve: (message) => settle(() => resolve({ message, repeated: entry.repeated })),
          reject: (error) => settle(() => reject(error)),
        };
        pending.set(token, entry);
        const send = () => {
          try {
            connection.publish(subject, payload, { reply: inbox + token, ...(headers && { headers }) });
          } catch (error) {
            const text = messageOf(error);
            entry.reject(new RequestError(entry.repeated ? "no-answer" : "not-sent", text, { cause: error }));
          }
        };
        const sentMs = clock.monotonicMs();
        const wait = (leftMs: number) => {
          stopTimer = timer(clock, Math.min(leftMs, resendMs), () => {
            if (clock.monotonicMs() - sentMs < (graceMs?.() ?? 0)) return wait(leftMs);
            if (leftMs <= resendMs) {
              return entry.reject(new RequestError("no-answer", `no answer within ${timeoutMs} ms`));
            }
            entry.repeated = true;
            send();
            wait(leftMs - resendMs);
          });
        };
        wait(timeoutMs);
        signal?.addEventListener("abort", stop, { once: true });
        send();
      });
    },
    abandon,
    close() {
      stopListening();
      subscription.unsubscribe();
      abandon("the log is closed");
    },
  };
}
