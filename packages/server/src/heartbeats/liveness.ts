// Tracks which nodes are alive, on every server, from the heartbeats on the bus. A node's status does not show that:
// after an election it stays `ready` for minutes, even if the node is gone.
//
// 1. A node is "heard" for one heartbeat timeout after this server, or a server whose history it fetched, saw a
//    heartbeat.
// 2. A node is "silent" once servers have listened for a whole timeout without a heartbeat. Time during which this
//    server was partitioned or suspended does not count, so a server's own outage never makes a node silent.
// 3. A starting server fetches another server's history. Without one, nodes start as neither heard nor silent.
// 4. The first leader election after a node's last heartbeat starts a grace period, in which the node can find another
//    server. Later elections do not restart the period, and it elapses only while this server can receive heartbeats.
//    After an outage of this server, enough of the period remains for the node to reconnect.

import { pause } from "@steppe/concurrency";
import type { Clock } from "@steppe/model";
import { HeartbeatBatch, HeartbeatHistory, HeartbeatHistoryRequest } from "@steppe/proto";
import type { StateView } from "@steppe/state";
import { type Bus, SUBJECTS } from "../bus.ts";
import { type HeartbeatTiming, patienceMs } from "./timing.ts";

export interface NodeLiveness {
  /** Whether the node has sent a heartbeat within the heartbeat timeout. */
  isHeard(nodeId: string): boolean;
  /** Whether servers have listened for a whole heartbeat timeout without a heartbeat from the node. */
  isSilent(nodeId: string): boolean;
  /** The age of the node's last heartbeat; infinite if none was seen. */
  heardAgoMs(nodeId: string): number;
}

export interface WatchedNodes extends NodeLiveness {
  /** Increases whenever a node's liveness changes. */
  readonly revision: number;
}

export interface FailoverGrace {
  /**
   * The time left of the grace period that a node gets after a leader election, before its heartbeat counts as missed.
   * Undefined if there was no election since the node's last heartbeat.
   */
  graceLeftMs(nodeId: string): number | undefined;
}

export interface LivenessDeps {
  readonly bus: Pick<Bus, "subscribe" | "request" | "serve">;
  readonly clock: Clock;
  readonly view: Pick<StateView, "nodes" | "lease">;
  /** Whether heartbeats cannot reach this server now. */
  isCutOff(): boolean;
  onChange(): void;
}

const TICK_MS = 250;
/** A longer gap between two ticks means that the process was suspended or stalled. */
const TICK_MAX_MS = 1_000;
/** A history request goes to an arbitrary server, which may hang. These two limits bound the delay to startup. */
const HISTORY_TIMEOUT_MS = 500;
const HISTORY_FAILURES_MAX = 3;
/**
 * Nodes per page of the heartbeat history that a starting server fetches. At about 50 bytes each, they stay well under
 * the payload limit of a message.
 */
const HISTORY_PAGE_SIZE = 10_000;

/** Resolves after trying to fetch another server's heartbeat history. Tracks heartbeats until the signal aborts. */
export async function watchHeartbeats(
  deps: LivenessDeps,
  timing: HeartbeatTiming,
  signal: AbortSignal,
): Promise<WatchedNodes & FailoverGrace> {
  const { bus, clock } = deps;
  const tracker = new LivenessTracker(deps, timing);
  bus.subscribe(SUBJECTS.heartbeat, (payload) => tracker.hear(HeartbeatBatch.decode(payload).NodeIDs), signal);
  await fetchHistory(bus, tracker, signal);
  const respond = async (payload: Uint8Array) =>
    HeartbeatHistory.encode(tracker.history(HeartbeatHistoryRequest.decode(payload).After)).finish();
  bus.serve(SUBJECTS.heartbeatHistory, respond, signal);
  const run = async () => {
    do tracker.tick();
    while (await pause(clock, TICK_MS, signal));
  };
  void run();
  return tracker;
}

async function fetchHistory(bus: LivenessDeps["bus"], tracker: LivenessTracker, signal: AbortSignal): Promise<void> {
  for (let After = "", failures = 0; failures < HISTORY_FAILURES_MAX; ) {
    const request = HeartbeatHistoryRequest.encode({ After }).finish();
    try {
      const page = HeartbeatHistory.decode(
        await bus.request(SUBJECTS.heartbeatHistory, request, HISTORY_TIMEOUT_MS, signal),
      );
      tracker.adopt(page);
      if (page.Nodes.length < HISTORY_PAGE_SIZE) return;
      After = page.Nodes.at(-1)?.ID ?? "";
    } catch {
      // Usually no other server exists, or all run a release that serves no history. The nodes' next heartbeats then
      // show which nodes are alive.
      failures += 1;
    }
  }
}

interface TrackedNode {
  /** The monotonic time of the node's last heartbeat; undefined if none was seen. */
  readonly heardAtMs: number | undefined;
  /** How long servers have listened without a heartbeat from the node. */
  quietMs: number;
  /**
   * The grace period after an election. It ends when the node's status differs from `ofStatus`, its status when the
   * period began, because a change to `ready` may be the only sign of a heartbeat that this server missed.
   */
  grace?: { leftMs: number; readonly ofStatus: string | undefined } | undefined;
  status: "heard" | "unknown" | "silent";
}

class LivenessTracker implements WatchedNodes, FailoverGrace {
  revision = 0;
  readonly #deps: LivenessDeps;
  readonly #timing: HeartbeatTiming;
  readonly #nodes = new Map<string, TrackedNode>();
  #tickedAtMs: number;
  #term: number | undefined;
  /** How long this server has been partitioned or suspended; 0 while it can receive heartbeats. */
  #outageMs = 0;

  constructor(deps: LivenessDeps, timing: HeartbeatTiming) {
    this.#deps = deps;
    this.#timing = timing;
    this.#tickedAtMs = deps.clock.monotonicMs();
    this.#term = deps.view.lease?.Term;
  }

  isHeard(id: string): boolean {
    return this.#nodes.get(id)?.status === "heard";
  }

  isSilent(id: string): boolean {
    return this.#nodes.get(id)?.status === "silent";
  }

  heardAgoMs(id: string): number {
    return this.#deps.clock.monotonicMs() - (this.#nodes.get(id)?.heardAtMs ?? -Infinity);
  }

  graceLeftMs(id: string): number | undefined {
    const grace = this.#nodes.get(id)?.grace;
    if (grace === undefined || grace.ofStatus !== this.#statusOf(id)) return undefined;
    // If this process was suspended and then became leader, `tick` may not have accounted for the suspension yet.
    const stalledMs = this.#deps.clock.monotonicMs() - this.#tickedAtMs - TICK_MAX_MS;
    return Math.max(grace.leftMs, this.#reconnectMs(stalledMs));
  }

  #statusOf(id: string): string | undefined {
    return this.#deps.view.nodes.get(id)?.Status;
  }

  /**
   * The time a node needs to reconnect: its backoff is about as long as the outage, up to the shortest heartbeat
   * timeout.
   */
  #reconnectMs(outageMs: number): number {
    return Math.min(outageMs, patienceMs(0, this.#timing));
  }

  hear(ids: readonly string[]): void {
    const heardAtMs = this.#deps.clock.monotonicMs();
    const isNews = ids.some((id) => !this.isHeard(id));
    for (const id of ids) this.#nodes.set(id, { heardAtMs, quietMs: 0, status: "heard" });
    if (isNews) this.#changed();
  }

  tick(): void {
    const { clock, view, isCutOff } = this.#deps;
    const nowMs = clock.monotonicMs();
    const listenedMs = isCutOff() ? 0 : Math.min(nowMs - this.#tickedAtMs, TICK_MAX_MS);
    const limitMs = patienceMs(view.nodes.size, this.#timing);
    const missedMs = nowMs - this.#tickedAtMs - listenedMs;
    this.#outageMs = missedMs > 0 ? this.#outageMs + missedMs : 0;
    const reconnectMs = this.#reconnectMs(this.#outageMs);
    const isNewTerm = view.lease?.Term !== this.#term;
    this.#term = view.lease?.Term;
    this.#tickedAtMs = nowMs;
    let isNews = false;
    for (const [id, node] of this.#nodes) {
      if (node.grace !== undefined && node.grace.ofStatus !== this.#statusOf(id)) node.grace = undefined;
      if (node.grace !== undefined) node.grace.leftMs = Math.max(node.grace.leftMs - listenedMs, reconnectMs);
      else if (isNewTerm)
        node.grace = { leftMs: Math.max(this.#timing.failoverMs, limitMs), ofStatus: this.#statusOf(id) };
      // The timeout grows with the number of nodes, and that must not revive a node that is already silent.
      if (node.status !== "silent") {
        node.quietMs += listenedMs;
        const isHeard = nowMs - (node.heardAtMs ?? -Infinity) < limitMs;
        const status = isHeard ? "heard" : node.quietMs >= limitMs ? "silent" : "unknown";
        isNews ||= status !== node.status;
        node.status = status;
      } else if (!view.nodes.slotOf.has(id) && view.nodes.allocationsOf(id).size === 0) this.#nodes.delete(id);
    }
    for (const id of view.nodes.slotOf.keys()) {
      if (!this.#nodes.has(id)) this.#nodes.set(id, { heardAtMs: undefined, quietMs: 0, status: "unknown" });
    }
    if (isNews) this.#changed();
  }

  /** Returns one page of the history. Nodes are sorted by ID, so that any server can serve the next page. */
  history(after: string): HeartbeatHistory {
    const nowMs = this.#deps.clock.monotonicMs();
    const page = [...this.#nodes].filter(([id]) => id > after).sort(([a], [b]) => (a < b ? -1 : 1));
    return {
      Nodes: page.slice(0, HISTORY_PAGE_SIZE).map(([ID, { heardAtMs, quietMs, grace, status }]) => ({
        ID,
        HeardAgoMs: heardAtMs === undefined ? undefined : Math.ceil(nowMs - heardAtMs),
        QuietMs: Math.floor(quietMs),
        Silent: status === "silent",
        GraceLeftMs: grace && Math.ceil(grace.leftMs),
      })),
    };
  }

  /** Merges another server's history, effective at the next tick. Nodes heard here meanwhile keep their newer data. */
  adopt({ Nodes }: HeartbeatHistory): void {
    const nowMs = this.#deps.clock.monotonicMs();
    for (const { ID, HeardAgoMs, QuietMs, Silent, GraceLeftMs } of Nodes) {
      if (this.#nodes.has(ID)) continue;
      const heardAtMs = HeardAgoMs === undefined ? undefined : nowMs - HeardAgoMs;
      const grace = GraceLeftMs === undefined ? undefined : { leftMs: GraceLeftMs, ofStatus: this.#statusOf(ID) };
      const status = Silent ? "silent" : "unknown";
      this.#nodes.set(ID, { heardAtMs, quietMs: QuietMs, grace, status });
    }
  }

  #changed(): void {
    this.revision += 1;
    this.#deps.onChange();
  }
}
