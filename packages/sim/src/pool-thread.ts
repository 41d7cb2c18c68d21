import { parentPort } from "node:worker_threads";
import type { SeedOutcome } from "./pool.ts";
import { reportFailure } from "./report.ts";
import { type Plan, run } from "./run.ts";
import { shrinkPlan } from "./shrink.ts";

parentPort?.on("message", async (plan: Plan) => {
  const { seed } = plan;
  const result = await run(plan);
  const ok = result.failures.length === 0;
  const report = ok ? "" : reportFailure(seed, plan.faults.length, await shrinkPlan(plan, result));
  const outcome: SeedOutcome = { seed, ok, report, events: result.events, operations: result.operations };
  parentPort?.postMessage(outcome);
});
