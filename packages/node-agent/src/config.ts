// The node agent's configuration. `compileConfig` fills in the defaults.
import { join } from "node:path";
import { SteppeError } from "@steppe/model";
import type { ApiPlace } from "./json-api.ts";

export interface ClientConfig {
  /** gRPC addresses, host:port, of servers of the region; at least one. */
  readonly servers: readonly string[];
  /** The node's ID and secret. Default: generated at the first start, and kept in `stateDir`. */
  readonly credentials?: { readonly id: string; readonly secretId: string } | undefined;
  /** Default "global". */
  readonly region?: string;
  /** Default "dc1". */
  readonly datacenter?: string;
  /** Default: the host's name. */
  readonly name?: string;
  readonly nodeClass?: string;
  /** Default "default". */
  readonly nodePool?: string;
  readonly meta?: Readonly<Record<string, string>>;
  /** Node attributes that extend and override the fingerprinted ones. */
  readonly attributes?: Readonly<Record<string, string>>;
  /** Holds `client/` (identity, allocation state) and `alloc/`. */
  readonly dataDir: string;
  /** Default `<dataDir>/client`. */
  readonly stateDir?: string;
  /** Default `<dataDir>/alloc`. */
  readonly allocDir?: string;
  /** host:port, shown as the node's HTTPAddr. */
  readonly httpAddress?: string;
  /** Resources that allocations may not use. */
  readonly reserved?: ReservedConfig;
  /** The IDs of the only cores on which tasks run; default all. It overrides `reserved.cores`. */
  readonly reservableCores?: readonly number[] | undefined;
  /** Whether `alloc exec` and actions are denied; default false. */
  readonly disableRemoteExec?: boolean;
  /** Both ends included; default 20000 to 32000. */
  readonly dynamicPorts?: { readonly min: number; readonly max: number };
  /** Keyed by the name that jobs use as a volume's `source`. */
  readonly hostVolumes?: Readonly<Record<string, { readonly path: string; readonly readOnly: boolean }>>;
  /** Keyed by a port's `host_network`. Each selects addresses by CIDR and interface; an empty filter matches all. */
  readonly hostNetworks?: Readonly<Record<string, HostNetwork>>;
  /** MHz; 0 or unset = as fingerprinted. */
  readonly cpuTotalCompute?: number;
  /** MiB; 0 or unset = as fingerprinted. */
  readonly memoryTotalMb?: number;
  /** MiB; 0 or unset = the free space on the file system of `allocDir`. */
  readonly diskTotalMb?: number;
  /** Default: `raw_exec` and `mock_driver`, which need nothing installed. */
  readonly drivers?: readonly DriverName[];
  /** The options from the agent's `plugin` blocks, by driver name. */
  readonly driverOptions?: Readonly<Record<string, Readonly<Record<string, unknown>>>>;
  /** The agent's environment; default none. */
  readonly hostEnv?: Readonly<Record<string, string>>;
  /** Which variables of `hostEnv` tasks inherit; default: only those that describe the machine. */
  readonly envRules?: EnvRules;
  /** The agent's configuration, keys and data, which a task with its own root must not see. */
  readonly privatePaths?: readonly string[];
  /** Whether `stop` also kills the tasks, as with `-dev`. By default they keep running for the next agent process. */
  readonly killTasksOnStop?: boolean;
  /** Whether to mount a tmpfs on each task's `secrets/`, which takes root on Linux; default false. */
  readonly secretsTmpfs?: boolean;
  /** The upper bound on a task's `kill_timeout`; default 30 s. */
  readonly maxKillTimeoutMs?: number;
  /** The interface whose address is advertised for tasks; default: the first that other hosts can reach. */
  readonly networkInterface?: string;
  /** How many terminal allocations keep their files; default 50. */
  readonly gcMaxAllocs?: number;
  /** Thresholds for early garbage collection; default: 80 % of the disk or 70 % of its inodes, checked every minute. */
  readonly diskLimits?: DiskLimits;
  /** Default: no plugins. */
  readonly cni?: CniPlace;
  /** Default: none. */
  readonly consul?: ConsulConfig | undefined;
  readonly vault?: VaultConfig | undefined;
  /** Holds the secret provider plugins, as `secrets/PROVIDER`; default `<dataDir>/common_plugins`. */
  readonly pluginDir?: string;
  /** How often Vault may deny a secret before a task that is waiting to start fails; 0 = no limit. Default 12. */
  readonly refusalsMax?: number | undefined;
  readonly artifacts?: ArtifactConfig;
  /** Directories for dynamic host volumes; default `<dataDir>/host_volumes` and `<dataDir>/host_volume_plugins`. */
  readonly volumeFolders?: { readonly volumesDir: string; readonly pluginDir: string };
}

/** The limits on each artifact. */
export interface ArtifactLimits {
  readonly timeoutMs: number;
  readonly downloadBytesMax: number;
  /** Applies to the content of an archive. */
  readonly unpackedBytesMax: number;
  /** The maximum number of entries in an archive. */
  readonly filesMax: number;
}

/** Lists of variable names from `client.options`. A name may have `*` for any text. */
export interface EnvRules {
  /** What tasks inherit besides the usual variables. */
  readonly allowlist?: readonly string[] | undefined;
  /** What they never inherit; default: well-known cloud credentials that the allowlist does not name in full. */
  readonly denylist?: readonly string[] | undefined;
  /** What a job may set for a secret provider plugin. */
  readonly forSecretPlugins?: readonly string[] | undefined;
}

export interface ArtifactConfig {
  /** Names of the agent's environment variables that downloads inherit, such as proxy settings. */
  readonly environment: readonly string[];
  /** The limits that differ from the defaults. */
  readonly limits?: Partial<ArtifactLimits>;
}

export interface DrainConfig {
  /** After this time, the remaining allocations are stopped. */
  readonly deadlineMs: number;
  /** Whether all allocations are stopped at once. */
  readonly force: boolean;
  readonly ignoreSystemJobs: boolean;
}

export interface CniPlace {
  /** Plugin directories, separated by colons. */
  readonly path: string;
  readonly configDir: string;
}

export interface ConsulConfig extends ApiPlace {
  readonly token: string;
  readonly namespace: string;
}

export interface VaultConfig extends ApiPlace {
  /** The token that creates tokens for tasks without a Vault identity. If it is empty, those tasks get no token. */
  readonly token: string;
  readonly namespace: string;
  /** The Vault role for tasks that name none. */
  readonly role: string;
  /** The mount path of the JWT auth method, where workload identities log in. */
  readonly jwtPath: string;
}

export interface HostNetwork {
  readonly cidrs: readonly string[];
  readonly interface: string;
  /** As in "22,80,8500-8600". */
  readonly reservedPorts: string;
}

export interface DiskLimits {
  readonly everyMs: number;
  /** The limits, as percentages of the disk's space and of its inodes. */
  readonly usedMax: number;
  readonly inodesMax: number;
}

export interface ReservedConfig {
  /** MHz. */
  readonly cpu?: number;
  readonly memoryMb?: number;
  readonly diskMb?: number;
  /** As in "22,80,8500-8600". */
  readonly ports?: string;
  /** The IDs of the cores on which no task runs. */
  readonly cores?: readonly number[];
}

/** Above the ports of common services, and below the kernel's ephemeral range. */
const DYNAMIC_PORTS = { min: 20_000, max: 32_000 };

/** Nomad's default node metadata for Consul Connect sidecars. Job files refer to these keys. */
const CONNECT_META = {
  // biome-ignore lint/suspicious/noTemplateCurlyInString: filled in by whoever starts the sidecar
  "connect.sidecar_image": "envoyproxy/envoy:v${NOMAD_envoy_version}",
  // biome-ignore lint/suspicious/noTemplateCurlyInString: see above
  "connect.gateway_image": "envoyproxy/envoy:v${NOMAD_envoy_version}",
  "connect.log_level": "info",
  "connect.proxy_concurrency": "1",
};

export const DRIVER_NAMES = ["docker", "podman", "exec", "java", "raw_exec", "mock_driver"] as const;
export type DriverName = (typeof DRIVER_NAMES)[number];

export type CompiledConfig = Readonly<Omit<Required<ClientConfig>, "reserved">> & {
  readonly reserved: Readonly<Required<ReservedConfig>>;
};

/** Throws `invalid`, naming the option. `hostname` stands in for a name that is not given. */
export function compileConfig(config: ClientConfig, hostname: string): CompiledConfig {
  if (config.servers.length === 0) throw new SteppeError("invalid", "client: at least one server is needed");
  const unknown = (config.drivers ?? []).find((name) => !DRIVER_NAMES.includes(name));
  if (unknown !== undefined) throw new SteppeError("invalid", `client: unknown driver ${JSON.stringify(unknown)}`);
  const { cpu = 0, memoryMb = 0, diskMb = 0, ports = "", cores = [] } = config.reserved ?? {};
  return {
    servers: config.servers,
    credentials: config.credentials,
    region: config.region ?? "global",
    datacenter: config.datacenter ?? "dc1",
    name: config.name || hostname,
    nodeClass: config.nodeClass ?? "",
    nodePool: config.nodePool || "default",
    meta: { ...CONNECT_META, ...config.meta },
    attributes: config.attributes ?? {},
    dataDir: config.dataDir,
    stateDir: config.stateDir || join(config.dataDir, "client"),
    allocDir: config.allocDir || join(config.dataDir, "alloc"),
    httpAddress: config.httpAddress ?? "",
    reserved: { cpu, memoryMb, diskMb, ports, cores },
    reservableCores: config.reservableCores,
    disableRemoteExec: config.disableRemoteExec ?? false,
    dynamicPorts: config.dynamicPorts ?? DYNAMIC_PORTS,
    hostVolumes: config.hostVolumes ?? {},
    hostNetworks: config.hostNetworks ?? {},
    cpuTotalCompute: config.cpuTotalCompute ?? 0,
    memoryTotalMb: config.memoryTotalMb ?? 0,
    diskTotalMb: config.diskTotalMb ?? 0,
    drivers: config.drivers ?? ["raw_exec", "mock_driver"],
    driverOptions: config.driverOptions ?? {},
    hostEnv: config.hostEnv ?? {},
    envRules: config.envRules ?? {},
    privatePaths: config.privatePaths ?? [],
    killTasksOnStop: config.killTasksOnStop ?? false,
    secretsTmpfs: config.secretsTmpfs ?? false,
    maxKillTimeoutMs: config.maxKillTimeoutMs ?? 30_000,
    networkInterface: config.networkInterface ?? "",
    gcMaxAllocs: config.gcMaxAllocs ?? 50,
    diskLimits: config.diskLimits ?? { everyMs: 60_000, usedMax: 80, inodesMax: 70 },
    cni: config.cni ?? { path: "", configDir: "" },
    consul: config.consul,
    vault: config.vault,
    pluginDir: config.pluginDir || join(config.dataDir, "common_plugins"),
    volumeFolders: {
      volumesDir: config.volumeFolders?.volumesDir || join(config.dataDir, "host_volumes"),
      pluginDir: config.volumeFolders?.pluginDir || join(config.dataDir, "host_volume_plugins"),
    },
    refusalsMax: config.refusalsMax,
    artifacts: config.artifacts ?? { environment: [] },
  };
}
