// Live verdicts on the store.
import { expect, test } from "vitest";
import { newFolder } from "../databases/example.ts";
import { run } from "./steppe.ts";
import type { VariantName } from "./variants.ts";
import { surpriseOf } from "./verdicts.ts";

const IN_THE_GATE: VariantName[] = ["split-brain-timeouts", "timing-out"];

test.for(IN_THE_GATE)("a run of %s gets the expected verdict", async (name) => {
  expect(surpriseOf(name, await run(name, newFolder()))).toBeUndefined();
});
