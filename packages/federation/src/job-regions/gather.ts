// Collects every known region's status of its multiregion jobs.
//
// 1. Only a region's own response counts as observed. Whatever the error, a read replica only says what was last known.
// 2. The index is a hash of how each region responded, and of its own index. Any other index returns at once.

import { type Call, type Clock, SteppeError } from "@steppe/model";
import type { JobPartsResponse, QueryMeta, QueryOptions } from "@steppe/proto";
import { type Ask, blockOn, briefly, firstChange, hashIndex, metaOf } from "../fan-out/ask-regions.ts";
import { isUnreachable } from "../remote-call.ts";
import type { RegionJobs } from "./join.ts";

export interface StatusSources {
  /** All known regions, this one included, in the order of their names. */
  known(): readonly string[];
  /** Such a region is not waited for. */
  isUnreachable(region: string): boolean;
  readonly clock: Clock;
  readonly ask: Ask<JobPartsResponse>;
  /** Undefined without a read replica that the caller may read. */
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
    const response = await briefly(sources.isUnreachable, sources.ask)(region, query, call);
    return { region, Contact: "reachable", response };
  } catch (error) {
    if (!(error instanceof SteppeError)) throw error;
    return { region, Contact: isUnreachable(error) ? "unreachable" : "unreadable", error };
  }
}

/** Resolves when a response changes, when a region fails in another way than before or no longer, or one comes or goes. */
function changed(sources: StatusSources, last: readonly Outcome[], query: QueryOptions, call: Call): Promise<void> {
  const responses = last.filter((it) => "response" in it);
  const failures = last.filter((it) => "error" in it);
  const regions = last.map(({ region }) => region).join();
  return firstChange(
    sources.clock,
    responses,
    query,
    call,
    briefly(sources.isUnreachable, sources.ask),
    (pause, held) => {
      const contactChanges = async ({ region, Contact }: Outcome) => {
        do await pause();
        while ((await askOne(sources, region, { ...query, MinQueryIndex: 0 }, held)).Contact === Contact);
      };
      const regionsChange = async () => {
        do await pause();
        while (sources.known().join() === regions && !responses.some(({ region }) => sources.isUnreachable(region)));
      };
      return [...failures.map(contactChanges), regionsChange()];
    },
  );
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
    return { Region, Contact, ContactDescription: "", Draining, jobs };
  }
  const { code, message } = outcome.error;
  // A read replica does not overrule a region that rejects the caller.
  const lastKnown = code === "permission-denied" ? undefined : await askReplica(Region, query, call);
  return {
    Region,
    Contact,
    ContactDescription: code === "internal" ? `it failed to respond, or runs an older version: ${message}` : message,
    CopyAge: lastKnown?.Meta?.LastContact,
    Draining: lastKnown?.Draining ?? false,
    jobs: lastKnown?.Parts,
  };
}
