// A read of all regions, in which this server's read replica stands in for a region that does not respond.
//
// 1. No region is left out silently: it responds, or is named as served by its replica, or is named as missing.
// 2. The index is a hash of the response, as the regions' own indexes may differ between a region and its read replica.
//    Any other index than today's returns at once.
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
  /** Such a region is not waited for. */
  isUnreachable(region: string): boolean;
  readonly clock: Clock;
  readonly ask: Ask<Response>;
  /** Undefined without a read replica that the caller may read. */
  readonly askReplica: Ask<Response | undefined>;
  /** What the caller sees of a response, as JSON values. */
  contentOf(response: Response): unknown;
}

interface Gathered<Response> extends Responses<Response> {
  /** The regions as they stood when they were asked. */
  readonly contact: string;
}

/** Rejects if this region itself does not respond. */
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
    // A read replica neither overrules a region's rejection nor gives a linearizable read.
    const mayUseReplica = error.code !== "permission-denied" && !query.Consistent;
    const response = mayUseReplica ? await read.askReplica(region, query, call) : undefined;
    return response === undefined ? { Region: region, Reason: error.message } : { region, response };
  }
}

/** Resolves when a response changes, when a region comes, goes or becomes unreachable, and soon if one failed although it seems reachable. */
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
