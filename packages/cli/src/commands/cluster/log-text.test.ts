import { stripVTControlCharacters } from "node:util";
import { expect, test } from "vitest";
import { logText } from "./log-text.ts";

const time = new Date(2026, 0, 2, 3, 4, 5, 6).toISOString();
const textOf = (fields: object): string =>
  logText({ level: "warn", time, process: "eu/nats-1", msg: "lost", ...fields }, 11);

test.for([
  [{ job: "web", why: "a b=c", ms: 1.5 }, '03:04:05.006 eu/nats-1   WARN  lost job=web why="a b=c" ms=1.5'],
  [{ time: undefined, level: undefined }, "             eu/nats-1         lost"],
  [
    { err: { type: "Error", message: "outer", cause: { type: "TypeError", message: "in", stack: "x\n    at f" } } },
    '03:04:05.006 eu/nats-1   WARN  lost err="outer: in"\n  TypeError\n    at f',
  ],
] as const)("shows %j", ([fields, expected]) => {
  expect(stripVTControlCharacters(textOf(fields))).toBe(expected);
});

test("no text can start a line or control the terminal", () => {
  const text = "a\r\n\x1b[2J\x9b\u202e\u2028";
  const err = { type: text, message: text, stack: `${text}\n    at ${text}` };
  const [first, ...frames] = textOf({ level: text, msg: text, job: text, [text]: [text], err }).split("\n");
  expect(first).toMatch(/^03:04[ -~]+$/);
  expect(frames).toEqual([expect.stringMatching(/^ {2}[ -~]+$/), expect.stringMatching(/^ {4}at [ -~]+$/)]);
});
