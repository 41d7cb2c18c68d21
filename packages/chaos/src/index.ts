// The stages of `runChaos` one by one, for the command, which starts or finds its cluster between them.
export { messageOf } from "./errors.ts";
export { beginReport, writeReport } from "./report/write-report.ts";
export { emptyResult } from "./run/experiment.ts";
export { checkPlan, runPlan, temporaryReportFolder } from "./run/run-chaos.ts";
export { FIELDS } from "./scenario/fields.ts";
export { checkForNewCluster, shapeDifferences, withNetwork } from "./scenario/fit.ts";
export { formatScenario } from "./scenario/format.ts";
export { chooser, dealer } from "./scenario/generate.ts";
export { type Plan, planScenario } from "./scenario/plan.ts";
export { type Fields, readFields } from "./schema/field-types.ts";
export { RemoteTarget } from "./target/remote.ts";
export { layoutOf } from "./target/target.ts";
export * from "./testing.ts";
