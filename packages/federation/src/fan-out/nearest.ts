// A read that the nearest region with something to show answers: this one, or else the others by round-trip time.
//
// 1. While this region has something, no other is asked.
// 2. The index stands for the answering region and its own index. Any other index than today's is answered at once.
import { type Call, type Clock, SteppeError } from "@steppe/model";
import type { MissingRegion, QueryMeta, QueryOptions } from "@steppe/proto";
import {
  type Answered,
  type Answers,
  type Ask,
  blockOn,
  briefly,
  firstChange,
  metaOf,
  type RegionAnswer,
} from "./ask-regions.ts";

/** The last three digits of an index number the region. */
const REGIONS_MAX = 1_000;

export interface NearestRead<Answer> {
  readonly region: string;
  /** All known regions, this one included, in the order of their names. */
  known(): readonly string[];
  nearestFirst(regions: readonly string[]): readonly string[];
  /** Such a region is not waited for. */
  isDark(region: string): boolean;
  readonly clock: Clock;
  readonly ask: Ask<Answer>;
  hasAny(answer: Answer): boolean;
}

/** `answers` and `missing` are of the regions up to the chosen one. If none has anything, this one is chosen. */
interface Search<Answer> extends Answers<Answer> {
  readonly chosen: RegionAnswer<Answer>;
  /** The other regions that were worth asking, in their order. */
  readonly candidates: string;
}

export async function askNearest<Answer extends Answered>(
  read: NearestRead<Answer>,
  query: QueryOptions,
  call: Call,
): Promise<RegionAnswer<Answer> & { readonly Meta: QueryMeta }> {
  const indexOf = ({ chosen: { region, answer } }: Search<Answer>) =>
    (answer.Meta?.Index ?? 0) * REGIONS_MAX + read.known().indexOf(region);
  const found = await blockOn(read.clock, query, {
    look: (asked) => search(read, asked, call),
    indexOf,
    changed: (last, asked) =>
      firstChange(read.clock, last.answers, asked, call, read.ask, (pause) =>
        last.chosen.region === read.region && read.hasAny(last.chosen.answer) ? [] : [othersChange(read, last, pause)],
      ),
  });
  return { ...found.chosen, Meta: { ...metaOf(found), Index: indexOf(found) } };
}

async function search<Answer>(read: NearestRead<Answer>, query: QueryOptions, call: Call): Promise<Search<Answer>> {
  const own = { region: read.region, answer: await read.ask(read.region, query, call) };
  const found = { answers: [own], missing: [] as MissingRegion[], chosen: own, candidates: "" };
  if (read.hasAny(own.answer)) return found;

  found.candidates = candidatesOf(read);
  const ask = briefly(read.isDark, read.ask);
  // All at once, so that the waits for silent regions do not add up.
  const asked = othersOf(read).map((region) => ({ region, settled: Promise.allSettled([ask(region, query, call)]) }));
  for (const { region, settled } of asked) {
    const [result] = await settled;
    if (result.status === "rejected") {
      if (!(result.reason instanceof SteppeError)) throw result.reason;
      found.missing.push({ Region: region, Reason: result.reason.message });
      continue;
    }
    found.answers.push({ region, answer: result.value });
    if (read.hasAny(result.value)) return { ...found, chosen: { region, answer: result.value } };
  }
  return found;
}

/** Resolves when a region goes dark, returns or changes places, and soon if one failed without being dark. */
async function othersChange<Answer>(
  read: NearestRead<Answer>,
  { candidates, missing }: Search<Answer>,
  pause: () => Promise<void>,
): Promise<void> {
  do await pause();
  while (candidatesOf(read) === candidates && missing.every(({ Region }) => read.isDark(Region)));
}

function othersOf<Answer>({ region, known, nearestFirst }: NearestRead<Answer>): readonly string[] {
  return nearestFirst(known().filter((name) => name !== region));
}

function candidatesOf<Answer>(read: NearestRead<Answer>): string {
  return othersOf(read)
    .filter((name) => !read.isDark(name))
    .join();
}
