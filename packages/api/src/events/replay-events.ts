// Recreates events that have left the in-memory event buffer, by applying the log to a separate copy of the state.
import { Readable } from "node:stream";
import type { LogRecord, ReplicatedLog } from "@steppe/log";
import { SteppeError } from "@steppe/model";
import { Entry } from "@steppe/proto";
import { decodeSnapshotChunks, type EntryEvents, type HeapGuard, type LocalStore } from "@steppe/server";
import { apply, State } from "@steppe/state";
import { deriveEvents } from "./derive-events.ts";

export interface ReplayRange {
  /** The first index that the subscriber wants. */
  readonly index: number;
  /** The first index that is still in the event buffer, and so needs no replay. */
  readonly atHand: number;
}

/**
 * Replays the events of stored entries, starting at the newest snapshot before `index`, even if the server has a later
 * snapshot. A second copy of the state stays in memory while the result is iterated. If every snapshot is too new,
 * rejects with an `invalid` error that names the oldest available index. Also fails with `invalid`, at the start or later,
 * if the heap has no room for the copy.
 */
export async function replayEvents(
  log: ReplicatedLog,
  store: LocalStore | undefined,
  { index, atHand }: ReplayRange,
  signal: AbortSignal,
  heap?: HeapGuard,
): Promise<AsyncIterable<EntryEvents>> {
  if (store !== undefined) return await replayJournal(store, { index, atHand }, signal, heap);
  const snapshot = await log.loadSnapshot();
  const first = snapshot === undefined ? await log.firstIndex(signal) : snapshot.index + 1;
  if (index < first) throw tooOld(index, Math.min(first, atHand));
  const state = snapshot === undefined ? new State() : await decoded(Readable.from([snapshot.data]), heap);
  return readFrom(log, state, snapshot?.index ?? first - 1, signal, heap);
}

/** Replays the journal to its end. Later events are in the event buffer. */
async function replayJournal(
  store: LocalStore,
  { index, atHand }: ReplayRange,
  signal: AbortSignal,
  heap: HeapGuard | undefined,
): Promise<AsyncIterable<EntryEvents>> {
  const state = await store.loadBefore(index, (chunks) => decoded(chunks, heap));
  if (state === undefined) throw tooOld(index, Math.min(await store.oldest(), atHand));
  const { journal } = store;
  return (async function* () {
    while (state.index < journal.last && !signal.aborted) {
      // A snapshot taken during the replay has truncated the start of the journal.
      if (state.index + 1 < journal.first) throw tooOld(state.index + 1, await store.oldest());
      yield* applied(state, await journal.read(state.index + 1), heap);
    }
  })();
}

function decoded(chunks: AsyncIterable<Uint8Array>, heap: HeapGuard | undefined): Promise<State> {
  return decodeSnapshotChunks(heap?.checked("replay", chunks) ?? chunks);
}

function* applied(state: State, records: readonly LogRecord[], heap: HeapGuard | undefined): Generator<EntryEvents> {
  for (const record of records) {
    heap?.check("replay");
    const { changes } = apply(state, record.index, Entry.decode(record.payload));
    const events = deriveEvents(changes, state, heap);
    // Yield entries without events too, so that the reader can track the replay's progress.
    yield events ?? { index: record.index, bytes: 0, events: () => [] };
  }
}

async function* readFrom(
  log: ReplicatedLog,
  state: State,
  after: number,
  signal: AbortSignal,
  heap: HeapGuard | undefined,
): AsyncGenerator<EntryEvents> {
  const done = new AbortController();
  const handover = new Handover();
  const ends = AbortSignal.any([signal, done.signal]);
  const tail = log
    .tail(after, (records) => handover.give(records), ends)
    .then(
      () => handover.close(undefined),
      (error: unknown) => handover.close(error),
    );
  try {
    for (let records = await handover.take(); records !== undefined; records = await handover.take()) {
      yield* applied(state, records, heap);
    }
  } finally {
    done.abort();
    handover.close(undefined);
    await tail;
  }
}

/** Passes records from the log to a reader, one batch at a time. The log waits while the reader is busy. */
class Handover {
  #batch: readonly LogRecord[] | undefined;
  #error: unknown;
  #closed = false;
  #wake: () => void = () => undefined;

  async give(records: readonly LogRecord[]): Promise<void> {
    this.#batch = records;
    this.#wake();
    while (this.#batch !== undefined && !this.#closed) await this.#woken();
  }

  async take(): Promise<readonly LogRecord[] | undefined> {
    for (;;) {
      const batch = this.#batch;
      if (batch !== undefined) {
        this.#batch = undefined;
        this.#wake();
        return batch;
      }
      if (this.#error !== undefined) throw this.#error;
      if (this.#closed) return undefined;
      await this.#woken();
    }
  }

  close(error: unknown): void {
    this.#error ??= error;
    this.#closed = true;
    this.#wake();
  }

  #woken(): Promise<void> {
    return new Promise((resolve) => {
      const before = this.#wake;
      this.#wake = () => {
        this.#wake = () => undefined;
        before();
        resolve();
      };
    });
  }
}

function tooOld(index: number, first: number): SteppeError {
  const text = `events at index ${index} are no longer in the log: the oldest available index is ${first}`;
  return new SteppeError("invalid", text);
}
