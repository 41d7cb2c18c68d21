import type { Options, OptionTable } from "../read-options.ts";

const MOUNT = {
  type: "string",
  target: "string",
  source: "string",
  readonly: "bool",
  bind_options: { block: { propagation: "string" } },
  tmpfs_options: { block: { size: "number", mode: "number" } },
  volume_options: {
    block: { no_copy: "bool", labels: "map", driver_config: { block: { name: "string", options: "map" } } },
  },
} as const satisfies OptionTable;

/** Every option that a task's `config` may have, by Nomad's names. `auth.email` is ignored. */
export const TASK_OPTIONS = {
  image: "string",
  advertise_ipv6_address: "bool",
  args: "strings",
  auth: { block: { username: "string", password: "string", email: "string", server_address: "string" } },
  auth_soft_fail: "bool",
  cap_add: "strings",
  cap_drop: "strings",
  cgroupns: "string",
  command: "string",
  container_exists_attempts: "number",
  cpu_cfs_period: "number",
  cpu_hard_limit: "bool",
  cpuset_cpus: "string", // ignored: `resources.cores` decides
  devices: { blocks: { host_path: "string", container_path: "string", cgroup_permissions: "string" } },
  dns_options: "strings",
  dns_search_domains: "strings",
  dns_servers: "strings",
  entrypoint: "strings",
  extra_hosts: "strings",
  force_pull: "bool",
  group_add: "strings",
  healthchecks: { block: { disable: "bool" } },
  hostname: "string",
  image_pull_timeout: "string",
  init: "bool",
  interactive: "bool",
  ipc_mode: "string",
  ipv4_address: "string",
  ipv6_address: "string",
  isolation: "string",
  labels: "map",
  load: "string",
  logging: { block: { type: "string", driver: "string", config: "map" } },
  mac_address: "string",
  memory_hard_limit: "number",
  mount: { blocks: MOUNT },
  mounts: { blocks: MOUNT },
  network_aliases: "strings",
  network_mode: "string",
  oom_score_adj: "number",
  pid_mode: "string",
  pids_limit: "number",
  port_map: "map",
  ports: "strings",
  privileged: "bool",
  readonly_rootfs: "bool",
  runtime: "string",
  security_opt: "strings",
  shm_size: "number",
  storage_opt: "map",
  sysctl: "map",
  tty: "bool",
  ulimit: "map",
  userns_mode: "string",
  uts_mode: "string",
  volume_driver: "string",
  volumes: "strings",
  work_dir: "string",
} as const satisfies OptionTable;

export type DockerTask = Options<typeof TASK_OPTIONS>;
export type DockerMount = Options<typeof MOUNT>;

/** The options of a container, for both the `docker` and the `podman` driver. */
export type ContainerTask = DockerTask & {
  /** Set only for Podman: query parameters for pulls, and `HostConfig` fields that have no Docker task option. */
  readonly podman?: {
    readonly pull: Readonly<Record<string, string | boolean>>;
    readonly hostConfig: object;
  };
};
