import { variableName } from "@steppe/access";
import type { CallerAccess, Clock, Service } from "@steppe/model";
import { type Event, EventBatch, type EventsDefinition } from "@steppe/proto";
import { type LocalStore, namespaceOf, type Replica } from "@steppe/server";
import { EventRing, eventStream, topicFilter } from "@steppe/watch";
import { deriveEvents } from "./derive-events.ts";
import { ReadLimiter } from "./read-limiter.ts";
import { replayEvents } from "./replay-events.ts";

/** Tens of thousands of ordinary events, and minutes of a busy region. */
const BUFFER_BYTES_MAX = 64 * 2 ** 20;

/** Readers of what is no longer at hand, at a time: each has a second state. The others wait. */
const REPLAYS_MAX = 2;

/** An entry that changes so many allocations is large: to note them all takes a quarter of what applying them does. */
export const LARGE_MIN = 256;

/** So long after the last reader has left it may come back, and is to find all at hand. */
const READER_BACK_MS = 300_000;

/** What changed in this region, straight from the entries as they are applied. */
export function createEvents(
  { applier, log, view }: Replica,
  clock: Clock,
  store?: LocalStore,
): Service<EventsDefinition> {
  const turns = new ReadLimiter(REPLAYS_MAX);
  const ring = new EventRing(applier.appliedIndex, BUFFER_BYTES_MAX, view.time);
  let [readers, leftMs] = [0, Number.NEGATIVE_INFINITY];
  const isRead = () => readers > 0 || clock.monotonicMs() - leftMs < READER_BACK_MS;
  // They tell of the state as the entry left it, and are told when the entry is kept.
  const derived = new Map<number, ReturnType<typeof deriveEvents>>();
  applier.onApplied(({ index, entry, changes }) => {
    // Nobody listens, and the log has it for whoever comes.
    if (changes.allocations.size >= LARGE_MIN && !isRead()) {
      derived.clear();
      ring.pass(index, view.time);
    } else {
      const events = deriveEvents(entry, changes, view);
      derived.set(index, events && { ...events, time: view.time });
    }
  });
  applier.onDurable(({ index }) => {
    // One that was applied before the ring began, or that was passed, is not at hand.
    if (derived.has(index)) ring.add(index, derived.get(index));
    derived.delete(index);
  });
  const replay = (index: number, signal: AbortSignal) =>
    turns.take(signal, async () => {
      // What was passed may be on its way to the disk, which it is read from.
      await applier.waitFor(ring.first - 1, signal);
      return await replayEvents(log, store, { index, atHand: ring.first }, signal);
    });
  const source = { ring, clock, replay };
  return {
    async *stream({ Query, Topics, Index, FromNow, Since = Number.POSITIVE_INFINITY }, call) {
      const from = Index === 0 && FromNow ? ring.indexAt(Since) : Index;
      if (from === undefined) yield EventBatch.create({ Missing: `events before index ${ring.first} may be missing` });
      const isAsked = topicFilter(Topics, namespaceOf(Query));
      const wanted = (event: Event) => isAsked(event) && (call.access === undefined || maySeeEvent(call.access, event));
      readers += 1;
      try {
        yield* eventStream(source, { from: from ?? 0, wanted, signal: call.signal });
      } finally {
        readers -= 1;
        leftMs = clock.monotonicMs();
      }
    },
  };
}

/** Of a stream that was let in: namespaces may have been made since, and variables go by their paths. */
function maySeeEvent(access: CallerAccess, { Topic, Namespace, Key }: Event): boolean {
  if (Topic === "Variable") return access.allows("variables", variableName(Namespace, Key), "list");
  return Namespace === "" || access.allows("namespace", Namespace, "read-job");
}
