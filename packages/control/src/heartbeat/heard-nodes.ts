import type { Clock } from "@steppe/model";
import { HeartbeatBatch } from "@steppe/proto";
import type { StateView } from "@steppe/state";
import { type Bus, SUBJECTS } from "../bus.ts";
import { type HeartbeatTiming, patienceMs } from "./decide.ts";

/** Just after all of a region's servers have started, a node is neither heard nor silent. */
export interface NodeLiveness {
  /** A heartbeat of the node was seen lately. */
  isHeard(nodeId: string): boolean;
  /** The node has had its whole heartbeat time, and was not heard. */
  isSilent(nodeId: string): boolean;
}

/**
 * Whether a node has sent a heartbeat lately, through any server. A node's status cannot say that: after a region's
 * restart it stays `ready` for minutes, whether or not the node came back too.
 */
export function watchHeartbeats(
  { bus, clock, view }: { readonly bus: Bus; readonly clock: Clock; readonly view: StateView },
  timing: HeartbeatTiming,
  signal: AbortSignal,
): NodeLiveness {
  const startedMs = clock.monotonicMs();
  const heardMs = new Map<string, number>();
  const take = (payload: Uint8Array) => {
    for (const id of HeartbeatBatch.decode(payload).NodeIDs) heardMs.set(id, clock.monotonicMs());
    if (heardMs.size <= 2 * view.nodes.size) return;
    for (const id of heardMs.keys()) if (view.nodes.get(id) === undefined) heardMs.delete(id);
  };
  bus.subscribe(SUBJECTS.heartbeat, take, signal);
  const isRecent = (ms: number) => clock.monotonicMs() - ms < patienceMs(view.nodes.size, timing);
  return {
    isHeard: (id) => isRecent(heardMs.get(id) ?? -Infinity),
    isSilent: (id) => !isRecent(heardMs.get(id) ?? startedMs),
  };
}
