// Collects the parts of all known regions. A region that does not give its own is read from this server's copy of it.

import { type Call, SECOND, SteppeError } from "@steppe/model";
import type { JobPartsResponse, QueryMeta, QueryOptions } from "@steppe/proto";
import { type Ask, askRegions, briefly, metaOf, type RegionsAsked } from "../fan-out/ask-regions.ts";
import { isUnreachable } from "../remote-call.ts";
import type { RegionParts } from "./join.ts";

/** The copy of a reachable region stands in for its answer up to this age. */
const CURRENT_COPY_AGE = 30 * SECOND;

export interface PartSources {
  readonly regions: RegionsAsked;
  /** Such a region is not waited for. */
  isDark(region: string): boolean;
  readonly ask: Ask<JobPartsResponse>;
  /** Undefined without a copy that is as young as `MaxStale`, or that the caller may read. */
  readonly askCopy: Ask<JobPartsResponse | undefined>;
}

/** Blocks like a query of `region=*`. */
export async function gatherParts(
  { regions, isDark, ask, askCopy }: PartSources,
  query: QueryOptions,
  call: Call,
): Promise<{ readonly parts: RegionParts[]; readonly Meta: QueryMeta }> {
  const unreadable = new Set<string>();
  const askRegionOrCopy = briefly(isDark, async (region, asked, brief) => {
    try {
      return await ask(region, asked, brief);
    } catch (error) {
      if (isUnreachable(error) || !(error instanceof SteppeError)) throw error;
      unreadable.add(region);
      if (error.code !== "internal") throw error;
      // An older version lacks the method, but this one can run it on the region's log.
      const copied = await askCopy(region, { ...asked, MaxStale: CURRENT_COPY_AGE }, brief);
      if (copied !== undefined) return copied;
      throw new SteppeError(
        "no-path-to-region",
        "it may run an older version, and no up-to-date read replica of it is available",
      );
    }
  });
  const found = await askRegions(regions, query, call, (region, asked, held) => {
    unreadable.delete(region);
    return askRegionOrCopy(region, asked, held);
  });
  const answered = found.answers.map(({ region, answer }) => partsOf(region, "reachable", "", answer));
  const missing = found.missing.map(async ({ Region, Reason }) => {
    if (unreadable.has(Region)) return partsOf(Region, "unreadable", Reason, undefined);
    const copied = await askCopy(Region, { ...query, MinQueryIndex: 0 }, call);
    return partsOf(Region, "unreachable", Reason, copied);
  });
  return { parts: [...answered, ...(await Promise.all(missing))], Meta: metaOf(found) };
}

function partsOf(
  Region: string,
  Contact: RegionParts["Contact"],
  ContactDescription: string,
  answer: JobPartsResponse | undefined,
): RegionParts {
  const CopyAge = answer?.Meta?.Regions?.Copied.includes(Region) ? answer.Meta.LastContact : undefined;
  return { Region, Contact, ContactDescription, CopyAge, Draining: answer?.Draining ?? false, jobs: answer?.Parts };
}
