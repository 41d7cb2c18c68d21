// `steppe/testing`: regions of Steppe for people's own tests, which may run on Node 20.
export * from "./chaos/index.ts";
export { Cluster, type ClusterOptions, type ClusterState, type PartName, type RegionOptions } from "./cluster.ts";
export {
  ContainerCluster,
  type ContainerClusterState,
  type ContainerOptions,
  type ContainerPart,
} from "./containers/container-cluster.ts";
export type { Fault } from "./faults.ts";
export { type Answer, type RequestOptions, request } from "./http.ts";
export * from "./ledger/index.ts";
export type { AgentConfig } from "./lifecycle/agent-part.ts";
export type { RestoreOptions } from "./lifecycle/options.ts";
export type { LinkQuality, Rule } from "./network/network.ts";
export type { Operation, OperationKind } from "./operations.ts";
export type { Part, PartState, Role } from "./part.ts";
export type { Region } from "./region.ts";
export type { CutOptions, Regions } from "./regions.ts";
export type { LiveTask } from "./tasks/live-task.ts";
export { type UntilOptions, until } from "./until.ts";
