// A role that at most one instance holds. Fast handovers can explain any samples, so this assumes that an instance
// keeps the role between its consecutive true answers. Another instance's claim in that time is an intrusion.
//
// 1. Two hold the role if each intrudes on the other, or if one intrudes in three rounds. If the history itself contradicts
//    the assumption, only many intrusions count.
// 2. An unanswered question is no denial: a streak goes on across it, unless other instances have had a term meanwhile.
// 3. A command has no way to deny the role but to fail, and a failure may have other causes. No violation rests on
//    what may be a denial, and no pass does either: the history is unchecked if it has any intrusion without those.
import { seconds } from "../availability.ts";
import type { Operation } from "../history.ts";
import { count, figure, firstOf, quote } from "../wording.ts";
import {
  type Anomaly,
  byStart,
  deadlineOf,
  type Guarantees,
  type Judgement,
  judge,
  least,
  witnessOf,
} from "./judgement.ts";

type Answer = Operation<{ readonly op: "read"; readonly instance: string }>;

/** Consecutive true answers of one instance. It holds the role from the end of the first to the start of the last. */
interface Streak {
  readonly instance: string;
  readonly answers: Answer[];
  readonly fromMs: number;
  toMs: number;
}

interface Overlap {
  readonly streaks: readonly Streak[];
  /** The intrusions that prove it, each wholly within the streak of the other instance. */
  readonly answers: readonly Answer[];
  readonly holders: readonly [string, string];
  readonly fromMs: number;
  readonly toMs: number;
}

/** Whether a streak goes on from one claim to the next, across the `silence` of questions that got neither answer. */
type Bridges = (silence: readonly Answer[], fromMs: number, toMs: number) => boolean;

/** So many claims in a row show that an instance held the role. */
const TERM_ANSWERS = 3;
/** The role is restless if it has changed hands this often, with fewer true answers than this for each time. */
const RESTLESS_HANDOVERS = 10;
const RESTLESS_ANSWERS = 10;
/** Even if two instances both claimed a restless role in half of all rounds, this many in a row would be one in a million. */
const LONG_OVERLAP_ANSWERS = 20;

export function checkExclusive(history: readonly Answer[], { isPrefix = false }: Guarantees = {}): Judgement {
  const instances = byInstance(history);
  const holders = instances.filter((answers) => answers.some(holds)).length;
  const claims = history.filter(holds).sort(byStart);
  const hasNoTerm: Bridges = (_, fromMs, toMs) => within(claims, fromMs, toMs).length < TERM_ANSWERS;
  // The histories of earlier releases have a command's denial as unknown.
  const recordsDenials = history.some((it) => !holds(it) && it.outcome !== "unknown");
  const isUnanswered: Bridges = (silence, ...span) =>
    recordsDenials && silence.every(({ outcome }) => outcome === "unknown") && hasNoTerm(silence, ...span);
  const streaks = allStreaks(instances, isUnanswered);
  const handovers = handoversOf(streaks);
  const isRestless = handovers >= RESTLESS_HANDOVERS && claims.length < handovers * RESTLESS_ANSWERS;
  // The rest of the history may yet show that the role is restless.
  const overlaps = overlapsOf(streaks, claims, isRestless || isPrefix);
  const doubts = allStreaks(instances, hasNoTerm).flatMap((it) => intrusionsOn(it, claims));
  const whyUnchecked = (): string | undefined => {
    const [first] = doubts.sort(byStart);
    if (holders === 0) return `no instance ever held the role (${figure(instances.length)} asked)`;
    if (first === undefined) return undefined;
    if (isRestless)
      return `the role changed hands ${figure(handovers)} times, too fast to tell ${count(doubts.length, "overlapping claim")} from handovers`;
    return `${count(doubts.length, "claim")} came between claims of another instance that had not denied the role, the first by ${quote(first.call.instance)} at ${seconds(first.start)}`;
  };
  return judge(
    explain(overlaps),
    `${count(instances.length, "instance")} asked, ${figure(holders)} held the role`,
    whyUnchecked(),
  );
}

/** How often the role went from one instance to another. A run without that has tested little. */
export function countHolderChanges(history: readonly Operation[]): number {
  return handoversOf(allStreaks(byInstance(history as readonly Answer[]), () => false));
}

function byInstance(history: readonly Answer[]): Answer[][] {
  const instances = new Map<string, Answer[]>();
  // At equal times, a true answer goes last, so that the order of the history does not matter.
  for (const answer of history.toSorted((a, b) => byStart(a, b) || Number(holds(a)) - Number(holds(b)))) {
    if (!instances.has(answer.call.instance)) instances.set(answer.call.instance, []);
    instances.get(answer.call.instance)?.push(answer);
  }
  return [...instances.values()];
}

function allStreaks(instances: readonly Answer[][], bridges: Bridges): Streak[] {
  return instances.flatMap((answers) => streaksOf(answers, bridges)).sort((a, b) => a.fromMs - b.fromMs);
}

function handoversOf(streaks: readonly Streak[]): number {
  return streaks.filter(({ instance }, n) => instance !== (streaks[n - 1]?.instance ?? instance)).length;
}

function holds({ outcome, result }: Answer): boolean {
  return outcome === "ok" && result === true;
}

function streaksOf(answers: readonly Answer[], bridges: Bridges): Streak[] {
  const streaks: Streak[] = [];
  let streak: Streak | undefined;
  let silence: Answer[] = [];
  let brokenUntilMs = -Infinity;
  for (const answer of answers) {
    const { call, outcome, start, end = start } = answer;
    if (!holds(answer)) {
      if (outcome === "ok") streak = undefined;
      else if (streak !== undefined) silence.push(answer);
      brokenUntilMs = Math.max(brokenUntilMs, end);
      continue;
    }
    if (streak !== undefined && silence.length > 0 && !bridges(silence, streak.toMs, start)) streak = undefined;
    silence = [];
    if (streak !== undefined) {
      streak.answers.push(answer);
      streak.toMs = start;
    } else if (end >= brokenUntilMs) {
      // An earlier question that is still open could be answered in the middle of the streak.
      streak = { instance: call.instance, answers: [answer], fromMs: end, toMs: start };
      streaks.push(streak);
    }
  }
  return streaks;
}

/** How many of the answers, which are ordered by their start, had begun by then. */
function countBegun(answers: readonly Answer[], ms: number): number {
  let [low, high] = [0, answers.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((answers[middle] as Answer).start > ms) high = middle;
    else low = middle + 1;
  }
  return low;
}

/** The bounds are excluded, since operations that touch may have overlapped. */
function within(answers: readonly Answer[], fromMs: number, toMs: number): Answer[] {
  return answers.slice(countBegun(answers, fromMs), countBegun(answers, toMs)).filter((it) => deadlineOf(it) < toMs);
}

function intrusionsOn({ instance, fromMs, toMs }: Streak, claims: readonly Answer[]): Answer[] {
  return within(claims, fromMs, toMs).filter(({ call }) => call.instance !== instance);
}

/** In the order of their starts. */
function overlapsOf(streaks: readonly Streak[], claims: readonly Answer[], isRestless: boolean): Overlap[] {
  const mutual = isRestless ? [] : [...mutualOverlaps(streaks)];
  if (mutual.length > 0) return mutual;
  return streaks.flatMap((streak) =>
    byInstance(intrusionsOn(streak, claims)).flatMap((all): Overlap | [] => {
      // One for each round of the holder, because the role may leave and return while one answer is slow.
      const intrusions = [...new Map(all.map((it) => [countBegun(streak.answers, deadlineOf(it)), it])).values()];
      if (intrusions.length < (isRestless ? LONG_OVERLAP_ANSWERS : TERM_ANSWERS)) return [];
      const [first, last] = [intrusions[0], intrusions.at(-1)] as [Answer, Answer];
      const [answers, holders] = [intrusions.slice(0, TERM_ANSWERS), [streak.instance, first.call.instance] as const];
      return { streaks: [streak], answers, holders, fromMs: first.start, toMs: deadlineOf(last) };
    }),
  );
}

function* mutualOverlaps(streaks: readonly Streak[]): Generator<Overlap> {
  let open: Streak[] = [];
  for (const later of streaks.filter(({ fromMs, toMs }) => fromMs < toMs)) {
    const { fromMs } = later;
    open = open.filter(({ toMs }) => toMs > fromMs);
    for (const earlier of open) {
      const toMs = Math.min(earlier.toMs, later.toMs);
      const answers = [earlier, later].flatMap((it) => within(it.answers, fromMs, toMs).slice(0, 1));
      const holders = [earlier.instance, later.instance] as const;
      if (answers.length === 2) yield { streaks: [earlier, later], answers, holders, fromMs, toMs };
    }
    open.push(later);
  }
}

function explain(overlaps: readonly Overlap[]): Anomaly[] {
  const [first] = overlaps;
  if (first === undefined) return [];
  const { fromMs, toMs } = first;
  const insideFromMs = Math.min(...first.answers.map(({ start }) => start));
  const insideUntilMs = Math.max(...first.answers.map(deadlineOf));
  const around = first.streaks.flatMap(({ answers }) => [
    least(answers, (it) => (deadlineOf(it) <= fromMs && deadlineOf(it) < insideFromMs ? -it.start : Infinity)),
    answers.find(({ start }) => start > insideUntilMs),
  ]);
  return [
    {
      kind: "two holders",
      text: `${first.holders.map(quote).join(" and ")} both held the role for ${seconds(toMs - fromMs)}${firstOf(overlaps.length, "overlap")}`,
      witness: witnessOf([...around, ...first.answers], ({ call }) => `${quote(call.instance)} held the role`),
    },
  ];
}
