// Which nodes are alive, as every server sees it from the heartbeats on the bus. A node's status cannot say that: after
// an election it stays `ready` for minutes, whether or not the node is still there.
//
// 1. A node is heard for one heartbeat time after a heartbeat of it was seen, by this server or by one that it asked.
// 2. A node is silent once servers have listened for that long in vain. Time in which this server was cut off or
//    suspended does not count, so its own trouble never makes a node silent.
// 3. A server that starts takes over what another one knows. If there is none, every node is neither heard nor silent.
// 4. The first election after a node's last heartbeat gives it a grace period, which later ones do not restart. It too
//    passes only while this server listens. After an outage, enough of it is left for the node to reconnect.

import { type Clock, pause } from "@steppe/model";
import { HeartbeatBatch, HeartbeatHistory, HeartbeatHistoryRequest } from "@steppe/proto";
import type { StateView } from "@steppe/state";
import { type Bus, SUBJECTS } from "../bus.ts";
import { type HeartbeatTiming, patienceMs } from "./decide.ts";

export interface NodeLiveness {
  /** A heartbeat of the node was seen lately. */
  isHeard(nodeId: string): boolean;
  /** The node has had its whole heartbeat time, and was not heard. */
  isSilent(nodeId: string): boolean;
  /** The age of its last heartbeat; infinite if none was seen. */
  heardAgoMs(nodeId: string): number;
}

export interface WatchedNodes extends NodeLiveness {
  /** Grows whenever a node's liveness changes. */
  readonly revision: number;
}

export interface FailoverGrace {
  /** What is left of the node's grace period; undefined if there was no election since its last heartbeat. */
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
/** The request goes to any one server, which may hang. These bound how long that delays the start. */
const HISTORY_TIMEOUT_MS = 500;
const HISTORY_FAILURES_MAX = 3;
/** About 50 bytes each: well under the payload limit of a message. */
const HISTORY_PAGE_SIZE = 10_000;

/** Resolves when it knows what the region's other servers know. Watches until the signal aborts. */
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
      // Usually there is no other server, or only ones of an older release. Then the nodes' next heartbeats tell.
      failures += 1;
    }
  }
}

interface TrackedNode {
  /** On the monotonic clock; undefined if it was never heard. */
  readonly heardAtMs: number | undefined;
  /** For how long servers have listened in vain. */
  quietMs: number;
  /** It ends with the node's status: a change to `ready` may be the only sign of a heartbeat that was missed here. */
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
  /** For how long this server has not listened, up to now. */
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
    // A term may begin before the first tick after a suspension.
    const stalledMs = this.#deps.clock.monotonicMs() - this.#tickedAtMs - TICK_MAX_MS;
    return Math.max(grace.leftMs, this.#reconnectMs(stalledMs));
  }

  #statusOf(id: string): string | undefined {
    return this.#deps.view.nodes.get(id)?.Status;
  }

  /** A node backs off for about as long as it has failed, and never for longer than its shortest heartbeat time. */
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
      // A region that grows allows its nodes more time, which must not revive a silent one.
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

  /** One page, in the order of IDs, so that any server can give the next. */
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

  /** Takes effect with the next tick. A heartbeat that was seen here meanwhile is newer. */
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
