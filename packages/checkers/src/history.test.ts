import { expect, test } from "vitest";
import { formatHistory, type Operation, parseHistory, recordProblem } from "./history.ts";

const history: Operation<unknown, unknown>[] = [
  { client: "c1", key: "eu/web", call: { op: "read" }, start: 1, end: 2.5, outcome: "ok", result: { value: null } },
  {
    client: "c2",
    region: "eu",
    key: "eu/web",
    call: { op: "register", value: "m" },
    start: 2,
    outcome: "unknown",
    error: "timeout",
  },
  { client: "c1", key: "eu/web", call: { op: "register", value: "n" }, start: 3, end: 4, outcome: "failed" },
];

test("a history round-trips through JSON lines", () => {
  expect(parseHistory(`${formatHistory(history)}\n`)).toEqual(history);
});

test.each([
  ["{", "line 2 of the history is not JSON"],
  ["null", "line 2 of the history has no client or no key"],
  ['{"client":"c","key":"k","region":1}', "line 2 of the history has a region that is not a string"],
  ['{"client":"c","key":"k","error":{}}', "line 2 of the history has an error that is not a string"],
  ['{"client":"c","key":"k","start":1}', "line 2 of the history has no call"],
  ['{"client":"c","key":"k","call":1}', "line 2 of the history has no start"],
  ['{"client":"c","key":"k","call":1,"start":1,"outcome":"maybe"}', 'line 2 of the history has the outcome "maybe"'],
  [
    '{"client":"c","key":"k","call":1,"start":2,"end":1,"outcome":"failed"}',
    "line 2 of the history has an end before its start",
  ],
  ['{"client":"c","key":"k","call":1,"start":1,"end":1,"outcome":"ok"}', "line 2 of the history has no result"],
])("an invalid history line (%s) is rejected with its line number", (line, message) => {
  expect(() => parseHistory(`${JSON.stringify(history[0])}\n${line}`)).toThrow(message);
});

test("history: an acknowledged write or cas needs no result, but a read does", () => {
  const problems = ["write", "cas", "read"].map((op) =>
    recordProblem({ ...history[0], call: { op }, result: undefined }),
  );
  expect(problems).toEqual([undefined, undefined, "has no result"]);
});
