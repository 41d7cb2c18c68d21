import type { Clock, Logger } from "@steppe/model";
import { PayloadTooLargeError } from "../log.ts";
import { DeadlineAlarm } from "../proposer/deadline-alarm.ts";
import { BusError, checkSubject, type RegionBus } from "./bus.ts";

/** NATS's default limit, so that a payload that works on the local bus also works over NATS. */
const PAYLOAD_MAX = 1024 * 1024;

type Handle = (payload: Uint8Array) => void;
type Serve = (payload: Uint8Array) => Promise<Uint8Array>;

interface Listeners {
  readonly subscribers: Set<Handle>;
  readonly servers: Serve[];
}

interface PendingRequest {
  /** Monotonic time, in milliseconds. */
  readonly deadline: number;
  readonly reject: (error: unknown) => void;
  readonly timeoutError: () => BusError;
}

/** The in-process bus of a single-process region. As with NATS, messages are never delivered synchronously. */
export function createLocalBus(clock: Clock, logger: Logger): RegionBus {
  const subjects = new Map<string, Listeners>();
  const closing = new AbortController();
  const pending = new Set<PendingRequest>();
  const alarm = new DeadlineAlarm(clock, (nowMs) => {
    let earliest = Number.POSITIVE_INFINITY;
    for (const request of [...pending]) {
      if (request.deadline <= nowMs) request.reject(request.timeoutError());
      else earliest = Math.min(earliest, request.deadline);
    }
    return earliest;
  });

  const listenersOf = (subject: string) => {
    let listeners = subjects.get(subject);
    if (listeners === undefined) {
      listeners = { subscribers: new Set(), servers: [] };
      subjects.set(subject, listeners);
    }
    return listeners;
  };

  const check = (subject: string, payload: Uint8Array) => {
    checkSubject(subject);
    if (payload.length > PAYLOAD_MAX) throw new PayloadTooLargeError(payload.length, PAYLOAD_MAX);
  };

  const notify = (subject: string, handle: Handle, payload: Uint8Array) => {
    try {
      handle(payload);
    } catch (error) {
      logger.error({ err: error, subject }, "a bus subscriber failed");
    }
  };

  /** Picks one of the subject's request handlers, round-robin. */
  const nextServer = ({ servers }: Listeners) => {
    const server = servers.shift();
    if (server !== undefined) servers.push(server);
    return server;
  };

  /** Delivers to all current subscribers and to one request handler. Resolves with the response, if any. */
  const deliver = async (subject: string, payload: Uint8Array) => {
    const listeners = listenersOf(subject);
    for (const handle of [...listeners.subscribers]) notify(subject, handle, payload);
    const serve = nextServer(listeners);
    if (serve === undefined) return undefined;
    try {
      const answer = await serve(payload);
      check(subject, answer);
      return answer;
    } catch (error) {
      logger.warn({ err: error, subject }, "a bus request was not answered");
      return undefined;
    }
  };

  const whileOpen = (subject: string, signal: AbortSignal, add: () => () => void) => {
    checkSubject(subject);
    if (signal.aborted || closing.signal.aborted) return;
    const remove = add();
    signal.addEventListener("abort", remove, { once: true });
  };

  return {
    publish(subject, payload) {
      check(subject, payload);
      const copy = new Uint8Array(payload);
      queueMicrotask(() => {
        if (!closing.signal.aborted) void deliver(subject, copy);
      });
    },

    async request(subject, payload, timeoutMs, signal) {
      check(subject, payload);
      signal?.throwIfAborted();
      if (closing.signal.aborted) throw closed();
      const copy = new Uint8Array(payload);
      const { subscribers, servers } = listenersOf(subject);
      await Promise.resolve();
      // As in NATS, a plain subscriber counts as a responder.
      if (servers.length === 0 && subscribers.size === 0)
        throw new BusError("no-responders", `no responders on ${subject}`);
      signal?.throwIfAborted();
      if (closing.signal.aborted) throw closed();
      return await new Promise<Uint8Array>((resolve, reject) => {
        const request: PendingRequest = {
          deadline: clock.monotonicMs() + timeoutMs,
          reject: (error) => {
            leave();
            reject(error);
          },
          timeoutError: () => new BusError("timeout", `no answer on ${subject} within ${timeoutMs} ms`),
        };
        const abort = () => request.reject(signal?.reason);
        const leave = () => {
          pending.delete(request);
          signal?.removeEventListener("abort", abort);
        };
        pending.add(request);
        signal?.addEventListener("abort", abort, { once: true });
        alarm.watch(request.deadline);
        void deliver(subject, copy).then((answer) => {
          if (answer === undefined) return;
          leave();
          resolve(new Uint8Array(answer));
        });
      });
    },

    subscribe(subject, handle, signal) {
      whileOpen(subject, signal, () => {
        // The wrapper gives each subscription its own identity, because the same handler may subscribe twice.
        const own: Handle = (payload) => handle(payload);
        const { subscribers } = listenersOf(subject);
        subscribers.add(own);
        return () => subscribers.delete(own);
      });
    },

    serve(subject, handle, signal) {
      whileOpen(subject, signal, () => {
        const own: Serve = (payload) => handle(payload);
        const { servers } = listenersOf(subject);
        servers.push(own);
        return () => servers.splice(servers.indexOf(own), 1);
      });
    },

    async close() {
      closing.abort();
      alarm.stop();
      for (const request of [...pending]) request.reject(closed());
      subjects.clear();
    },
  };
}

function closed(): BusError {
  return new BusError("closed", "the bus is closed");
}
