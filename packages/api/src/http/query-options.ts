import { MINUTE, parseDuration, quote, SteppeError } from "@steppe/model";
import type { QueryOptions } from "@steppe/proto";
import { givenToken } from "./paging-token.ts";
import { type Params, switchParam } from "./params.ts";

const MAX_UINT64 = 2 ** 64;
const MAX_INT32 = 2 ** 31 - 1;
/** Longer waits are capped at this value. The server that holds the blocking query adds jitter on top. */
const MAX_WAIT = 10 * MINUTE;

/** A read's options without region, namespace and token, which `target.ts` extracts. */
export type ReadOptions = Omit<QueryOptions, "Region" | "Namespace" | "AuthToken">;

/** Parses the query parameters of a read. Throws `invalid` with Nomad's messages. */
export function queryOptions(params: Params): ReadOptions {
  // In this order: Nomad reports a bad wait before a bad index.
  const isConsistent = params.consistent !== undefined;
  const stale = switchParam(params, "stale");
  const wait = waitOf(params);
  const index = indexOf(params);
  const maxStale = maxStaleOf(params);
  return {
    Prefix: params.prefix ?? "",
    MinQueryIndex: index,
    MaxQueryTime: wait,
    // If a request is both stale and consistent, consistent wins.
    AllowStale: (stale || maxStale > 0) && !isConsistent,
    Consistent: isConsistent,
    Filter: params.filter ?? "",
    PerPage: perPageOf(params),
    NextToken: params.next_token ? givenToken(params.next_token) : "",
    Reverse: params.reverse === "true",
    Forwarded: false,
    MaxStale: isConsistent ? 0 : maxStale,
  };
}

/** The wait in nanoseconds. Returns 0, which selects the default, for an absent or negative wait. */
function waitOf(params: Params): number {
  const text = params.wait ?? "";
  if (text === "") return 0;
  const wait = parseDuration(text);
  if (wait === undefined) throw new SteppeError("invalid", "Invalid wait time");
  return Math.min(Math.max(wait, 0), MAX_WAIT);
}

/** Nanoseconds; 0 = not given. */
function maxStaleOf({ max_stale: text = "" }: Params): number {
  const age = text === "" ? 0 : parseDuration(text);
  if (age !== undefined && age >= 0) return age;
  throw new SteppeError("invalid", `Invalid max_stale ${quote(text)}: expected a duration such as 30s`);
}

function indexOf(params: Params): number {
  const text = params.index ?? "";
  if (text === "") return 0;
  const index = /^\d+$/.test(text) ? Number(text) : Number.POSITIVE_INFINITY;
  if (index >= MAX_UINT64) throw new SteppeError("invalid", "Invalid index");
  return index;
}

function perPageOf(params: Params): number {
  const text = params.per_page ?? "";
  if (text === "") return 0;
  const perPage = /^[+-]?\d+$/.test(text) ? Number(text) : Number.POSITIVE_INFINITY;
  if (Math.abs(perPage) <= MAX_INT32) return perPage;
  throw new SteppeError("invalid", "Expect a number for `per_page` query string parameter");
}
