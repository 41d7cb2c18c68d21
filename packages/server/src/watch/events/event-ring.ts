import { Fifo } from "@steppe/concurrency";
import type { Event } from "@steppe/proto";

/** The events of one applied entry. They are made when they are asked for. */
export interface EntryEvents {
  readonly index: number;
  /** Log time, in Unix nanoseconds. */
  readonly time?: number;
  /** The memory that the entry keeps alive. */
  readonly bytes: number;
  events(): readonly Event[];
}

/**
 * The newest entries with their events, within a limit in bytes, so that a reader who was away for a moment
 * goes on where it stood. An entry that changed nothing takes no room and is covered all the same.
 */
export class EventRing {
  readonly #bytesMax: number;
  readonly #entries = new Fifo<EntryEvents>();
  #bytes = 0;
  #first: number;
  #last: number;
  /** Log time of the newest entry that is not at hand. */
  #droppedTime: number;
  #cause: Error | undefined;
  readonly #wakes: Set<() => void> = new Set();

  /** `applied`, `time`: of the last entry applied before the first that will be added. */
  constructor(applied: number, bytesMax: number, time: number = 0) {
    this.#droppedTime = time;
    this.#first = applied + 1;
    this.#last = applied;
    this.#bytesMax = bytesMax;
  }

  /** Every event from this index on can be had. */
  get first(): number {
    return this.#first;
  }

  /** Why the events before `first` are gone, unless newer ones displaced them. */
  get cause(): Error | undefined {
    return this.#cause;
  }

  /** Index of the newest entry, with events or without. */
  get last(): number {
    return this.#last;
  }

  /** `undefined`: the entry of that index changed nothing. */
  add(index: number, entry: EntryEvents | undefined): void {
    this.#last = index;
    if (entry === undefined) return;
    this.#entries.push(entry);
    this.#bytes += entry.bytes;
    // The newest stays, however large it is: nobody has had time to read it.
    while (this.#bytes > this.#bytesMax && this.#entries.length > 1) this.#drop();
    for (const wake of [...this.#wakes]) wake();
  }

  /** The entry of that index, and all before it, are not at hand. */
  pass(index: number, time: number = 0, cause?: Error): void {
    while (this.#entries.length > 0) this.#drop();
    this.#first = index + 1;
    this.#droppedTime = time;
    this.#cause = cause;
    for (const wake of [...this.#wakes]) wake();
  }

  /** The index at which the events from that log time on begin; undefined when some may no longer be at hand. */
  indexAt(time: number): number | undefined {
    if (this.#droppedTime >= time) return undefined;
    let at = this.#entries.length;
    while (at > 0 && (this.#entries.peekAt(at - 1)?.time ?? 0) >= time) at -= 1;
    return this.#entries.peekAt(at)?.index ?? Math.max(this.#first, this.#last + 1);
  }

  /** The first entry with events at or after `index`, which must not be before `first`. */
  from(index: number): EntryEvents | undefined {
    let [low, high] = [0, this.#entries.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.#entries.peekAt(middle) as EntryEvents).index < index) low = middle + 1;
      else high = middle;
    }
    return this.#entries.peekAt(low);
  }

  /** Calls `wake` after each entry with events, and each `pass`, until the returned function is called. */
  subscribe(wake: () => void): () => void {
    this.#wakes.add(wake);
    return () => this.#wakes.delete(wake);
  }

  get readers(): number {
    return this.#wakes.size;
  }

  #drop(): void {
    const dropped = this.#entries.shift() as EntryEvents;
    this.#bytes -= dropped.bytes;
    this.#first = dropped.index + 1;
    this.#droppedTime = dropped.time ?? 0;
    this.#cause = undefined;
  }
}
