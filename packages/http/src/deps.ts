import type { Api, HttpAgent } from "@steppe/api";
import type { JobFile } from "@steppe/job-files/reader";
import type { Call, RegionServices } from "@steppe/model";
import type { Sampled } from "@steppe/server";

export type { RegionServices } from "@steppe/model";

/** What the HTTP API asks of the process it runs in. */
export interface HttpDeps extends HttpAgent {
  /** The name of this agent in the list of members: `<server>.<region>`. */
  readonly name: string;
  readonly datacenter: string;
  readonly api: Api;
  /** The methods of `api` by name. Each request goes to the region that it names. */
  readonly services: RegionServices;
  /** Asks a server, where this agent is none, so that what `members` and `regions` tell is of now. */
  learnMembers(call: Call): Promise<void>;
  readonly agent: AgentInformation;
  /** Reads a job file and resolves with the job's JSON, in UTF-8. Rejects with `invalid`, with the place. */
  parseJob(file: JobFile): Promise<Uint8Array>;
  /** ID of the node agent in this process; empty where there is none. */
  nodeId(): string;
  readonly controls: AgentControls;
  /** The own region's state as files; absent on an agent that is no server. Throws `no-quorum` while it starts. */
  readonly snapshots?: (() => SnapshotService) | undefined;
  /** Told how long a request took that was not held: its route's path, method and status. */
  served?(route: string, method: string, status: number, ms: number): void;
  /** Kept by the HTTP API: how many requests wait for their answers, held ones not counted. */
  readonly waiting?: { requests: number };
}

export interface SnapshotService {
  /** A file, in pieces, with the state as it is now. */
  save(): AsyncIterable<Uint8Array>;
  /** Replaces the state by that of a file, and resolves with its new index. Throws `invalid` for a damaged file. */
  restore(file: AsyncIterable<Uint8Array>): Promise<Restored>;
}

export interface Restored {
  readonly Index: number;
  /** Empty: none. */
  readonly Warnings: string;
}

export interface AgentInformation {
  /** Body of /v1/agent/self. */
  self(): object;
  health(): AgentHealth | Promise<AgentHealth>;
  metrics(): MetricsSnapshot | Promise<MetricsSnapshot>;
}

/** What can be asked of this one process, and of no other. */
export interface AgentControls {
  /** Whether facts of the host and profiles are served. */
  readonly debug: boolean;
  /** Undefined where this agent is no server. */
  server(): ServerControls | undefined;
  /** Joins servers at `host:port`, also while this one waits for them; `error` tells which failed. Absent: this is no server. */
  join?(addresses: readonly string[]): Promise<{ readonly joined: number; readonly error: string }>;
  /** True while no token can be checked, since the region is not there yet, and certificates decide who may join. */
  joinsWithoutToken?(): boolean;
  /** Undefined where this agent runs no allocations. */
  client(): ClientControls | undefined;
  readonly commandLine: string;
  /** The version of Steppe. */
  readonly version: string;
  /** What /v1/metrics tells. */
  metrics(): MetricsSnapshot | Promise<MetricsSnapshot>;
  /** Body of /v1/agent/host. */
  host(): Promise<object>;
  /** Reads again what may change while the agent runs. */
  reload(): Promise<void>;
  /** Log lines from now on, of that level or above, until the signal aborts. */
  monitor(level: LogLevel, signal: AbortSignal): AsyncIterable<LogLine>;
  /** In the form of Chrome's tools. Rejects with `refused` while another one is being taken. */
  profile(kind: "cpu" | "heap", seconds: number, signal: AbortSignal): Promise<string>;
}

export interface ServerControls {
  /** Makes all servers forget a region that has no live server. */
  readonly removeRegion?: (name: string) => void;
  /** The ID that this server has as a member. */
  readonly id: string;
  /** All servers show that one as left, or with `prune` not at all. One that still runs joins again by itself. */
  forceLeave(name: string, prune: boolean): Promise<void>;
  schedulers(): SchedulerSettings;
  schedulerWorkers(): readonly SchedulerWorker[];
  /** Until the process ends. Rejects with `invalid` for what cannot be. */
  setSchedulers(settings: SchedulerSettings): Promise<void>;
}

export interface SchedulerSettings {
  readonly count: number;
  readonly types: readonly string[];
}

export interface SchedulerWorker {
  readonly name: string;
  /** Unix nanoseconds. */
  readonly startedNs: number;
  readonly isBusy: boolean;
}

export interface ClientControls {
  readonly nodeId: string;
  /** gRPC addresses of the servers it may talk to. */
  servers(): readonly string[];
  setServers(addresses: readonly string[]): void;
}

export type LogLevel = "trace" | "debug" | "info" | "warn" | "error";

export interface LogLine {
  /** Unix nanoseconds. */
  readonly time: number;
  readonly level: LogLevel;
  readonly message: string;
  readonly fields: Readonly<Record<string, unknown>>;
}

/** A part that this agent does not run is absent. */
export interface AgentHealth {
  readonly server?: PartHealth;
  readonly client?: PartHealth;
}

export interface PartHealth {
  readonly ok: boolean;
  readonly message: string;
}

/** What /v1/metrics tells, in the form of go-metrics. */
export interface MetricsSnapshot {
  readonly Timestamp: string;
  readonly Gauges: readonly Gauge[];
  /** More gauges: those that each of many jobs has. */
  readonly Table: GaugeTable;
  readonly Points: readonly object[];
  readonly Counters: readonly Sampled[];
  readonly Samples: readonly Sampled[];
}

export interface Gauge {
  readonly Name: string;
  readonly Labels: Readonly<Record<string, string>>;
  readonly Value: number;
}

export interface GaugeTable {
  readonly Names: readonly string[];
  readonly Rows: readonly GaugeRow[];
}

/** One gauge for each name of its table. */
export interface GaugeRow {
  readonly Labels: Readonly<Record<string, string>>;
  readonly Values: readonly number[];
}
