import { expect, test } from "vitest";
import { gaps } from "../../tools/bench/everyday/coverage.ts";

test("every route and command is timed by `bench everyday` or `bench interfaces`, or has a reason why not", () => {
  expect(gaps()).toEqual({ missing: [], unknown: [] });
});
