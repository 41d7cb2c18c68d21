/**
 * Keeps a replica up to date: reads the log in order and passes each entry to the state machine.
 *
 * For each record, in this order:
 * 1. Decode the entry. An undecodable record or an unknown command stops the replica, because skipping either would
 *    make its state diverge from the other replicas.
 * 2. Apply all commands of the entry synchronously, so that nothing runs between two of them.
 * 3. Call the `onApplied` listeners in registration order. These listeners decide what to write to the log next. They
 *    run before the next entry is applied, and must not throw.
 * 4. Wait until the records are durable on the local disk. Only then call the `onDurable` listeners, which cause the
 *    externally visible effects: the proposer responds to its callers, and watchers wake. Then resolve the `waitFor`
 *    calls. The next batch of records is not applied until this step is done.
 * 5. During a long catch-up, yield to the event loop between entries.
 * 6. During a stream of records that nobody here waits for, rest briefly, so that more of them share a sync (`pace.ts`).
 *
 * Any failure stops the loop permanently: the `onFatal` listeners are called once, and every waiter is rejected. The
 * process should then restart from a snapshot.
 *
 * Applying does not wait for the sync, or an evaluation would take two round trips and two syncs in sequence. A worker
 * may act on such state, because its plan comes later in the log.
 */
import type { Clock, Logger } from "@steppe/model";
import { Entry, type Outcome } from "@steppe/proto";
import { LogGapError, type LogRecord, type ReplicatedLog } from "../log.ts";
import { yieldToRequests } from "../waiting.ts";
import { IndexWaiters } from "./index-waiters.ts";
import { Pace } from "./pace.ts";

/** What the applier needs of a state machine. `packages/state` provides it. */
export interface StateMachine<Changes> {
  /** Index of the last applied entry; 0 for a fresh state. */
  readonly index: number;
  /** Applies one entry. Pure and synchronous. Throws only on a broken invariant, and then the replica must stop. */
  apply(index: number, entry: Entry): AppliedEntry<Changes>;
}

export interface AppliedEntry<Changes> {
  /** The entry as applied. A command that was split into chunks appears reassembled in its last chunk's entry. */
  readonly entry: Entry;
  /** One outcome for each command, in order. */
  readonly outcomes: readonly Outcome[];
  readonly changes: Changes;
}

export interface Applied<Changes> extends AppliedEntry<Changes> {
  readonly index: number;
  /** Encoded size of the entry in the log. */
  readonly bytes: number;
}

export interface Applier<Changes> {
  /** Index of the last entry applied here. */
  readonly appliedIndex: number;
  /** Index of the last entry that is applied and, if this replica has a journal, synced to the journal. */
  readonly durableIndex: number;
  /** The error that stopped the replica, if any. */
  readonly failure: Error | undefined;
  /** Starts reading the log after the state machine's index. Listeners added before this call see every entry. */
  start(): void;
  /** Resolves once entry `index` is applied and durable. Rejects when the signal aborts or the replica stops. */
  waitFor(index: number, signal?: AbortSignal): Promise<void>;
  /** Like `waitFor`, but does not wait for durability. For callers whose only effect is to write to the log. */
  waitForApplied(index: number, signal?: AbortSignal): Promise<void>;
  /** For a caller that is about to wait for an entry whose index it cannot know: no record is held back for batching. */
  hurry(): void;
  /** Calls `listener` synchronously as each entry is applied. Returns a function that unsubscribes. */
  onApplied(listener: (applied: Applied<Changes>) => void): () => void;
  /** Like `onApplied`, but once the entry is durable. The state may already include later entries of its batch. */
  onDurable(listener: (applied: Applied<Changes>) => void): () => void;
  /** Calls `listener` once when the replica fails, or immediately if the replica has already failed. */
  onFatal(listener: (error: Error) => void): void;
  /**
   * Pauses applying while `work` runs, so that `work` reads a stable state across event loop turns. Holds run one at a
   * time, and entries that arrived before a waiting hold are applied first. `work` must not wait for an entry.
   */
  hold<T>(work: () => Promise<T>): Promise<T>;
  /** Stops reading, and resolves once the entry in progress is applied. The log stays open. */
  close(): Promise<void>;
}

export interface ApplierOptions<Changes> {
  readonly log: Pick<ReplicatedLog, "tail">;
  readonly machine: StateMachine<Changes>;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Longest time spent applying entries before yielding to requests and timers. */
const SLICE_MS = 8;
/** Above this record size, decoding and applying are each slow enough to warrant a yield between them. */
const LARGE_BYTES = 64 * 1024;

export function createApplier<Changes>(options: ApplierOptions<Changes>): Applier<Changes> {
  return new LogApplier(options);
}

class LogApplier<Changes> implements Applier<Changes> {
  readonly #log: Pick<ReplicatedLog, "tail">;
  readonly #machine: StateMachine<Changes>;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #pace: Pace;
  readonly #waiters = new IndexWaiters();
  readonly #appliedWaiters = new IndexWaiters();
  readonly #listeners = new Set<(applied: Applied<Changes>) => void>();
  readonly #durableListeners = new Set<(applied: Applied<Changes>) => void>();
  readonly #fatalListeners: ((error: Error) => void)[] = [];
  readonly #stop = new AbortController();
  /** Set while a `hold` is running; resolves when that hold ends. */
  #held: Promise<void> | undefined;
  #durableIndex: number;
  #running: Promise<void> | undefined;
  #failure: Error | undefined;

  constructor(options: ApplierOptions<Changes>) {
    this.#log = options.log;
    this.#machine = options.machine;
    this.#clock = options.clock;
    this.#logger = options.logger;
    this.#pace = new Pace(options.clock);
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
    this.hurry();
    return waiters.add(index, signal);
  }

  hurry(): void {
    this.#pace.hurry();
  }

  onApplied(listener: (applied: Applied<Changes>) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  onDurable(listener: (applied: Applied<Changes>) => void): () => void {
    this.#durableListeners.add(listener);
    return () => this.#durableListeners.delete(listener);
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
      await this.#log.tail(
        this.#machine.index,
        (records, durable) => this.#deliver(records, durable),
        this.#stop.signal,
      );
    } catch (error) {
      // A log that is closed before the replica is not a failure of the replica.
      if (!this.#stop.signal.aborted) this.#fail(error);
    }
  }

  #deliver(records: readonly LogRecord[], durable: Promise<void> | undefined): void | Promise<void> {
    return durable === undefined
      ? this.#applyBatch(records, (applied) => this.#markDurable(applied))
      : this.#applyAhead(records, durable);
  }

  async #applyAhead(records: readonly LogRecord[], durable: Promise<void>): Promise<void> {
    const beganMs = this.#clock.monotonicMs();
    const ahead: Applied<Changes>[] = [];
    await this.#applyBatch(records, (applied) => ahead.push(applied));
    await durable;
    for (const applied of ahead) this.#markDurable(applied);
    if (this.#waiters.isEmpty && this.#appliedWaiters.isEmpty) await this.#pace.rest(beganMs, this.#stop.signal);
  }

  /** Applies the records from position `from` on. `decoded` is the entry at that position, if already decoded. */
  #applyBatch(
    records: readonly LogRecord[],
    done: (applied: Applied<Changes>) => void,
    from = 0,
    decoded?: Entry,
  ): void | Promise<void> {
    if (this.#held !== undefined) return this.#held.then(() => this.#applyBatch(records, done, from, decoded));
    const sliceEnd = this.#clock.monotonicMs() + SLICE_MS;
    for (let i = from; i < records.length; i++) {
      // After `close`, no further entry is started.
      if (this.#stop.signal.aborted) return;
      const record = records[i] as LogRecord;
      const entry = i === from ? decoded : undefined;
      if (entry === undefined && record.payload.length > LARGE_BYTES) {
        return this.#decodeYielding(record).then((it) => this.#applyBatch(records, done, i, it));
      }
      done(this.#apply(record, entry ?? decode(record)));
      if (i + 1 < records.length && this.#clock.monotonicMs() >= sliceEnd) {
        return new Promise((resolve) => setImmediate(resolve)).then(() => this.#applyBatch(records, done, i + 1));
      }
    }
  }

  async #decodeYielding(record: LogRecord): Promise<Entry> {
    await yieldToRequests(this.#clock);
    const entry = decode(record);
    await yieldToRequests(this.#clock);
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

  #markDurable(applied: Applied<Changes>): void {
    this.#durableIndex = applied.index;
    for (const listener of this.#durableListeners) listener(applied);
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
