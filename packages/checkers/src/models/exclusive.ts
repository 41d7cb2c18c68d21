// A role that at most one instance holds. Fast handovers can explain any samples, so this assumes that an instance
// keeps the role between its consecutive true answers. Two hold it if each also claims it within the time they share.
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

export function checkExclusive(history: readonly Answer[]): Judgement {
  const byInstance = new Map<string, Answer[]>();
  // At equal times, a true answer goes last, so that the order of the history does not matter.
  for (const answer of history.toSorted((a, b) => byStart(a, b) || Number(holds(a)) - Number(holds(b)))) {
    if (!byInstance.has(answer.call.instance)) byInstance.set(answer.call.instance, []);
    byInstance.get(answer.call.instance)?.push(answer);
  }
  const instances = [...byInstance.values()];
  const holders = instances.filter((answers) => answers.some(holds)).length;
  return judge(
    explain(instances.flatMap(streaksOf)),
    `${count(instances.length, "instance")} asked, ${figure(holders)} held the role`,
    holders === 0 ? `no instance ever held the role (${figure(instances.length)} asked)` : undefined,
  );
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
  return streaks.filter(({ fromMs, toMs }) => fromMs < toMs);
}

/** In the order of their starts. */
function* overlapsOf(streaks: readonly Streak[]): Generator<Overlap> {
  let open: Streak[] = [];
  for (const later of streaks.toSorted((a, b) => a.fromMs - b.fromMs)) {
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

function explain(streaks: readonly Streak[]): Anomaly[] {
  let first: Overlap | undefined;
  let overlaps = 0;
  for (const overlap of overlapsOf(streaks)) {
    first ??= overlap;
    overlaps++;
  }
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
      text: `${who} both held the role for ${seconds(toMs - fromMs)}${firstOf(overlaps, "overlap")}`,
      witness: witnessOf([...around, ...first.answers], ({ call }) => `${quote(call.instance)} held the role`),
    },
  ];
}
