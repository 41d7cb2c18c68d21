import { groupOf, type NodeColumns } from "@steppe/state";
import { Heap } from "../heap.ts";

/**
 * The status of a node that missed its heartbeat: `disconnected` while it may be running an allocation whose group sets
 * `disconnect.lost_after`, otherwise `down`. Once that time has passed, the scheduler makes the allocation terminal.
 */
export function silentStatus(nodes: Pick<NodeColumns, "allocationsOf">, id: string): "down" | "disconnected" {
  for (const allocation of nodes.allocationsOf(id)) {
    const { ClientStatus, Job, TaskGroup, terminal } = allocation;
    if (terminal || (ClientStatus !== "running" && ClientStatus !== "unknown")) continue;
    if ((groupOf(Job, TaskGroup)?.Disconnect?.LostAfter ?? 0) > 0) return "disconnected";
  }
  return "down";
}

interface Entry {
  readonly id: string;
  readonly dueMs: number;
}

interface Timer {
  /** When the node last sent a heartbeat, or was first seen. -Infinity if `takeDue` must not extend the deadline. */
  heardMs: number;
  deadlineMs: number;
  /** The node's current entry in the heap of deadlines, due no later than `deadlineMs`. Its other entries are stale. */
  entry: Entry;
}

/**
 * One heartbeat deadline per node. Each heartbeat postpones a deadline without touching the heap: the outdated entry is
 * reinserted only when it reaches the top. So the heap changes once per timeout period, not once per heartbeat.
 */
export class HeartbeatTimers {
  readonly #timers: Map<string, Timer> = new Map();
  readonly #heap: Heap<Entry> = new Heap(
    (a, b) => a.dueMs < b.dueMs,
    (entry) => this.#timers.get(entry.id)?.entry === entry,
  );

  get size(): number {
    return this.#timers.size;
  }

  has(id: string): boolean {
    return this.#timers.has(id);
  }

  /**
   * Sets the node's deadline. If `heardMs`, the time of the last heartbeat, is given, `takeDue` extends the deadline
   * when the heartbeat timeout has grown with the number of nodes.
   */
  set(id: string, deadlineMs: number, heardMs = Number.NEGATIVE_INFINITY): void {
    const timer = this.#timers.get(id);
    if (timer === undefined) this.#timers.set(id, { heardMs, deadlineMs, entry: this.#push(id, deadlineMs) });
    else {
      timer.heardMs = heardMs;
      timer.deadlineMs = deadlineMs;
      if (deadlineMs < timer.entry.dueMs) timer.entry = this.#push(id, deadlineMs);
    }
  }

  delete(id: string): void {
    this.#timers.delete(id);
  }

  /**
   * Removes and returns the nodes whose deadline has passed. If the region has grown since a deadline was set, the node
   * may have been given a longer TTL. So each node gets at least the current `patienceMs` after its last heartbeat.
   */
  takeDue(nowMs: number, patienceMs = 0): string[] {
    const due: string[] = [];
    for (let first = this.#first(); first !== undefined && first.dueMs <= nowMs; first = this.#first()) {
      const heardMs = this.#timers.get(first.id)?.heardMs ?? nowMs;
      if (heardMs + patienceMs > nowMs) {
        this.set(first.id, heardMs + patienceMs, heardMs);
        continue;
      }
      this.#heap.pop();
      this.#timers.delete(first.id);
      due.push(first.id);
    }
    return due;
  }

  nextDueMs(): number {
    return this.#first()?.dueMs ?? Number.POSITIVE_INFINITY;
  }

  #push(id: string, dueMs: number): Entry {
    const entry = { id, dueMs };
    this.#heap.push(entry);
    return entry;
  }

  #first(): Entry | undefined {
    for (let first = this.#heap.peek(); first !== undefined; first = this.#heap.peek()) {
      const timer = this.#timers.get(first.id) as Timer;
      if (timer.deadlineMs === first.dueMs) return first;
      this.#heap.pop();
      timer.entry = this.#push(first.id, timer.deadlineMs);
    }
    return undefined;
  }
}
