import { expect, test } from "vitest";
import { majorityStepMs } from "./decide.ts";

const HOUR = 3_600_000;

test.each([
  ["one of three is ahead", [0, HOUR, 10], 0],
  ["one of three is behind", [0, -HOUR, 10], 0],
  ["one of two is wrong", [0, HOUR], 0],
  ["two of five are wrong", [HOUR, HOUR, 0, 0, 0], 0],
  ["two of three are wrong, in different directions", [HOUR, -HOUR, 0], 0],
  ["two of three are behind", [-HOUR, 0, -HOUR - 5], -HOUR],
  ["after an hour's downtime, one of two is a day ahead", [25 * HOUR, HOUR], HOUR],
  ["a third clock's drift has pulled the time ahead of two", [-1500, 0, -1500], 0],
  ["a lone clock is ahead", [HOUR], HOUR],
])("the majority's step: %s", (_, skewsMs, stepMs) => {
  expect(majorityStepMs(skewsMs)).toBe(stepMs);
});
