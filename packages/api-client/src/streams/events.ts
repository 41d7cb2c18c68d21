// The event stream as an async iterator.
import type { StreamEvent } from "../../gen/bodies.ts";
import type { ApiClient } from "../calls/api-client.ts";
import { ApiError } from "../transport/errors.ts";
import type { Settings } from "../transport/options.ts";
import { sleep } from "../transport/sleep.ts";
import { openEvents } from "./event-lines.ts";
import { streamClient } from "./settings.ts";

/** `Topic` tells the type of `Payload`. */
export type ClusterEvent = Required<StreamEvent> & {
  /** With the region `*`: where it happened. */
  Region?: string;
};

type Topic = StreamEvent["Topic"] | "*";

export interface EventOptions extends Settings {
  /** Such as `Job`, or `Allocation:web` for the allocations of one job. Default: all. */
  readonly topics?: readonly (Topic | `${Topic}:${string}`)[] | undefined;
  /**
   * The first log index to yield; with the region `*`, one for each region. Only Steppe knows `now`. Default: the oldest
   * event that the server still buffers.
   */
  readonly index?: number | "now" | Readonly<Record<string, number>> | undefined;
  /** With the region `*`: called when a region's events stop. They go on when the region is back. */
  readonly onMissing?: ((region: string, reason: string) => void) | undefined;
}

const RECONNECT_MS = 100;
/** A connection is useless if it gives no new event, and ends sooner than this. So many in a row end the stream. */
const USELESS = { withinMs: 5_000, inARow: 4 };

/** Nomad can send the events of one index in several lines. So its stream resumes at the last index, not after it. */
interface Position {
  readonly index: number;
  /** The caller chose the index, so the log need not have reached it. */
  readonly isGiven: boolean;
  /** The events of this index that the caller has. */
  yielded: number;
  /** Those that came over the current connection. */
  received: number;
}

const positionAt = (index: number, isGiven = false): Position => ({ index, isGiven, yielded: 0, received: 0 });

export async function* events(client: ApiClient, options: EventOptions = {}): AsyncGenerator<ClusterEvent, void> {
  const { topics: topic, index: start, onMissing, ...settings } = options;
  const api = streamClient(client, settings);
  const { signal } = api.connection;
  const indexes = typeof start === "number" ? { "": start } : typeof start === "object" ? start : {};
  /** The only region of a stream has no name. */
  const positions = new Map(Object.entries(indexes).map(([region, index]) => [region, positionAt(index, true)]));
  for (let useless = 0; ; ) {
    for (const position of positions.values()) position.received = 0;
    const known = [...positions].map(([region, { index }]) => (region === "" ? index : `${region}:${index}`)).join();
    const query = { topic, index: known || (start === "now" ? start : undefined), resume: true };
    const { isNomad, lines } = await openEvents(api, query);
    const openedAt = performance.now();
    let hasYielded = false;
    let failure: unknown = new ApiError(0, "the agent keeps ending the event stream");
    try {
      for await (const line of lines) {
        const { Region = "", ResumeIndex = 0, Index = ResumeIndex, LastIndex, Events, Missing } = line;
        if (Missing !== undefined) onMissing?.(Region, Missing);
        const before = positions.get(Region);
        // Nomad starts at its newest index if it has not reached the one that was asked for.
        const last = LastIndex ?? (Events && isNomad ? Index : Number.POSITIVE_INFINITY);
        if (before && !before.isGiven && last < before.index) throw wentBack(last, before.index);
        // In a stream of all regions, one that was restored goes back to lower indexes.
        if (Index > (before?.index ?? 0) || (Region !== "" && Events)) positions.set(Region, positionAt(Index));
        const position = positions.get(Region);
        if (!Events || Index !== position?.index) continue;
        for (const event of Events as ClusterEvent[]) {
          if (++position.received <= position.yielded) continue;
          position.yielded++;
          hasYielded = true;
          yield Region === "" ? event : { ...event, Region };
        }
        // Steppe sends one line for each index, and refuses an index that it no longer has.
        positions.set(Region, isNomad ? { ...position, isGiven: false } : positionAt(Index + 1));
      }
    } catch (error) {
      failure = error;
    }
    signal?.throwIfAborted();
    useless = hasYielded || performance.now() - openedAt > USELESS.withinMs ? 0 : useless + 1;
    if (useless === USELESS.inARow) throw failure;
    await sleep(RECONNECT_MS * 2 ** useless, signal);
  }
}

function wentBack(last: number, index: number): ApiError {
  const text = `cannot resume the events at index ${index}: the log ends at index ${last}, so the cluster has been replaced`;
  return new ApiError(400, text);
}
