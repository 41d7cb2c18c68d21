// `steppe/testing`: regions of Steppe for people's own tests, which may run on Node 20.
export type { AgentConfig } from "./agent-part.ts";
export { Cluster, type ClusterOptions, type PartName, type RegionOptions } from "./cluster.ts";
export type { Fault } from "./faults.ts";
export { type Answer, type RequestOptions, request } from "./http.ts";
export { type Effect, observe } from "./ledger/observe.ts";
export type { LinkQuality, Rule } from "./network.ts";
export type { Operation, OperationKind } from "./operations.ts";
export type { Part, PartState, Role } from "./part.ts";
export type { Region } from "./region.ts";
export type { CutOptions, Regions } from "./regions.ts";
export { type UntilOptions, until } from "./until.ts";
