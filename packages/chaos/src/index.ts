// The stages of `runChaos` one by one, for the command, which starts or finds its cluster between them.
export { messageOf } from "./errors.ts";
export { emptyResult } from "./experiment.ts";
export { FIELDS, type Fields, readFields } from "./fields.ts";
export { checkForNewCluster } from "./fit.ts";
export { formatScenario } from "./format-scenario.ts";
export { shapeDifferences } from "./layout.ts";
export { type Plan, planScenario } from "./plan.ts";
export { chooser, dealer } from "./random-steps.ts";
export { RemoteTarget } from "./remote-target.ts";
export { beginReport, writeReport } from "./report/write-report.ts";
export { checkPlan, runPlan, temporaryReportFolder } from "./run-chaos.ts";
export { layoutOf } from "./target.ts";
export * from "./testing.ts";
