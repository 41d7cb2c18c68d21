import type { ManagedNatsConfig } from "@steppe/managed-nats";
import type {
  ConsulConfig,
  DriverChoice,
  NodeAgent,
  ClientConfig as NodeAgentConfig,
  VaultConfig,
} from "@steppe/node-agent";
import type { ServerSettings } from "@steppe/server";

/** Nomad's log levels, which files may write in any case. `silent` is Nomad's `off`. */
export type LogLevel = "trace" | "debug" | "info" | "warn" | "error" | "silent";

/** An agent's validated configuration, with all defaults filled in. Durations are in milliseconds. */
export interface AgentConfig extends ServerSettings {
  /** `-dev`: server and client in one process, with no persistent state. */
  readonly dev: boolean;
  /** The absolute paths of the files and directories that this configuration was read from. */
  readonly configFiles: readonly string[];
  /** Whether the operator allows callers that nothing authenticates. Default false. */
  readonly insecure: boolean;
  /** Whether `steppe init` or `steppe join` has set the machine up, so that it has a roster. */
  readonly joined: boolean;
  /** Default "127.0.0.1"; "0.0.0.0" if the agent is secured or `insecure`, and not `dev`. */
  readonly bindAddr: string;
  /** Default 4646 and 4647. 0: the operating system chooses. */
  readonly ports: { readonly http: number; readonly rpc: number };
  /** Hosts to listen on. Default: `bindAddr`. */
  readonly addresses: { readonly http: string; readonly rpc: string };
  /** Further hosts on which the HTTP API listens. */
  readonly moreHttpAddresses: readonly string[];
  /** Whether the metrics include each task's resource usage. Default false, with `dev` true. */
  readonly publishesAllocationMetrics: boolean;
  /** Default "info", with `dev` "debug". */
  readonly logLevel: LogLevel;
  /** Default false: pretty on a terminal, JSON otherwise. True: JSON always. */
  readonly logJson: boolean;
  readonly http: HttpConfig;
  /** Whether runtime profiles and host information are served. Default false, with `dev` true. */
  readonly enableDebug: boolean;
  /** The signals on which a server leaves its region for good, and a node drains. Default: none. */
  readonly leavesOn: readonly NodeJS.Signals[];
  readonly client: ClientConfig;
  /** A process that only schedules. Default false. */
  readonly worker: {
    readonly enabled: boolean;
    /** The port of its metrics. It is not `ports.http`, because several workers may share a machine and a file. */
    readonly httpPort: number | undefined;
  };
  /** Set only for a server with `bootstrap_expect` above 1 and no `nats` block. */
  readonly managedNats: ManagedNatsConfig | undefined;
  /** Undefined: HTTP and gRPC in clear text. */
  readonly tls: TlsConfig | undefined;
  /** The Consul that holds services and the keys that templates read. If undefined, Steppe stands in for Consul. */
  readonly consul: ConsulConfig | undefined;
  /** The Vault that provides tasks with tokens and secrets. If undefined, tasks cannot use Vault. */
  readonly vault: VaultConfig | undefined;
}

export interface HttpConfig {
  /** Headers added to every response. Their names keep the configured case. */
  readonly responseHeaders: Readonly<Record<string, string>>;
  /** The most concurrent connections from one address; 0 means unlimited. Default 100, with `dev` 0. */
  readonly connsPerClientMax: number;
  /** If undefined, web pages of other origins can neither read nor write. */
  readonly cors: CorsConfig | undefined;
  /** Lower-case names that a request may have as its `Host`, besides `localhost` and IP addresses. */
  readonly hostNames: readonly string[];
  /** Undefined if the web UI is disabled. */
  readonly page: PageConfig | undefined;
}

export interface PageConfig {
  /** The URL of the fault-injection API of `steppe cluster`, if this agent is part of a local cluster. */
  readonly controls: string | undefined;
  readonly label: string | undefined;
}

export interface CorsConfig {
  /** `scheme://host:port`, or "*" for all. */
  readonly allowedOrigins: readonly string[];
  /** Request headers to allow in addition to the API's own. */
  readonly allowedHeaders: readonly string[];
  readonly allowCredentials: boolean;
  /** How long a browser may cache a preflight response. Default 10 minutes. */
  readonly maxAgeMs: number;
}

export interface ClientConfig {
  readonly enabled: boolean;
  /** gRPC addresses (`host:port`) of this region's servers. May be empty if this agent is a server itself. */
  readonly servers: readonly string[];
  /** Default "". */
  readonly nodeClass: string;
  /** Default "default". */
  readonly nodePool: string;
  readonly meta: Readonly<Record<string, string>>;
  /** Driver and fingerprint options, `driver.raw_exec.enable` and the like. */
  readonly options: Readonly<Record<string, string>>;
  /** The enabled task drivers and their plugin options. */
  readonly drivers: Pick<DriverChoice, "drivers" | "driverOptions">;
  /** An absolute path. Default: `alloc` under `dataDir`, or empty if `dataDir` is empty. */
  readonly allocDir: string;
  /** An absolute path. Default: `client` under `dataDir`, or empty if `dataDir` is empty. */
  readonly stateDir: string;
  /** Resources that are not available to jobs. Default: none. */
  readonly reserved: ReservedResources;
  /** The IDs of the only cores on which tasks run. Default: all but `reserved.cores`. */
  readonly reservableCores: readonly number[] | undefined;
  readonly disableRemoteExec: boolean;
  /** How to drain the node on a signal of `leavesOn`. Default: not at all. */
  readonly drainOnShutdown: Parameters<NodeAgent["drain"]>[0] | undefined;
  /** In MHz. 0 means the detected value. */
  readonly cpuTotalCompute: number;
  /** 0 means the detected value. */
  readonly memoryTotalMb: number;
  /** 0 means the detected value. */
  readonly diskTotalMb: number;
  /** 0 means the detected value. */
  readonly diskFreeMb: number;
  /** If empty, the interface with the default route is used. */
  readonly networkInterface: string;
  /** Upper limit for a task's `kill_timeout`. Default 30 s. */
  readonly maxKillTimeoutMs: number;
  /** Inclusive. Default 20000 to 32000. */
  readonly dynamicPorts: { readonly min: number; readonly max: number };
  /** `path`: colon-separated directories of CNI plugins. `configDir`: the directory of CNI network configurations. */
  readonly cni: { readonly path: string; readonly configDir: string };
  readonly gc: ClientGcConfig;
  /** Passed to the node agent unchanged. An empty directory path means the default under `dataDir`. */
  readonly forTasks: Pick<NodeAgentConfig, "pluginDir" | "refusalsMax" | "artifacts" | "volumeFolders">;
  /** Keyed by volume name. */
  readonly hostVolumes: Readonly<Record<string, HostVolumeConfig>>;
  /** Keyed by network name. */
  readonly hostNetworks: Readonly<Record<string, HostNetworkConfig>>;
}

/** A named set of node addresses that jobs can request: the addresses that match both `cidrs` and `interface`. */
export interface HostNetworkConfig {
  /** An empty list matches any address. */
  readonly cidrs: readonly string[];
  /** An empty string matches any interface. */
  readonly interface: string;
  /** Ports and ranges, such as "22,80,8500-8600". */
  readonly reservedPorts: string;
}

export interface ReservedResources {
  /** MHz. */
  readonly cpu: number;
  readonly memoryMb: number;
  readonly diskMb: number;
  /** Ascending, no port twice. */
  readonly ports: readonly number[];
  readonly cores: readonly number[];
}

export interface ClientGcConfig {
  /** Default 60 s. */
  readonly intervalMs: number;
  /** The disk usage, in percent, above which terminal allocations are deleted. Default 80. */
  readonly diskUsageThreshold: number;
  /** The same threshold for inode usage. Default 70. */
  readonly inodeUsageThreshold: number;
  /** Terminal allocations kept on the node. Default 50. */
  readonly maxAllocs: number;
}

export interface HostVolumeConfig {
  /** An absolute path. */
  readonly path: string;
  readonly readOnly: boolean;
}

/** All paths are absolute, and all files are in PEM format. */
export interface TlsConfig {
  readonly http: boolean;
  /** Whether gRPC between servers, regions and node agents uses TLS, which is then always mutual. */
  readonly rpc: boolean;
  readonly caFile: string;
  readonly certFile: string;
  readonly keyFile: string;
  /** Whether certificates must name the role and region, as in `server.eu.steppe`. Default true. */
  readonly verifyServerHostname: boolean;
  /** Whether HTTP clients must present a certificate signed by the CA in `caFile`. Default false. */
  readonly verifyHttpsClient: boolean;
  /** Default TLSv1.2. */
  readonly minVersion: "TLSv1.2" | "TLSv1.3";
}
