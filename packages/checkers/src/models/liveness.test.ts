import { expect, test } from "vitest";
import type { Operation } from "../history.ts";
import { ended, ok, told } from "../testing/operations.ts";
import { checkLiveness } from "./liveness.ts";

const FAULT = [{ startMs: 10, endMs: 20 }];
const WAITED = { recoveryTimeoutMs: 30_000 };

const call = (start: number, op: string, instance: string, isOk: boolean, final?: true): Operation =>
  isOk
    ? ok(start, start + 1, { op, instance, final }, true)
    : { ...ended("unknown", start, start + 1, { op, instance, final }), error: "refused" };
const before = ["a", "b"].map((it) => call(0, "read", it, true));
const finals = (...answers: boolean[]) => answers.map((isOk, n) => call(40, "read", "ab"[n] ?? "", isOk, true));

test("liveness holds if a write and the final reads succeed after the last fault", () => {
  expect(
    checkLiveness("set", [...before, call(30, "write", "a", true, true), ...finals(true, true)], FAULT, WAITED),
  ).toMatchObject({ status: "held", observed: "a write was acknowledged, and 2 of 2 instances answered a final read" });
});

test("liveness is violated if the final writes fail, although an earlier write succeeded", () => {
  const writes = [call(21, "write", "a", true), ...[30, 32].map((ms) => call(ms, "write", "a", false, true))];
  const judgement = checkLiveness("set", [...writes, ...finals(true)], FAULT, WAITED);
  expect(judgement && told(judgement)).toEqual([
    "no recovery: The clients kept trying for 30s, but none of the last 2 writes was acknowledged.",
    '32 write on "a" did not succeed: refused',
  ]);
});

test.each<[string, Operation[], object, string | undefined]>([
  ["an instance that no longer answers", [...before, ...finals(true, false)], WAITED, "violated"],
  ["an instance that never answered", [...before.slice(1), ...finals(true, false)], WAITED, "held"],
  ["an instance that need not answer", [...before, ...finals(true, false)], { ...WAITED, minInstances: 1 }, "held"],
  ["an instance that was not asked", finals(true), { ...WAITED, minInstances: 2 }, "violated"],
  ["no answer at all", finals(false, false), WAITED, "violated"],
  ["no attempt", before, WAITED, "unchecked"],
  ["a failed read that may not have been repeated", [...before, ...finals(true, false)], {}, "unchecked"],
  [
    "unmarked writes that fail after the fault",
    [call(5, "write", "a", true), call(30, "write", "a", false)],
    {},
    "unchecked",
  ],
  ["clients that stopped before the fault ended", [call(5, "write", "a", true)], {}, undefined],
])("liveness: %s", (_, history, guarantees, status) => {
  expect(checkLiveness("register", history, FAULT, guarantees)?.status).toBe(status);
});

test.each([
  [true, "held"],
  [false, "violated"],
])("liveness of a role depends on whether it is claimed again: %s gives %s", (isClaimed, status) => {
  expect(checkLiveness("exclusive", [...before, ...finals(false, isClaimed)], FAULT, WAITED)?.status).toBe(status);
});
