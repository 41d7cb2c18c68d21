// Live verdicts on the store, beyond those of the gate.
import { expect, test } from "vitest";
import { newFolder } from "../databases/example.ts";
import { run } from "./steppe.ts";
import type { VariantName } from "./variants.ts";
import { surpriseOf } from "./verdicts.ts";

const FURTHER: VariantName[] = ["no-rollback", "read-only-after-failover", "no-keepalive"];

test.for(FURTHER)("a run of %s gets the expected verdict", async (name) => {
  expect(surpriseOf(name, await run(name, newFolder()))).toBeUndefined();
});
