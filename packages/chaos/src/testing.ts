// Chaos runs in `steppe/testing`: see docs/chaos.md.
export { describeResult } from "./describe-result.ts";
export { readScenario } from "./files.ts";
export type {
  ChaosResult,
  ExpectationResult,
  FaultRecord,
  Outage,
  ProbeResult,
  ProbeSample,
  RegionSample,
  RegionTimeline,
  Verdict,
  Violation,
} from "./result.ts";
export { type ChaosOptions, runChaos } from "./run-chaos.ts";
export type { Check, ClusterShape, Expectations, JobSource, Probe, ProbeLimits, Scenario, Step } from "./scenario.ts";
export type { ChaosTarget } from "./target.ts";
