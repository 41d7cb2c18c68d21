// This package's share of `steppe/testing`, which may run on Node 20.

export type * from "./aliases.ts";
export {
  ContainerCluster,
  type ContainerClusterState,
  type ContainerOptions,
  type ContainerProcess,
} from "./backends/docker/container-cluster.ts";
export {
  Cluster,
  type ClusterOptions,
  type ClusterState,
  type ProcessName,
  type RegionOptions,
} from "./backends/process/cluster.ts";
export type { BaseCluster, CutOptions } from "./base-cluster.ts";
export type { Fault } from "./faults/active-faults.ts";
export type { Operation, OperationKind } from "./faults/operations.ts";
export { type HttpResponse, type RequestOptions, request } from "./http/request.ts";
export * from "./ledger/index.ts";
export type { LinkQuality, Rule } from "./links/rules.ts";
export type { ClusterProcess, LiveTask, ProcessState, Role } from "./process.ts";
export type { Region } from "./region.ts";
export type { AgentConfig } from "./topology/agent-config.ts";
export type { RestoreOptions } from "./topology/options.ts";
export { type UntilOptions, until } from "./until.ts";
