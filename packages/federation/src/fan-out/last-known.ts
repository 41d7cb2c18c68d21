// A read of all regions, in which this server's read replica answers for a region that does not.
//
// 1. No region is left out silently: it answers, or is named as copied, or is named as missing.
// 2. The index is a hash of the answer, as the regions' own indexes may differ between a region and its read replica.
//    Any other index than today's is answered at once.
import { hash } from "node:crypto";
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

export interface LastKnownRead<Answer> {
  readonly region: string;
  /** All known regions, this one included, in the order of their names. */
  known(): readonly string[];
  /** Such a region is not waited for. */
  isDark(region: string): boolean;
  readonly clock: Clock;
  readonly ask: Ask<Answer>;
  /** Undefined without a read replica that the caller may read. */
  readonly askCopy: Ask<Answer | undefined>;
  /** What the caller sees of an answer, as JSON values. */
  contentOf(answer: Answer): unknown;
}

interface Gathered<Answer> extends Answers<Answer> {
  /** The regions as they stood when they were asked. */
  readonly contact: string;
}

/** Rejects if this region itself does not answer. */
export async function askLastKnown<Answer extends Answered>(
  read: LastKnownRead<Answer>,
  query: QueryOptions,
  call: Call,
): Promise<{ readonly answers: readonly RegionAnswer<Answer>[]; readonly Meta: QueryMeta }> {
  const indexOf = ({ answers, missing }: Gathered<Answer>) => {
    const parts = answers.map((it) => [it.region, isCopied(it), read.contentOf(it.answer)]);
    const digest = hash("sha256", JSON.stringify([parts, missing.map(({ Region }) => Region)]), "buffer");
    // 48 bits are exact as a JSON number, and an index of 0 would not block.
    return digest.readUIntBE(0, 6) + 1;
  };
  const found = await blockOn(read.clock, query, {
    look: (asked) => gather(read, asked, call),
    indexOf,
    changed: (last, asked) => changed(read, last, asked, call),
  });
  return { answers: found.answers, Meta: { ...metaOf(found), Index: indexOf(found) } };
}

async function gather<Answer>(read: LastKnownRead<Answer>, query: QueryOptions, call: Call): Promise<Gathered<Answer>> {
  const contact = contactOf(read);
  const parts = await Promise.all(read.known().map((region) => partOf(read, region, query, call)));
  return { contact, answers: parts.filter((it) => "answer" in it), missing: parts.filter((it) => "Reason" in it) };
}

async function partOf<Answer>(
  read: LastKnownRead<Answer>,
  region: string,
  query: QueryOptions,
  call: Call,
): Promise<RegionAnswer<Answer> | MissingRegion> {
  if (region === read.region) return { region, answer: await read.ask(region, query, call) };
  try {
    return { region, answer: await briefly(read.isDark, read.ask)(region, query, call) };
  } catch (error) {
    if (!(error instanceof SteppeError)) throw error;
    // A read replica neither overrules a region's refusal nor gives a linearizable read.
    const mayCopy = error.code !== "permission-denied" && !query.Consistent;
    const answer = mayCopy ? await read.askCopy(region, query, call) : undefined;
    return answer === undefined ? { Region: region, Reason: error.message } : { region, answer };
  }
}

/** Resolves when a part changes, when a region comes, goes or turns dark, and soon if one failed without being dark. */
function changed<Answer extends Answered>(
  read: LastKnownRead<Answer>,
  { answers, missing, contact }: Gathered<Answer>,
  query: QueryOptions,
  call: Call,
): Promise<void> {
  const copied = answers.filter(isCopied).map(({ region }) => region);
  const silent = [...copied, ...missing.map(({ Region }) => Region)];
  const askAgain: Ask<Answered> = async (region, asked, held) =>
    (await (copied.includes(region) ? read.askCopy : read.ask)(region, asked, held)) ?? {};
  const contactChanges = async (pause: () => Promise<void>) => {
    do await pause();
    while (contactOf(read) === contact && silent.every((region) => read.isDark(region)));
  };
  return firstChange(read.clock, answers, query, call, askAgain, (pause) => [contactChanges(pause)]);
}

function isCopied({ region, answer }: RegionAnswer<Answered>): boolean {
  return answer.Meta?.Regions?.Copied.includes(region) ?? false;
}

function contactOf({ known, isDark }: Pick<LastKnownRead<unknown>, "known" | "isDark">): string {
  return JSON.stringify(known().map((region) => [region, isDark(region)]));
}
