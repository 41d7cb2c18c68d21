import { expect, test } from "vitest";
import type { Operation } from "../../history.ts";
import { registerHistory, withFlipFlop, withStaleRead } from "../../testing/histories.ts";
import { ended, ok, told } from "../../testing/operations.ts";
import { checkModel } from "../models.ts";
import type { State } from "./operation.ts";

const write = (start: number, value: State): Operation => ok(start, start + 1, { op: "write", value });
const read = (start: number, value: State): Operation => ok(start, start + 1, { op: "read" }, value);
const cas = (start: number, expected: State, value: State, result?: boolean): Operation =>
  ok(start, start + 1, { op: "cas", expected, value }, result);
const unknown = (operation: Operation): Operation =>
  ended("unknown", operation.start, operation.start + 1, operation.call);

test.each<[string, Operation[], string[]]>([
  [
    "stale reads",
    [write(0, "a"), read(2, "a"), write(4, "b"), read(6, "b"), read(8, "a"), read(10, "b"), read(12, "a")],
    [
      'stale read: A read returned "a" after it had been overwritten (the first of 2 such operations).',
      '0 write "a" was acknowledged',
      '4 write "b" was acknowledged',
      '8 read returned "a"',
    ],
  ],
  [
    "a stale read among repeated values",
    [write(0, 1), write(2, 1), write(4, 2), read(6, 1)],
    [
      "stale read: A read returned 1 after it had been overwritten.",
      "2 write 1 was acknowledged",
      "4 write 2 was acknowledged",
      "6 read returned 1",
    ],
  ],
  [
    "an unknown write that was seen and then lost",
    [unknown(write(0, "__proto__")), read(2, "__proto__"), read(4, null)],
    [
      "stale read: A read returned nothing after a value had been written.",
      '2 read returned "__proto__"',
      "4 read returned nothing",
    ],
  ],
  [
    "two swaps of one value",
    [write(0, 1), cas(2, 1, 2), unknown(cas(3, 1, 3)), read(5, 3)],
    [
      "lost update: A cas found 1 after it had been overwritten.",
      "0 write 1 was acknowledged",
      "2 cas from 1 to 2 was acknowledged",
      "3 cas from 1 to 3 had an unknown outcome",
      "5 read returned 3",
    ],
  ],
  [
    "a read of a failed write",
    [ended("failed", 0, 1, { op: "write", value: 1 }), read(2, 1)],
    [
      "never written: A read returned 1, which no write can have stored by then.",
      "0 write 1 failed",
      "2 read returned 1",
    ],
  ],
  [
    "a mismatch on the right value",
    [write(0, 1), cas(2, 1, 2, false)],
    [
      "not linearizable: A cas did not find 1, which no order of the operations until then explains.",
      "0 write 1 was acknowledged",
      "2 cas from 1 to 2 found another value",
    ],
  ],
])("register: the witness explains %s", (_, history, lines) => {
  expect(told(checkModel("register", history))).toEqual(lines);
});

test.each([
  ["no write was acknowledged", [unknown(write(0, 1)), read(2, 1), cas(4, 2, 3, false)]],
  ["no read succeeded", [write(0, 1), unknown(read(2, 1))]],
  [
    "the final reads returned different values",
    [write(0, 1), unknown(write(2, 2)), ...[1, 2].map((it) => ok(4, 5, { op: "read", final: true }, it))],
  ],
  ["no read returned a written value", [read(0, null), write(2, 1)]],
  ["no final read succeeded", [write(0, 1), read(2, 1), ended("unknown", 4, 5, { op: "read", final: true })]],
  [
    "no read followed 500 of the 501 acknowledged writes",
    [write(0, 0), read(2, 0), ...Array.from({ length: 500 }, (_, n) => write(4 + 2 * n, n + 1))],
  ],
])("a register is unchecked if %s", (observed, history) => {
  expect(checkModel("register", history)).toMatchObject({ status: "unchecked", observed, anomalies: [] });
});

test("register: unique values with 50 clients and thousands of unknown writes need no search", () => {
  const history = registerHistory({ operations: 20_000, clients: 50, unknownShare: 0.3 });
  const verdicts = [history, withStaleRead(history, 1_000), withFlipFlop(history)].map(
    (it) => checkModel("register", it, { timeoutMs: 0, memoryMb: 0 }).status,
  );
  expect(verdicts).toEqual(["held", "violated", "violated"]);
});

test.each([3, 30, 300])("register: %d values with hundreds of unknown writes are decided", (values) => {
  const history = registerHistory({
    operations: 3_000,
    clients: 10,
    values,
    unknownShare: 0.1,
    acknowledgesMismatches: true,
  });
  expect([history, withFlipFlop(history)].map((it) => checkModel("register", it).status)).toEqual(["held", "violated"]);
});

test("register: an unknown write that would have to take effect twice, far apart, is a violation", () => {
  const filler = Array.from({ length: 1_000 }, (_, n) => write(10 + 2 * n, 2));
  const history = [unknown(write(0, 1)), read(2, 1), ...filler, read(3_000, 1)];
  expect(checkModel("register", history).status).toBe("violated");
  expect(checkModel("register", [...history, unknown(write(5, 1))]).status).toBe("held");
});

test("register: reaching a search limit gives unchecked, unless a violation is found without a search", () => {
  const history = registerHistory({ operations: 2_000, clients: 200, values: 50, unknownShare: 0.1 });
  let ms = 0;
  expect(
    [{ timeoutMs: 50 }, { now: () => (ms += 20_000) }, { memoryMb: 0.1 }].map((it) =>
      checkModel("register", history, it),
    ),
  ).toEqual(
    ["time (0.05s)", "time (60s)", "memory (0.1 MB)"].map((limit) => ({
      status: "unchecked",
      observed: `the search for a linearization ran out of ${limit}`,
      anomalies: [],
    })),
  );
  expect(checkModel("register", withStaleRead(history, Infinity), { timeoutMs: 0 }).status).toBe("violated");
});

test("register: an initial value may be read until the first write", () => {
  const check = (...history: Operation[]) => checkModel("register", history, { initial: 0 });
  expect(check(read(0, 0), cas(2, 0, 1), read(4, 1), write(6, 0), read(8, 0)).status).toBe("held");
  expect(check(read(0, 0), write(2, 1)).observed).toBe("no read returned a written value");
  expect(check(read(0, null)).status).toBe("violated");
  expect(told(check(write(0, 1), read(2, 0)))).toEqual([
    "stale read: A read returned 0 after it had been overwritten.",
    "0 write 1 was acknowledged",
    "2 read returned 0",
  ]);
});
