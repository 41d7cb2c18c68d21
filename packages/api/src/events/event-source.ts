import { variableName } from "@steppe/access";
import type { CallerAccess, Clock, Service } from "@steppe/model";
import { type Event, EventBatch, type EventsDefinition } from "@steppe/proto";
import {
  type CutOff,
  EventRing,
  eventStream,
  type HeapGuard,
  type LocalStore,
  namespaceOf,
  type Replica,
  streamUntil,
  topicFilter,
} from "@steppe/server";
import { ALLOCATION_BYTES, deriveEvents } from "./derive-events.ts";
import { ReadLimiter } from "./read-limiter.ts";
import { replayEvents } from "./replay-events.ts";

/** Enough for tens of thousands of ordinary events, or minutes of a busy region. */
const BUFFER_BYTES_MAX = 64 * 2 ** 20;
/** On a small heap, the buffer must fit between the heap guard's limits for the state and for requests. */
const BUFFER_SHARE = 1 / 16;

/** Limits concurrent replays of events that have left the buffer, because each builds a second copy of the state. */
const REPLAYS_MAX = 2;

/** An entry that changes this many allocations is large: capturing its events adds a quarter to its apply time. */
export const LARGE_MIN = 256;

/**
 * How long the events of large entries are still buffered after the last subscriber has left, in case it reconnects.
 */
const READER_BACK_MS = 300_000;

/** The region's event stream, derived from log entries as they are applied. */
export function createEvents(
  { applier, log, view }: Replica,
  clock: Clock,
  store?: LocalStore,
  heap?: HeapGuard,
  cutOff?: CutOff,
): Service<EventsDefinition> {
  const turns = new ReadLimiter(REPLAYS_MAX);
  const bytesMax = Math.min(BUFFER_BYTES_MAX, BUFFER_SHARE * (heap?.limitBytes ?? Number.POSITIVE_INFINITY));
  const ring = new EventRing(applier.appliedIndex, bytesMax, view.time);
  let [readers, leftMs] = [0, Number.NEGATIVE_INFINITY];
  const isRead = () => readers > 0 || clock.monotonicMs() - leftMs < READER_BACK_MS;
  // Events are derived as soon as their entry is applied, and wait here until the entry is durable.
  const derived = new Map<number, ReturnType<typeof deriveEvents>>();
  applier.onApplied(({ index, changes }) => {
    // Skip a large entry without subscribers, or without room for its copies. It can be replayed from the log.
    const { size } = changes.allocations;
    const isLarge = size >= LARGE_MIN;
    const refusal = isLarge && isRead() ? heap?.refusal("events", size * ALLOCATION_BYTES) : undefined;
    if (refusal !== undefined || (isLarge && !isRead())) {
      derived.clear();
      ring.pass(index, view.time, refusal);
    } else {
      const events = deriveEvents(changes, view, heap);
      derived.set(index, events && { ...events, time: view.time });
    }
  });
  applier.onDurable(({ index }) => {
    // `derived` lacks the large entries skipped above, and entries applied before the event buffer was created.
    if (derived.has(index)) ring.add(index, derived.get(index));
    derived.delete(index);
  });
  const replay = (index: number, signal: AbortSignal) =>
    turns.take(signal, async () => {
      heap?.checkCopy("replay");
      // A replay reads from disk, so wait until all entries before the start of the event buffer are durable.
      await applier.waitFor(ring.first - 1, signal);
      return await replayEvents(log, store, { index, atHand: ring.first }, signal, heap);
    });
  const source = { ring, clock, replay };
  return {
    async *stream({ Query, Topics, Index, FromNow, Since = Number.POSITIVE_INFINITY }, call) {
      const end = cutOff?.signal() ?? new AbortController().signal;
      end.throwIfAborted();
      const from = Index === 0 && FromNow ? ring.indexAt(Since) : Index;
      if (from === undefined) yield EventBatch.create({ Missing: `events before index ${ring.first} may be missing` });
      // Asks the log, because this server may only be behind.
      const LastIndex = Index > ring.last + 1 ? await log.lastIndex(call.signal).catch(() => undefined) : undefined;
      if (LastIndex !== undefined && Index > LastIndex + 1) yield EventBatch.create({ LastIndex });
      const isAsked = topicFilter(Topics, namespaceOf(Query));
      const wanted = (event: Event) => isAsked(event) && (call.access === undefined || maySeeEvent(call.access, event));
      readers += 1;
      try {
        yield* streamUntil(end, call, (signal) => eventStream(source, { from: from ?? 0, wanted, signal }));
      } finally {
        readers -= 1;
        leftMs = clock.monotonicMs();
      }
    },
  };
}

/**
 * Checks each event, because authorizing the stream as a whole is not enough: namespaces may be created later, and
 * variables have per-path permissions.
 */
function maySeeEvent(access: CallerAccess, { Topic, Namespace, Key }: Event): boolean {
  if (Topic === "Variable") return access.allows("variables", variableName(Namespace, Key), "list");
  return Namespace === "" || access.allows("namespace", Namespace, "read-job");
}
