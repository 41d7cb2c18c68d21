// `steppe/testing`: Steppe's regions in people's own tests, which may run on Node 20.
export * from "@steppe/chaos/testing";
export * from "@steppe/cluster/testing";
export type { StartedSteppeContainer } from "./started-steppe-container.ts";
export { SteppeContainer } from "./steppe-container.ts";
