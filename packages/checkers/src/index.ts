export {
  type Attempt,
  availabilityOf,
  findOutages,
  gapsBetween,
  latencies,
  lengthOf,
  longest,
  longestGap,
  type Outage,
  outsideFaults,
  percentile,
  type Span,
  seconds,
} from "./availability.ts";
export { checkExactlyOnce } from "./exactly-once.ts";
export { formatHistory, type Operation, type Outcome, parseHistory, type Violation } from "./history.ts";
export { type JobCall, type JobRegister, type JobResult, jobRegister } from "./job-register.ts";
export { checkLinearizable, type Model } from "./linearizable.ts";
export { shrink } from "./shrink.ts";
