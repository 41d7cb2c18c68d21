// Follows a route's value by blocking queries.
import { ApiError } from "../transport/errors.ts";
import { stringify } from "../transport/json.ts";
import { sleep } from "../transport/sleep.ts";
import type { Reply } from "./method.ts";

interface BlockingQuery {
  readonly index?: unknown;
  readonly wait?: string | undefined;
}

/** Shorter than a proxy's idle timeout. An agent that hangs, or was replaced by an empty one, is noticed only after it. */
const WATCH_WAIT = "10s";
/** Nomad answers at once on some routes, which are then read this often. */
const POLL_MS = 1_000;

/** Waits for an object that has not appeared yet, and rejects when one that it has yielded is gone. */
export async function* watch<Body>(
  read: (query: BlockingQuery) => Promise<Reply<Body>>,
  first: BlockingQuery = {},
  signal?: AbortSignal,
): AsyncGenerator<Body, void> {
  // A caller that passes an index has seen the object.
  let hasAppeared = Boolean(first.index);
  /** The last value, if it came without an index that would tell a change. */
  let unindexed: string | undefined;
  for (let query = first; ; ) {
    const askedAt = performance.now();
    const reply = await read(query).catch((error) => {
      if (hasAppeared || !(error instanceof ApiError && error.code === "not-found")) throw error;
      return { index: error.index };
    });
    // An index of 0 would not block.
    const index = Math.max(reply.index, 1);
    const isSameIndex = index === query.index;
    if ("body" in reply) {
      const text = reply.index === 0 ? stringify(reply.body) : undefined;
      const isNew = !isSameIndex || !hasAppeared || text !== unindexed;
      [hasAppeared, unindexed] = [true, text];
      if (isNew) yield reply.body;
    }
    const pauseMs = askedAt + POLL_MS - performance.now();
    if (isSameIndex && pauseMs > 0) await sleep(pauseMs, signal);
    query = { ...query, wait: query.wait ?? WATCH_WAIT, index };
  }
}
