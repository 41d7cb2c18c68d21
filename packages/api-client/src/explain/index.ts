export { allocationReasons } from "./allocation-reasons.ts";
export {
  diagnose,
  diagnoseAllocation,
  diagnoseDeployment,
  diagnoseJob,
  type JobReason,
  readJobState,
  schedulingWarning,
} from "./diagnose.ts";
export { diagnoseEach, type ListedReasons } from "./job-lists.ts";
export { explainEvaluations, explainPlan, mayHaveFailures, type Unplaced } from "./placement.ts";
export { cannotSchedule, type FailedCheck, type Reason } from "./reason.ts";
export { timeSpent } from "./time-spent.ts";
export { readTrace, type Trace, type TraceTarget } from "./trace.ts";
export { type ExplainedTrace, explainTrace } from "./trace-reasons.ts";
export { type TraceStep, traceSteps } from "./trace-steps.ts";
export { currentAllocations, type JobState, whyNotRunning } from "./why-not-running.ts";
