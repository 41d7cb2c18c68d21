import { expect, test } from "vitest";
import type { JobOperation } from "./load.ts";
import { sharedIndexes } from "./shared-index.ts";

const register = (value: string, start: number, end: number, index: number): JobOperation => ({
  client: value,
  key: "us/j",
  call: { op: "register", value },
  start,
  end,
  outcome: "ok",
  result: { applied: true, index },
});
const read = (value: string, index: number, start: number): JobOperation => ({
  client: "r",
  key: "us/j",
  call: { op: "read" },
  start,
  end: start + 1,
  outcome: "ok",
  result: { value, index, stopped: false },
});

test("two registrations that share an index are found, and explain the history", () => {
  expect(sharedIndexes([register("a", 0, 5, 7), register("b", 0, 6, 7), read("b", 7, 8)])).toEqual({
    shared: [[register("a", 0, 5, 7), register("b", 0, 6, 7)]],
    explained: true,
  });
});

test("a shared index does not excuse a lost write", () => {
  const history = [register("a", 0, 5, 7), register("b", 0, 6, 7), register("c", 7, 8, 9), read("b", 7, 10)];
  expect(sharedIndexes(history)).toMatchObject({ explained: false, shared: [history.slice(0, 2)] });
});

test("reusing an index after a later registration is not excused", () => {
  const history = [register("a", 0, 1, 7), register("b", 2, 3, 8), register("c", 4, 5, 7), read("c", 7, 8)];
  expect(sharedIndexes(history).explained).toBe(false);
});
