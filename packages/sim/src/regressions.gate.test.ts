// Runs of failover and singletons that once failed. Their plans are recorded, since a seed draws another plan whenever
// an episode or a command is added.
import { readFileSync } from "node:fs";
import { test } from "vitest";
import type { Plan } from "./run.ts";
import { expectNoFailure } from "./testing/expect-run.ts";

const RECORDED: { name: string; plan: Plan }[] = readFileSync(new URL("regressions.jsonl", import.meta.url), "utf8")
  .trim()
  .split("\n")
  .map((line) => JSON.parse(line));

test.each(RECORDED)("simulator: $name", ({ plan }) => expectNoFailure(plan));
