// Searches of the store. A search takes 1 to 3 minutes for a bug and 11 for a correct variant, so only a few run.
import { SEED } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { newFolder } from "../databases/example.ts";
import { search } from "./steppe.ts";
import { VARIANTS, type VariantName } from "./variants.ts";
import { JUDGED, surpriseOf } from "./verdicts.ts";

const BUGS = JUDGED.filter((name) => VARIANTS[name].kind !== undefined);
const CORRECT = JUDGED.filter((name) => !BUGS.includes(name));

/** Picks evenly spaced variants, because neighbours in the table are alike. */
function choose(names: readonly VariantName[], count: number): VariantName[] {
  const indexes = Array.from({ length: count }, (_, n) => (SEED + n * Math.floor(names.length / count)) % names.length);
  return names.filter((_, n) => indexes.includes(n));
}

/** A non-default seed picks a single variant, so that a step of `npm run test:search` stays short. */
const CHOSEN = SEED === 1 ? [...choose(BUGS, 2), ...choose(CORRECT, 1)] : choose(JUDGED, 1);

test.for(CHOSEN)("a default search of %s gets the expected verdict", async (name) => {
  const { verdict, result } = await search(name, newFolder(), ["-seed", `${SEED}`]);
  expect(surpriseOf(name, { verdict, expectations: result?.expectations ?? [] })).toBeUndefined();
});
