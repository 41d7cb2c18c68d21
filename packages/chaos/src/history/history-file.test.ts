import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import type { ModelName } from "@steppe/checkers";
import { expect, onTestFinished, test } from "vitest";
import { describeHistoryCheck } from "../report/text.ts";
import { checkSavedHistory, readSavedHistory } from "./history-file.ts";

const line = (start: number, call: object, result?: unknown): string =>
  JSON.stringify({ client: "c", key: "x", call, start, end: start + 1, outcome: "ok", result });
const WRITES = [line(1000, { op: "write", value: 1 }), line(2000, { op: "write", value: 2 })];

async function check(text: string | Buffer, model?: ModelName): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), "steppe-history-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, "h.jsonl"), text);
  return describeHistoryCheck(checkSavedHistory(await readSavedHistory(join(folder, "h.jsonl"), model), {}));
}

test("a history with a BOM and CRLF is read, and its witness relates each operation to a fault", async () => {
  const fault = '{"fault":"crash\\neu","start":1900,"end":2500}';
  const text = await check(`\ufeff${[...WRITES, "", line(3000, { op: "read" }, 1), fault].join("\r\n")}`, "register");
  expect(text.split("\n").slice(2, 5)).toEqual([
    expect.stringMatching(/1\.000s to 1\.001s +c +write 1 .*, 899ms before crash eu$/),
    expect.stringMatching(/2\.000s to 2\.001s +c +write 2 .*, during crash eu$/),
    expect.stringMatching(/3\.000s to 3\.001s +c +read returned 1, 500ms after crash eu$/),
  ]);
});

test.each([
  [[], "Could not check: the history has no operation"],
  [['{"workload":"x","model":"set"}', ...WRITES], "Could not check: 1 of 1"],
  [['{"workload":"x","model":"set"}', ...WRITES, line(3000, { op: "read" }, [1, 2])], "Passed"],
  [
    ['{"workload":"x","model":"set","incomplete":"cut short"}', ...WRITES, line(3000, { op: "read" }, [1, 2])],
    "(cut short)",
  ],
])("the history %j passes only if it is complete enough to check", async (lines, verdict) => {
  expect(await check(lines.join("\n"))).toContain(verdict);
});

test.each([
  [["[1]"], /line 1 of .*h.jsonl is not a JSON object/],
  [WRITES, /line 1 .* has the key "x", whose model is not declared: pass -model/],
  [['{"workload":"x","model":"queue"}'], /expected one of set, register, exclusive/],
  [['{"workload":"x","model":"set"}', line(0, { op: "pop" }, 1)], /^line 2 /],
  [['{"fault":"crash"}'], /without a valid start/],
])("%j is rejected with its line", async (lines, message) => {
  await expect(check(lines.join("\n"))).rejects.toThrow(message);
});

/** A line whose parts are given as text, since JavaScript would round them. */
const raw = (call: string, rest: string, start: string | number, end = start): string =>
  `{"client":"c","key":"x","call":{${call}},"start":${start},"end":${end},"outcome":"ok"${rest}}`;
const write = (value: string, at: string | number): string => raw(`"op":"write","value":${value}`, "", at);
const read = (result: string, at: string | number): string => raw('"op":"read"', `,"result":${result}`, at);
/** Writes `a` and then `b`, and reads `result`. */
const after = (a: string, b: string, result: string, [t1, t2, t3] = ["1", "2", "3"]): string =>
  [write(a, t1), write(b, t2), read(result, t3)].join("\n");
const changed = (fields: object): string => JSON.stringify({ ...JSON.parse(read("1", 5)), ...fields });

test.each([
  ["1800000000000000001", "1800000000000000002"],
  ["9007199254740992", "9007199254740993"],
  ["-9007199254740993", '"-9007199254740993"'],
  ['"\\ud800"', '"\\ud801"'],
  ['"a\u2028b"', '"a\u2029b"'],
  ['"\\\\"', '"\\":{1"'],
  ["0.5", "1.50"],
])("the values %s and %s differ", async (a, b) => {
  expect(await check(after(a, b, b), "register")).toContain("Passed");
  expect(await check(after(a, b, a), "register")).toContain("VIOLATED");
  expect(await check(after(a, b, `[${a},${b}]`), "set")).toContain("Passed");
  expect(await check(after(a, b, `[${a}]`), "set")).toContain("1 lost of 2 acknowledged");
});

test("a witness shows every digit of a large number", async () => {
  const text = await check(after("1800000000000000001", "2", "1800000000000000001"), "register");
  expect(text).toContain("read returned 1800000000000000001");
});

test.each<[string, string, string]>([
  ["1800000000000000001", "1800000000000000002", "1800000000000000003"],
  ["1799999999999999000", "1.8e18", "1800000000000000001"],
  ["1800000000000.000001", "1800000000000.000002", "1800000000000.000003"],
  ["-3", "-2.5", "-1"],
])("the times %s, %s and %s keep their order", async (...times) => {
  expect(await check(after("1", "2", "1", times), "register")).toContain("VIOLATED");
  expect(await check(after("1", "2", "2", times), "register")).toContain("Passed");
});

test.each([
  { process: 3, index: 7, type: "ok", f: "read", value: 1, time: 5, reason: "none", op: "read", env: "ci" },
  { region: null, error: null, call: { op: "read", final: null } },
  { call: { op: "read", key: "x", value: 1, node: "n1" } },
  { outcome: "unknown", end: null, result: null },
  { call: { op: "write", value: 2, final: true, instance: "a" } },
  { call: { op: "cas", expected: 1, value: 2 }, result: "OK" },
  { call: { op: "cas", expected: null, value: 2 }, result: false },
])("an operation with %j is accepted", async (fields) => {
  expect(await check([write("1", 1), read("1", 2), changed(fields)].join("\r"), "register")).toContain("Passed");
});

const CAS = { op: "cas", expected: 1, value: 2 };

test.each<[string | Buffer, string]>([
  [after("1", "1.0", "1"), "has 1.0 in call.value, which as a number cannot be told from the earlier 1"],
  [after("0.1", "2", "0.10000000000000001"), "has 0.10000000000000001 in result"],
  [after("1800000000000000001", "2", "1.8e18"), "has 1.8e18 in result"],
  [after("1", "2", "2", ["0", "1800000000000000001", "3"]), "cannot be ordered exactly"],
  [Buffer.from(after('"é"', '"è"', '"é"'), "latin1"), "is not UTF-8 text"],
  [Buffer.from(`\ufeff${read("1", 1)}`, "utf16le"), "is not UTF-8 text"],
  [Buffer.from(read("1", 1), "utf16le").swap16(), "is not a JSON object"],
  [gzipSync(read("1", 1)), "save the file as uncompressed UTF-8"],
  [`[${read("1", 1)}]`, "starts a JSON array"],
  [JSON.stringify(JSON.parse(read("1", 1)), null, 2), "jq -c ."],
  ["# recorded on Monday", "is a comment"],
  [`${read("1", 1)} // stale`, "has a comment"],
  [`${write("1", 1)}\r\n${read("1", 2).slice(0, -8)}`, "is cut off"],
  [read('1,"res\\u0075lt":2', 1), 'has the field "result" twice'],
  [write('1,"value":2', 1), 'has the field "call.value" twice'],
  [changed({ client: 0 }), "has a client that is not a string: 0"],
  [changed({ client: undefined, Client: "c" }), '"Client"; did you mean "client"?'],
  [changed({ start: "2026-01-01T00:00:00Z" }), 'start that is not a number of milliseconds: "2026-01-01T00:00:00Z"'],
  [changed({ call: { op: "Write", value: 1 }, result: undefined }), '"Write"; did you mean "write"?'],
  [changed({ call: { op: "read", Final: true } }), '"Final"; did you mean "final"?'],
  [changed({ call: { op: "read", is_final: true } }), 'did you mean "final"?'],
  [changed({ call: { op: "read", fianl: true } }), 'did you mean "final"?'],
  [changed({ final: true }), '"final" beside "call"; did you mean "final" in "call"?'],
  [changed({ call: { op: "read", final: false }, final: true }), 'did you mean "final" in "call"?'],
  [changed({ call: CAS, result: undefined, Result: false }), '"Result"; did you mean "result"?'],
  [changed({ call: { ...CAS, result: false }, result: undefined }), 'did you mean "result" beside "call"?'],
  [changed({ call: CAS, result: "false" }), 'has a cas whose result is "false"'],
  [changed({ call: CAS, result: 0 }), "has a cas whose result is 0"],
  [changed({ call: { op: "read", key: "y" } }), 'unknown field "key" in "call", which could change the verdict'],
  [changed({ call: { op: "write", value: 2, expected: 1 } }), 'unknown field "expected" in "call"'],
  [changed({ error: "timeout" }), '"error" that contradicts its outcome'],
  [changed({ type: "info" }), '"type" that contradicts its outcome'],
  [changed({ result: null, value: 1 }), 'move the answer to "result"'],
  ['{"workload":"x","model":"register","starts_at":0}', 'unknown field "starts_at"'],
  ['{"workload":"x","model":"register","max_lag":5}', "max_lag applies only to the set model"],
  [changed({ incomplete: "cut short" }), "did you mean it in a workload line?"],
  ['{"workload":"x","model":"set","Incomplete":"cut short"}', 'did you mean "incomplete"?'],
  ['{"start":1,"end":2}', 'expected "call", or a string in "workload" or "fault"'],
  ['{"Workload":"x","model":"set"}', 'did you mean "workload"?'],
])("an invalid history is rejected with the cause: %#", async (text, cause) => {
  await expect(check(text, "register")).rejects.toThrow(cause);
});

test("CRLF counts as one line end, also across two reads of the file", async () => {
  await expect(check(`${" ".repeat(65_535)}\r\n\r\n?`)).rejects.toThrow(/^line 3 /);
});

test("a workload line gives a register's initial value with all its digits", async () => {
  const head = '{"workload":"x","model":"register","initial":9007199254740993}';
  const reading = (first: string) => check([head, read(first, 0), after("1", "2", "2")].join("\n"));
  expect(await reading("9007199254740993")).toContain("Passed");
  expect(await reading("9007199254740992")).toContain("VIOLATED");
});
