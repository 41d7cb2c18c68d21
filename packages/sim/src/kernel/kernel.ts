/**
 * Virtual time. Everything in a simulation is an event in this queue, or an immediate consequence of an event.
 *
 * 1. Events run in time order. Events with the same time run in the order in which they were scheduled.
 * 2. All promise continuations that an event triggers run before the next event, because Node drains its microtask
 *    queue before it runs a `process.nextTick` callback. This holds as long as simulated code awaits nothing real: its
 *    clock, network, log and disks are all built on events.
 * 3. The seed therefore determines the run. `digest` hashes the times and labels of all events, and is the same for two
 *    runs of one seed.
 */
import { hash } from "./random.ts";

export interface Event {
  readonly atMs: number;
  readonly order: number;
  readonly label: string;
  /** Undefined once the event has run or was cancelled. */
  run: (() => void) | undefined;
}

/** How often to yield to the real event loop, so that signals, progress reports and the test runner are served. */
const EVENTS_PER_TURN = 2000;

export class Kernel {
  #nowMs = 0;
  #digest = 0x811c9dc5;
  #order = 0;
  #events = 0;
  readonly #heap: Event[] = [];
  /** Called after each event and its consequences. */
  afterEvent: () => void = () => undefined;

  get nowMs(): number {
    return this.#nowMs;
  }

  get digest(): number {
    return this.#digest;
  }

  /** The number of events run so far. */
  get events(): number {
    return this.#events;
  }

  at(atMs: number, label: string, run: () => void): Event {
    this.#order += 1;
    const event: Event = { atMs: Math.max(atMs, this.#nowMs), order: this.#order, label, run };
    this.#push(event);
    return event;
  }

  after(ms: number, label: string, run: () => void): Event {
    return this.at(this.#nowMs + ms, label, run);
  }

  /** Runs all events up to `untilMs`, or until `stop` returns true. */
  async runUntil(untilMs: number, stop: () => boolean = () => false): Promise<void> {
    await settled();
    for (let event = this.#heap[0]; event !== undefined && event.atMs <= untilMs; event = this.#heap[0]) {
      this.#pop();
      const { run } = event;
      if (run === undefined) continue;
      event.run = undefined;
      this.#nowMs = event.atMs;
      this.#events += 1;
      this.#digest = hash(event.label, this.#digest ^ (event.atMs * 1e6));
      run();
      await settled();
      this.afterEvent();
      if (stop()) return;
      if (this.#events % EVENTS_PER_TURN === 0) await new Promise((resolve) => setImmediate(resolve));
    }
    this.#nowMs = Math.max(this.#nowMs, untilMs);
  }

  #push(event: Event): void {
    const heap = this.#heap;
    let at = heap.length;
    heap.push(event);
    while (at > 0) {
      const parent = (at - 1) >> 1;
      if (isBefore(heap[parent] as Event, event)) break;
      heap[at] = heap[parent] as Event;
      at = parent;
    }
    heap[at] = event;
  }

  #pop(): void {
    const heap = this.#heap;
    const last = heap.pop() as Event;
    if (heap.length === 0) return;
    let at = 0;
    for (;;) {
      let child = 2 * at + 1;
      if (child >= heap.length) break;
      if (child + 1 < heap.length && isBefore(heap[child + 1] as Event, heap[child] as Event)) child += 1;
      if (isBefore(last, heap[child] as Event)) break;
      heap[at] = heap[child] as Event;
      at = child;
    }
    heap[at] = last;
  }
}

function isBefore(a: Event, b: Event): boolean {
  return a.atMs < b.atMs || (a.atMs === b.atMs && a.order < b.order);
}

/** Resolves once the microtask queue is empty. */
function settled(): Promise<void> {
  return new Promise((resolve) => process.nextTick(resolve));
}
