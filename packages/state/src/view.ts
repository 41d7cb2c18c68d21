import type {
  AutopilotConfiguration,
  Evaluation,
  Job,
  JobFailover,
  JobSubmission,
  JobSummary,
  Lease,
  MultiregionRegistration,
  Namespace,
  Node,
  NodePool,
  OwedCopies,
  OwedWrite,
  PurgedNode,
  RegionRecord,
  RootKey,
  ScalingEvent,
  SchedulerConfiguration,
  ServiceRegistration,
  SingletonLease,
  TimeStep,
  Variable,
  VariableVersion,
  Vote,
} from "@steppe/proto";
import type { JobKey } from "./changes.ts";
import type { AclTable } from "./tables/acl.ts";
import type { AllocationState, Ask } from "./tables/allocations.ts";
import type { DeploymentEntry, JobDeployments } from "./tables/deployments.ts";
import type { JobEvaluations } from "./tables/evaluations.ts";
import type { HoldingsView } from "./tables/holdings-overlay.ts";
import type { Indexed } from "./tables/lazy-indexes.ts";
import type { NameCounts } from "./tables/name-counts.ts";
import type { DynamicRange, NodeNetworks } from "./tables/node-networks.ts";
import type { ServiceKey } from "./tables/services.ts";
import type { TableIndexes } from "./tables/table-indexes.ts";

/**
 * Read-only access to the whole state, for the scheduler, the API and the leader's duties. A view is live: it changes
 * with the next applied entry, so nothing read from it may be kept across an `await`.
 */
export interface StateView {
  readonly index: number;
  /** Log time, unix nanoseconds. */
  readonly time: number;
  readonly timeStep: Readonly<TimeStep> | undefined;
  /** See `State.logVersion`. */
  readonly logVersion: number;
  readonly lease: Readonly<Lease> | undefined;
  readonly schedulerConfiguration: Readonly<SchedulerConfiguration>;
  readonly autopilotConfiguration: Readonly<AutopilotConfiguration>;
  readonly indexes: Pick<TableIndexes, "changedAt" | "deletedAt" | "replacedAt">;
  readonly jobs: Indexed<JobView> & {
    readonly byKey: ReadonlyMap<JobKey, JobView>;
    readonly system: ReadonlySet<JobView>;
    readonly periodic: ReadonlySet<JobView>;
    readonly multiregion: ReadonlySet<JobView>;
    get(namespace: string, id: string): JobView | undefined;
  };
  readonly evaluations: Indexed<Evaluation> & {
    readonly byId: ReadonlyMap<string, Evaluation>;
    readonly byJob: ReadonlyMap<JobKey, Readonly<JobEvaluations>>;
    get(id: string): Evaluation | undefined;
    ofJob(namespace: string, jobId: string): Readonly<JobEvaluations> | undefined;
  };
  readonly allocations: Indexed<AllocationView> & {
    readonly byId: ReadonlyMap<string, AllocationView>;
    get(id: string): AllocationView | undefined;
  };
  readonly deployments: Indexed<DeploymentView> & {
    readonly byId: ReadonlyMap<string, DeploymentView>;
    get(id: string): DeploymentView | undefined;
    ofJob(namespace: string, jobId: string): JobDeploymentsView | undefined;
    latest(namespace: string, jobId: string): DeploymentView | undefined;
  };
  readonly services: {
    readonly byId: ReadonlyMap<string, ServiceRegistration>;
    readonly byService: ReadonlyMap<ServiceKey, ReadonlyMap<string, ServiceRegistration>>;
    readonly byAllocation: ReadonlyMap<string, ReadonlyMap<string, ServiceRegistration>>;
    /** By service: the index of the last write or deletion of a registration. */
    readonly changedAt: ReadonlyMap<ServiceKey, number>;
    /** By service: the index at which an instance last started or stopped passing its checks. */
    readonly checkedAt: ReadonlyMap<ServiceKey, number>;
  };
  readonly owed: {
    readonly byJob: ReadonlyMap<JobKey, OwedCopies>;
    get(namespace: string, jobId: string): OwedCopies | undefined;
  };
  readonly queuedWrites: ReadonlyMap<string, OwedWrite>;
  readonly registrations: ReadonlyMap<JobKey, MultiregionRegistration>;
  readonly regions: ReadonlyMap<string, RegionRecord>;
  readonly failovers: ReadonlyMap<JobKey, JobFailover>;
  readonly purgedNodes: ReadonlyMap<string, PurgedNode>;
  readonly votes: ReadonlyMap<JobKey, Vote>;
  readonly singletons: ReadonlyMap<JobKey, SingletonLease>;
  readonly nodes: NodeColumns;
  readonly namespaces: { readonly byName: ReadonlyMap<string, Namespace>; get(name: string): Namespace | undefined };
  readonly variables: Indexed<Variable> & {
    readonly byKey: ReadonlyMap<string, Variable>;
    /** The variables that are currently locked. */
    readonly locked: ReadonlyMap<string, Variable>;
    /** The versions of replicated variables, by each peer region that receives them. */
    readonly versionsByPeer: ReadonlyMap<string, ReadonlyMap<string, VariableVersion> & { readonly digest: number }>;
    get(namespace: string, path: string): Variable | undefined;
    version(namespace: string, path: string): VariableVersion | undefined;
  };
  readonly acl: Omit<AclTable, "put" | "remove">;
  readonly rootKeys: {
    readonly byId: ReadonlyMap<string, RootKey>;
    readonly active: RootKey | undefined;
    get(id: string): RootKey | undefined;
  };
  readonly nodePools: { readonly byName: ReadonlyMap<string, NodePool>; get(name: string): NodePool | undefined };
}

export type DeploymentView = Readonly<Omit<DeploymentEntry, "allocations" | "add" | "delete">> & {
  readonly allocations: ReadonlySet<AllocationView>;
};

export type JobDeploymentsView = Readonly<Omit<JobDeployments, "entries">> & {
  readonly entries: ReadonlySet<DeploymentView>;
};

export interface JobView {
  readonly key: JobKey;
  readonly job: Job;
  readonly versions: readonly Job[];
  readonly allocations: ReadonlySet<AllocationView>;
  readonly names: ReadonlyMap<string, Pick<NameCounts, "get">>;
  readonly children: ReadonlySet<JobKey>;
  readonly summary: Readonly<JobSummary>;
  readonly submissions: readonly JobSubmission[];
  readonly scalingEvents: ReadonlyMap<string, readonly ScalingEvent[]>;
  readonly scalingIndex: number;
  readonly allocationsIndex: number;
  readonly lastLaunch: number;
  readonly liveAllocations: number;
  readonly rollout: number;
  readonly rolloutVersion: number;
  version(version: number): Job | undefined;
}

export type AllocationView = Omit<Readonly<AllocationState>, "amend" | "claim" | "report" | "setHealth" | "modifiedAt">;

/** A read-only view of `NodeTable`. Slots are below `length`, and `nodes[slot]` is undefined for a free slot. */
export interface NodeColumns {
  readonly revision: object;
  readonly length: number;
  readonly size: number;
  readonly slotOf: ReadonlyMap<string, number>;
  readonly nodes: readonly (Node | undefined)[];
  readonly ids: readonly string[];
  readonly revisions: readonly object[];
  readonly allocations: readonly ReadonlySet<AllocationView>[];
  readonly cpu: Readonly<Float64Array>;
  readonly memory: Readonly<Float64Array>;
  readonly disk: Readonly<Float64Array>;
  readonly coreMhz: Readonly<Float64Array>;
  readonly cores: readonly (readonly number[])[];
  readonly usedCpu: Readonly<Float64Array>;
  readonly usedMemory: Readonly<Float64Array>;
  readonly usedDisk: Readonly<Float64Array>;
  readonly usable: Readonly<Uint8Array>;
  readonly networks: readonly (NodeNetworks | undefined)[];
  readonly holdings: readonly (HoldingsView | undefined)[];
  readonly dynamicRanges: readonly (DynamicRange | undefined)[];
  readonly dynamicPorts: Readonly<Int32Array>;
  readonly portsHeld: Readonly<Int32Array>;
  get(id: string): Node | undefined;
  /** Also returns the remaining allocations of a purged node. */
  allocationsOf(nodeId: string): ReadonlySet<AllocationView>;
  cpuOf(slot: number, ask: Ask): number;
  /** Whether the allocation counts in `usedCpu`, `holdings` and the other columns of usage. */
  isHolder(allocation: AllocationView): boolean;
  /** -1 when there is no such node. */
  slot(id: string): number;
  className(slot: number): string;
}
