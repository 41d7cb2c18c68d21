import { shrink } from "@steppe/checkers";
import { type Plan, type RunResult, run } from "./run.ts";

export interface Shrunk {
  readonly plan: Plan;
  readonly result: RunResult;
  readonly runs: number;
}

const RUNS_MAX = 60;

/** Removes as many faults as possible while the plan still fails the same check. */
export async function shrinkPlan(plan: Plan, failed: RunResult): Promise<Shrunk> {
  // A singleton scenario's expected outcome, such as a failover, depends on its faults, so removing them would fail the
  // check for the wrong reason.
  if (plan.singleton?.expects !== undefined) return { plan, result: failed, runs: 0 };
  let result = failed;
  const stillFails = async (faults: Plan["faults"]): Promise<boolean> => {
    const trial = await run({ ...plan, faults });
    if (trial.failures[0]?.check !== failed.failures[0]?.check) return false;
    result = trial;
    return true;
  };
  const { items: faults, trials: runs } = await shrink(plan.faults, stillFails, RUNS_MAX);
  return { plan: { ...plan, faults }, result, runs };
}
