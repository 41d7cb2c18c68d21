export type { SchedulerContext } from "./context.ts";
export { constraintCheck } from "./feasible/constraint.ts";
export { VerdictCache } from "./feasible/verdict-cache.ts";
export { FEASIBLE } from "./feasible/verdicts.ts";
export { LARGE, wantedBy } from "./job-size.ts";
export { splitPlan } from "./plan/split-plan.ts";
export { schedule, scheduling } from "./schedule.ts";
export { Underway } from "./underway.ts";
