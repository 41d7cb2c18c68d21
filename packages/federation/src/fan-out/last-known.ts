// A read of all regions, in which this server's read replica stands in for a region that does not respond.
//
// 1. No region is left out silently: it responds, or is named as served by its replica, or is named as missing.
// 2. The index is a hash of the response, as the regions' own indexes may differ between a region and its read replica.
//    A query with any index but the current hash returns immediately.
//
// Other regions' instances are not written to the local log, which would make each of their changes a write in every
// region.
import { type Call, type Clock, SteppeError } from "@steppe/model";
import type { MissingRegion, QueryMeta, QueryOptions } from "@steppe/proto";
import {
  type Ask,
  blockOn,
  briefly,
  firstChange,
  hashIndex,
  metaOf,
  type RegionResponse,
  type Responses,
  type WithMeta,
} from "./ask-regions.ts";

export interface LastKnownRead<Response> {
  readonly region: string;
  /** All known regions, this one included, in the order of their names. */
  known(): readonly string[];
  /** Whether the region is known to be unreachable, in which case no request is sent to it. */
  isUnreachable(region: string): boolean;
  readonly clock: Clock;
  readonly ask: Ask<Response>;
  /** Reads from the region's read replica. Returns undefined if there is none, or the caller may not read it. */
  readonly askReplica: Ask<Response | undefined>;
  /** The part of a response that the caller sees, as a JSON value. The index is a hash of this content. */
  contentOf(response: Response): unknown;
}

interface Gathered<Response> extends Responses<Response> {
  /** The known regions and their reachability at the time of the read, serialized to detect changes. */
  readonly contact: string;
}

/** Reads from all regions, or else from their read replicas. Rejects if the local region does not respond. */
export async function askLastKnown<Response extends WithMeta>(
  read: LastKnownRead<Response>,
  query: QueryOptions,
  call: Call,
): Promise<{ readonly responses: readonly RegionResponse<Response>[]; readonly Meta: QueryMeta }> {
  const indexOf = ({ responses, missing }: Gathered<Response>) =>
    hashIndex([
      responses.map((it) => [it.region, isFromReplica(it), read.contentOf(it.response)]),
      missing.map(({ Region }) => Region),
    ]);
  const found = await blockOn(read.clock, query, {
    look: (asked) => gather(read, asked, call),
    indexOf,
    changed: (last, asked) => changed(read, last, asked, call),
  });
  return { responses: found.responses, Meta: { ...metaOf(found), Index: indexOf(found) } };
}

async function gather<Response>(
  read: LastKnownRead<Response>,
  query: QueryOptions,
  call: Call,
): Promise<Gathered<Response>> {
  const contact = contactOf(read);
  const outcomes = await Promise.all(read.known().map((region) => responseOf(read, region, query, call)));
  return {
    contact,
    responses: outcomes.filter((it) => "response" in it),
    missing: outcomes.filter((it) => "Reason" in it),
  };
}

async function responseOf<Response>(
  read: LastKnownRead<Response>,
  region: string,
  query: QueryOptions,
  call: Call,
): Promise<RegionResponse<Response> | MissingRegion> {
  if (region === read.region) return { region, response: await read.ask(region, query, call) };
  try {
    return { region, response: await briefly(read.isUnreachable, read.ask)(region, query, call) };
  } catch (error) {
    if (!(error instanceof SteppeError)) throw error;
    // Do not fall back to the read replica if the region denied access, or if the read must be linearizable.
    const mayUseReplica = error.code !== "permission-denied" && !query.Consistent;
    const response = mayUseReplica ? await read.askReplica(region, query, call) : undefined;
    return response === undefined ? { Region: region, Reason: error.message } : { region, response };
  }
}

/**
 * Resolves when a response changes, or when the set of regions or their reachability changes. Also resolves after a
 * second, so that the caller retries, if a region failed although it seems reachable.
 */
function changed<Response extends WithMeta>(
  read: LastKnownRead<Response>,
  { responses, missing, contact }: Gathered<Response>,
  query: QueryOptions,
  call: Call,
): Promise<void> {
  const replicated = responses.filter(isFromReplica).map(({ region }) => region);
  const absent = [...replicated, ...missing.map(({ Region }) => Region)];
  const askAgain: Ask<WithMeta> = async (region, asked, held) =>
    (await (replicated.includes(region) ? read.askReplica : read.ask)(region, asked, held)) ?? {};
  const contactChanges = async (pause: () => Promise<void>) => {
    do await pause();
    while (contactOf(read) === contact && absent.every((region) => read.isUnreachable(region)));
  };
  return firstChange(read.clock, responses, query, call, askAgain, (pause) => [contactChanges(pause)]);
}

function isFromReplica({ region, response }: RegionResponse<WithMeta>): boolean {
  return response.Meta?.Regions?.Copied.includes(region) ?? false;
}

function contactOf({ known, isUnreachable }: Pick<LastKnownRead<unknown>, "known" | "isUnreachable">): string {
  return JSON.stringify(known().map((region) => [region, isUnreachable(region)]));
}
