import { pause } from "@steppe/concurrency";
import type { Clock } from "@steppe/model";
import { HeartbeatBatch } from "@steppe/proto";
import { type Bus, SUBJECTS } from "../bus.ts";

/** Publishes the node heartbeats that this server receives, in batches, for the leader and the other servers. */
export class HeartbeatCollector {
  readonly #deps: { readonly clock: Clock; readonly bus: Pick<Bus, "publish"> };
  readonly #signal: AbortSignal;
  #heard: Set<string> = new Set();
  #sending = false;

  /** The collector publishes until the signal aborts. */
  constructor(deps: { readonly clock: Clock; readonly bus: Pick<Bus, "publish"> }, signal: AbortSignal) {
    this.#deps = deps;
    this.#signal = signal;
  }

  heard(nodeIds: Iterable<string>): void {
    for (const id of nodeIds) this.#heard.add(id);
    if (!this.#sending && this.#heard.size > 0) void this.#sendSoon();
  }

  async #sendSoon(): Promise<void> {
    this.#sending = true;
    // The pause ends early only if this server is closing. Its nodes then connect to another server.
    await pause(this.#deps.clock, GATHER_MS, this.#signal);
    this.#sending = false;
    const ids = [...this.#heard];
    this.#heard = new Set();
    if (this.#signal.aborted) return;
    for (let at = 0; at < ids.length; at += IDS_MAX) {
      const batch = HeartbeatBatch.encode({ NodeIDs: ids.slice(at, at + IDS_MAX) }).finish();
      this.#deps.bus.publish(SUBJECTS.heartbeat, batch);
    }
  }
}

const GATHER_MS = 200;
/** The maximum node IDs per message. At 38 bytes each, they stay well under the payload limit. */
const IDS_MAX = 10_000;
