// What a node agent is told when it is made. Optional here, complete after `compileConfig`.
import { join } from "node:path";
import { SteppeError } from "@steppe/model";
import type { DiskLimits } from "./full-disk.ts";
import type { ApiPlace } from "./json-api.ts";

export interface ClientConfig {
  /** gRPC addresses, host:port, of servers of the region; at least one. */
  readonly servers: readonly string[];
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
  /** Added to what is fingerprinted, and stronger. */
  readonly attributes?: Readonly<Record<string, string>>;
  /** Holds `client/` (identity, allocation state) and `alloc/`. */
  readonly dataDir: string;
  /** Default `<dataDir>/client`. */
  readonly stateDir?: string;
  /** Default `<dataDir>/alloc`. */
  readonly allocDir?: string;
  /** host:port, shown as the node's HTTPAddr. */
  readonly httpAddress?: string;
  /** Kept from allocations. */
  readonly reserved?: ReservedConfig;
  /** Both ends included; default 20000 to 32000. */
  readonly dynamicPorts?: { readonly min: number; readonly max: number };
  /** By the name that jobs mount them under. */
  readonly hostVolumes?: Readonly<Record<string, { readonly path: string; readonly readOnly: boolean }>>;
  /** By the name that ports ask for: addresses in one of the networks, on the interface; empty = any. */
  readonly hostNetworks?: Readonly<Record<string, HostNetwork>>;
  /** MHz; 0 or unset = as fingerprinted. */
  readonly cpuTotalCompute?: number;
  /** MiB; 0 or unset = as fingerprinted. */
  readonly memoryTotalMb?: number;
  /** MiB; 0 or unset = what is free where allocations live. */
  readonly diskTotalMb?: number;
  /** Default: those that need nothing of the machine. */
  readonly drivers?: readonly DriverName[];
  /** By driver, what the agent's `plugin` block says. */
  readonly driverOptions?: Readonly<Record<string, Readonly<Record<string, unknown>>>>;
  /** Environment that tasks inherit; default none. */
  readonly hostEnv?: Readonly<Record<string, string>>;
  /** The names in `hostEnv` that they do not; default: well-known credentials. */
  readonly envDenylist?: readonly string[] | undefined;
  /** Whether `stop` ends the tasks too, as `-dev` does; default false: they run on, for the next life of the agent. */
  readonly killTasksOnStop?: boolean;
  /** Whether to mount a tmpfs on each task's `secrets/`, which takes root on Linux; default false. */
  readonly secretsTmpfs?: boolean;
  /** No task may take longer to end by itself; default 30 s. */
  readonly maxKillTimeoutMs?: number;
  /** Whose address tasks are reached at; default: the first that others can reach. */
  readonly networkInterface?: string;
  /** Terminal allocations whose files are kept; default 50. */
  readonly gcMaxAllocs?: number;
  /** Beyond these they go earlier; default: every minute, 80 % of the disk, 70 % of its inodes. */
  readonly diskLimits?: DiskLimits;
  /** Default: no plugins. */
  readonly cni?: CniPlace;
  /** Default: none. */
  readonly consul?: ConsulConfig | undefined;
  readonly vault?: VaultConfig | undefined;
  /** Holds `secrets/PROVIDER`; default `<dataDir>/common_plugins`. */
  readonly pluginDir?: string;
  /** Tries after which Vault's refusal of a secret fails a task that waits to start; 0: never. Default 12. */
  readonly refusalsMax?: number | undefined;
  readonly artifacts?: ArtifactConfig;
  /** Of dynamic host volumes. Where empty: `<dataDir>/host_volumes` and `<dataDir>/host_volume_plugins`. */
  readonly volumeFolders?: { readonly volumesDir: string; readonly pluginDir: string };
}

export interface ArtifactConfig {
  /** Variables of the agent that fetches get too, such as those of a proxy. */
  readonly environment: readonly string[];
  /** In an archive; default 4096. */
  readonly filesMax?: number | undefined;
}

export interface CniPlace {
  /** Folders of plugins, divided by colons. */
  readonly path: string;
  readonly configDir: string;
}

export interface ConsulConfig extends ApiPlace {
  readonly token: string;
  readonly namespace: string;
}

export interface VaultConfig extends ApiPlace {
  /** Makes the tasks' tokens where they have no identity to log in with; empty: there are none then. */
  readonly token: string;
  readonly namespace: string;
  /** Of tokens whose task names none. */
  readonly role: string;
  /** Where identities log in. */
  readonly jwtPath: string;
}

export interface HostNetwork {
  readonly cidrs: readonly string[];
  readonly interface: string;
  /** As in "22,80,8500-8600". */
  readonly reservedPorts: string;
}

export interface ReservedConfig {
  /** MHz. */
  readonly cpu?: number;
  readonly memoryMb?: number;
  readonly diskMb?: number;
  /** As in "22,80,8500-8600". */
  readonly ports?: string;
}

/** Above the registered ports, below those the kernel hands out. */
const DYNAMIC_PORTS = { min: 20_000, max: 32_000 };

/** What every node of Nomad tells of sidecars, as long as the configuration says nothing else: job files refer to it. */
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
  const { cpu = 0, memoryMb = 0, diskMb = 0, ports = "" } = config.reserved ?? {};
  return {
    servers: config.servers,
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
    reserved: { cpu, memoryMb, diskMb, ports },
    dynamicPorts: config.dynamicPorts ?? DYNAMIC_PORTS,
    hostVolumes: config.hostVolumes ?? {},
    hostNetworks: config.hostNetworks ?? {},
    cpuTotalCompute: config.cpuTotalCompute ?? 0,
    memoryTotalMb: config.memoryTotalMb ?? 0,
    diskTotalMb: config.diskTotalMb ?? 0,
    drivers: config.drivers ?? ["raw_exec", "mock_driver"],
    driverOptions: config.driverOptions ?? {},
    hostEnv: config.hostEnv ?? {},
    envDenylist: config.envDenylist,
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
