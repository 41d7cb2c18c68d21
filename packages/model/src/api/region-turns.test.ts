import { expect, test } from "vitest";
import { regionsToCall } from "./region-turns.ts";

const others = (count: number) => Array.from({ length: count }, (_, n) => `r${n}`);

test("up to four other regions are all called in each round", () => {
  expect(regionsToCall("own", others(4), () => false, 3)).toEqual(others(4));
});

test.each([false, true])("29 regions (in doubt: %s) are each called within 15 rounds, 4 at most at once", (inDoubt) => {
  const rounds = others(15).map((_, round) => regionsToCall("r15a", others(29), () => inDoubt, 100 + round));
  expect(new Set(rounds.flat()).size).toBe(29);
  expect(new Set(rounds.map((it) => new Set(it).size))).toEqual(new Set([inDoubt ? 4 : 2]));
});
