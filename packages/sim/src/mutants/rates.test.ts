import { expect, test } from "vitest";
import { MUTANTS } from "./list.ts";
import { recordedRates, seedsToDefend } from "./rates.ts";

test("every mutant has a recorded rate, and has been caught; `npm run sim -- --mutants` records it", () => {
  const caught = [...recordedRates().values()].filter(({ caughtIn }) => caughtIn.length > 0);
  expect(caught.map(({ name }) => name)).toEqual([...MUTANTS.keys()]);
});

test("a rate is defended on the recorded catches first, with room for four times the misses and ten more", () => {
  const seeds = seedsToDefend({ name: "", seeds: 4, caughtIn: [2, 4] });
  expect(seeds.slice(0, 5)).toEqual([2, 4, 1, 3, 5]);
  expect(seeds).toHaveLength(2 + 4 * 2 + 10);
});
