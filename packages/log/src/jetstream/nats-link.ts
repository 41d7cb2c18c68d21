import type { NatsConnection } from "@nats-io/nats-core";
import { pause } from "@steppe/concurrency";
import type { Clock } from "@steppe/model";

/**
 * Tracks the liveness of a NATS connection: whether it is up, and when the last message arrived. Each log has one link,
 * which pings the server while the connection is idle.
 */
export interface NatsLink {
  readonly connected: boolean;
  /** Call for every incoming message. */
  heard(): void;
  /** Time since the last incoming message, or 0 while the connection is healthy. */
  silenceMs(): number;
  /** Calls `listener` whenever the connection is lost. Returns a function that unsubscribes. */
  onDown(listener: () => void): () => void;
  close(): void;
}

const PING_MS = 1000;
/** Longest silence of a healthy connection: one ping interval, plus the same again for the response. */
const IN_TOUCH_MS = 2 * PING_MS;

export function createNatsLink(connection: NatsConnection, clock: Clock): NatsLink {
  const listeners = new Set<() => void>();
  const closed = new AbortController();
  let connected = !connection.isClosed();
  let heardAt = clock.monotonicMs();
  const heard = () => {
    heardAt = clock.monotonicMs();
  };

  const watch = async () => {
    for await (const status of connection.status()) {
      if (closed.signal.aborted) return;
      if (status.type === "reconnect") {
        connected = true;
        heard();
      } else if (status.type === "disconnect" || status.type === "close") {
        connected = false;
        for (const listener of [...listeners]) listener();
      }
    }
  };

  const ping = async () => {
    let waiting = false;
    while (!closed.signal.aborted && !connection.isClosed()) {
      if (connected && !waiting && clock.monotonicMs() - heardAt >= PING_MS / 2) {
        waiting = true;
        const answered = () => {
          waiting = false;
        };
        connection.flush().then(heard).then(answered, answered);
      }
      await pause(clock, PING_MS, closed.signal);
    }
  };

  watch();
  ping();
  return {
    get connected() {
      return connected;
    },
    heard,
    silenceMs() {
      const silence = clock.monotonicMs() - heardAt;
      return connected && silence <= IN_TOUCH_MS ? 0 : silence;
    },
    onDown(listener) {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
    close() {
      connected = false;
      closed.abort();
      for (const listener of [...listeners]) listener();
    },
  };
}
