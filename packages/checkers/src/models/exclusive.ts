// A role that at most one instance holds. Fast handovers can explain any samples, so this assumes that an instance
// keeps the role between its consecutive true answers. Two hold it if each also claims it within the time they share.
// If the history itself contradicts that assumption, only a long overlap counts.
import { seconds } from "../availability.ts";
import type { Operation } from "../history.ts";
import { type Anomaly, byStart, deadlineOf, type Judgement, judge, least, witnessOf } from "./judgement.ts";
import { count, figure, firstOf, quote } from "./wording.ts";

type Answer = Operation<{ readonly op: "read"; readonly instance: string }>;

/** Consecutive true answers of one instance. It holds the role from the end of the first to the start of the last. */
interface Streak {
  readonly instance: string;
  readonly answers: Answer[];
  readonly fromMs: number;
  toMs: number;
  /** How many of the answers the sweep has passed. */
  passed: number;
}

interface Overlap {
  readonly streaks: readonly [Streak, Streak];
  /** One of each streak, wholly within the overlap. */
  readonly answers: readonly [Answer, Answer];
  readonly fromMs: number;
  readonly toMs: number;
}

/** The role is restless if it has changed hands this often, with fewer true answers than this for each time. */
const RESTLESS_HANDOVERS = 10;
const RESTLESS_ANSWERS = 10;
/** Even if two instances both claimed a restless role in half of all rounds, this many in a row would be one in a million. */
const LONG_OVERLAP_ANSWERS = 20;

export function checkExclusive(history: readonly Answer[]): Judgement {
  const instances = byInstance(history);
  const holders = instances.filter((answers) => answers.some(holds)).length;
  const streaks = allStreaks(instances);
  const handovers = handoversOf(streaks);
  const isRestless = handovers >= RESTLESS_HANDOVERS && history.filter(holds).length < handovers * RESTLESS_ANSWERS;
  const overlaps = [...overlapsOf(streaks.filter(({ fromMs, toMs }) => fromMs < toMs))];
  const doubt = `the role changed hands ${figure(handovers)} times, too fast to tell ${count(overlaps.length, "short overlap")} from handovers`;
  return judge(
    explain(isRestless ? overlaps.filter(isLong) : overlaps),
    `${count(instances.length, "instance")} asked, ${figure(holders)} held the role`,
    holders === 0
      ? `no instance ever held the role (${figure(instances.length)} asked)`
      : overlaps.length > 0
        ? doubt
        : undefined,
  );
}

/** How often the role went from one instance to another. A run without that has tested little. */
export function countHolderChanges(history: readonly Operation[]): number {
  return handoversOf(allStreaks(byInstance(history as readonly Answer[])));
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

function allStreaks(instances: readonly Answer[][]): Streak[] {
  return instances.flatMap(streaksOf).sort((a, b) => a.fromMs - b.fromMs);
}

function handoversOf(streaks: readonly Streak[]): number {
  return streaks.filter(({ instance }, n) => instance !== (streaks[n - 1]?.instance ?? instance)).length;
}

function holds({ outcome, result }: Answer): boolean {
  return outcome === "ok" && result === true;
}

function streaksOf(answers: readonly Answer[]): Streak[] {
  const streaks: Streak[] = [];
  let streak: Streak | undefined;
  let brokenUntilMs = -Infinity;
  for (const answer of answers) {
    const { call, start, end = start } = answer;
    if (!holds(answer)) {
      streak = undefined;
      brokenUntilMs = Math.max(brokenUntilMs, end);
    } else if (streak !== undefined) {
      streak.answers.push(answer);
      streak.toMs = start;
    } else if (end >= brokenUntilMs) {
      // An earlier question that is still open could be answered in the middle of the streak.
      streak = { instance: call.instance, answers: [answer], fromMs: end, toMs: start, passed: 0 };
      streaks.push(streak);
    }
  }
  return streaks;
}

/** Takes the streaks, and yields the overlaps, in the order of their starts. */
function* overlapsOf(streaks: readonly Streak[]): Generator<Overlap> {
  let open: Streak[] = [];
  for (const later of streaks) {
    const { fromMs } = later;
    open = open.filter(({ toMs }) => toMs > fromMs);
    for (const earlier of open) {
      const toMs = Math.min(earlier.toMs, later.toMs);
      const [a, b] = [answerWithin(earlier, fromMs, toMs), answerWithin(later, fromMs, toMs)];
      if (a !== undefined && b !== undefined) yield { streaks: [earlier, later], answers: [a, b], fromMs, toMs };
    }
    open.push(later);
  }
}

/** `fromMs` must not decrease between calls. The bounds are excluded, since operations that touch may have overlapped. */
function answerWithin(streak: Streak, fromMs: number, toMs: number): Answer | undefined {
  const { answers } = streak;
  while ((answers[streak.passed]?.start ?? Infinity) <= fromMs) streak.passed++;
  for (let n = streak.passed; (answers[n]?.start ?? Infinity) < toMs; n++) {
    if ((answers[n]?.end ?? Infinity) < toMs) return answers[n];
  }
  return undefined;
}

function isLong({ streaks, answers: firsts, toMs }: Overlap): boolean {
  return streaks.every(({ answers }, n) => {
    const last = answers[answers.indexOf(firsts[n] as Answer) + LONG_OVERLAP_ANSWERS];
    return last !== undefined && last.start <= toMs;
  });
}

function explain(overlaps: readonly Overlap[]): Anomaly[] {
  const [first] = overlaps;
  if (first === undefined) return [];
  const { fromMs, toMs } = first;
  const insideUntilMs = Math.max(...first.answers.map(deadlineOf));
  const around = first.streaks.flatMap(({ answers }) => [
    least(answers, (it) => (deadlineOf(it) <= fromMs ? -it.start : Infinity)),
    answers.find(({ start }) => start > insideUntilMs),
  ]);
  const who = first.streaks.map(({ instance }) => quote(instance)).join(" and ");
  return [
    {
      kind: "two holders",
      text: `${who} both held the role for ${seconds(toMs - fromMs)}${firstOf(overlaps.length, "overlap")}`,
      witness: witnessOf([...around, ...first.answers], ({ call }) => `${quote(call.instance)} held the role`),
    },
  ];
}
