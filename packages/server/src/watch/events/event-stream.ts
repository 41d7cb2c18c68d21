import { type Clock, SteppeError } from "@steppe/model";
import { type Event, EventBatch, type EventTopic } from "@steppe/proto";
import type { EntryEvents, EventRing } from "./event-ring.ts";

/** After this long without a batch. Shorter than a proxy's idle timeout. */
const HEARTBEAT_MS = 10_000;

export interface EventSource {
  readonly ring: EventRing;
  /**
   * Entries from `index` on that the ring no longer has, derived again from what the log keeps; goes on with new
   * entries for as long as it is read. Rejects with `invalid` when the log no longer has them either.
   */
  replay(index: number, signal: AbortSignal): Promise<AsyncIterable<EntryEvents>>;
  readonly clock: Clock;
}

export interface EventQuery {
  /** 0 = the oldest at hand. */
  readonly from: number;
  readonly wanted: (event: Event) => boolean;
  readonly signal: AbortSignal;
}

/**
 * Batches in the order of the log, each entry once, until the signal aborts. Memory does not grow with a
 * reader that is slow: one that falls behind what the ring keeps is cut off, and told where it stood.
 */
export async function* eventStream(
  source: EventSource,
  { from, wanted, signal }: EventQuery,
): AsyncGenerator<EventBatch> {
  const { ring, clock } = source;
  let next = from === 0 ? ring.first : from;
  // Before the first word, so that the reader is refused rather than cut off.
  const older = next < ring.first ? (await source.replay(next, signal))[Symbol.asyncIterator]() : undefined;
  try {
    yield EventBatch.create({ ResumeIndex: next });
    for (let read = await older?.next(); read !== undefined && read.done !== true; read = await older?.next()) {
      const entry = read.value;
      if (entry.index < next) continue;
      // What is at hand now is taken from there.
      if (next >= ring.first) break;
      const batch = batchOf(entry, wanted);
      next = entry.index + 1;
      if (batch !== undefined) yield batch;
    }
  } finally {
    // Also when nothing was read of it.
    await older?.return?.();
  }
  // Counted from the last batch sent: entries that the reader did not ask for must not put the heartbeat off.
  let sentMs = clock.monotonicMs();
  while (!signal.aborted) {
    if (next < ring.first) throw ring.cause ?? fellBehind(next, ring.first);
    const entry = ring.from(next);
    if (entry === undefined) {
      const leftMs = sentMs + HEARTBEAT_MS - clock.monotonicMs();
      if (leftMs > 0 && (!(await quiet(source, leftMs, signal)) || next < ring.first)) continue;
      // Skips entries without events, which the log may have dropped by the time that the reader resumes.
      yield EventBatch.create({ ResumeIndex: ring.from(next)?.index ?? Math.max(next, ring.last + 1) });
      sentMs = clock.monotonicMs();
      continue;
    }
    next = entry.index + 1;
    const batch = batchOf(entry, wanted);
    if (batch === undefined) continue;
    yield batch;
    sentMs = clock.monotonicMs();
  }
}

function batchOf(entry: EntryEvents, wanted: (event: Event) => boolean): EventBatch | undefined {
  const Events = entry.events().filter(wanted);
  return Events.length === 0 ? undefined : { Index: entry.index, Events, Region: "", Missing: "" };
}

/** Waits for an entry; true when none came in time. */
async function quiet({ ring, clock }: EventSource, ms: number, signal: AbortSignal): Promise<boolean> {
  const woken = new AbortController();
  const stop = ring.subscribe(() => woken.abort());
  try {
    return await clock.after(ms, AbortSignal.any([signal, woken.signal])).then(
      () => true,
      () => false,
    );
  } finally {
    stop();
  }
}

function fellBehind(next: number, first: number): SteppeError {
  const text =
    `the client is reading too slowly: events from index ${next} are no longer buffered, and the buffer starts at ` +
    `index ${first}. Reconnect with index=${next} to replay them from the log.`;
  return new SteppeError("refused", text);
}

const ANY = "*";

/** Whether an event is one that was asked for. `namespace`: `*` for all; what has none is in every one. */
export function topicFilter(topics: readonly EventTopic[], namespace: string): (event: Event) => boolean {
  const isEverything = topics.length === 0 || topics.some(({ Name, Key }) => Name === ANY && Key === ANY);
  const isAsked = isEverything ? () => true : (event: Event) => topics.some((topic) => matches(topic, event));
  const isIn = (it: string) => namespace === ANY || it === "" || it === namespace;
  return (event) => isIn(event.Namespace) && isAsked(event);
}

function matches({ Name, Key }: EventTopic, event: Event): boolean {
  if (Name !== ANY && Name !== event.Topic) return false;
  return Key === ANY || Key === event.Key || event.FilterKeys.includes(Key);
}
