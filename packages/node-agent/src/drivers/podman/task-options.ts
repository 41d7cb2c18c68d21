// The options of a `podman` task, and their translation into those of the `docker` driver. Pure.
import { basename } from "node:path";
import { quote } from "@steppe/model";
import { containerName } from "../docker/container.ts";
import type { ContainerTask } from "../docker/task-options.ts";
import { DriverError, type TaskContext } from "../driver.ts";
import type { Options } from "../read-options.ts";

export const TASK_OPTIONS = {
  image: "string",
  apparmor_profile: "string",
  arch: "string",
  args: "strings",
  auth: { block: { username: "string", password: "string", tls_verify: "bool" } },
  auth_soft_fail: "bool",
  cap_add: "strings",
  cap_drop: "strings",
  command: "string",
  cpu_cfs_period: "number",
  cpu_hard_limit: "bool",
  devices: "strings",
  entrypoint: "strings",
  extra_hosts: "strings",
  force_pull: "bool",
  hostname: "string",
  image_pull_timeout: "string",
  init: "bool",
  init_path: "string",
  ipc_mode: "string",
  ipv4_address: "string",
  ipv6_address: "string",
  labels: "map",
  logging: { block: { driver: "string", options: "map" } },
  memory_reservation: "string",
  memory_swap: "string",
  memory_swappiness: "number",
  network_mode: "string",
  oom_score_adj: "number",
  os: "string",
  pids_limit: "number",
  port_map: "map",
  ports: "strings",
  privileged: "bool",
  readonly_rootfs: "bool",
  security_opt: "strings",
  selinux_opts: "strings",
  shm_size: "string",
  socket: "string",
  static_ips: "strings",
  static_mac: "string",
  sysctl: "map",
  tmpfs: "strings",
  tty: "bool",
  ulimit: "map",
  userns: "string",
  variant: "string",
  volumes: "strings",
  working_dir: "string",
} as const;

type PodmanTask = Options<typeof TASK_OPTIONS>;

/** Task defaults that come from the agent's `plugin` block and from the engine. */
export interface PodmanDefaults {
  readonly logging: PodmanTask["logging"];
  readonly dnsServers: readonly string[] | undefined;
  readonly networkMode: string | undefined;
  readonly isRootless: boolean;
}

/** Throws `DriverError`. */
export function containerTaskOf(context: TaskContext, task: PodmanTask, defaults: PodmanDefaults): ContainerTask {
  const { image = "", devices, logging, shm_size, ...alike } = task;
  if (image === "") throw new DriverError("image name required for podman driver", false);
  if (task.init_path) throw new DriverError("init_path is not supported: set it in Podman's containers.conf", false);
  const addresses = [task.ipv4_address, task.ipv6_address, ...(task.static_ips ?? [])].flatMap((it) => it || []);
  const [v4 = [], v6 = []] = [false, true].map((isV6) => addresses.filter((it) => it.includes(":") === isV6));
  if (v4.length > 1 || v6.length > 1)
    throw new DriverError("a container can have at most one static IPv4 and one static IPv6 address", false);
  const ofGroup = context.network && `ns:${context.network.namespace}`;
  return defined({
    ...alike,
    ...imageOf(image),
    auth: task.auth,
    work_dir: task.working_dir,
    network_mode: ofGroup ?? sibling(context, task.network_mode || defaults.networkMode),
    ipc_mode: sibling(context, task.ipc_mode),
    userns_mode: task.userns,
    ipv4_address: v4[0],
    ipv6_address: v6[0],
    mac_address: task.static_mac,
    dns_servers: context.dns === undefined ? defaults.dnsServers : undefined,
    shm_size: bytesOf(shm_size, "shm_size"),
    devices: devices?.map(deviceOf),
    logging: loggingOf(logging ?? defaults.logging),
    security_opt: [
      ...(task.security_opt ?? []),
      ...(task.selinux_opts ?? []).map((it) => `label=${it}`),
      ...(task.apparmor_profile ? [`apparmor=${task.apparmor_profile}`] : []),
    ],
    podman: {
      pull: defined({ tlsVerify: task.auth?.tls_verify ?? true, Arch: task.arch, OS: task.os, Variant: task.variant }),
      hostConfig: {
        ...defined({
          MemoryReservation: bytesOf(task.memory_reservation, "memory_reservation"),
          MemorySwap: bytesOf(task.memory_swap, "memory_swap"),
          MemorySwappiness: task.memory_swappiness,
        }),
        Tmpfs: Object.fromEntries((task.tmpfs ?? []).map((it) => [it.split(":")[0], it.split(":")[1] ?? ""])),
        // The cgroup CPU controller is seldom delegated to unprivileged users.
        ...(defaults.isRootless && { CpuShares: 0 }),
      },
    },
  });
}

/** An image archive is looked up in the task's `local/` directory, where artifacts are downloaded. */
function imageOf(image: string): Pick<ContainerTask, "image" | "load"> {
  const archive = /^(?:oci|docker)-archive:([^:]+)/.exec(image)?.[1];
  if (archive === undefined) return { image: image.replace(/^docker:\/\//, "") };
  return { image, load: /(?:^|\/)local\/(.+)$/.exec(archive)?.[1] ?? basename(archive) };
}

/** `task:NAME` is the container of another task of the allocation. */
function sibling(context: TaskContext, mode: string | undefined): string | undefined {
  if (!mode?.startsWith("task:")) return mode;
  return `container:${containerName({ ...context, taskName: mode.slice("task:".length) })}`;
}

/** `host[:container][:permissions]`. */
function deviceOf(text: string): NonNullable<ContainerTask["devices"]>[number] {
  const [host_path = "", ...rest] = text.split(":");
  const container_path = rest.find((it) => it.startsWith("/"));
  return defined({ host_path, container_path, cgroup_permissions: rest.find((it) => !it.startsWith("/")) });
}

function loggingOf({ driver, options = {} }: PodmanTask["logging"] = {}): ContainerTask["logging"] {
  if (driver === "journald") return { type: driver, config: options };
  if (!driver || driver === "nomad") return { type: "k8s-file", config: { "max-size": "4m", ...options } };
  throw new DriverError(`logging.driver must be "nomad" or "journald", not ${quote(driver)}`, false);
}

function bytesOf(text: string | undefined, option: string): number | undefined {
  if (!text) return undefined;
  const [, amount, unit = ""] = /^(\d+)([kmg]?)b?$/i.exec(text) ?? [];
  if (amount === undefined) throw new DriverError(`${option} must be a size such as "64m", not ${quote(text)}`, false);
  return Number(amount) * 1024 ** ["", "k", "m", "g"].indexOf(unit.toLowerCase());
}

function defined<T extends object>(values: T): { [K in keyof T]: Exclude<T[K], undefined> } {
  return Object.fromEntries(Object.entries(values).filter(([, value]) => value !== undefined)) as never;
}
