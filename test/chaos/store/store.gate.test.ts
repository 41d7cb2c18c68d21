// Live verdicts on the store.
import { join } from "node:path";
import { expect, test } from "vitest";
import { SEED } from "../../support/seed.ts";
import { newFolder } from "../databases/example.ts";
import { run, search } from "./steppe.ts";
import { NAMES, type VariantName } from "./variants.ts";
import { surpriseOf } from "./verdicts.ts";

const IN_THE_GATE: VariantName[] = ["read-only-after-failover", "no-rollback", "split-brain-timeouts", "timing-out"];
const SEARCH = { tags: ["slow"] };

// Side by side, which keeps the gate short and loads the machine.
test("runs of three bugs and a correct variant get their verdicts", async () => {
  const folder = newFolder();
  const results = IN_THE_GATE.map(async (name) => [name, surpriseOf(name, await run(name, join(folder, name)))]);
  expect((await Promise.all(results)).filter(([, surprise]) => surprise !== undefined)).toEqual([]);
});

test.for(NAMES)("a default search of %s gets its verdict", SEARCH, async (name) => {
  const { verdict, result } = await search(name, newFolder(), ["-seed", `${SEED}`]);
  expect(surpriseOf(name, { verdict, expectations: result?.expectations ?? [] })).toBeUndefined();
});
