import type { ConsulConfig, DriverChoice, ClientConfig as NodeAgentConfig, VaultConfig } from "@steppe/client";
import type { Endpoint, ServerSettings } from "@steppe/server";

/** trace … error as in Nomad's files (any case); `silent` is Nomad's `off`. */
export type LogLevel = "trace" | "debug" | "info" | "warn" | "error" | "silent";

/** How this process runs: everything filled in and checked. Durations are in milliseconds. */
export interface AgentConfig extends ServerSettings {
  /** `-dev`: server and client in one process that keeps nothing. */
  readonly dev: boolean;
  /** Default "0.0.0.0", with `dev` "127.0.0.1". */
  readonly bindAddr: string;
  /** Default 4646 and 4647. 0: the operating system chooses. */
  readonly ports: { readonly http: number; readonly rpc: number };
  /** Hosts to listen on. Default: `bindAddr`. */
  readonly addresses: { readonly http: string; readonly rpc: string };
  /** The HTTP API listens on these too. */
  readonly moreHttpAddresses: readonly string[];
  /** What each task uses is among the metrics. Default false, with `dev` true. */
  readonly publishesAllocationMetrics: boolean;
  /** Default "info", with `dev` "debug". */
  readonly logLevel: LogLevel;
  /** Default false: pretty on a terminal, JSON otherwise. True: JSON always. */
  readonly logJson: boolean;
  readonly http: HttpConfig;
  /** Profiles and facts of the host are served. Default false, with `dev` true. */
  readonly enableDebug: boolean;
  /** The signals on which a server leaves its region for good. Default: none. */
  readonly leavesOn: readonly NodeJS.Signals[];
  readonly client: ClientConfig;
  /** A process that only schedules. Default false. */
  readonly worker: { readonly enabled: boolean };
  /** Of a server that expects peers and has no `nats` block. */
  readonly managedNats: ManagedNatsConfig | undefined;
  /** Undefined: HTTP and gRPC in clear text. */
  readonly tls: TlsConfig | undefined;
  /** Where services and templates' keys are. Undefined: Steppe answers for it. */
  readonly consul: ConsulConfig | undefined;
  /** Where tasks' tokens and secrets come from. Undefined: they have none. */
  readonly vault: VaultConfig | undefined;
}

/** The nats-server that a server runs beside itself. */
export interface ManagedNatsConfig {
  /** Servers of the region: 2 or more. */
  readonly expected: number;
  /** For the other servers, on the port that Nomad uses for gossip. Default: `bindAddr` and 4648. */
  readonly listen: Endpoint;
  readonly advertise: Endpoint;
  /** Gossip addresses `host:port`, of this region and perhaps of others. */
  readonly join: readonly string[];
  /** Takes the place of `server.join`: without the addresses that only Nomad's options name, at other ports than 4648. */
  readonly rpcJoin: readonly string[];
  /** `server.encrypt`. */
  readonly key: string | undefined;
  /** Whether this server cuts NATS's election timeout short. */
  readonly earlyElections: boolean;
}

export interface HttpConfig {
  /** Sent with every reply, by name as written. */
  readonly responseHeaders: Readonly<Record<string, string>>;
  /** Connections from one address; 0: any number. Default 100, with `dev` 0. */
  readonly connsPerClientMax: number;
  /** Undefined: pages of other origins may read nothing and change nothing. */
  readonly cors: CorsConfig | undefined;
  /** Names in lower case that requests over loopback may call this agent by, beside `localhost` and its addresses. */
  readonly hostNames: readonly string[];
  /** Undefined: the web page is not served. */
  readonly page: PageConfig | undefined;
}

export interface PageConfig {
  /** Address of the controls of `steppe cluster`, when this agent is part of one. */
  readonly controls: string | undefined;
  readonly label: string | undefined;
}

export interface CorsConfig {
  /** `scheme://host:port`, or "*" for all. */
  readonly allowedOrigins: readonly string[];
  /** Beside those of the API itself. */
  readonly allowedHeaders: readonly string[];
  readonly allowCredentials: boolean;
  /** How long a browser may keep what it was allowed. Default 10 minutes. */
  readonly maxAgeMs: number;
}

export interface ClientConfig {
  readonly enabled: boolean;
  /** gRPC addresses `host:port` of servers of this region. Empty where this process is a server: then itself. */
  readonly servers: readonly string[];
  /** Default "". */
  readonly nodeClass: string;
  /** Default "default". */
  readonly nodePool: string;
  readonly meta: Readonly<Record<string, string>>;
  /** Driver and fingerprint options, `driver.raw_exec.enable` and the like. */
  readonly options: Readonly<Record<string, string>>;
  /** What tasks may use, with what the agent says of it. */
  readonly drivers: Pick<DriverChoice, "drivers" | "driverOptions">;
  /** Absolute. Default: `alloc` under `dataDir`; empty when that is. */
  readonly allocDir: string;
  /** Absolute. Default: `client` under `dataDir`; empty when that is. */
  readonly stateDir: string;
  /** Kept from jobs. Default: nothing. */
  readonly reserved: ReservedResources;
  /** MHz; 0: as measured. */
  readonly cpuTotalCompute: number;
  /** 0: as measured. */
  readonly memoryTotalMb: number;
  /** 0: as measured. */
  readonly diskTotalMb: number;
  /** 0: as measured. */
  readonly diskFreeMb: number;
  /** Empty: the one with the default route. */
  readonly networkInterface: string;
  /** No task may ask for longer. Default 30 s. */
  readonly maxKillTimeoutMs: number;
  /** Inclusive. Default 20000 to 32000. */
  readonly dynamicPorts: { readonly min: number; readonly max: number };
  /** Folders of CNI plugins, divided by colons, and the folder of the operator's networks. */
  readonly cni: { readonly path: string; readonly configDir: string };
  readonly gc: ClientGcConfig;
  /** As the node agent takes them; folders are empty where they are below `dataDir`. */
  readonly forTasks: Pick<NodeAgentConfig, "pluginDir" | "envDenylist" | "refusalsMax" | "artifacts" | "volumeFolders">;
  /** By name. */
  readonly hostVolumes: Readonly<Record<string, HostVolumeConfig>>;
  /** By name. */
  readonly hostNetworks: Readonly<Record<string, HostNetworkConfig>>;
}

/** Addresses of the node that jobs ask for by a name: those that are in one of the networks and on the interface. */
export interface HostNetworkConfig {
  /** Empty: any. */
  readonly cidrs: readonly string[];
  /** Empty: any. */
  readonly interface: string;
  /** As in "22,80,8500-8600". */
  readonly reservedPorts: string;
}

export interface ReservedResources {
  /** MHz. */
  readonly cpu: number;
  readonly memoryMb: number;
  readonly diskMb: number;
  /** Ascending, no port twice. */
  readonly ports: readonly number[];
}

export interface ClientGcConfig {
  /** Default 60 s. */
  readonly intervalMs: number;
  /** Percent. Default 80. */
  readonly diskUsageThreshold: number;
  /** Percent. Default 70. */
  readonly inodeUsageThreshold: number;
  /** Terminal allocations kept on the node. Default 50. */
  readonly maxAllocs: number;
}

export interface HostVolumeConfig {
  /** Absolute. */
  readonly path: string;
  readonly readOnly: boolean;
}

/** Paths are absolute, the files PEM. */
export interface TlsConfig {
  readonly http: boolean;
  /** gRPC: between servers, regions and node agents; always mutual. */
  readonly rpc: boolean;
  readonly caFile: string;
  readonly certFile: string;
  readonly keyFile: string;
  /** Certificates must name role and region, `server.eu.steppe`. Default true. */
  readonly verifyServerHostname: boolean;
  /** HTTP clients must show a certificate of `caFile`. Default false. */
  readonly verifyHttpsClient: boolean;
  /** Default TLSv1.2. */
  readonly minVersion: "TLSv1.2" | "TLSv1.3";
}
