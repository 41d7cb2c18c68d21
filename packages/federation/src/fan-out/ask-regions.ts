// A read that is asked of all regions (Region "*"). Each region responds for itself, with its own access control.
//
// 1. No region is left out silently: one that does not respond, or rejects the caller, is named with its reason.
// 2. The index is the sum of the regions' own. None of these goes back, so while the same regions respond, it grows
//    exactly when something changed. Any other index than today's returns at once: also when a region came or went.
import { hash } from "node:crypto";
import { type Call, type Clock, MILLISECOND, MINUTE, SteppeError } from "@steppe/model";
import type { MissingRegion, QueryMeta, QueryOptions } from "@steppe/proto";
import { noPathToRegion, type RegionServices } from "@steppe/regions";

export interface RegionsAsked {
  /** All that are known, also those that cannot be reached, in order. */
  known(): readonly string[];
  /** Those with a live server. */
  reachable(): readonly string[];
  /** Each request goes to the region that it names. */
  readonly services: RegionServices;
  readonly clock: Clock;
}

export interface RegionResponse<Response> {
  readonly region: string;
  readonly response: Response;
}

export interface Responses<Response> {
  /** In the order of the regions' names; at least one. */
  readonly responses: readonly RegionResponse<Response>[];
  readonly missing: readonly MissingRegion[];
}

export interface WithMeta {
  readonly Meta?: QueryMeta | undefined;
}

/** `query` is for that region alone. */
export type Ask<Response> = (region: string, query: QueryOptions, call: Call) => Promise<Response>;

/** As of a blocking query of one region. */
const WAIT_DEFAULT_MS = (5 * MINUTE) / MILLISECOND;
/** How soon the return of a region ends the wait, and how soon one that failed meanwhile is asked again. */
const LOOK_MS = 1_000;
/** The longest that a region which has just become unreachable delays a response that can do without it. */
const BRIEF_MS = 2_000;

/** Errors that concern one region only. Any other means that the request itself is wrong. */
const ABSENT = new Set(["no-path-to-region", "no-leader", "no-quorum", "timeout", "permission-denied"]);

/** Responses at once, or with MinQueryIndex as soon as the state of all regions is another one than that stands for. */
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
  /** `query` does not block. */
  look(query: QueryOptions): Promise<Found>;
  indexOf(found: Found): number;
  /** Resolves when it is worth looking again, at the latest after the wait of `query`. */
  changed(found: Found, query: QueryOptions): Promise<void>;
}

/** A blocking query whose index may also fall. */
export async function blockOn<Found>(clock: Clock, query: QueryOptions, read: ReadOfRegions<Found>): Promise<Found> {
  const untilMs = clock.monotonicMs() + (query.MaxQueryTime / MILLISECOND || WAIT_DEFAULT_MS);
  for (;;) {
    const found = await read.look({ ...query, MinQueryIndex: 0 });
    const leftMs = untilMs - clock.monotonicMs();
    if (query.MinQueryIndex === 0 || query.MinQueryIndex !== read.indexOf(found) || leftMs <= 0) return found;
    await read.changed(found, { ...query, MaxQueryTime: Math.ceil(leftMs) * MILLISECOND });
  }
}

/** An index for `blockOn` that stands for these JSON values. */
export function hashIndex(content: unknown): number {
  // 48 bits are exact as a JSON number, and an index of 0 would not block.
  return hash("sha256", JSON.stringify(content), "buffer").readUIntBE(0, 6) + 1;
}

/** Waits only a short time for a region, and not at all for one that is known to be unreachable. */
export function briefly<Response>(isUnreachable: (region: string) => boolean, ask: Ask<Response>): Ask<Response> {
  return async (region, query, { signal, timeoutMs }) => {
    if (isUnreachable(region)) throw noPathToRegion();
    return await ask(region, query, { signal, timeoutMs: Math.min(timeoutMs, BRIEF_MS) });
  };
}

/** The metadata of a response of all regions. */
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

/** Resolves when a region's response has changed, can no longer be had, can be had again, or is new. */
function changed<Response extends WithMeta>(
  regions: RegionsAsked,
  { responses, missing }: Responses<Response>,
  query: QueryOptions,
  call: Call,
  ask: Ask<Response>,
): Promise<void> {
  return firstChange(regions.clock, responses, query, call, ask, (pause, held) => {
    // Only a response tells: a region's servers may be reachable while they have no log.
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

/** Resolves when one of the responses has changed or can no longer be had, or when one of `otherWaits` resolves. */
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
  const waits = responses.map(({ region, response }) =>
    ask(region, { ...query, MinQueryIndex: response.Meta?.Index ?? 0 }, held).then(() => undefined, pause),
  );
  waits.push(...otherWaits(pause, held));
  // Those that lose the race end by the signal.
  for (const wait of waits) wait.catch(() => undefined);
  try {
    await Promise.race(waits);
  } finally {
    done.abort();
  }
}
