export { diagnose } from "./diagnose.ts";
export { readTrace, type Trace, type TraceTarget } from "./trace.ts";
export { processOf, type TraceStep, traceSteps } from "./trace-steps.ts";
export {
  allocationReasons,
  currentAllocations,
  type JobState,
  type PlacementReason,
  type Reason,
  type TaskReason,
  whyNotRunning,
} from "./why-not-running.ts";
