// Every server tracks when the other servers were last running, so that elections do not restart autopilot's timers.
import { serverOfNode } from "@steppe/log";
import type { Clock } from "@steppe/model";

/** Longer than an election. A longer gap between observations means an outage, so the history is discarded. */
const GAP_MAX_MS = 10_000;

/** Tracks when each server's NATS node was last seen running. All times are on the monotonic clock. */
export class Presence {
  readonly #clock: Pick<Clock, "monotonicMs">;
  /** When each server was last seen running, by server name. */
  readonly #seenMs = new Map<string, number>();
  #observedMs = Number.NEGATIVE_INFINITY;
  #watchedSinceMs = 0;
  #running = { nodes: "", sinceMs: 0 };

  constructor(clock: Pick<Clock, "monotonicMs">) {
    this.#clock = clock;
  }

  /** Records `live`, the names of the running NATS nodes. Must be called regularly while the log is available. */
  observe(live: ReadonlySet<string>): void {
    const nowMs = this.#clock.monotonicMs();
    const nodes = [...live].sort().join();
    const wasAway = nowMs - this.#observedMs > GAP_MAX_MS;
    this.#observedMs = nowMs;
    if (wasAway) {
      this.#watchedSinceMs = nowMs;
      this.#seenMs.clear();
    }
    if (wasAway || nodes !== this.#running.nodes) this.#running = { nodes, sinceMs: nowMs };
    for (const node of live) this.#seenMs.set(serverOfNode(node), nowMs);
  }

  /** When the server was last seen running, or when the observations began if it was never seen. */
  absentSinceMs(server: string): number {
    return this.#seenMs.get(server) ?? this.#watchedSinceMs;
  }

  /** When the set of running NATS nodes last changed. */
  get stableSinceMs(): number {
    return this.#running.sinceMs;
  }
}
