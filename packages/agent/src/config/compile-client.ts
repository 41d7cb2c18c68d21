import { isIP } from "node:net";
import { join } from "node:path";
import { isLoopback } from "@steppe/model";
import { LOOPBACK } from "./addresses.ts";
import type { Checks } from "./checks.ts";
import type { ClientConfig, HostNetworkConfig, HostVolumeConfig, ReservedResources } from "./config.ts";
import { DEFAULTS, DEV_DEFAULTS } from "./defaults.ts";
import { type JoinOptions, joinAddresses } from "./join.ts";
import type { FileOptions } from "./options.ts";

type ClientOptions = NonNullable<FileOptions["client"]>;

export interface ClientContext {
  readonly enabled: boolean;
  readonly dev: boolean;
  readonly bindAddr: string;
  readonly dataDir: string;
  readonly options: ClientConfig["options"];
  readonly drivers: ClientConfig["drivers"];
}

export function compileClient(options: ClientOptions, context: ClientContext, checks: Checks): ClientConfig {
  const base = DEFAULTS.client;
  const size = (name: "cpu_total_compute" | "memory_total_mb" | "disk_total_mb" | "disk_free_mb") =>
    checks.atLeast(`client.${name}`, options[name] ?? 0, 0);
  // If a `-dev` agent binds to loopback, its tasks default to loopback too.
  const usualInterface = context.dev && isLoopback(context.bindAddr) ? LOOPBACK : "";
  return {
    enabled: context.enabled,
    servers: joinAddresses(options as JoinOptions, "client", checks),
    nodeClass: options.node_class ?? "",
    nodePool: checks.name("client.node_pool", options.node_pool ?? base.nodePool),
    meta: options.meta ?? {},
    options: context.options,
    drivers: context.drivers,
    allocDir: directory("alloc_dir", "alloc", options, context, checks),
    stateDir: directory("state_dir", "client", options, context, checks),
    reserved: reserved(options, checks),
    reservableCores: cores(options.reservable_cores, "client.reservable_cores", checks),
    disableRemoteExec: options.disable_remote_exec ?? false,
    drainOnShutdown: drain(options, checks),
    cpuTotalCompute: size("cpu_total_compute"),
    memoryTotalMb: size("memory_total_mb"),
    diskTotalMb: size("disk_total_mb"),
    diskFreeMb: size("disk_free_mb"),
    networkInterface: checks.rendered("client.network_interface", options.network_interface ?? usualInterface),
    maxKillTimeoutMs: checks.durationMs(
      "client.max_kill_timeout",
      options.max_kill_timeout ?? base.maxKillTimeoutMs,
      0,
    ),
    dynamicPorts: dynamicPorts(options, checks),
    cni: {
      path: options.cni_path ?? base.cniPath,
      configDir: checks.absolute("client.cni_config_dir", options.cni_config_dir ?? base.cniConfigDir),
    },
    gc: gc(options, context.dev, checks),
    forTasks: forTasks(options, checks),
    hostVolumes: hostVolumes(options, checks),
    hostNetworks: hostNetworks(options, checks),
  };
}

function forTasks(options: ClientOptions, checks: Checks): ClientConfig["forTasks"] {
  const folder = (name: "common_plugin_dir" | "host_volumes_dir" | "host_volume_plugin_dir") =>
    options[name] === undefined ? "" : checks.absolute(`client.${name}`, options[name]);
  return {
    pluginDir: folder("common_plugin_dir"),
    volumeFolders: { volumesDir: folder("host_volumes_dir"), pluginDir: folder("host_volume_plugin_dir") },
    refusalsMax: options.template?.vault_retry?.attempts,
    artifacts: artifacts(options, checks),
  };
}

function artifacts(
  { artifact = {} }: ClientOptions,
  checks: Checks,
): NonNullable<ClientConfig["forTasks"]["artifacts"]> {
  const bytes = (name: "http_max_size" | "decompression_size_limit") =>
    artifact[name] === undefined ? undefined : checks.bytes(`client.artifact.${name}`, artifact[name]);
  const given = Object.entries({
    downloadBytesMax: bytes("http_max_size"),
    unpackedBytesMax: bytes("decompression_size_limit"),
    filesMax: artifact.decompression_file_count_limit,
  });
  // 0 lifts a limit. Infinity would not survive the JSON in which the limits reach the download's process.
  const limits = given.flatMap(([name, most]) => (most === undefined ? [] : [[name, most || Number.MAX_SAFE_INTEGER]]));
  const environment = (artifact.set_environment_variables ?? "").split(",").map((it) => it.trim());
  return { environment, limits: Object.fromEntries(limits) };
}

function drain({ drain_on_shutdown: options }: ClientOptions, checks: Checks): ClientConfig["drainOnShutdown"] {
  if (options === undefined) return undefined;
  const { deadline = DEFAULTS.client.drainDeadlineMs, force = false, ignore_system_jobs = false } = options;
  const deadlineMs = checks.durationMs("client.drain_on_shutdown.deadline", deadline, 1);
  return { deadlineMs, force, ignoreSystemJobs: ignore_system_jobs };
}

function directory(
  name: "alloc_dir" | "state_dir",
  below: string,
  options: ClientOptions,
  context: ClientContext,
  checks: Checks,
): string {
  const given = options[name];
  if (given !== undefined) return checks.absolute(`client.${name}`, given);
  return context.dataDir === "" ? "" : join(context.dataDir, below);
}

function reserved({ reserved: options = {} }: ClientOptions, checks: Checks): ReservedResources {
  const amount = (name: "cpu" | "memory" | "disk") => checks.atLeast(`client.reserved.${name}`, options[name] ?? 0, 0);
  return {
    cpu: amount("cpu"),
    memoryMb: amount("memory"),
    diskMb: amount("disk"),
    ports: ports(options.reserved_ports, checks),
    cores: cores(options.cores, "client.reserved.cores", checks) ?? [],
  };
}

function ports(text: string | undefined, checks: Checks, path = "client.reserved.reserved_ports"): number[] {
  const refuse = (part: string) =>
    checks.refuse(path, `must be ports and ranges such as "22,8500-8600", not "${part}"`);
  return text === undefined ? [] : numbersOf(text, 1, refuse);
}

function cores(text: string | undefined, path: string, checks: Checks): number[] | undefined {
  const refuse = (part: string) =>
    checks.refuse(path, `must be IDs of cores and ranges such as "0,4-7", not "${part}"`);
  return text === undefined ? undefined : numbersOf(text, 0, refuse);
}

/** Parses a list such as "22,80,8500-8600". */
function numbersOf(text: string, least: number, refuse: (part: string) => never): number[] {
  const numbers = text.split(",").flatMap((part) => {
    const found = /^\s*(\d+)\s*(?:-\s*(\d+)\s*)?$/.exec(part);
    const [first, last] = [Number(found?.[1]), Number(found?.[2] ?? found?.[1])];
    if (!(first >= least && first <= last && last <= 65_535)) return refuse(part);
    return Array.from({ length: last - first + 1 }, (_, i) => first + i);
  });
  return [...new Set(numbers)].sort((a, b) => a - b);
}

function dynamicPorts(options: ClientOptions, checks: Checks): ClientConfig["dynamicPorts"] {
  const min = checks.between(
    "client.min_dynamic_port",
    options.min_dynamic_port ?? DEFAULTS.client.dynamicPortMin,
    1,
    65_535,
  );
  const max = checks.between(
    "client.max_dynamic_port",
    options.max_dynamic_port ?? DEFAULTS.client.dynamicPortMax,
    1,
    65_535,
  );
  if (min > max)
    checks.refuse("client.min_dynamic_port", `(${min}) must not be above client.max_dynamic_port (${max})`);
  return { min, max };
}

function gc(options: ClientOptions, dev: boolean, checks: Checks): ClientConfig["gc"] {
  const base = dev ? { ...DEFAULTS.client, ...DEV_DEFAULTS } : DEFAULTS.client;
  const percent = (name: "gc_disk_usage_threshold" | "gc_inode_usage_threshold", otherwise: number) =>
    checks.between(`client.${name}`, options[name] ?? otherwise, 0, 100);
  return {
    intervalMs: checks.durationMs("client.gc_interval", options.gc_interval ?? base.gcIntervalMs, 1),
    diskUsageThreshold: percent("gc_disk_usage_threshold", base.gcDiskUsageThreshold),
    inodeUsageThreshold: percent("gc_inode_usage_threshold", base.gcInodeUsageThreshold),
    maxAllocs: checks.atLeast("client.gc_max_allocs", options.gc_max_allocs ?? base.gcMaxAllocs, 1),
  };
}

function hostVolumes({ host_volume: volumes = {} }: ClientOptions, checks: Checks): Record<string, HostVolumeConfig> {
  return Object.fromEntries(
    Object.entries(volumes).map(([name, { path, read_only: readOnly = false }]) => {
      const option = `client.host_volume.${name}`;
      if (path === undefined) return checks.refuse(option, "needs a path");
      return [name, { path: checks.absolute(`${option}.path`, path), readOnly }];
    }),
  );
}

function hostNetworks(
  { host_network: networks = {} }: ClientOptions,
  checks: Checks,
): Record<string, HostNetworkConfig> {
  return Object.fromEntries(
    Object.entries(networks).map(([name, { cidr = "", interface: device = "", reserved_ports: reservedPorts }]) => {
      const option = `client.host_network.${name}`;
      const cidrs = cidr.split(",").flatMap((it) => (it.trim() === "" ? [] : [it.trim()]));
      for (const it of cidrs)
        if (!isNetwork(it)) checks.refuse(`${option}.cidr`, `must be CIDR blocks such as "10.0.0.0/8", not "${it}"`);
      const reserved = ports(reservedPorts, checks, `${option}.reserved_ports`).join(",");
      return [name, { cidrs, interface: device, reservedPorts: reserved }];
    }),
  );
}

function isNetwork(text: string): boolean {
  const [address = "", bits = ""] = text.split("/");
  const most = { 0: -1, 4: 32, 6: 128 }[isIP(address)] ?? -1;
  return /^\d+$/.test(bits) && Number(bits) <= most;
}
