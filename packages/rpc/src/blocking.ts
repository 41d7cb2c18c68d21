// How long a server may hold a blocking query, in addition to the time that processing it takes.
import { MILLISECOND } from "@steppe/model";
import type { QueryOptions } from "@steppe/proto";

const WAIT_DEFAULT_MS = 5 * 60_000;
const WAIT_MAX_MS = 10 * 60_000;

/** The longest wait of a blocking query, including the server's jitter of up to 1/16. 0 for other requests. */
export function blockingMs(query: QueryOptions | undefined): number {
  if (query === undefined || query.MinQueryIndex === 0) return 0;
  return (waitMs(query) * 17) / 16;
}

/** The request to retry with after `elapsedMs`: a blocking query waits only for its remaining time. */
export function withRestOfWait<Request extends object>(request: Request, elapsedMs: number): Request {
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
