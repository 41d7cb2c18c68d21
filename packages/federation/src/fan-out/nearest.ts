// Reads from the nearest region that has results: this region first, then the others by round-trip time.
//
// 1. While this region has results, no other region is queried.
// 2. The index encodes the chosen region and that region's index. A query with any other index returns immediately.
import { type Call, type Clock, SteppeError } from "@steppe/model";
import type { MissingRegion, QueryMeta, QueryOptions } from "@steppe/proto";
import {
  type Ask,
  blockOn,
  briefly,
  firstChange,
  metaOf,
  type RegionResponse,
  type Responses,
  type WithMeta,
} from "./ask-regions.ts";

/** A response's index is the chosen region's index times this constant, plus that region's position in `known()`. */
const REGIONS_MAX = 1_000;

export interface NearestRead<Response> {
  readonly region: string;
  /** All known regions, this one included, in the order of their names. */
  known(): readonly string[];
  nearestFirst(regions: readonly string[]): readonly string[];
  /** Whether the region is known to be unreachable, in which case no request is sent to it. */
  isUnreachable(region: string): boolean;
  readonly clock: Clock;
  readonly ask: Ask<Response>;
  hasAny(response: Response): boolean;
}

/**
 * `responses` and `missing` cover the regions up to `chosen`, the nearest region with results. If none has results,
 * they cover all regions, and `chosen` is the local region.
 */
interface Search<Response> extends Responses<Response> {
  readonly chosen: RegionResponse<Response>;
  /** The other reachable regions, nearest first, joined into a string to detect changes. */
  readonly candidates: string;
}

export async function askNearest<Response extends WithMeta>(
  read: NearestRead<Response>,
  query: QueryOptions,
  call: Call,
): Promise<RegionResponse<Response> & { readonly Meta: QueryMeta }> {
  const indexOf = ({ chosen: { region, response } }: Search<Response>) =>
    (response.Meta?.Index ?? 0) * REGIONS_MAX + read.known().indexOf(region);
  const found = await blockOn(read.clock, query, {
    look: (asked) => search(read, asked, call),
    indexOf,
    changed: (last, asked) =>
      firstChange(read.clock, last.responses, asked, call, read.ask, (pause) =>
        last.chosen.region === read.region && read.hasAny(last.chosen.response)
          ? []
          : [othersChange(read, last, pause)],
      ),
  });
  return { ...found.chosen, Meta: { ...metaOf(found), Index: indexOf(found) } };
}

async function search<Response>(
  read: NearestRead<Response>,
  query: QueryOptions,
  call: Call,
): Promise<Search<Response>> {
  const own = { region: read.region, response: await read.ask(read.region, query, call) };
  const found = { responses: [own], missing: [] as MissingRegion[], chosen: own, candidates: "" };
  if (read.hasAny(own.response)) return found;

  found.candidates = candidatesOf(read);
  const ask = briefly(read.isUnreachable, read.ask);
  // Query the regions in parallel, so that the timeouts of unreachable regions do not add up.
  const asked = othersOf(read).map((region) => ({ region, settled: Promise.allSettled([ask(region, query, call)]) }));
  for (const { region, settled } of asked) {
    const [result] = await settled;
    if (result.status === "rejected") {
      if (!(result.reason instanceof SteppeError)) throw result.reason;
      found.missing.push({ Region: region, Reason: result.reason.message });
      continue;
    }
    found.responses.push({ region, response: result.value });
    if (read.hasAny(result.value)) return { ...found, chosen: { region, response: result.value } };
  }
  return found;
}

/**
 * Resolves when the reachable regions or their order by distance change. Also resolves after one pause, to retry, if a
 * region failed although it seems reachable.
 */
async function othersChange<Response>(
  read: NearestRead<Response>,
  { candidates, missing }: Search<Response>,
  pause: () => Promise<void>,
): Promise<void> {
  do await pause();
  while (candidatesOf(read) === candidates && missing.every(({ Region }) => read.isUnreachable(Region)));
}

function othersOf<Response>({ region, known, nearestFirst }: NearestRead<Response>): readonly string[] {
  return nearestFirst(known().filter((name) => name !== region));
}

function candidatesOf<Response>(read: NearestRead<Response>): string {
  return othersOf(read)
    .filter((name) => !read.isUnreachable(name))
    .join();
}
