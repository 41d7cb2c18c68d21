// Local clusters of several regions, and the faults that tests, `steppe cluster` and the web UI inject into them.

export type { ContainerSettings } from "./base-cluster.ts";
export { type ControlServer, openControls } from "./daemon/control-server.ts";
export { type ClusterEvent, type ClusterStatus, Controls, type ProcessStatus } from "./daemon/controls.ts";
export * from "./daemon/index.ts";
export { demo } from "./demo/demo.ts";
export { demoJob } from "./demo/jobs.ts";
export { formatDuration, parseDuration } from "./duration.ts";
export { isFault, OPERATION_KINDS, OPERATIONS, takesDown } from "./faults/operations.ts";
export { type Parameter, VALUE_TYPES } from "./faults/parameters.ts";
export { formatOperation, parseOperation, readOperation } from "./faults/read-operation.ts";
export { processesInState, processesTargeted } from "./faults/targets.ts";
export { steppeCommand } from "./host/command.ts";
export { defaultFolder } from "./host/files.ts";
export { STOP_ORDER } from "./process.ts";
export * from "./testing.ts";
export { checkNetworkInterface } from "./topology/options.ts";
export { planTopology } from "./topology/topology.ts";
