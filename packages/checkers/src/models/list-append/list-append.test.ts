import { expect, test } from "vitest";
import { ok, told } from "../../testing/operations.ts";
import { ISOLATIONS, type Isolation } from "../judgement.ts";
import { checkModel, operationProblem } from "../models.ts";

/** `x+1` appends, and `x=1,2` reads. A transaction overlaps with all others, unless it begins with `@START`. */
function historyOf(...lines: string[]) {
  return lines.map((line) => {
    const words = line.split(" ");
    const parts = words.flatMap((it) =>
      /^\w[+=]/.test(it) ? [[it[0], it[1], it.slice(2).split(",").filter(Boolean).map(Number)] as const] : [],
    );
    const steps = parts.map(([key, sign, values]) => (sign === "+" ? ["append", key, values[0]] : ["read", key]));
    const start = Number(/^@(\d+)/.exec(line)?.[1] ?? 0);
    return {
      client: "c",
      key: "k",
      call: { op: "transaction", steps, ...(words.includes("final") && { final: true }) },
      start,
      end: start + 1,
      outcome: (["failed", "unknown"] as const).find((it) => words.includes(it)) ?? ("ok" as const),
      result: parts.flatMap(([, sign, values]) => (sign === "=" ? [values] : [])),
    };
  });
}

const check = (isolation: Isolation, ...lines: string[]) =>
  checkModel("list-append", historyOf(...lines), { isolation });

test.for([
  ["G0", "read-committed", ["x+1 y+1", "x+2 y+2", "x=1,2 y=2,1"]],
  ["G1a", "read-committed", ["x+1 failed", "x=1", "y+1"]],
  ["G1b", "read-committed", ["x+1 x+2", "x=1"]],
  ["G1c", "read-committed", ["x+1 y=1", "y+1 x=1"]],
  ["incompatible order", "read-committed", ["x+1", "x+2", "x=1", "x=2"]],
  ["never written", "read-committed", ["x+1", "x=1,7"]],
  ["doubled", "read-committed", ["x+1", "x=1,1"]],
  ["internal", "read-committed", ["x=1 x+1"]],
  ["lost", "read-committed", ["x+1", "@2 x+2", "@4 x=1 final"]],
  ["vanished", "read-committed", ["x+1", "x+2 unknown", "@2 x=1,2", "@4 x=1 final"]],
  ["diverged", "read-committed", ["x+1", "x+2 unknown", "@4 x=1 final", "@4 x=1,2 final"]],
  ["partial commit", "read-committed", ["x+1", "x+2 y+1 unknown", "@4 x=1,2 y= final"]],
  ["partial commit", "read-committed", ["x+1", "x+2 y+1 unknown", "@4 x=1,2 final", "@6 y= final"]],
  ["partial commit", "read-committed", ["x+1", "x+2 y+1 unknown", "@2 x=1,2", "@4 y= final"]],
  ["G-single", "snapshot", ["x+1 y+1", "x= y=1"]],
  ["lost update", "snapshot", ["x+1", "x=1 x+2", "x=1 x+3"]],
  ["G-nonadjacent", "snapshot", ["x+1", "y+1", "x=1 y=", "x= y=1"]],
  ["G2", "serializable", ["x= y+1", "y= x+1", "x=1 y=1"]],
  ["G-single-realtime", "strict-serializable", ["x+1", "@2 x=", "@4 x=1"]],
] as const)("list-append: %s is a violation from %s on", ([kind, weakest, lines]) => {
  for (const [n, isolation] of ISOLATIONS.entries()) {
    const kinds = check(isolation, ...lines).anomalies.map((it) => it.kind);
    expect(kinds[0], isolation).toBe(n >= ISOLATIONS.indexOf(weakest) ? kind : undefined);
  }
});

test("list-append: the shortest cycle is reported, with a sentence for each dependency", () => {
  // The first three are a cycle too, which the last two shorten.
  const judgement = check("serializable", "a= b+1", "b= c+1", "c= a+1 d= e+1", "e= d+1", "a=1 b=1 c=1 d=1 e=1");
  expect(told(judgement)).toEqual([
    "G2: G2 (anti-dependency cycle): Each of 2 transactions must precede the next, and the last the first.",
    '0 T1: read "c" → []; append 1 to "a"; read "d" → []; append 1 to "e" (committed)',
    '0 T2: read "e" → []; append 1 to "d" (committed)',
  ]);
  expect(judgement.anomalies[0]?.cycle).toEqual([
    { from: "T1", to: "T2", type: "rw", text: 'T1 read "d" without 1, which T2 appended' },
    { from: "T2", to: "T1", type: "rw", text: 'T2 read "e" without 1, which T1 appended' },
  ]);
});

test("list-append: the witness of a partial commit shows the part that was read", () => {
  expect(told(check("read-committed", "x+1 y+2 unknown", "@2 x=1 y= final"))).toEqual([
    `partial commit: Partial commit: T2 read an append of T1 in "x", but T1's append of 2 to "y" is missing from the final read T2.`,
    '0 T1: append 1 to "x"; append 2 to "y" (unknown outcome)',
    '2 T2: read "x" → [1]; read "y" → [] (final, committed)',
  ]);
});

test("list-append: a permanently missing append causes no false cycle", () => {
  const { anomalies } = check("strict-serializable", "x+1 y+1 unknown", "@2 x+2 y+2", "@4 x=1,2 y=2 final");
  expect(anomalies.map(({ kind }) => kind)).toEqual(["partial commit"]);
});

test("list-append: each type of dependency has its sentence", () => {
  const { anomalies } = check("strict-serializable", "@4 x+1", "@4 x+2 y+1", "y=1", "@6 x=1,2");
  expect(anomalies[0]?.cycle?.map(({ type, text }) => `${type}: ${text}`)).toEqual([
    "rt: T1 was acknowledged before T2 began",
    'wr: T1 read 1 in "y", which T2 appended',
  ]);
  expect(check("snapshot", "x+1 y+1", "x+2 y+2", "x=1,2 y=2,1").anomalies[0]?.cycle?.[0]?.text).toBe(
    'T2 appended 2 to "x" after T1\'s 1',
  );
});

test.for([
  [["x=", "x+1 unknown"], "no append was committed"],
  [["x+1", "x="], "no read returned an appended value"],
  [["x+1", "x=1", "x=1 final unknown"], "no final read succeeded"],
  [["x+1 y+1", "y=1", "@2 x=1 final"], 'no final read returned the list "y"'],
  [["x+1", "x+1", "x=1"], '1 was appended to "x" twice: use unique values'],
] as const)("list-append: %j is unchecked", ([lines, observed]) => {
  expect(check("serializable", ...lines)).toMatchObject({ status: "unchecked", observed });
});

test("list-append: an aborted transaction may be repeated with its values", () => {
  expect(check("strict-serializable", "x+1 failed", "@2 x+1", "@4 x=1").status).toBe("held");
});

test.for([
  [{ steps: [["r", "x", null]] }, [], /steps are not a list of \["read", KEY\]/],
  [{ steps: [["append", "x"]] }, [], /steps are not/],
  [{ steps: [["read", "x"]] }, [], /one list of strings or numbers for each read/],
  [{ steps: [["read", "x"]] }, [1], /one list of strings or numbers for each read/],
] as const)("list-append: the call %j with the result %j is refused", ([call, result, problem]) => {
  const operation = ok(0, 1, { op: "transaction", ...call }, result);
  expect(operationProblem("list-append", operation)).toMatch(problem);
});
