/**
 * The loop that keeps a replica: reads the log in order and hands each entry to the state machine.
 *
 * Its duties, for each record, in this order:
 * 1. Decode the entry. A record that does not decode, or a command this version does not know,
 *    stops the replica: skipping it would make this replica's state differ from the others'.
 * 2. Apply it, all commands at once; nothing can run between two commands of an entry.
 * 3. Tell the listeners of `onApplied`, in the order in which they came: those who decide what goes into the log
 *    next. They run before the next entry is applied, and must not throw.
 * 4. When the log says that the records are kept on the own disk too, and not before, tell the listeners of
 *    `onDurable`: what leaves this process follows from there. The proposer answers its callers, watchers wake.
 *    Then resolve the waits for the index. Nothing more is applied before that.
 * 5. In a long catch-up, give the event loop a turn between entries.
 *
 * Whatever fails stops the loop for good: `onFatal` listeners are told once, and every waiter is
 * rejected. The process should end and start again from a snapshot.
 */
import type { Clock, Logger } from "@steppe/model";
import { Entry, type Outcome } from "@steppe/proto";
import { LogGapError, type LogRecord, type ReplicatedLog } from "../log.ts";
import { giveWay } from "../waiting.ts";
import { IndexWaiters } from "./index-waiters.ts";

/** What the applier needs of a state machine. `packages/state` provides it. */
export interface StateMachine<Changes> {
  /** Index of the last applied entry; 0 for a fresh state. */
  readonly index: number;
  /**
   * Moves the state on by one entry. Pure and synchronous; throws only when an invariant is broken,
   * and then the replica must stop.
   */
  apply(index: number, entry: Entry): AppliedEntry<Changes>;
}

export interface AppliedEntry<Changes> {
  /** What was applied: a command that came in pieces is whole in the last one's entry. */
  readonly entry: Entry;
  /** One for each command, in order. */
  readonly outcomes: readonly Outcome[];
  readonly changes: Changes;
}

export interface Applied<Changes> extends AppliedEntry<Changes> {
  readonly index: number;
  /** Of the entry in the log. */
  readonly bytes: number;
}

export interface Applier<Changes> {
  /** Index of the last entry applied here. */
  readonly appliedIndex: number;
  /** Index of the last entry that is applied, and on the own disk where one is kept there. */
  readonly durableIndex: number;
  /** What stopped the replica, if anything did. */
  readonly failure: Error | undefined;
  /** Begins to read, after the state machine's index. Listeners added before hear every entry. */
  start(): void;
  /** Resolves once entry `index` is applied and kept here. Rejects when the signal aborts or the replica stops. */
  waitFor(index: number, signal?: AbortSignal): Promise<void>;
  /** As `waitFor`, but does not wait until it is kept: for callers that tell nobody but the log. */
  waitForApplied(index: number, signal?: AbortSignal): Promise<void>;
  /** Calls `listener` for every entry, synchronously, in order, as it is applied; returns the way to stop that. */
  onApplied(listener: (applied: Applied<Changes>) => void): () => void;
  /** The same once it is kept too. The state may be further by the other entries of one delivery. */
  onDurable(listener: (applied: Applied<Changes>) => void): () => void;
  /** Calls `listener` once when the replica has stopped for good, at once if it has. */
  onFatal(listener: (error: Error) => void): void;
  /**
   * Applies nothing while `work` runs, so that what it reads stays as it is over many turns of the event loop. One at a
   * time; between two of them, entries that came earlier than the second one are applied. `work` must not wait for an
   * entry.
   */
  hold<T>(work: () => Promise<T>): Promise<T>;
  /** Stops reading; resolves when the last entry begun is applied. The log stays open. */
  close(): Promise<void>;
}

export interface ApplierOptions<Changes> {
  readonly log: Pick<ReplicatedLog, "tail">;
  readonly machine: StateMachine<Changes>;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Longest stretch of applying without a turn for requests and timers. */
const SLICE_MS = 8;
/** To decode a larger record and to apply it each take long enough that others get a turn in between. */
const LARGE_BYTES = 64 * 1024;

export function createApplier<Changes>(options: ApplierOptions<Changes>): Applier<Changes> {
  return new LogApplier(options);
}

class LogApplier<Changes> implements Applier<Changes> {
  readonly #log: Pick<ReplicatedLog, "tail">;
  readonly #machine: StateMachine<Changes>;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #waiters = new IndexWaiters();
  readonly #appliedWaiters = new IndexWaiters();
  readonly #listeners = new Set<(applied: Applied<Changes>) => void>();
  readonly #keptListeners = new Set<(applied: Applied<Changes>) => void>();
  readonly #fatalListeners: ((error: Error) => void)[] = [];
  readonly #stop = new AbortController();
  /** Resolves when who holds it has ended. */
  #held: Promise<void> | undefined;
  #durableIndex: number;
  #running: Promise<void> | undefined;
  #failure: Error | undefined;

  constructor(options: ApplierOptions<Changes>) {
    this.#log = options.log;
    this.#machine = options.machine;
    this.#clock = options.clock;
    this.#logger = options.logger;
    this.#durableIndex = this.#machine.index;
  }

  get appliedIndex(): number {
    return this.#machine.index;
  }

  get durableIndex(): number {
    return this.#durableIndex;
  }

  get failure(): Error | undefined {
    return this.#failure;
  }

  start(): void {
    this.#running ??= this.#run();
  }

  waitFor(index: number, signal?: AbortSignal): Promise<void> {
    return index <= this.#durableIndex ? Promise.resolve() : this.#wait(this.#waiters, index, signal);
  }

  waitForApplied(index: number, signal?: AbortSignal): Promise<void> {
    return index <= this.#machine.index ? Promise.resolve() : this.#wait(this.#appliedWaiters, index, signal);
  }

  #wait(waiters: IndexWaiters, index: number, signal?: AbortSignal): Promise<void> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    if (this.#stop.signal.aborted) return Promise.reject(new Error("the replica is closed"));
    return waiters.add(index, signal);
  }

  onApplied(listener: (applied: Applied<Changes>) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  onDurable(listener: (applied: Applied<Changes>) => void): () => void {
    this.#keptListeners.add(listener);
    return () => this.#keptListeners.delete(listener);
  }

  onFatal(listener: (error: Error) => void): void {
    if (this.#failure !== undefined) listener(this.#failure);
    else this.#fatalListeners.push(listener);
  }

  async hold<T>(work: () => Promise<T>): Promise<T> {
    while (this.#held !== undefined) await this.#held;
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#held = promise;
    try {
      return await work();
    } finally {
      this.#held = undefined;
      resolve();
    }
  }

  async close(): Promise<void> {
    this.#stop.abort();
    await this.#running;
    this.#rejectAll(new Error("the replica is closed"));
  }

  async #run(): Promise<void> {
    try {
      await this.#log.tail(this.#machine.index, (records, kept) => this.#deliver(records, kept), this.#stop.signal);
    } catch (error) {
      // A log that is closed before the replica is not a failure of the replica.
      if (!this.#stop.signal.aborted) this.#fail(error);
    }
  }

  #deliver(records: readonly LogRecord[], kept: Promise<void> | undefined): void | Promise<void> {
    return kept === undefined ? this.#take(records, (applied) => this.#keep(applied)) : this.#takeAhead(records, kept);
  }

  async #takeAhead(records: readonly LogRecord[], kept: Promise<void>): Promise<void> {
    const ahead: Applied<Changes>[] = [];
    await this.#take(records, (applied) => ahead.push(applied));
    await kept;
    for (const applied of ahead) this.#keep(applied);
  }

  /** `decoded`: the entry of the record at `from`. */
  #take(
    records: readonly LogRecord[],
    done: (applied: Applied<Changes>) => void,
    from = 0,
    decoded?: Entry,
  ): void | Promise<void> {
    if (this.#held !== undefined) return this.#held.then(() => this.#take(records, done, from, decoded));
    const sliceEnd = this.#clock.monotonicMs() + SLICE_MS;
    for (let i = from; i < records.length; i++) {
      // After `close`, only the entry begun is finished.
      if (this.#stop.signal.aborted) return;
      const record = records[i] as LogRecord;
      const entry = i === from ? decoded : undefined;
      if (entry === undefined && record.payload.length > LARGE_BYTES) {
        return this.#decodeApart(record).then((it) => this.#take(records, done, i, it));
      }
      done(this.#apply(record, entry ?? decode(record)));
      if (i + 1 < records.length && this.#clock.monotonicMs() >= sliceEnd) {
        return new Promise((resolve) => setImmediate(resolve)).then(() => this.#take(records, done, i + 1));
      }
    }
  }

  async #decodeApart(record: LogRecord): Promise<Entry> {
    await giveWay(this.#clock);
    const entry = decode(record);
    await giveWay(this.#clock);
    return entry;
  }

  #apply(record: LogRecord, given: Entry): Applied<Changes> {
    if (record.index !== this.#machine.index + 1) {
      throw new LogGapError(`gap in the log: received entry ${record.index} after ${this.#machine.index}`);
    }
    const { entry, outcomes, changes } = this.#machine.apply(record.index, given);
    const applied: Applied<Changes> = { index: record.index, entry, bytes: record.payload.length, outcomes, changes };
    for (const listener of this.#listeners) listener(applied);
    this.#appliedWaiters.reached(record.index);
    return applied;
  }

  #keep(applied: Applied<Changes>): void {
    this.#durableIndex = applied.index;
    for (const listener of this.#keptListeners) listener(applied);
    this.#waiters.reached(applied.index);
  }

  #fail(cause: unknown): void {
    const error = cause instanceof Error ? cause : new Error(String(cause));
    this.#failure = error;
    this.#logger.error({ err: error, index: this.#machine.index }, "stopped applying the log");
    this.#rejectAll(error);
    for (const listener of this.#fatalListeners.splice(0)) listener(error);
  }

  #rejectAll(error: Error): void {
    this.#waiters.rejectAll(error);
    this.#appliedWaiters.rejectAll(error);
  }
}

function decode({ index, payload }: LogRecord): Entry {
  let entry: Entry;
  try {
    entry = Entry.decode(payload);
  } catch (error) {
    throw new Error(`cannot decode log entry ${index}`, { cause: error });
  }
  for (const [i, command] of entry.Commands.entries()) {
    if (command.Kind === undefined) {
      throw new Error(
        `command ${i} of log entry ${index} (request ${command.RequestID}) is of a kind that this version does not know: ` +
          "upgrade to the version of the server that wrote it, or later",
      );
    }
  }
  return entry;
}
