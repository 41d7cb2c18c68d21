// Builds the request that creates a task's container, and checks the task's options against the agent's restrictions.
import { readFileSync } from "node:fs";
import { dirname } from "node:path";
import { decodeUtf8, quote } from "@steppe/model";
import { isInside, readInside } from "../../inside-dir.ts";
import { DriverError, type TaskContext } from "../driver.ts";
import { cleanNames, withAliases } from "../variable-names.ts";
import { capability, DEFAULT_CAPS, type DockerOptions } from "./plugin-options.ts";
import { type PortBindings, publishedPorts } from "./published-ports.ts";
import type { ContainerTask, DockerTask } from "./task-options.ts";
import { volumesOf } from "./volumes.ts";

export const LABELS = {
  allocation: "com.hashicorp.nomad.alloc_id",
  /** Identifies the container's node, because several agents may share an engine. */
  node: "steppe.node_id",
} as const;

const EXTRA_LABELS: Readonly<Record<string, (context: TaskContext) => string | undefined>> = {
  job_name: ({ env }) => env.NOMAD_JOB_NAME,
  job_id: ({ env }) => env.NOMAD_JOB_ID,
  parent_job_id: ({ env }) => env.NOMAD_JOB_PARENT_ID,
  task_group_name: ({ env }) => env.NOMAD_GROUP_NAME,
  task_name: ({ taskName }) => taskName,
  namespace: ({ env }) => env.NOMAD_NAMESPACE,
  node_name: ({ node }) => node.name,
  node_id: ({ node }) => node.id,
};

const MIB = 2 ** 20;
const CPU_SHARES_MIN = 2;
const CPU_SHARES_MAX = 262_144;
/** The default CFS period for `cpu_hard_limit`, in microseconds. */
const CPU_PERIOD = 100_000;

export interface ContainerPlace {
  readonly options: DockerOptions;
  readonly cpuTotalMhz: number;
  readonly coreCount: number;
}

export function containerName(context: TaskContext): string {
  return `${context.taskName.replaceAll("/", "_")}-${context.allocId}`;
}

/** The body of a request to create the container. Throws `DriverError` for what the agent does not allow. */
export function containerOf(context: TaskContext, task: ContainerTask, place: ContainerPlace): object {
  const { options } = place;
  const networkMode = task.network_mode || (context.network ? `container:${context.network.container}` : "default");
  const ports = networkMode === "host" || isJoined(networkMode) ? {} : publishedPorts(context, task);
  return {
    Image: task.image?.replace(/^https:\/\//, ""),
    Hostname: networkMode.startsWith("container:") ? undefined : task.hostname,
    User: context.user,
    Tty: task.tty ?? false,
    OpenStdin: task.interactive ?? false,
    WorkingDir: task.work_dir,
    Entrypoint: task.entrypoint,
    Cmd: commandOf(task),
    Env: Object.entries({ ...context.env, ...mappedPorts(task) }).map(([name, value]) => `${name}=${value}`),
    Labels: labelsOf(context, task, options),
    ExposedPorts: Object.fromEntries(Object.keys(ports).map((port) => [port, {}])),
    Healthcheck: task.healthchecks?.disable === true ? { Test: ["NONE"] } : undefined,
    HostConfig: { ...hostConfigOf(context, task, place, networkMode, ports), ...task.podman?.hostConfig },
    NetworkingConfig: networkingOf(task, networkMode),
  };
}

/** Whether the container joins an existing network namespace: another container's, or the task group's. */
function isJoined(networkMode: string): boolean {
  return /^(container|ns):/.test(networkMode);
}

function hostConfigOf(
  context: TaskContext,
  task: DockerTask,
  place: ContainerPlace,
  networkMode: string,
  ports: PortBindings,
): object {
  const { options } = place;
  if (task.privileged === true && !options.allowPrivileged) {
    throw new DriverError("Docker privileged mode is disabled on this Nomad agent", false);
  }
  if (task.isolation !== undefined) {
    throw new DriverError(`cannot use isolation mode ${quote(task.isolation)} on linux`, false);
  }
  if (task.runtime !== undefined && !options.allowRuntimes.includes(task.runtime)) {
    throw new DriverError(`requested runtime ${quote(task.runtime)} is not allowed`, false);
  }
  // A device, such as a disk, opens the host as far as a mount does.
  if (task.devices?.length && !(options.volumes.enabled || options.allowPrivileged || options.isInLocalCluster)) {
    throw new DriverError("devices need volumes { enabled = true } in the node agent's Docker plugin block", false);
  }
  return {
    ...memoryOf(context, task),
    ...cpuOf(context, task, place),
    ...capabilitiesOf(task, options),
    ...modesOf(task, options),
    ...(!isJoined(networkMode) && dnsOf(task)),
    Privileged: task.privileged ?? false,
    PidsLimit: pidsOf(task, options),
    ...volumesOf(context, task, options),
    NetworkMode: networkMode,
    PortBindings: ports,
    ExtraHosts: isJoined(networkMode) ? undefined : task.extra_hosts,
    LogConfig: loggingOf(task, options),
    CgroupnsMode: task.cgroupns,
    OomScoreAdj: task.oom_score_adj ?? options.oomScoreAdj,
    GroupAdd: task.group_add,
    Init: task.init,
    Runtime: task.runtime,
    StorageOpt: task.storage_opt,
    Sysctls: task.sysctl,
    Ulimits: Object.entries(task.ulimit ?? {}).map(([name, limits]) => ulimit(name, limits)),
    SecurityOpt: task.security_opt?.map((option) => securityOption(context, option)),
    ShmSize: task.shm_size,
    ReadonlyRootfs: task.readonly_rootfs ?? false,
    VolumeDriver: task.volume_driver,
    Devices: (task.devices ?? []).map(device),
  };
}

function commandOf({ command, args }: DockerTask): readonly string[] | undefined {
  if (command === undefined) return args;
  if (command.trim() === "") throw new DriverError(`command empty: ${quote(command)}`, false);
  if (command.trim() !== command) {
    throw new DriverError(`command contains extra white space: ${quote(command)}`, false);
  }
  return [command, ...(args ?? [])];
}

/** With the legacy `port_map` option, `NOMAD_PORT_<label>` is the port inside the container. */
function mappedPorts({ port_map: map = {} }: DockerTask): Record<string, string> {
  const ports = Object.entries(map).map(([label, port]) => [`NOMAD_PORT_${label}`, port]);
  return cleanNames([withAliases(Object.fromEntries(ports))]);
}

function labelsOf(context: TaskContext, task: DockerTask, options: DockerOptions): Record<string, string> {
  const extra = Object.entries(EXTRA_LABELS).flatMap(([name, of]) => {
    const value = options.extraLabels.some((pattern) => matches(pattern, name)) ? of(context) : undefined;
    return value === undefined ? [] : [[`com.hashicorp.nomad.${name}`, value] as const];
  });
  return {
    ...task.labels,
    [LABELS.allocation]: context.allocId,
    [LABELS.node]: context.node.id,
    ...(context.guard !== undefined && { "steppe.singleton": "true" }),
    ...Object.fromEntries(extra),
  };
}

/** `*` stands for any text. */
function matches(pattern: string, name: string): boolean {
  const source = pattern.split("*").map((part) => part.replaceAll(/[^\w]/g, "\\$&"));
  return new RegExp(`^${source.join(".*")}$`).test(name);
}

/** `MemorySwap` equals `Memory`, which disables swap, so that the task cannot exceed its limit by swapping. */
function memoryOf({ resources }: TaskContext, task: DockerTask): object {
  const { memoryMb, memoryMaxMb } = resources;
  if (memoryMaxMb === -1) return { Memory: 0, MemoryReservation: memoryMb * MIB };
  const highest = Math.max(task.memory_hard_limit ?? 0, memoryMaxMb);
  if (highest === 0) return { Memory: memoryMb * MIB, MemorySwap: memoryMb * MIB };
  if (highest < memoryMb) {
    throw new DriverError(`task memory requirements exceed driver hard limit of ${highest} MB`, false);
  }
  return { Memory: highest * MIB, MemorySwap: highest * MIB, MemoryReservation: memoryMb * MIB };
}

function cpuOf({ resources }: TaskContext, task: DockerTask, place: ContainerPlace): object {
  const { cpuMhz, cores } = resources;
  const { cpuTotalMhz, coreCount } = place;
  const scaled = cpuTotalMhz < CPU_SHARES_MAX ? cpuMhz : Math.floor((cpuMhz / cpuTotalMhz) * CPU_SHARES_MAX);
  const period = task.cpu_cfs_period || CPU_PERIOD;
  if (period < 0 || period > 1_000_000) throw new DriverError("invalid value for cpu_cfs_period", false);
  return {
    CpuShares: Math.max(CPU_SHARES_MIN, scaled),
    ...(cores.length > 0 && { CpusetCpus: cores.join(",") }),
    ...(task.cpu_hard_limit === true && {
      CpuPeriod: period,
      CpuQuota: Math.floor((cpuMhz / cpuTotalMhz) * period * coreCount),
    }),
  };
}

/** Besides `cap_drop`, drops each of Docker's default capabilities that the agent's `allow_caps` omits. */
function capabilitiesOf(task: DockerTask, { allowCaps }: DockerOptions): object {
  const isAllowed = (name: string) => allowCaps.includes("ALL") || allowCaps.includes(name);
  const added = (task.cap_add ?? []).map(capability);
  const denied = added.filter((name) => !isAllowed(name));
  if (denied.length > 0) {
    throw new DriverError(
      `driver does not allow the following capabilities: ${denied.map((name) => name.toLowerCase()).join(", ")}`,
      false,
    );
  }
  const dropped = (task.cap_drop ?? []).map(capability);
  const withheld = ["NET_RAW", ...DEFAULT_CAPS].filter((name) => !isAllowed(name));
  return { CapAdd: added, CapDrop: [...dropped, ...withheld.filter((name) => !added.includes(name))] };
}

/** Namespaces of the host, and of other containers, are only shared where the agent allows it. */
function modesOf(task: DockerTask, { allowedModes, allowPrivileged }: DockerOptions): object {
  const checked = (kind: keyof typeof allowedModes, mode: string | undefined) => {
    const shares = mode === "host" || mode?.startsWith("container:") === true;
    if (shares && !allowPrivileged && !allowedModes[kind].some((pattern) => matches(pattern, mode))) {
      throw new DriverError(`cannot apply "${kind}_mode" configuration`, false);
    }
    return mode;
  };
  return {
    PidMode: checked("pid", task.pid_mode),
    IpcMode: checked("ipc", task.ipc_mode),
    UTSMode: checked("uts", task.uts_mode),
    UsernsMode: checked("userns", task.userns_mode),
  };
}

function dnsOf(task: DockerTask): object {
  return { Dns: task.dns_servers, DnsSearch: task.dns_search_domains, DnsOptions: task.dns_options };
}

function pidsOf({ pids_limit: wanted = 0 }: DockerTask, { pidsLimit: most }: DockerOptions): number {
  if (most > 0 && wanted > most) {
    throw new DriverError(`pids_limit cannot be greater than nomad plugin config pids_limit: ${most}`, false);
  }
  return wanted || most || -1;
}

function loggingOf({ logging }: DockerTask, options: DockerOptions): object {
  const type = logging?.type ?? logging?.driver;
  if (type === undefined && logging?.config === undefined) {
    return { Type: options.logging.type, Config: options.logging.config };
  }
  return { Type: type ?? "", Config: logging?.config ?? {} };
}

/** `limits` is "soft:hard", or a single number for both. */
function ulimit(name: string, limits: string): object {
  const [soft, hard = soft] = limits.split(":").map(Number);
  if (!Number.isInteger(soft) || !Number.isInteger(hard)) {
    throw new DriverError(`Malformed ulimit specification ${name}: ${quote(limits)}, cannot be empty`, false);
  }
  return { Name: name, Soft: soft, Hard: hard };
}

/** A job names a seccomp profile by its path, but the engine expects the profile's content. */
function securityOption({ taskDir }: TaskContext, option: string): string {
  const path = /^seccomp[=:](.+)$/.exec(option)?.[1];
  if (path === undefined || path === "unconfined") return option;
  try {
    const root = dirname(taskDir);
    const profile = isInside(root, path) ? readInside(root, path, MIB) : readFileSync(path);
    return `seccomp=${JSON.stringify(JSON.parse(decodeUtf8(profile, "it")))}`;
  } catch (error) {
    // The parser's message quotes the file, which may be any of the host's.
    const reason = error instanceof SyntaxError ? "it is not valid JSON" : (error as Error).message;
    throw new DriverError(`opening seccomp profile (${path}) failed: ${reason}`, false);
  }
}

function device(given: NonNullable<DockerTask["devices"]>[number]): object {
  const { host_path: host, container_path: inside, cgroup_permissions: rights = "rwm" } = given;
  if (host === undefined) throw new DriverError("host path must be set in configuration for devices", false);
  if (!/^[rwm]+$/.test(rights)) throw new DriverError(`invalid cgroup permission string: ${quote(rights)}`, false);
  return { PathOnHost: host, PathInContainer: inside ?? host, CgroupPermissions: rights };
}

function networkingOf(task: DockerTask, networkMode: string): object | undefined {
  const { network_aliases: Aliases, ipv4_address: IPv4Address, ipv6_address: IPv6Address } = task;
  const isPlain = [Aliases, IPv4Address, IPv6Address, task.mac_address].every((it) => it === undefined);
  if (isPlain) return undefined;
  const endpoint = { Aliases, MacAddress: task.mac_address, IPAMConfig: { IPv4Address, IPv6Address } };
  return { EndpointsConfig: { [networkMode]: endpoint } };
}
