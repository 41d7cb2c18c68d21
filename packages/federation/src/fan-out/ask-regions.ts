// A read that is asked of all regions (Region "*"). Each region answers for itself, with its own access control.
//
// 1. No region is left out silently: one that does not answer, or refuses the caller, is named with its reason.
// 2. The index told is the sum of the regions' own. None of these goes back, so while the same regions answer, it grows
//    exactly when something changed. Any other index than today's is answered at once: also when a region came or went.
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

export interface RegionAnswer<Answer> {
  readonly region: string;
  readonly answer: Answer;
}

export interface Answers<Answer> {
  /** In the order of the regions' names; at least one. */
  readonly answers: readonly RegionAnswer<Answer>[];
  readonly missing: readonly MissingRegion[];
}

export interface Answered {
  readonly Meta?: QueryMeta | undefined;
}

/** `query` is for that region alone. */
export type Ask<Answer> = (region: string, query: QueryOptions, call: Call) => Promise<Answer>;

/** As of a blocking query of one region. */
const WAIT_DEFAULT_MS = (5 * MINUTE) / MILLISECOND;
/** How soon the return of a region ends the wait, and how soon one that failed meanwhile is asked again. */
const LOOK_MS = 1_000;
/** The longest that a region which has just gone dark delays an answer that can do without it. */
const BRIEF_MS = 2_000;

/** What a region says that another one may still answer: anything else is wrong with the request itself. */
const ABSENT = new Set(["no-path-to-region", "no-leader", "no-quorum", "timeout", "permission-denied"]);

/** Answers at once, or with MinQueryIndex as soon as the state of all regions is another one than that stands for. */
export function askRegions<Answer extends Answered>(
  regions: RegionsAsked,
  query: QueryOptions,
  call: Call,
  ask: Ask<Answer>,
): Promise<Answers<Answer>> {
  return blockOn<Answers<Answer>>(regions.clock, query, {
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

/** Waits only a short time for a region, and not at all for one that is dark. */
export function briefly<Answer>(isDark: (region: string) => boolean, ask: Ask<Answer>): Ask<Answer> {
  return async (region, query, { signal, timeoutMs }) => {
    if (isDark(region)) throw noPathToRegion();
    return await ask(region, query, { signal, timeoutMs: Math.min(timeoutMs, BRIEF_MS) });
  };
}

/** What is told beside an answer of all regions. */
export function metaOf(found: Answers<Answered>, ofRows: readonly string[] = [], next = ""): QueryMeta {
  const metas = found.answers.flatMap(({ answer }) => answer.Meta ?? []);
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

function indexOf({ answers }: Answers<Answered>): number {
  return answers.reduce((sum, { answer }) => sum + (answer.Meta?.Index ?? 0), 0);
}

async function askOnce<Answer>(
  { known }: RegionsAsked,
  query: QueryOptions,
  call: Call,
  ask: Ask<Answer>,
): Promise<Answers<Answer>> {
  const names = known();
  const asked = await Promise.allSettled(names.map(async (region) => await ask(region, query, call)));
  const answers: RegionAnswer<Answer>[] = [];
  const missing: MissingRegion[] = [];
  let refusal: unknown;
  for (const [i, result] of asked.entries()) {
    const region = names[i] as string;
    if (result.status === "fulfilled") answers.push({ region, answer: result.value });
    else {
      const { reason } = result;
      if (!(reason instanceof SteppeError) || !ABSENT.has(reason.code)) throw reason;
      missing.push({ Region: region, Reason: reason.message });
      refusal ??= reason;
    }
  }
  if (answers.length === 0) throw refusal;
  return { answers, missing };
}

/** Resolves when a region's part of the answer has changed, can no longer be had, can be had again, or is new. */
function changed<Answer extends Answered>(
  regions: RegionsAsked,
  { answers, missing }: Answers<Answer>,
  query: QueryOptions,
  call: Call,
  ask: Ask<Answer>,
): Promise<void> {
  return firstChange(regions.clock, answers, query, call, ask, (pause, held) => {
    // Only an answer tells: a region's servers may be reachable while they have no log.
    const answersAgain = async (region: string) =>
      regions.reachable().includes(region) &&
      (await ask(region, { ...query, MinQueryIndex: 0 }, held).then(
        () => true,
        () => false,
      ));
    const back = async ({ Region }: MissingRegion) => {
      do await pause();
      while (!(await answersAgain(Region)));
    };
    const joined = async () => {
      const asked = [...answers.map(({ region }) => region), ...missing.map(({ Region }) => Region)];
      do await pause();
      while (regions.known().every((region) => asked.includes(region)));
    };
    return [...missing.map(back), joined()];
  });
}

/** Resolves when one of the answers has changed or can no longer be had, or when one of `otherWaits` resolves. */
export async function firstChange<Answer extends Answered>(
  clock: Clock,
  answers: readonly RegionAnswer<Answer>[],
  query: QueryOptions,
  call: Call,
  ask: Ask<Answer>,
  otherWaits: (pause: () => Promise<void>, held: Call) => Promise<void>[],
): Promise<void> {
  const done = new AbortController();
  const held: Call = { signal: AbortSignal.any([call.signal, done.signal]), timeoutMs: call.timeoutMs };
  const pause = () => clock.after(LOOK_MS, held.signal);
  const waits = answers.map(({ region, answer }) =>
    ask(region, { ...query, MinQueryIndex: answer.Meta?.Index ?? 0 }, held).then(() => undefined, pause),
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
