// What every server notes about the others, so that autopilot's waits do not start again with each election.
import { serverOfNode } from "@steppe/log";
import type { Clock } from "@steppe/model";

/** Longer than an election takes. After such a gap this server, or the region, was down, and nothing is known. */
const GAP_MAX_MS = 10_000;

/** All times are on the monotonic clock. */
export class Presence {
  readonly #clock: Pick<Clock, "monotonicMs">;
  /** By server. */
  readonly #seenMs = new Map<string, number>();
  #observedMs = Number.NEGATIVE_INFINITY;
  #watchedSinceMs = 0;
  #running = { nodes: "", sinceMs: 0 };

  constructor(clock: Pick<Clock, "monotonicMs">) {
    this.#clock = clock;
  }

  /** `live`: the NATS nodes that run. Call it regularly while the log works. */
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

  /** Since when the server is known not to have run. */
  absentSinceMs(server: string): number {
    return this.#seenMs.get(server) ?? this.#watchedSinceMs;
  }

  /** Since when the same nodes have run. */
  get stableSinceMs(): number {
    return this.#running.sinceMs;
  }
}
