export { allocationReasons } from "./allocation-reasons.ts";
export { diagnose, readJobState, schedulingWarning } from "./diagnose.ts";
export { cannotSchedule, type FailedCheck, type Reason } from "./reason.ts";
export { readTrace, type Trace, type TraceTarget } from "./trace.ts";
export { processOf, type TraceStep, traceSteps } from "./trace-steps.ts";
export { currentAllocations, type JobState, whyNotRunning } from "./why-not-running.ts";
