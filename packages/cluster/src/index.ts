// Regions of Steppe on this machine, to be broken on purpose: by tests, by `steppe cluster`, by a page that asks its
// control server.

export { ContainerCluster } from "./containers/container-cluster.ts";
export { type ControlServer, openControls } from "./control-server.ts";
export { type ClusterEvent, type ClusterStatus, Controls, type PartStatus } from "./controls.ts";
export { demo } from "./demo/demo.ts";
export { demoJob } from "./demo/jobs.ts";
export { formatDuration, parseDuration } from "./duration.ts";
export { defaultFolder } from "./folders.ts";
export * from "./holder/index.ts";
export { checkNetworkInterface } from "./lifecycle/options.ts";
export { OPERATION_KINDS, OPERATIONS } from "./operations.ts";
export { type Parameter, VALUE_TYPES } from "./parameters.ts";
export { formatOperation, parseOperation } from "./read-operation.ts";
export * from "./testing.ts";
