// The agent's Docker options: `plugin "docker" { config { … } }`.
import { existsSync } from "node:fs";
import { isIP } from "node:net";
import { join } from "node:path";
import { parseDuration } from "@steppe/model";
import { DEFAULT_CAPABILITIES } from "../capabilities.ts";
import { DriverError } from "../driver.ts";
import { type OptionTable, readOptions } from "../read-options.ts";

export const DOCKER_PLUGIN = {
  endpoint: "string",
  auth: { block: { config: "string", helper: "string" } },
  tls: { block: { cert: "string", key: "string", ca: "string" } },
  extra_labels: "strings",
  logging: { block: { type: "string", config: "map" } },
  gc: {
    block: {
      image: "bool",
      image_delay: "string",
      container: "bool",
      dangling_containers: {
        block: { enabled: "bool", period: "string", creation_grace: "string", dry_run: "bool" },
      },
    },
  },
  volumes: { block: { enabled: "bool", selinuxlabel: "string" } },
  allow_privileged: "bool",
  allow_caps: "strings",
  nvidia_runtime: "string", // ignored
  allow_runtimes: "strings",
  infra_image: "string",
  infra_image_pull_timeout: "string",
  image_pull_timeout: "string",
  container_exists_attempts: "number",
  oom_score_adj: "number",
  pull_activity_timeout: "string",
  pids_limit: "number",
  disable_log_collection: "bool",
  windows_allow_insecure_container_admin: "bool", // ignored: there are no Windows containers
  allowed_modes: { block: { pid: "strings", ipc: "strings", userns: "strings", uts: "strings" } },
} as const satisfies OptionTable;

export interface DockerOptions {
  /** `unix:///path`, `tcp://host:port` or `https://host:port`. */
  readonly endpoint: string;
  /** Set for an agent in a container: the address of the engine's host at which its tasks' ports are published. */
  readonly publishAddress: string | undefined;
  /** In a local cluster, images are built on this engine, and a singleton's containers stop with the agent's. */
  readonly isInLocalCluster: boolean;
  /** Paths of PEM files. */
  readonly tls: { readonly cert?: string; readonly key?: string; readonly ca?: string };
  readonly auth: { readonly config?: string; readonly helper?: string };
  readonly extraLabels: readonly string[];
  readonly logging: { readonly type: string; readonly config: Readonly<Record<string, string>> };
  readonly gc: {
    readonly images: boolean;
    /** How long an image is kept after its last use. */
    readonly imageDelayMs: number;
    readonly containers: boolean;
    readonly dangling: {
      readonly enabled: boolean;
      readonly periodMs: number;
      readonly graceMs: number;
      readonly dryRun: boolean;
    };
  };
  readonly volumes: { readonly enabled: boolean; readonly selinuxLabel: string };
  readonly allowPrivileged: boolean;
  /** Names without `CAP_`, in capitals. */
  readonly allowCaps: readonly string[];
  readonly allowRuntimes: readonly string[];
  /** The image of the container that holds a group's network. Default: an empty image with the host's `sleep`. */
  readonly infraImage: string | undefined;
  readonly infraPullTimeout: string;
  readonly pull: { readonly timeoutMs: number; readonly silentMs: number };
  readonly containerExistsAttempts: number;
  readonly oomScoreAdj: number;
  /** 0: no limit. */
  readonly pidsLimit: number;
  readonly collectLogs: boolean;
  readonly allowedModes: Readonly<Record<"pid" | "ipc" | "userns" | "uts", readonly string[]>>;
}

/** Docker's default capabilities without NET_RAW, which would let a container spoof another's traffic. */
export const DEFAULT_CAPS: readonly string[] = DEFAULT_CAPABILITIES.map(capability);

/** The endpoint defaults to DOCKER_HOST from `environment`. Throws `DriverError` for an invalid option. */
export function compileDockerOptions(
  given: Readonly<Record<string, unknown>>,
  environment: Readonly<Record<string, string | undefined>> = {},
): DockerOptions {
  const options = readOptions(given, DOCKER_PLUGIN, "plugin docker");
  const { gc = {}, volumes = {}, logging = {}, allowed_modes: modes = {} } = options;
  const dangling = gc.dangling_containers ?? {};
  return {
    endpoint: options.endpoint || environment.DOCKER_HOST || "unix:///var/run/docker.sock",
    publishAddress: publishAddressOf(environment.STEPPE_DOCKER_PUBLISH),
    isInLocalCluster: environment.STEPPE_LOCAL_CLUSTER === "1",
    tls: options.tls ?? (options.endpoint ? {} : certificatesIn(environment.DOCKER_CERT_PATH)),
    auth: options.auth ?? {},
    extraLabels: options.extra_labels ?? [],
    logging: {
      type: logging.type ?? "json-file",
      config: logging.config ?? (logging.type === undefined ? { "max-file": "2", "max-size": "2m" } : {}),
    },
    gc: {
      images: gc.image ?? true,
      imageDelayMs: durationMs(gc.image_delay ?? "3m", "gc.image_delay"),
      containers: gc.container ?? true,
      dangling: {
        enabled: dangling.enabled ?? true,
        periodMs: durationMs(dangling.period ?? "5m", "gc.dangling_containers.period"),
        graceMs: durationMs(
          dangling.creation_grace ?? dangling.period ?? "5m",
          "gc.dangling_containers.creation_grace",
        ),
        dryRun: dangling.dry_run ?? false,
      },
    },
    volumes: { enabled: volumes.enabled ?? false, selinuxLabel: volumes.selinuxlabel ?? "" },
    allowPrivileged: options.allow_privileged ?? false,
    allowCaps: (options.allow_caps ?? DEFAULT_CAPS).map(capability),
    allowRuntimes: options.allow_runtimes ?? ["runc", "nvidia"],
    infraImage: options.infra_image,
    infraPullTimeout: options.infra_image_pull_timeout ?? "5m",
    pull: {
      timeoutMs: durationMs(options.image_pull_timeout ?? "5m", "image_pull_timeout"),
      silentMs: durationMs(options.pull_activity_timeout ?? "2m", "pull_activity_timeout"),
    },
    containerExistsAttempts: options.container_exists_attempts ?? 5,
    oomScoreAdj: options.oom_score_adj ?? 0,
    pidsLimit: options.pids_limit ?? 0,
    collectLogs: options.disable_log_collection !== true,
    allowedModes: {
      pid: modes.pid ?? [],
      ipc: modes.ipc ?? [],
      userns: modes.userns ?? [],
      uts: modes.uts ?? [],
    },
  };
}

/** Finds the TLS files under the names that the Docker CLI uses. */
function certificatesIn(folder = ""): DockerOptions["tls"] {
  const files = ["ca", "cert", "key"].map((name) => [name, join(folder, `${name}.pem`)] as const);
  return Object.fromEntries(files.filter(([, path]) => folder !== "" && existsSync(path)));
}

function publishAddressOf(text = ""): string | undefined {
  if (text === "" || isIP(text) !== 0) return text || undefined;
  throw new DriverError(`STEPPE_DOCKER_PUBLISH must be an IP address of the engine's host, not "${text}"`, false);
}

export function capability(name: string): string {
  return name.toUpperCase().replace(/^CAP_/, "");
}

export function durationMs(text: string, option: string): number {
  const parsed = parseDuration(text);
  if (parsed === undefined) throw new DriverError(`${option} must be a duration such as "5m", not "${text}"`, false);
  return parsed / 1e6;
}
