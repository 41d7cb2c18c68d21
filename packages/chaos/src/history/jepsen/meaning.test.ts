// A Jepsen history is either read as it was meant, or rejected with the line and the cause.
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { ModelName } from "@steppe/checkers";
import { afterAll, expect, test } from "vitest";
import { checkSavedHistory, type ReadOptions, readSavedHistory } from "../history-file.ts";

const folder = mkdtempSync(join(tmpdir(), "steppe-jepsen-"));
afterAll(() => rmSync(folder, { recursive: true }));

/** The verdict with the texts of its violations, or the refusal. */
async function check(lines: readonly string[], model: ModelName = "register", options: ReadOptions = {}) {
  const file = join(folder, "h");
  writeFileSync(file, lines.join("\n"));
  try {
    const history = await readSavedHistory(file, model, model === "list-append" ? "serializable" : undefined, options);
    const { verdict, expectations } = checkSavedHistory(history, {});
    return [verdict, ...expectations.flatMap((it) => it.violations.map(({ text }) => text))].join(": ");
  } catch (error) {
    return (error as Error).message.replace(` of ${file}`, "");
  }
}

/** A value may be followed by further fields. */
const entry = (type: string, f: string, value: string, process = 0) =>
  `{:process ${process} :type :${type} :f :${f} :value ${value}}`;
const op = (f: string, invoked: string, completed = invoked, process = 0) =>
  `${entry("invoke", f, invoked, process)}\n${entry("ok", f, completed, process)}`;
const read = (result: string) => op("read", "nil", result);
const write = (value: string) => op("write", value);
const add = (value: string) => op("add", value);
const timed = (process: number, f: string, value: number, start: unknown, end = start) =>
  op(f, `${value} :time ${start}`, `${value} :time ${end}`, process);

test.for<[string, string[], string]>([
  ["a key field", [write("1 :key :a"), write("2 :key :b"), read("1 :key :a"), read("2 :key :b")], "passed"],
  ["a read of another key's value", [write("1 :key :a"), read("1 :key :b")], "violated"],
  ["a key on only some operations", [write("1 :key :a"), read("1")], "line 3 has an operation without a key"],
  ["a read that names its key late", [write("[1 5]"), write("[1 6]"), read("[1 6]")], "passed"],
  [
    "pairs that may hold keys or versions",
    [write("[1 5]"), write("[2 6]"), read("[1 5]")],
    "line 5 has an operation without a key",
  ],
  ["keys that look alike", [write("[1 1]"), write('["1" 2]')], 'line 3 has "1", which cannot be told'],
  ["an answer in another field", [write("1"), read("nil :result 1")], 'line 4 has the unknown field "result"'],
  ["a field of unknown meaning", [write("1 :table 2")], 'line 1 has the unknown field "table"'],
  ["a success with an error", [op("write", "1", "1 :error :timeout")], 'line 2 has the field "error"'],
  [
    "descriptive fields",
    [write('1 :node "n1" :op-index 1 :latency_ms 3 :error nil'), read('1 :debug {:x 1 "x" 2}')],
    "passed",
  ],
  ["clients in place of processes", ["{:client 1 :type :ok :f :read}"], 'did you mean "process"?'],
  ["a completion with another value", [op("write", "1", "2")], "line 2 completes another operation"],
  ["a completion with another key", [op("read", "[1 nil]", "[2 5]")], "line 2 completes another operation"],
  ["two completions", [write("1"), entry("fail", "write", "1")], "line 3 completes an operation of process 0"],
  ["a cas of three values", [op("cas", "[1 2 3]")], "line 1 has a cas of an unknown form"],
  ["a keyword", [write(":a"), read(":a")], "passed"],
  ["a keyword for a string", [write('"a"'), read(":a")], "violated"],
  ["a decimal for a whole number", [write("1"), read("1.0")], "violated"],
  ["two spellings of a decimal", [write("1.5"), read("1.50")], "passed"],
  ["a symbol for a string", [write('"a"'), read("a")], 'line 4 has a, which cannot be told from the earlier "a"'],
  [
    "joined logs",
    [timed(0, "write", 1, 0), timed(0, "read", 1, 20), timed(1, "write", 2, 10)],
    "line 6 has the time 10, which is before the 20 of line 4",
  ],
  [
    "dates that go back",
    [timed(0, "write", 1, '"2026-01-01T00:00:01.5Z"', '"2026-01-01T00:00:01.25Z"')],
    "line 2 has the time",
  ],
  ["a time that is no number", [timed(0, "write", 1, ":noon")], 'line 1 has the time "noon"'],
  [
    "indexes that go back",
    [op("write", "1 :index 2", "1 :index 3"), op("read", "nil :index 0", "1 :index 1")],
    "line 3 has the index 0 after 3",
  ],
  ["one index for each operation", [write("1 :index 0"), op("read", "1 :index 1")], "passed"],
])("a register history with %s is read as meant, or rejected", async ([, lines, outcome]) => {
  expect(await check(lines)).toContain(outcome);
});

test("an invocation that was stamped early is placed by its index, or else by its time, with a note", async () => {
  const lines = [timed(0, "write", 1, 0), timed(0, "write", 2, 10, 20), timed(1, "read", 1, 15, 30)];
  const indexed = lines.flatMap((it) => it.split("\n")).map((it, n) => it.replace("{", `{:index ${n} `));
  const notes: string[] = [];
  const options = { onNote: (text: string) => notes.push(text) };

  expect(await check(lines, "register", options)).toBe("passed");
  expect(await check(indexed, "register", options)).toContain("violated");
  expect(notes).toEqual([expect.stringMatching(/line 5 .*sorted by time/), expect.stringMatching(/line 5 .*moved/)]);
});

test("options give an initial value, and name the fields that do not matter", async () => {
  const lines = [read("0"), write("1 :table 2"), read("1")];
  expect(await check(lines, "register", { ignoredFields: ["table"] })).toContain("violated");
  expect(await check(lines, "register", { ignoredFields: ["table"], initial: 0 })).toBe("passed");
});

test.for([
  ["read", "nil", "[3 7]", "passed"],
  ["cas", "[7 8]", "[4 [7 8]]", "passed"],
  ["read", "nil", "[1 7]", "The version went back"],
  ["read", "nil", "[3 8]", "One version had two values"],
  ["read", "nil", "[4 7]", "a version that no write of its value got"],
  ["write", "7", "[3 7]", "A write did not raise the version"],
] as const)(
  "after 7 is written as the versions 1 to 3, a %s of %s that returns %s: %s",
  async ([f, value, result, outcome]) => {
    for (const wrap of [(it: string) => it, (it: string) => `[:k ${it}]`]) {
      const writes = [1, 2, 3].map((version) => op("write", wrap("[nil 7]"), wrap(`[${version} 7]`)));
      expect(
        await check([...writes, op("read", wrap("nil"), wrap("[3 7]")), op(f, wrap(`[nil ${value}]`), wrap(result))]),
      ).toContain(outcome);
    }
  },
);

test.for<[string, string[], string]>([
  [
    "a final? read that lacks a value",
    [add("1"), op("read", "nil :final? true", "[]"), read("[1] :final? true")],
    "violated",
  ],
  [
    "a final-read that lacks a value",
    [add("1"), op("final-read", "nil", "[]"), op("final-read", "nil", "[1]")],
    "violated",
  ],
  ["a final read that never ends", [add("1"), read("[1]"), entry("invoke", "final-read", "nil")], "error"],
  ["an addition after a loss", [add("1"), read("[1]"), read("[]"), add("2")], "violated"],
  ["an addition after a complete read", [add("1"), read("[1]"), add("2")], "passed"],
  ["independent keys", [add("[:a 1]"), add("[:b 2]"), read("[:a #{1}]"), read("[:b #{2}]")], "passed"],
  ["pairs as elements", [add("[:a 1]"), add("[:b 2]"), read("#{[:a 1] [:b 2]}")], "passed"],
])("a set history with %s gets the right verdict", async ([, lines, verdict]) => {
  expect((await check(lines, "set")).split(":")[0]).toBe(verdict);
});

test("a transaction may be a final read", async () => {
  const lines = [op("txn", "[[:append :x 1]]"), op("txn", "[[:r :x nil]] :final? true")];
  expect(await check(lines, "list-append")).toContain("Lost commit");
});

test.for<[string, string[]]>([
  ["bank", [read("{0 10, 1 10}")]],
  ["counter", [add("1"), read("1")]],
  ["counter", [add("1"), add("1")]],
  ["mutex", [op("acquire", "nil")]],
  ["rw-register", [op("txn", "[[:r :x 1] [:w :x 2]]")]],
  ["long-fork", [op("write", "[[:w 0 1]]"), op("read", "[[:r 0 nil] [:r 1 nil]]")]],
  ["comments", [write("1"), read("#{1 2 3}")]],
])("a history of the %s model is rejected with the name of that model", async ([name, lines]) => {
  for (const model of ["set", "register", "list-append"] as const)
    expect(await check(lines, model)).toContain(`Jepsen's ${name} model`);
});

const ENTRIES = '[{"type":"ok","f":"write","value":1},\n{"type":"ok","f":"read","value":1}]';

test.for([
  [`{"history":${ENTRIES}}`, "passed"],
  [`{"history":${ENTRIES},"initial":0}`, 'line 1 has the unknown field "initial" beside "history"'],
  [`{"history":${ENTRIES.replace("read", "pop")}\n}`, 'line 2 has an operation "pop"'],
  [ENTRIES.replace(/"(?=\w)/g, '":'), "passed"],
  [ENTRIES.replace("1}]", "1.0}]"), "line 2 has 1.0, which cannot be told from the earlier 1"],
] as const)("checking the JSON history %j reports: %s", async ([text, outcome]) => {
  expect(await check([text])).toContain(outcome);
});

test("a string of 22 MB is not scanned again for each chunk of the file", async () => {
  const before = process.cpuUsage();
  expect(await check([write("1"), read(`1 :debug "${"x".repeat(22e6)}"`)])).toBe("passed");
  expect(process.cpuUsage(before).user).toBeLessThan(5e6);
});

test("a string may have millions of escapes", async () => {
  expect(await check([write("1"), read(`1 :debug "${"\\n".repeat(11e6)}"`)])).toBe("passed");
});
