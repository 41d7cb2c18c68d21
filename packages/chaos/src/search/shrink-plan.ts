// Looks for the fewest and shortest steps that still violate an expectation. Real runs vary, so no single trial decides
// against a removal, or for a shorter fault: the first would keep steps that do nothing, and the second would end with a
// fault that is only just long enough, and that seldom reproduces.
import { shrink } from "@steppe/checkers";
import { fitPlan, newLayout } from "../scenario/fit.ts";
import type { Plan } from "../scenario/plan.ts";
import { LEAD_IN_MS, type PlannedStep } from "../scenario/steps.ts";
import { withSteps } from "./trials.ts";

export interface Trials {
  /** Runs the plan once, and says whether it violates the expectation. With `isDecisive`, its report is then kept. */
  fails(plan: Plan, isDecisive: boolean): Promise<boolean>;
  /** Once false, the best plan so far is returned. */
  hasTime(): boolean;
}

const FAULT_MIN_MS = 1_000;

/** `suspects` are the steps to try alone first, such as those that were active during the witness. */
export async function shrinkPlan(failing: Plan, suspects: readonly PlannedStep[], trials: Trials): Promise<Plan> {
  let best = failing;
  const tried = new Set<string>();
  const failsWith = async (steps: readonly PlannedStep[]): Promise<boolean> => {
    const key = steps.map((it) => failing.steps.indexOf(it)).join();
    if (tried.has(key)) return false;
    tried.add(key);
    // The second attempt keeps the times, in case the system has to run for a while first.
    for (const plan of [movedForward(failing, steps), withSteps(failing, steps)].filter(isValid)) {
      if (!trials.hasTime() || !(await trials.fails(plan, true))) continue;
      best = plan;
      return true;
    }
    return false;
  };
  const isShortcut = suspects.length > 0 && suspects.length < failing.steps.length && (await failsWith(suspects));
  await shrink(isShortcut ? suspects : failing.steps, failsWith, Infinity);

  for (let n = 0; n < best.steps.length; n++) {
    for (let plan = halved(best, n); plan !== undefined && isValid(plan); plan = halved(best, n)) {
      const failsTwice = trials.hasTime() && (await trials.fails(plan, false)) && (await trials.fails(plan, true));
      if (!failsTwice) break;
      best = plan;
    }
  }
  return best;
}

/** Undefined if the step has no length, or is as short as it gets. */
function halved(plan: Plan, index: number): Plan | undefined {
  const step = plan.steps[index];
  if (step?.forMs === undefined || step.forMs <= FAULT_MIN_MS) return undefined;
  const forMs = Math.ceil(step.forMs / 2 / FAULT_MIN_MS) * FAULT_MIN_MS;
  return withSteps(plan, plan.steps.with(index, { ...step, forMs }));
}

/** Moves the steps forward together, as far as the removed ones allow. Timed checks pin them. */
function movedForward(plan: Plan, steps: readonly PlannedStep[]): Plan {
  const isTimed = ({ atMs }: { readonly atMs: number }): boolean => atMs > 0 && atMs !== Infinity;
  const firstMs = Math.min(...steps.filter(isTimed).map(({ atMs }) => atMs));
  const isPinned = plan.checks.some(isTimed) || steps.some((it) => it.atMs === 0 && it.forMs !== undefined);
  const shiftMs = isPinned ? 0 : Math.max(0, firstMs - LEAD_IN_MS);
  const moved = steps.map((it) => (isTimed(it) ? { ...it, atMs: it.atMs - shiftMs } : it));
  return withSteps(plan, moved);
}

/** A `wipe` without its `crash`, for example, is not. */
function isValid(plan: Plan): boolean {
  try {
    return Boolean(fitPlan(plan, newLayout(plan)));
  } catch {
    return false;
  }
}
