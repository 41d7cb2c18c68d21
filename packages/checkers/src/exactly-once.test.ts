import { expect, test } from "vitest";
import { checkExactlyOnce } from "./exactly-once.ts";
import type { Outcome } from "./history.ts";

const write = (value: string, outcome: Outcome, result: unknown = null) => ({
  client: "c",
  key: "k",
  call: { op: "write", value },
  start: 0,
  end: 1,
  outcome,
  result,
});
const READ = { ...write("", "ok"), call: { op: "read" } };
const [OK, UNKNOWN, FAILED] = [write("a", "ok"), write("b", "unknown"), write("c", "failed")];
const REJECTED = write("d", "ok", { applied: false });
const HISTORY = [READ, OK, UNKNOWN, FAILED, REJECTED];

test.each([[["a"]], [["a", "b"]]])("exactly once: the effects %j violate nothing", (effects) => {
  expect(checkExactlyOnce(HISTORY, effects)).toEqual([]);
});

test("exactly once: each kind of violation names its values and operations", () => {
  expect(checkExactlyOnce(HISTORY, ["b", "b", "c", "d", "e"])).toEqual([
    { kind: "lost", text: "lost: a", operations: [OK] },
    { kind: "doubled", text: "doubled: b", operations: [UNKNOWN] },
    { kind: "failed but applied", text: "failed but applied: c, d", operations: [FAILED, REJECTED] },
    { kind: "never written", text: "never written: e", operations: [] },
  ]);
});

test("exactly once: many lost writes are abbreviated in the text only", () => {
  const history = [..."abcdefg"].map((value) => write(value, "ok"));
  expect(checkExactlyOnce(history, [])).toEqual([
    { kind: "lost", text: "lost: a, b, c, d, e, … (7 in all)", operations: history },
  ]);
});
