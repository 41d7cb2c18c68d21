// One connection to the event stream.
import type { EventLine } from "../../gen/bodies.ts";
import type { ByteStream } from "../../gen/operations.ts";
import type { ApiClient } from "../calls/api-client.ts";
import { eventLineOf } from "../calls/body.ts";
import type { QueryOf } from "../calls/method.ts";
import { ApiError } from "../transport/errors.ts";
import { readLines } from "../transport/http.ts";

export interface EventConnection {
  readonly isNomad: boolean;
  /** Rejects with the error that a line reports, or if a line is none of the event stream's. */
  readonly lines: AsyncIterable<EventLine>;
}

const FIRST_LINE_MS = 750;
const ATTEMPTS = 2;

/**
 * Nomad answers 200 also if the stream has failed, and then sends nothing. One that works begins with a heartbeat. So
 * without one, another call to the region finds the error. If that gets through and the stream does not, it was refused.
 */
export async function openEvents(api: ApiClient, query: QueryOf<"GET /v1/event/stream">): Promise<EventConnection> {
  for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
    const unused = new AbortController();
    const signal = AbortSignal.any([api.connection.signal ?? [], unused.signal].flat());
    const { body, region } = await api.reply("GET /v1/event/stream", { query, signal });
    const rest = linesOf(body);
    const first = rest.next();
    const hasBegun = (): Promise<boolean> =>
      new Promise((resolve) => {
        const timer = setTimeout(resolve, FIRST_LINE_MS, false);
        first
          .then(
            ({ done }) => resolve(!done),
            () => resolve(true),
          )
          .finally(() => clearTimeout(timer));
      });
    let isUsed = false;
    try {
      isUsed = region !== "" || (await hasBegun()) || (await api.status.leader().then(hasBegun));
      if (isUsed) return { isNomad: region === "", lines: startingWith(first, rest) };
    } finally {
      if (!isUsed) unused.abort();
    }
  }
  const text =
    "the agent sends no event stream, as Nomad does if the token lacks a permission or its event broker is disabled";
  throw new ApiError(200, text, { code: "permission-denied" });
}

async function* startingWith<T>(first: Promise<IteratorResult<T>>, rest: AsyncGenerator<T, void>): AsyncGenerator<T> {
  try {
    for (let next = await first; !next.done; next = await rest.next()) yield next.value;
  } finally {
    await rest.return();
  }
}

async function* linesOf(body: ByteStream): AsyncGenerator<EventLine, void> {
  for await (const text of readLines(body)) {
    let line: EventLine;
    try {
      line = eventLineOf(text);
    } catch (cause) {
      throw new ApiError(200, `the event stream is not JSON: ${text.slice(0, 100)}`, { code: "server-error", cause });
    }
    if (line.Error !== undefined) throw new ApiError(200, line.Error, { code: "server-error" });
    yield line;
  }
}
