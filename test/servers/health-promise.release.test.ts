// The release's share of `health-property.ts`. The gate plays one fixed sequence in `self-repair.gate.test.ts`.
import { expect, test } from "vitest";
import { SEED } from "../support/seed.ts";
import { playSequence } from "./health-property.ts";

const SEQUENCES = Number(process.env.STEPPE_SEQUENCES ?? 100);
const seeds = Array.from({ length: SEQUENCES }, (_, n) => SEED + n);

test.concurrent.each(seeds)("health keeps its promise in sequence %i", async (seed) => {
  expect((await playSequence(seed)).join("\n")).toContain("tolerance");
});
