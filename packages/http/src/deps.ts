import type { Api, HttpAgent } from "@steppe/api";
import type { Capacity } from "@steppe/concurrency";
import type { JobFile } from "@steppe/jobspec/reader";
import type { Call, RegionServices } from "@steppe/model";
import type { HeapGuard, Sampled } from "@steppe/server";

export type { RegionServices } from "@steppe/model";

/** The dependencies that the agent provides to the HTTP API. */
export interface HttpDeps extends HttpAgent {
  /** The name of this agent in the list of members: `<server>.<region>`. */
  readonly name: string;
  readonly datacenter: string;
  readonly api: Api;
  /** The methods of `api` by name. Each request goes to the region that it names. */
  readonly services: RegionServices;
  /** Refreshes what `members()` and `regions()` return, by asking a server. Does nothing if this agent is a server. */
  learnMembers(call: Call): Promise<void>;
  readonly agent: AgentInformation;
  /** Parses a job file into the job's JSON, in UTF-8. Rejects with `invalid` and the position of the error. */
  parseJob(file: JobFile): Promise<Uint8Array>;
  /** ID of the node agent in this process; empty where there is none. */
  nodeId(): string;
  readonly controls: AgentControls;
  /** Saves and restores this region's state. Only servers have it. Throws `no-quorum` while the server starts. */
  readonly snapshots?: (() => SnapshotService) | undefined;
  /** If absent, no request is refused for lack of memory. */
  readonly heap?: HeapGuard | undefined;
  /** If absent, open requests are bounded only on each connection. */
  readonly capacity?: Capacity | undefined;
  /** Records the duration of a request for the metrics. Not called for blocking queries and streams. */
  served?(route: string, method: string, status: number, ms: number): void;
  /** The number of requests in flight, excluding blocking queries and streams. The HTTP API updates it. */
  readonly waiting?: { requests: number };
}

export interface SnapshotService {
  /** Streams a snapshot file of the current state, or with `allowStale`, of what this server has applied. */
  save(allowStale: boolean): AsyncIterable<Uint8Array>;
  /** Replaces the state by that of a file, and resolves with its new index. Throws `invalid` for a damaged file. */
  restore(file: AsyncIterable<Uint8Array>): Promise<Restored>;
}

export interface Restored {
  readonly Index: number;
  /** Empty if there are no warnings. */
  readonly Warnings: string;
}

export interface AgentInformation {
  /** Body of /v1/agent/self. */
  self(): object;
  health(): AgentHealth | Promise<AgentHealth>;
  metrics(): MetricsSnapshot | Promise<MetricsSnapshot>;
}

/** Operations on this agent process itself, as opposed to its region. */
export interface AgentControls {
  /** Whether host information and runtime profiles are served. */
  readonly debug: boolean;
  /** Undefined if this agent has no running server. */
  server(): ServerControls | undefined;
  /** Joins servers at `host:port`, even during startup. `error` lists the failures. Only servers have this method. */
  join?(addresses: readonly string[]): Promise<{ readonly joined: number; readonly error: string }>;
  /**
   * Whether a join needs no token. True while this server has no data and has not started, so that it cannot check
   * tokens, provided that servers authenticate each other by TLS certificates.
   */
  joinsWithoutToken?(): boolean;
  /** Undefined if this agent is not a node agent. */
  client(): ClientControls | undefined;
  readonly commandLine: string;
  /** The version of Steppe. */
  readonly version: string;
  /** The data for /v1/metrics. */
  metrics(): MetricsSnapshot | Promise<MetricsSnapshot>;
  /** Body of /v1/agent/host. */
  host(): Promise<object>;
  /** Reloads the settings that can change at runtime. */
  reload(): Promise<void>;
  /** Streams new log lines at `level` or above, until the signal aborts. */
  monitor(level: LogLevel, signal: AbortSignal): AsyncIterable<LogLine>;
  /** Takes a profile in Chrome DevTools format. Rejects with `refused` while another profile is running. */
  profile(kind: "cpu" | "heap", seconds: number, signal: AbortSignal): Promise<string>;
}

export interface ServerControls {
  /** Makes all servers forget a region that has no live server. */
  readonly removeRegion?: (name: string) => void;
  /** This server's ID in the member list. */
  readonly id: string;
  /** Marks a member as left on all servers, or with `prune` removes it. A member that is still running rejoins. */
  forceLeave(name: string, prune: boolean): Promise<void>;
  schedulers(): SchedulerSettings;
  schedulerWorkers(): readonly SchedulerWorker[];
  /** The change lasts until the process exits. Rejects with `invalid` for a bad count or type. */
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
  /** The gRPC addresses of the servers that the node agent may connect to. */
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

/** A role that this agent does not have is absent. */
export interface AgentHealth {
  readonly server?: PartHealth;
  readonly client?: PartHealth;
}

export interface PartHealth {
  readonly ok: boolean;
  readonly message: string;
}

/** The data for /v1/metrics, in the shape that go-metrics uses. */
export interface MetricsSnapshot {
  readonly Timestamp: string;
  readonly Gauges: readonly Gauge[];
  /** The per-job gauges, kept as a table because there can be many jobs. */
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

/** One label set, with a value for each of the table's `Names`. */
export interface GaugeRow {
  readonly Labels: Readonly<Record<string, string>>;
  readonly Values: readonly number[];
}
