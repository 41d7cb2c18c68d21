// Fans a read out to all regions (Region "*"). Each region responds for itself, with its own access control.
//
// 1. No region is omitted silently: a region that does not respond, or rejects the caller, is listed with the reason.
// 2. The index is the sum of the regions' indexes. These never decrease, so while the same regions respond, the sum
//    grows exactly when something changes. A query with any index but the current sum returns immediately, which also
//    handles a sum that changes because regions come and go.
import { hash } from "node:crypto";
import { type Call, type Clock, MILLISECOND, MINUTE, SteppeError } from "@steppe/model";
import type { MissingRegion, QueryMeta, QueryOptions } from "@steppe/proto";
import { noPathToRegion, type RegionServices } from "@steppe/rpc";

export interface RegionsAsked {
  /** All known regions, including unreachable ones, sorted by name. */
  known(): readonly string[];
  /** The regions that have a live server. */
  reachable(): readonly string[];
  /** Each request goes to the region that it names. */
  readonly services: RegionServices;
  /** The first server of this region that follows its log. */
  readonly ownServers: RegionServices;
  readonly clock: Clock;
}

export interface RegionResponse<Response> {
  readonly region: string;
  readonly response: Response;
}

export interface Responses<Response> {
  /** Sorted by region name. Never empty. */
  readonly responses: readonly RegionResponse<Response>[];
  readonly missing: readonly MissingRegion[];
}

export interface WithMeta {
  readonly Meta?: QueryMeta | undefined;
}

/** Sends the read to one region. Any index in `query` is that region's own, not the index that spans regions. */
export type Ask<Response> = (region: string, query: QueryOptions, call: Call) => Promise<Response>;

/** The same default wait as for a blocking query in a single region. */
const WAIT_DEFAULT_MS = (5 * MINUTE) / MILLISECOND;
/** How often a blocking query checks for new or returning regions, and retries a region that failed. */
const LOOK_MS = 1_000;
/** The timeout for a region whose response is optional. Limits the delay when a region has just become unreachable. */
const BRIEF_MS = 2_000;

/** Errors that concern one region only. Any other means that the request itself is wrong. */
const ABSENT = new Set(["no-path-to-region", "no-leader", "no-quorum", "timeout", "overloaded", "permission-denied"]);

/** Reads from all regions. With `MinQueryIndex`, blocks until the sum of the regions' indexes differs from it. */
export function askRegions<Response extends WithMeta>(
  regions: RegionsAsked,
  query: QueryOptions,
  call: Call,
  ask: Ask<Response>,
): Promise<Responses<Response>> {
  return blockOn<Responses<Response>>(regions.clock, query, {
    look: (asked) => askOnce(regions, asked, call, ask),
    indexOf,
    changed: (found, asked) => changed(regions, found, asked, call, ask),
  });
}

export interface ReadOfRegions<Found> {
  /** Performs the read once, without blocking. */
  look(query: QueryOptions): Promise<Found>;
  indexOf(found: Found): number;
  /** Resolves when `found` may be out of date, at the latest after `query.MaxQueryTime`. */
  changed(found: Found, query: QueryOptions): Promise<void>;
}

/** Runs a blocking query whose index can also decrease: it returns when the index differs from `MinQueryIndex`. */
export async function blockOn<Found>(clock: Clock, query: QueryOptions, read: ReadOfRegions<Found>): Promise<Found> {
  const untilMs = clock.monotonicMs() + (query.MaxQueryTime / MILLISECOND || WAIT_DEFAULT_MS);
  for (;;) {
    const found = await read.look({ ...query, MinQueryIndex: 0 });
    const leftMs = untilMs - clock.monotonicMs();
    if (query.MinQueryIndex === 0 || query.MinQueryIndex !== read.indexOf(found) || leftMs <= 0) return found;
    await read.changed(found, { ...query, MaxQueryTime: Math.ceil(leftMs) * MILLISECOND });
  }
}

/** Hashes a JSON value into an index for `blockOn`. */
export function hashIndex(content: unknown): number {
  // 48 bits are exact as a JSON number, and an index of 0 would not block.
  return hash("sha256", JSON.stringify(content), "buffer").readUIntBE(0, 6) + 1;
}

/** Wraps `ask` with a short timeout, and fails immediately for a region that is known to be unreachable. */
export function briefly<Response>(isUnreachable: (region: string) => boolean, ask: Ask<Response>): Ask<Response> {
  return async (region, query, { signal, timeoutMs }) => {
    if (isUnreachable(region)) throw noPathToRegion();
    return await ask(region, query, { signal, timeoutMs: Math.min(timeoutMs, BRIEF_MS) });
  };
}

/** Merges the query metadata of the regions' responses. */
export function metaOf(found: Responses<WithMeta>, ofRows: readonly string[] = [], next = ""): QueryMeta {
  const metas = found.responses.flatMap(({ response }) => response.Meta ?? []);
  return {
    Index: indexOf(found),
    LastContact: Math.max(0, ...metas.map((it) => it.LastContact)),
    KnownLeader: metas.every((it) => it.KnownLeader),
    NextToken: next,
    Regions: {
      OfRows: [...ofRows],
      Missing: [...found.missing],
      Copied: metas.flatMap((it) => it.Regions?.Copied ?? []),
    },
  };
}

function indexOf({ responses }: Responses<WithMeta>): number {
  return responses.reduce((sum, { response }) => sum + (response.Meta?.Index ?? 0), 0);
}

async function askOnce<Response>(
  { known }: RegionsAsked,
  query: QueryOptions,
  call: Call,
  ask: Ask<Response>,
): Promise<Responses<Response>> {
  const names = known();
  const asked = await Promise.allSettled(names.map(async (region) => await ask(region, query, call)));
  const responses: RegionResponse<Response>[] = [];
  const missing: MissingRegion[] = [];
  let rejection: unknown;
  for (const [i, result] of asked.entries()) {
    const region = names[i] as string;
    if (result.status === "fulfilled") responses.push({ region, response: result.value });
    else {
      const { reason } = result;
      if (!(reason instanceof SteppeError) || !ABSENT.has(reason.code)) throw reason;
      missing.push({ Region: region, Reason: reason.message });
      rejection ??= reason;
    }
  }
  if (responses.length === 0) throw rejection;
  return { responses, missing };
}

/** Resolves when a region's response changes, or when a region fails, recovers or joins. */
function changed<Response extends WithMeta>(
  regions: RegionsAsked,
  { responses, missing }: Responses<Response>,
  query: QueryOptions,
  call: Call,
  ask: Ask<Response>,
): Promise<void> {
  return firstChange(regions.clock, responses, query, call, ask, (pause, held) => {
    // Probe with a real request: a region's servers can be reachable while their log is unavailable.
    const respondsAgain = async (region: string) =>
      regions.reachable().includes(region) &&
      (await ask(region, { ...query, MinQueryIndex: 0 }, held).then(
        () => true,
        () => false,
      ));
    const back = async ({ Region }: MissingRegion) => {
      do await pause();
      while (!(await respondsAgain(Region)));
    };
    const joined = async () => {
      const asked = [...responses.map(({ region }) => region), ...missing.map(({ Region }) => Region)];
      do await pause();
      while (regions.known().every((region) => asked.includes(region)));
    };
    return [...missing.map(back), joined()];
  });
}

/**
 * Resolves when a region's blocking query returns or fails, or when one of `otherWaits` resolves. Rejects if this server
 * is cut off from its log: other regions report that as `no-leader`.
 */
export async function firstChange<Response extends WithMeta>(
  clock: Clock,
  responses: readonly RegionResponse<Response>[],
  query: QueryOptions,
  call: Call,
  ask: Ask<Response>,
  otherWaits: (pause: () => Promise<void>, held: Call) => Promise<void>[],
): Promise<void> {
  const done = new AbortController();
  const held: Call = { signal: AbortSignal.any([call.signal, done.signal]), timeoutMs: call.timeoutMs };
  const pause = () => clock.after(LOOK_MS, held.signal);
  const failed = (error: unknown) =>
    error instanceof SteppeError && error.code === "no-quorum" ? Promise.reject(error) : pause();
  const waits = responses.map(({ region, response }) =>
    ask(region, { ...query, MinQueryIndex: response.Meta?.Index ?? 0 }, held).then(() => undefined, failed),
  );
  waits.push(...otherWaits(pause, held));
  // The waits that lose the race are aborted below; ignore their rejections.
  for (const wait of waits) wait.catch(() => undefined);
  try {
    await Promise.race(waits);
  } finally {
    done.abort();
  }
}
