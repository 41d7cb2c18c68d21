// The stages of `runChaos` one by one, for the command, which starts or finds its cluster between them.
export { escapeInvisible } from "@steppe/checkers";
export { messageOf } from "./errors.ts";
export { checkSavedHistory, isModel, readSavedHistory } from "./report/history-file.ts";
export { describeSearch } from "./report/search-text.ts";
export { describeHistoryCheck } from "./report/text.ts";
export { clearReport, writeReport } from "./report/write-report.ts";
export { emptyResult } from "./run/experiment.ts";
export { checkPlan, prepareReport, type RunOptions, runPlan, temporaryReportFolder } from "./run/run-chaos.ts";
export { FIELDS } from "./scenario/fields.ts";
export { checkForNewCluster, shapeDifferences, withRequirements } from "./scenario/fit.ts";
export { chooser, dealer } from "./scenario/generate.ts";
export { type Plan, planScenario } from "./scenario/plan.ts";
export { type Fields, readFields, SPAN, TIME } from "./schema/field-types.ts";
export { Search } from "./search/search.ts";
export { planTrials, SEARCH_KINDS } from "./search/trials.ts";
export { RemoteTarget } from "./target/remote.ts";
export { layoutOf } from "./target/target.ts";
export * from "./testing.ts";
