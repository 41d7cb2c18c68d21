import { Alarm, RETRY_MS } from "@steppe/concurrency";
import { HeartbeatBatch } from "@steppe/proto";
import { type HeartbeatTiming, patienceMs, SUBJECTS } from "@steppe/server";
import { HeartbeatTimers, silentStatus } from "./decide.ts";
import type { HeartbeatDeps } from "./deps.ts";

/** Marks nodes that miss their heartbeat as down or disconnected. Runs for one term, until the signal aborts. */
export async function runHeartbeats(
  term: number,
  deps: HeartbeatDeps,
  timing: HeartbeatTiming,
  signal: AbortSignal,
): Promise<void> {
  const { clock, view, bus, nodes, onApplied } = deps;
  const timers = new HeartbeatTimers();
  const alarm = new Alarm();

  const isTimed = (id: string): boolean => {
    const node = view.nodes.get(id);
    // A disconnected node keeps its timer, so that it is marked down once no allocation tolerates the disconnect.
    return node !== undefined && node.Status !== "down";
  };
  const heard = (id: string): void => {
    const nowMs = clock.monotonicMs();
    if (isTimed(id)) timers.set(id, nowMs + patienceMs(view.nodes.size, timing), nowMs);
  };
  const unsubscribe = onApplied(({ changes }) => {
    for (const id of changes.nodes) {
      if (!isTimed(id)) timers.delete(id);
      else if (!timers.has(id)) heard(id);
    }
    if (changes.nodes.size > 0) alarm.ring();
  });
  for (const id of view.nodes.slotOf.keys()) {
    if (!isTimed(id)) continue;
    const [nowMs, leftMs] = [clock.monotonicMs(), nodes.graceLeftMs(id)];
    if (leftMs === undefined) timers.set(id, nowMs + timing.failoverMs, nowMs);
    else timers.set(id, nowMs + leftMs);
  }
  const take = (payload: Uint8Array): void => {
    const dueMs = timers.nextDueMs();
    HeartbeatBatch.decode(payload).NodeIDs.forEach(heard);
    // A heartbeat can move a deadline earlier, by replacing the long grace period that follows an election.
    if (timers.nextDueMs() < dueMs) alarm.ring();
  };
  bus.subscribe(SUBJECTS.heartbeat, take, signal);
  while (!signal.aborted) {
    await alarm.wait(clock, timers.nextDueMs() - clock.monotonicMs(), signal);
    if (signal.aborted || timers.nextDueMs() > clock.monotonicMs()) continue;
    // Wait briefly, so that nodes that fail together, such as a rack that lost power, share one command.
    await new Alarm().wait(clock, GATHER_MS, signal);
    const patience = patienceMs(view.nodes.size, timing);
    const missed = timers.takeDue(clock.monotonicMs(), patience);
    for (const status of ["down", "disconnected"] as const) {
      const silent = missed.filter((id) => silentStatus(view.nodes, id) === status);
      // Restart the timers of all disconnected nodes, including nodes that already had that status.
      if (status === "disconnected") for (const id of silent) timers.set(id, clock.monotonicMs() + patience);
      const changed = silent.filter((id) => view.nodes.get(id)?.Status !== status);
      await mark(term, deps, timers, status, changed, signal);
    }
  }
  unsubscribe();
}

async function mark(
  Term: number,
  { clock, logger, propose }: HeartbeatDeps,
  timers: HeartbeatTimers,
  Status: string,
  missed: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  for (let at = 0; at < missed.length && !signal.aborted; at += NODES_MAX) {
    const NodeIDs = missed.slice(at, at + NODES_MAX);
    const command = { Term, NodeIDs, Status, Message: "Node heartbeat missed" };
    try {
      const { Refusal } = await propose({ $case: "UpdateNodeStatus", value: command }, { signal });
      if (Refusal === undefined)
        logger.warn({ nodes: NodeIDs.length, first: NodeIDs[0], status: Status }, "nodes missed their heartbeat");
      else logger.debug({ reason: Refusal.Message }, "nodes not marked down");
    } catch (error) {
      if (signal.aborted) return;
      logger.warn({ err: error, nodes: NodeIDs.length }, "marking nodes down failed; trying again");
      // Retry through the timers, so that a node that sends a heartbeat before the retry stays up.
      for (const id of NodeIDs) if (!timers.has(id)) timers.set(id, clock.monotonicMs() + RETRY_MS);
    }
  }
}

const GATHER_MS = 100;
/** The maximum number of node IDs in one command: about 180 kB. */
const NODES_MAX = 5_000;
