// How long a request may be held by the server that answers it, beside the time its work takes.
import { MILLISECOND } from "@steppe/model";
import type { QueryOptions } from "@steppe/proto";

const WAIT_DEFAULT_MS = 5 * 60_000;
const WAIT_MAX_MS = 10 * 60_000;

/** Milliseconds that a blocking read may be held, with the answering server's jitter of up to 1/16; else 0. */
export function blockingMs(query: QueryOptions | undefined): number {
  if (query === undefined || query.MinQueryIndex === 0) return 0;
  return (waitMs(query) * 17) / 16;
}

/** The request for another attempt after `elapsedMs`: a blocking read waits only for the rest of its time. */
export function withRestOfWait(request: object, elapsedMs: number): object {
  const query = queryOf(request);
  if (query === undefined || query.MinQueryIndex === 0) return request;
  const MaxQueryTime = Math.max(1, Math.round(waitMs(query) - elapsedMs)) * MILLISECOND;
  return { ...request, Query: { ...query, MaxQueryTime } };
}

function waitMs({ MaxQueryTime }: QueryOptions): number {
  return Math.min(MaxQueryTime > 0 ? MaxQueryTime / MILLISECOND : WAIT_DEFAULT_MS, WAIT_MAX_MS);
}

/** `QueryOptions` of a request, if it is a read that has them. */
export function queryOf(request: object): QueryOptions | undefined {
  return (request as { Query?: QueryOptions }).Query;
}
