// The event stream and the logs of tasks, as async iterators.
import type { EventLine, StreamEvent } from "../../gen/bodies.ts";
import type { ByteStream } from "../../gen/operations.ts";
import type { ApiClient } from "../calls/api-client.ts";
import type { QueryOf } from "../calls/method.ts";
import { ApiError } from "../transport/errors.ts";
import { readLines } from "../transport/http.ts";
import { parse } from "../transport/json.ts";
import type { Settings } from "../transport/options.ts";
import { sleep } from "../transport/sleep.ts";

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

export type LogOptions = Settings &
  Pick<QueryOf<"GET /v1/client/fs/logs/{id}">, "type" | "follow" | "origin" | "offset">;

const RECONNECT_MS = 500;

/** Nomad can send the events of one index in several lines. So its stream resumes at the last index, not after it. */
interface Position {
  readonly index: number;
  /** The events of this index that the caller has. */
  yielded: number;
  /** Those that came over the current connection. */
  received: number;
}

const positionAt = (index: number): Position => ({ index, yielded: 0, received: 0 });

export async function* events(api: ApiClient, options: EventOptions = {}): AsyncGenerator<ClusterEvent, void> {
  const { topics: topic, index: start, onMissing, ...settings } = options;
  const indexes = typeof start === "number" ? { "": start } : typeof start === "object" ? start : {};
  /** The only region of a stream has no name. */
  const positions = new Map(Object.entries(indexes).map(([region, index]) => [region, positionAt(index)]));
  for (let emptyStreams = 0; emptyStreams < 2; ) {
    for (const position of positions.values()) position.received = 0;
    const known = [...positions].map(([region, { index }]) => (region === "" ? index : `${region}:${index}`)).join();
    const query = { topic, index: known || (start === "now" ? start : undefined), resume: true };
    const stream = await api.reply("GET /v1/event/stream", { ...settings, query });
    emptyStreams++;
    for await (const line of linesUntilBreak(stream.body)) {
      emptyStreams = 0;
      const { Region = "", ResumeIndex = 0, Index = ResumeIndex, Events, Missing } = line;
      if (Missing !== undefined) onMissing?.(Region, Missing);
      // In a stream of all regions, one that was restored goes back to lower indexes.
      const isNew = Index > (positions.get(Region)?.index ?? 0) || (Region !== "" && Events);
      if (isNew) positions.set(Region, positionAt(Index));
      const position = positions.get(Region);
      // Nomad starts at the nearest index that it has, which can be an earlier one.
      if (!Events || Index !== position?.index) continue;
      for (const event of Events as ClusterEvent[]) {
        if (++position.received <= position.yielded) continue;
        position.yielded++;
        yield Region === "" ? event : { ...event, Region };
      }
      // Steppe sends one line for each index, and refuses an index that it no longer has.
      if (stream.region !== "") positions.set(Region, positionAt(Index + 1));
    }
    await sleep(RECONNECT_MS, settings.signal ?? api.connection.signal);
  }
  const text = "the agent ends the event stream at once, as Nomad does if the token lacks a permission";
  throw new ApiError(200, text, { code: "permission-denied" });
}

/** Whatever breaks a stream, reopening it either works or fails with the reason. So a break counts as a heartbeat. */
async function* linesUntilBreak(body: ByteStream): AsyncGenerator<EventLine, void> {
  try {
    for await (const line of readLines(body)) yield parse(line) as EventLine;
  } catch {
    yield {};
  }
}

export async function* logs(
  api: ApiClient,
  id: string,
  task: string,
  options: LogOptions = {},
): AsyncGenerator<string, void> {
  const { type = "stdout", follow, origin, offset, ...settings } = options;
  const query = { task, type, follow, origin, offset, plain: true };
  yield* readLines(await api.stream("GET /v1/client/fs/logs/{id}", { ...settings, id, query }));
}
