// Response bodies: the contract's messages as JSON, and the shapes that only the HTTP API has.
import type * as proto from "@steppe/proto";

/** As it is in JSON: a list without entries and an object that is not there are null, bytes are text. */
export type Json<T> = T extends Uint8Array
  ? string
  : T extends readonly (infer Item)[]
    ? readonly Json<Item>[] | null
    : T extends object
      ? { readonly [Key in keyof T]: Json<T[Key]> | (undefined extends T[Key] ? null : never) }
      : T;

/** A list's row. It names its region if the request was for all regions. */
export type InRegion<T> = T & { readonly Region?: string };

export type AclAuthMethod = Json<proto.AclAuthMethod>;
export type AclAuthMethodConfig = Json<proto.AclAuthMethodConfig>;
export type AclBindingRule = Json<proto.AclBindingRule>;
export type AclPolicyListStub = Json<proto.AclPolicyListStub>;
export type AclRole = Json<proto.AclRole>;
export type AclReplicationStatus = Json<proto.AclReplicationStatus>;
export type Allocation = Json<proto.Allocation>;
export type AllocListStub = Json<proto.AllocListStub>;
export type AllocMetric = Json<proto.AllocMetric>;
export type Deployment = Json<proto.Deployment>;
export type Evaluation = Json<proto.Evaluation>;
export type FailoverRecord = Json<proto.FailoverRecord>;
export type Span = Omit<proto.Span, "Sampled">;
export type FieldDiff = Json<proto.FieldDiff>;
export type HeardWorker = proto.HeardWorker;
export type HostVolume = Json<proto.HostVolume>;
export type Job = Json<proto.Job>;
export type JobDiff = Json<proto.JobDiff>;
export type JobListStub = Json<proto.JobListStub>;
export type JobRegion = Json<proto.JobRegion>;
export type RegionStatus = Json<proto.RegionStatus>;
export type JobRegions = Json<proto.JobRegions>;
export type SingletonStatus = Json<proto.SingletonStatus>;
export type MissedLaunch = Json<proto.MissedLaunch>;
export type JobSubmission = Json<proto.JobSubmission>;
export type JobSummary = Json<proto.JobSummary>;
export type Namespace = Json<proto.Namespace>;
export type Node = Json<proto.Node>;
export type NodeListStub = Json<proto.NodeListStub>;
export type NodePool = Json<proto.NodePool>;
export type NodeScoreMeta = Json<proto.NodeScoreMeta>;
export type ObjectDiff = Json<proto.ObjectDiff>;
export type ServiceRegistration = Json<proto.ServiceRegistration>;
export type Task = Json<proto.Task>;
export type TaskDiff = Json<proto.TaskDiff>;
export type TaskGroup = Json<proto.TaskGroup>;
export type TaskGroupDiff = Json<proto.TaskGroupDiff>;
export type TaskState = Json<proto.TaskState>;
/** Only a replicated variable has `Regions`. */
type MaybeReplicated<T> = Json<Omit<T, "Regions" | "RegionsItem">> & { readonly Regions?: string[] };
export type Variable = MaybeReplicated<proto.Variable>;
export type VariableMetadata = MaybeReplicated<proto.VariableMetadata>;
export type RegionSummary = Json<proto.StatusSummaryResponse>;
export type SchedulingStatus = Reshaped<proto.StatusSchedulingResponse, { WorkerSilence: number | null }>;

/** A message, some of whose fields have another type over HTTP. */
type Reshaped<Message, Fields> = Json<Omit<Message, keyof Fields>> & Readonly<Fields>;

export type WithWarnings<Message> = Reshaped<Message, { Warnings: string }>;
export type AclToken = Reshaped<proto.AclToken, { CreateTime: string; ExpirationTime: string | null }>;
export type JobPlan = WithWarnings<proto.JobPlanResponse>;
export type JobStatus = Reshaped<proto.JobStatusesJob, { Allocs: readonly AllocationStatus[] | null }>;

export interface AllocationStatus extends Omit<proto.JobStatusesAlloc, "Canary" | "Healthy"> {
  readonly DeploymentStatus: { readonly Canary: boolean; readonly Healthy: boolean | null };
}

export interface Member {
  readonly Name: string;
  readonly Addr: string;
  readonly Port: number;
  readonly Status: string;
  readonly Tags: { readonly region: string; readonly build: string; readonly [name: string]: string };
}

export type AutopilotConfiguration = Reshaped<
  proto.AutopilotConfiguration,
  { LastContactThreshold: string; ServerStabilizationTime: string }
>;

interface PeerHealth {
  readonly Name: string;
  readonly Leader: boolean;
  readonly Healthy: boolean;
}

export interface AutopilotHealth {
  readonly Healthy: boolean;
  readonly FailureTolerance: number;
  /** Absent from Nomad, and from earlier releases. */
  readonly LogSync?: string;
  readonly Servers: readonly (PeerHealth & { readonly Problem?: string; readonly SlowDisks?: readonly string[] })[];
  readonly LogReplicas: readonly PeerHealth[];
  readonly Groups?: readonly {
    readonly Name: string;
    readonly Size: number;
    readonly Members: readonly PeerHealth[];
  }[];
}

/** A dynamic value of null hides the static one. */
export type NodeMeta = Readonly<Record<"Meta" | "Dynamic" | "Static", Readonly<Record<string, string | null>> | null>>;

export interface RegionLog {
  readonly Index: number;
  readonly Servers: readonly {
    readonly Node: string;
    readonly Address: string;
    readonly Leader: boolean;
    readonly Current: boolean;
    readonly Offline: boolean;
    readonly Lag: number;
    /** Nanoseconds since the log's leader last heard from it. */
    readonly Active: number;
    readonly Spare?: boolean;
  }[];
}

export interface FuzzyMatches {
  readonly Matches: Readonly<Record<string, readonly Json<proto.FuzzyMatch>[]>>;
  /** In the order of the matches. */
  readonly Regions: Readonly<Record<string, readonly string[]>>;
}

export interface FileStat {
  readonly Name: string;
  readonly IsDir: boolean;
  readonly Size: number;
  readonly FileMode: string;
  readonly ModTime: string;
  readonly ContentType: string;
}

export type CheckResult = Readonly<Record<"ID" | "Check" | "Service" | "Task" | "Mode" | "Status" | "Output", string>>;

/** Of a task or an allocation. Ticks are in MHz, memory is in bytes. */
export interface Usage {
  readonly ResourceUsage: {
    readonly CpuStats: { readonly Percent: number; readonly TotalTicks: number } | null;
    readonly MemoryStats: { readonly RSS: number; readonly Usage: number } | null;
  };
}

export interface HostStats {
  readonly Uptime: number;
  readonly Memory: { readonly Total: number; readonly Used: number };
  readonly CPU: readonly { readonly TotalPercent: number }[];
  readonly CPUTicksConsumed: number;
}
