import { expect, test } from "vitest";
import { didYouMean } from "./did-you-mean.ts";

const KNOWN = ["count", "constraint", "start", "status", "stop", "run", "kill_timeout", "eu", "ap", "f"];

test.each([
  ["cuont", '"count"'],
  ["stauts", '"status"'],
  ["rnu", '"run"'],
  ["ue", '"eu"'],
  ["Count", '"count"'],
  ["kill-timeout", '"kill_timeout"'],
  ["KillTimeout", '"kill_timeout"'],
  ["constraints", '"constraint"'],
  ["constr", '"constraint"'],
  ["stat", '"start" or "status"'],
])("the suggestion for %s is %s", (typed, meant) => {
  expect(didYouMean(typed, KNOWN)).toBe(`; did you mean ${meant}?`);
});

test.each(["", "n", "us", "nope", "count", "constructor", "count".repeat(100)])("nothing is close to %j", (typed) => {
  expect(didYouMean(typed, KNOWN)).toBe("");
});

test("nothing is suggested if many names are equally close", () => {
  expect(didYouMean("node-0", ["node-1", "node-2", "node-3", "node-4"])).toBe("");
});
