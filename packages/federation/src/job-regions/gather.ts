// Collects every known region's status of its multiregion jobs.
//
// 1. Only a region's own response counts as current. The local read replica of a region gives only the last known
//    state.
// 2. The blocking-query index is a hash of each region's own index or, if the region gave no response, of its `Contact`
//    status (unreachable or unreadable). A query with any other index returns immediately.
// 3. A region that is known to be unreachable is not waited for. No read replica stands in for a region that rejects
//    the token.

import { type Call, type Clock, SteppeError } from "@steppe/model";
import type { JobPartsResponse, QueryMeta, QueryOptions } from "@steppe/proto";
import { type Ask, blockOn, briefly, firstChange, hashIndex, metaOf } from "../fan-out/ask-regions.ts";
import { isUnreachable } from "../remote-call.ts";
import type { RegionJobs } from "./join.ts";

export interface StatusSources {
  /** All known regions, this one included, in the order of their names. */
  known(): readonly string[];
  /** Whether the region is known to be unreachable, in which case no request is sent to it. */
  isUnreachable(region: string): boolean;
  readonly clock: Clock;
  readonly ask: Ask<JobPartsResponse>;
  /** Reads from the region's read replica. Returns undefined if there is none, or the caller may not read it. */
  readonly askReplica: Ask<JobPartsResponse | undefined>;
}

type Outcome = { readonly region: string } & (
  | { readonly Contact: "reachable"; readonly response: JobPartsResponse }
  | { readonly Contact: "unreachable" | "unreadable"; readonly error: SteppeError }
);

/** Rejects if no region responds. */
export async function gatherStatuses(
  sources: StatusSources,
  query: QueryOptions,
  call: Call,
): Promise<{ readonly regions: RegionJobs[]; readonly Meta: QueryMeta }> {
  const outcomes = await blockOn<Outcome[]>(sources.clock, query, {
    look: (asked) => askAll(sources, asked, call),
    indexOf,
    changed: (last, asked) => changed(sources, last, asked, call),
  });
  const responses = outcomes.filter((it) => "response" in it);
  const missing = outcomes.flatMap((it) => ("error" in it ? { Region: it.region, Reason: it.error.message } : []));
  return {
    regions: await Promise.all(outcomes.map((it) => regionJobsOf(sources, it, { ...query, MinQueryIndex: 0 }, call))),
    Meta: { ...metaOf({ responses, missing }), Index: indexOf(outcomes) },
  };
}

function indexOf(outcomes: readonly Outcome[]): number {
  return hashIndex(outcomes.map((it) => [it.region, "response" in it ? it.response.Meta?.Index : it.Contact]));
}

async function askAll(sources: StatusSources, query: QueryOptions, call: Call): Promise<Outcome[]> {
  const outcomes = await Promise.all(sources.known().map((region) => askOne(sources, region, query, call)));
  if (outcomes.every((it) => "error" in it)) throw outcomes[0]?.error;
  return outcomes;
}

async function askOne(sources: StatusSources, region: string, query: QueryOptions, call: Call): Promise<Outcome> {
  try {
    const response = await askerOf(sources)(region, query, call);
    return { region, Contact: "reachable", response };
  } catch (error) {
    if (!(error instanceof SteppeError)) throw error;
    return { region, Contact: isUnreachable(error) ? "unreachable" : "unreadable", error };
  }
}

function askerOf({ isUnreachable, ask }: StatusSources): Ask<JobPartsResponse> {
  return briefly(isUnreachable, ask);
}

/** Resolves when a region's response or reachability (`Contact`) changes, or when a region joins or leaves. */
function changed(sources: StatusSources, last: readonly Outcome[], query: QueryOptions, call: Call): Promise<void> {
  const responses = last.filter((it) => "response" in it);
  const failures = last.filter((it) => "error" in it);
  const regions = last.map(({ region }) => region).join();
  return firstChange(sources.clock, responses, query, call, askerOf(sources), (pause, held) => {
    const contactChanges = async ({ region, Contact }: Outcome) => {
      do await pause();
      while ((await askOne(sources, region, { ...query, MinQueryIndex: 0 }, held)).Contact === Contact);
    };
    const regionsChange = async () => {
      do await pause();
      while (sources.known().join() === regions && !responses.some(({ region }) => sources.isUnreachable(region)));
    };
    return [...failures.map(contactChanges), regionsChange()];
  });
}

async function regionJobsOf(
  { askReplica }: StatusSources,
  outcome: Outcome,
  query: QueryOptions,
  call: Call,
): Promise<RegionJobs> {
  const { region: Region, Contact } = outcome;
  if ("response" in outcome) {
    const { Draining, Parts: jobs } = outcome.response;
    return { Region, Contact, ContactDescription: "", CopyAge: undefined, Draining, jobs };
  }
  const { code, message } = outcome.error;
  // Do not fall back to the read replica if the region denied access.
  const lastKnown = code === "permission-denied" ? undefined : await askReplica(Region, query, call);
  return {
    Region,
    Contact,
    ContactDescription: code === "internal" ? `it failed to respond: ${message}` : message,
    CopyAge: lastKnown?.Meta?.LastContact,
    Draining: lastKnown?.Draining ?? false,
    jobs: lastKnown?.Parts,
  };
}
