// Follows a route's value by blocking queries.
import type { Reply } from "./method.ts";

interface BlockingQuery {
  readonly index?: unknown;
  readonly wait?: string | undefined;
}

/** A blocking query to an agent that hangs is noticed only after its wait. */
const WATCH_WAIT = "1m";

export async function* watch<Body>(
  read: (query: BlockingQuery) => Promise<Reply<Body>>,
  first: BlockingQuery = {},
): AsyncGenerator<Body, void> {
  for (let query = first; ; ) {
    const { body, index } = await read(query);
    // An index of 0 would not block.
    const next = Math.max(index, 1);
    if (next !== query.index) yield body;
    query = { ...query, wait: query.wait ?? WATCH_WAIT, index: next };
  }
}
