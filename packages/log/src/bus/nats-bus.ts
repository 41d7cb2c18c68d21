import { errors, type Msg, type NatsConnection } from "@nats-io/nats-core";
import type { Clock, Logger } from "@steppe/model";
import { messageOf } from "@steppe/model/text";
import { payloadLimit } from "../jetstream/nats-connection.ts";
import { regionNames } from "../jetstream/region-name.ts";
import { PayloadTooLargeError } from "../log.ts";
import { BusError, checkSubject, type RegionBus } from "./bus.ts";
import { createLocalBus } from "./local-bus.ts";

/** The NATS queue group of request handlers, so that each request goes to only one of them. */
const QUEUE = "serve";

/**
 * The bus of a region over NATS. The caller owns the connection. A payload above the NATS limit fails with
 * `PayloadTooLargeError`.
 *
 * A request for a subject that this process serves bypasses NATS. The usual case is the leader's own worker calling the
 * broker, where the round trip to NATS would take longer than scheduling the evaluation.
 *
 * When this process starts serving a subject, its pending requests for that subject fail, so that the callers retry.
 * Those requests went to the previous leader, which stays subscribed if it hangs.
 */
export function createNatsBus(
  connection: NatsConnection,
  region: string,
  { clock, logger }: { readonly clock: Clock; readonly logger: Logger },
): RegionBus {
  const { busPrefix } = regionNames(region);
  const closing = new AbortController();
  const here = createLocalBus(clock, logger);
  /** Number of request handlers in this process, by subject. */
  const servedHere = new Map<string, number>();
  /** One callback for each pending request, called whenever this process starts serving a subject. */
  const pending = new Set<(subject: string) => void>();
  const count = (subject: string, by: 1 | -1) => servedHere.set(subject, (servedHere.get(subject) ?? 0) + by);

  const fullSubject = (subject: string) => {
    checkSubject(subject);
    return busPrefix + subject;
  };

  const limit = payloadLimit(connection);
  const checkSize = (payload: Uint8Array) => {
    const max = limit();
    if (payload.length > max) throw new PayloadTooLargeError(payload.length, max);
  };

  const listen = (subject: string, queue: string | undefined, take: (message: Msg) => void, signal: AbortSignal) => {
    const either = AbortSignal.any([signal, closing.signal]);
    if (either.aborted) return;
    const subscription = connection.subscribe(fullSubject(subject), {
      ...(queue !== undefined && { queue }),
      callback: (error, message) => {
        if (error) return logger.error({ err: error, subject }, "NATS rejected a bus subscription");
        try {
          take(message);
        } catch (cause) {
          logger.error({ err: cause, subject }, "a bus subscriber failed");
        }
      },
    });
    either.addEventListener("abort", () => subscription.unsubscribe(), { once: true });
  };

  return {
    publish(subject, payload) {
      const full = fullSubject(subject);
      checkSize(payload);
      if (!closing.signal.aborted && !connection.isClosed()) connection.publish(full, payload);
    },

    async request(subject, payload, timeoutMs, signal) {
      const full = fullSubject(subject);
      checkSize(payload);
      signal?.throwIfAborted();
      if (closing.signal.aborted || connection.isClosed()) throw closed();
      if ((servedHere.get(subject) ?? 0) > 0) return await here.request(subject, payload, timeoutMs, signal);
      // Listen to each signal separately: `AbortSignal.any` would cost more than the request itself.
      const stops = signal === undefined ? [closing.signal] : [signal, closing.signal];
      return await new Promise<Uint8Array>((resolve, reject) => {
        const abort = () => reject(signal?.aborted ? signal.reason : closed());
        const failIfMoved = (served: string) => {
          if (served === subject) reject(new BusError("no-responders", `${subject} has moved to this process`));
        };
        for (const stop of stops) stop.addEventListener("abort", abort, { once: true });
        pending.add(failIfMoved);
        connection
          .request(full, payload, { timeout: timeoutMs })
          .then(
            (answer) => resolve(answer.data),
            (error: unknown) => reject(busError(error, subject, timeoutMs)),
          )
          .finally(() => {
            for (const stop of stops) stop.removeEventListener("abort", abort);
            pending.delete(failIfMoved);
          });
      });
    },

    subscribe(subject, handle, signal) {
      listen(subject, undefined, (message) => handle(message.data), signal);
    },

    serve(subject, handle, signal) {
      const answer = async (message: Msg) => {
        try {
          const reply = await handle(message.data);
          checkSize(reply);
          if (!connection.isClosed()) message.respond(reply);
        } catch (error) {
          logger.warn({ err: error, subject }, "a bus request was not answered");
        }
      };
      listen(subject, QUEUE, (message) => void answer(message), signal);
      if (signal.aborted || closing.signal.aborted) return;
      here.serve(subject, handle, signal);
      count(subject, 1);
      for (const notify of pending) notify(subject);
      signal.addEventListener("abort", () => count(subject, -1), { once: true });
    },

    async close() {
      closing.abort();
      await here.close();
    },
  };
}

function closed(): BusError {
  return new BusError("closed", "the bus is closed");
}

function busError(error: unknown, subject: string, timeoutMs: number): Error {
  const options = { cause: error };
  if (error instanceof errors.TimeoutError) {
    return new BusError("timeout", `no answer on ${subject} within ${timeoutMs} ms`, options);
  }
  if (error instanceof errors.RequestError && error.isNoResponders()) {
    return new BusError("no-responders", `no responders on ${subject}`, options);
  }
  if (error instanceof errors.NoRespondersError)
    return new BusError("no-responders", `no responders on ${subject}`, options);
  // Any other error comes from a connection that is closed or draining.
  return new BusError("closed", messageOf(error), options);
}
