// Chaos runs in `steppe/testing`: see docs/testing/chaos.md.
export type { Dependency, Isolation, ModelName, Outage } from "@steppe/checkers";
export { describeResult } from "./report/text.ts";
export { type ChaosOptions, runChaos } from "./run/run-chaos.ts";
export { readScenario } from "./scenario/files.ts";
export type {
  AllocationRecord,
  ChaosResult,
  ClientActivity,
  ContainerSample,
  ContainerTimeline,
  Effort,
  Expectation,
  ExpectationKind,
  ExpectationResult,
  FaultRecord,
  InstanceCounts,
  ProbeResult,
  ProbeSample,
  RegionSample,
  RegionTimeline,
  TaskChange,
  TaskTimeline,
  Verdict,
  Violation,
  WitnessOperation,
  WorkloadResult,
} from "./schema/result.ts";
export type {
  Check,
  ClientSession,
  ClusterShape,
  CommandOptions,
  CustomFault,
  Expectations,
  JobSource,
  Probe,
  ProbeLimits,
  Scenario,
  ScenarioCommand,
  Step,
  TransactionStep,
  Workload,
} from "./schema/scenario.ts";
export type { ChaosTarget } from "./target/target.ts";
