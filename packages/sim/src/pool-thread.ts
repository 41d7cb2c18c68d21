import { parentPort } from "node:worker_threads";
import { MUTANTS } from "./mutants/list.ts";
import type { SeedOutcome, SeedTask } from "./pool.ts";
import { reportFailure } from "./report.ts";
import { run } from "./run.ts";
import { shrinkPlan } from "./shrink.ts";
import { REAL_PARTS } from "./world/parts.ts";

parentPort?.on("message", async ({ plan, mutant }: SeedTask) => {
  const { seed } = plan;
  const broken = mutant === undefined ? undefined : MUTANTS.get(mutant)?.parts;
  const result = await run(plan, { parts: { ...REAL_PARTS, ...broken } });
  const { failures, events, operations, reached } = result;
  const isReported = failures.length > 0 && broken === undefined;
  const report = isReported ? reportFailure(seed, plan.faults.length, await shrinkPlan(plan, result)) : "";
  const outcome: SeedOutcome = { seed, report, failures, events, operations, reached };
  parentPort?.postMessage(outcome);
});
