// This package's exports for `steppe/testing`, which must work on Node 20.

export type { Outcome } from "@steppe/checkers";
export type { ContainerProcess } from "./backends/docker/container.ts";
export { ContainerCluster, type ContainerClusterState } from "./backends/docker/container-cluster.ts";
export type { ContainerOptions } from "./backends/docker/plan.ts";
export { Cluster, type ClusterState } from "./backends/process/cluster.ts";
export type { BaseCluster, Region } from "./base-cluster.ts";
export type {
  ClusterHandle,
  CutOptions,
  InjectedFault,
  NetworkSettings,
  Performed,
  TargetName,
} from "./cluster-handle.ts";
export { AttachedCluster, type AttachOptions } from "./daemon/attached-cluster.ts";
export type {
  Corruption,
  DiskHit,
  FailDiskOptions,
  FileDamage,
  LastWrite,
  PowerLossOptions,
  SlowDiskOptions,
  Uncovered,
} from "./disks/disks.ts";
export type { Fault } from "./faults/active-faults.ts";
export type {
  ComposeContainer,
  ComposeCopy,
  ComposeOptions,
  ComposeService,
  MountMode,
  PublishedPort,
} from "./faults/compose-services.ts";
export type { FaultKind, Operation, OperationKind } from "./faults/operations.ts";
export type { Shutdown } from "./faults/shutdown.ts";
export type { BodyAt } from "./http/body-at.ts";
export { type HttpResponse, type RequestOptions, request } from "./http/request.ts";
export type { JobObject, RunJobOptions, RunJobResult } from "./jobs/run-job.ts";
export type { ServiceInstance, ServiceOptions } from "./jobs/services.ts";
export type { AllocationChanges, Running } from "./ledger/allocations.ts";
export { type FailedAttempt, FailoverClient, type FailoverOptions, type Sent } from "./ledger/failover-client.ts";
export { type CheckOptions, type Ledger, LedgerError } from "./ledger/ledger.ts";
export { type Effect, observe } from "./ledger/observe.ts";
export type { Unreachable } from "./ledger/reachability.ts";
export { type FaultReport, reportOn } from "./ledger/report.ts";
export type { SchedulingEffect } from "./ledger/scheduling.ts";
export { describeLedger } from "./ledger/sentences.ts";
export type { Finding, LedgerSummary, WriteCounts } from "./ledger/summary.ts";
export { type WriteResult, Writer, type WriterOptions, type Written } from "./ledger/writer.ts";
export type { LinkQuality, PacketQuality, Rule } from "./links/rules.ts";
export type { ClusterProcess, LiveTask, ProcessInfo, ProcessState, Role } from "./process.ts";
export type {
  AgentConfig,
  AgentOptions,
  ClusterOptions,
  ProcessName,
  RegionOptions,
  RestoreOptions,
} from "./topology/options.ts";
export { type UntilOptions, until } from "./until.ts";
