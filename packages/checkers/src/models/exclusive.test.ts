import { runs, SEED } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import type { Operation } from "../history.ts";
import { seededRandom } from "../testing/histories.ts";
import { ended, ok, told } from "../testing/operations.ts";
import { countHolderChanges } from "./exclusive.ts";
import { checkModel } from "./models.ts";

type Answer = Operation<{ op: "read"; instance: string }>;

/** One round each 100 ms: `T` is true, `f` false, `?` no answer, and `x` a command that fails. */
function rounds(instance: string, answers: string): Answer[] {
  const call = { op: "read", instance } as const;
  return [...answers].map((it, n) =>
    "?x".includes(it)
      ? ended(it === "?" ? "unknown" : "failed", n * 100, n * 100 + 10, call)
      : ok(n * 100, n * 100 + 10, call, it === "T"),
  );
}

test("exclusive: a holder that returns counts as two changes, and a missed round as none", () => {
  expect(countHolderChanges([...rounds("a", "TT?TffTT"), ...rounds("b", "ffffTTff")])).toBe(2);
});

test("exclusive: two holders are named with the length of their first overlap", () => {
  const history = [...rounds("__proto__", "TTTTTTTTTT"), ...rounds("b", "ffTTTTfTTT"), ...rounds("c", "ff??")];
  const judgement = checkModel("exclusive", history);
  expect(judgement).toMatchObject({ status: "violated", observed: "3 instances asked, 2 held the role" });
  expect(told(judgement)).toEqual([
    'two holders: "__proto__" and "b" both held the role for 290ms (the first of 2 overlaps).',
    ...[200, 300, 400].flatMap((ms) => [`${ms} "__proto__" held the role`, `${ms} "b" held the role`]),
  ]);
});

test.each([
  ["a handover", "TTTfff", "fffTTT", "held"],
  ["two rounds in common", "TTTTff", "ffTTTT", "unchecked"],
  ["three rounds in common", "TTTTTf", "ffTTTT", "violated"],
  ["a handover within one round", "TTTfff", "ffTTTT", "held"],
  ["a holder that returns after no answers", "TTT???TTT", "???TTT???", "held"],
  ["a holder that misses a round", "TT?TT", "fffff", "held"],
  ["a missing answer in the middle", "TT?TT", "TTTTT", "unchecked"],
  ["one claim inside a streak", "ffTff", "TTTTT", "unchecked"],
  ["a timeout in every third round", "TT?TT?TT?", "TTTTTTTTT", "violated"],
  ["a second holder that wavers", "fTfTfTf", "TTTTTTT", "violated"],
  ["timeouts of both in turn", "TT?TT?TT?", "f?TT?TT?T", "violated"],
  ["the same, where a timeout may stand for a denial", "TT?TT?TT?", "?TT?TT?TT", "unchecked"],
  ["failures of both in turn", "TTxTTxTTx", "xTTxTTxTT", "unchecked"],
  ["timeouts of both at once", "T???T???T", "T???T???T", "unchecked"],
  ["no holder", "ff?", "???", "unchecked"],
])("exclusive: %s (%s, %s) is %s", (_, a, b, status) => {
  expect(checkModel("exclusive", [...rounds("a", a), ...rounds("b", b)]).status).toBe(status);
});

test("exclusive: if the role moves faster than it is polled, only a long overlap is a violation", () => {
  const random = seededRandom(1);
  const coinFlips = (): string => Array.from({ length: 5_000 }, () => (random() < 0.5 ? "T" : "f")).join("");
  const judged = (stuck: string) =>
    checkModel("exclusive", [...rounds("a", coinFlips() + stuck), ...rounds("b", coinFlips() + stuck)]);
  expect(judged("")).toMatchObject({ status: "unchecked", observed: expect.stringContaining("too fast to tell") });
  expect(judged("T".repeat(25)).status).toBe("violated");
});

test("exclusive: a second holder for 60 rounds is caught despite its timeouts", () => {
  expect(told(checkModel("exclusive", [...rounds("a", "T".repeat(60)), ...rounds("b", "TT?".repeat(20))]))).toEqual([
    'two holders: "a" and "b" both held the role for 5.71s.',
    '0 "a" held the role',
    ...[100, 300, 400].map((ms) => `${ms} "b" held the role`),
    '500 "a" held the role',
  ]);
});

test("exclusive: a role that left and returned during one slow response is not a violation", () => {
  const slow = ok(100, 450, { op: "read", instance: "a" }, true);
  const a = [...rounds("a", "TTTTTT").filter(({ start }) => start === 0 || start === 500), slow];
  expect(checkModel("exclusive", [...a, ...rounds("b", "ffTTTf")]).status).toBe("unchecked");
});

test("exclusive: a slow denial that may have interrupted a streak leaves the history unchecked", () => {
  const slow = ok(-10, 150, { op: "read", instance: "a" }, false);
  expect(checkModel("exclusive", [slow, ...rounds("a", "TTT"), ...rounds("b", "TTT")]).status).toBe("unchecked");
});

/** Every stretch in which an instance kept the role, with its claims. The answers of one instance do not overlap. */
function stretchesOf(history: readonly Answer[]) {
  const yes = history.filter(({ result }) => result === true);
  const recordsDenials = history.some(({ outcome, result }) => outcome === "failed" || result === false);
  return yes.flatMap((first) =>
    yes.flatMap((last) => {
      const { instance } = first.call;
      const own = history.filter(
        (it) => it.call.instance === instance && it.start >= first.start && it.start <= last.start,
      );
      const isBridged = ({ outcome, start }: Answer): boolean => {
        const from = own.findLast((it) => it.result === true && it.start < start)?.start ?? 0;
        const to = own.find((it) => it.result === true && it.start > start)?.start ?? 0;
        const between = yes.filter((it) => it.start > from && (it.end ?? 0) < to);
        return outcome === "unknown" && recordsDenials && between.length < 3;
      };
      if (last.call.instance !== instance || !own.every((it) => it.result === true || isBridged(it))) return [];
      const [from, to] = [first.end ?? 0, last.start];
      const inside = yes.filter(({ start, end = 0 }) => start > from && end < to);
      return {
        own: own.filter(({ result }) => result === true),
        inside,
        intrusions: inside.filter(({ call }) => call.instance !== instance),
      };
    }),
  );
}

function hasTwoHolders(history: readonly Answer[]): boolean {
  const stretches = stretchesOf(history);
  const intrudes = (a: (typeof stretches)[number], b: typeof a): boolean =>
    b.intrusions.some((it) => a.own.includes(it) && a.inside.includes(it));
  const roundsOf = ({ own, intrusions }: (typeof stretches)[number], instance: string): number => {
    const claims = intrusions.filter(({ call }) => call.instance === instance);
    return new Set(claims.map(({ end = 0 }) => own.filter(({ start }) => start <= end).length)).size;
  };
  return stretches.some(
    (a) =>
      ["a", "b", "c"].some((it) => roundsOf(a, it) >= 3) || stretches.some((b) => intrudes(a, b) && intrudes(b, a)),
  );
}

const hasIntrusion = (history: readonly Answer[]) => stretchesOf(history).some((it) => it.intrusions.length > 0);

test("exclusive: the verdict and the witness for any small history match brute force", () => {
  const random = seededRandom(SEED);
  const below = (n: number): number => Math.floor(random() * n);
  const histories = runs(3_000);
  let violated = 0;
  for (let run = 0; run < histories; run++) {
    const history = ["a", "b", "c"].flatMap((instance) => {
      const call = { op: "read", instance } as const;
      let end = below(4);
      return Array.from({ length: 2 + below(7) }, (): Answer => {
        const start = end + below(3);
        end = start + 1 + below(2);
        return below(12) === 0
          ? ended(below(2) ? "unknown" : "failed", start, end, call)
          : ok(start, end, call, below(8) > 0);
      });
    });
    const { status, anomalies } = checkModel("exclusive", history.toReversed());
    expect(status === "violated", `run ${run}`).toBe(hasTwoHolders(history));
    if (hasIntrusion(history)) expect(status, `run ${run}`).not.toBe("held");
    for (const { witness } of anomalies) {
      violated++;
      expect(witness.length).toBeLessThanOrEqual(6);
      expect(hasIntrusion(witness.map(({ operation }) => operation as Answer))).toBe(true);
    }
  }
  expect(Math.min(violated, histories - violated)).toBeGreaterThan(histories / 6);
});
