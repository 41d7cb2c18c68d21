// Runs a task as a container of Podman. Its service speaks the Docker Engine API, so the `docker` driver does the work.

import { pause } from "@steppe/concurrency";
import { type Clock, quote } from "@steppe/model";
import { type DockerDeps, DockerDriver } from "../docker/docker-driver.ts";
import type { Engine } from "../docker/engine.ts";
import { compileDockerOptions } from "../docker/plugin-options.ts";
import {
  type Driver,
  DriverError,
  type DriverFingerprint,
  type ExecProcess,
  type HandleState,
  type StartRequest,
  type TaskContext,
  type TaskHandle,
} from "../driver.ts";
import type { Variables } from "../interpolate.ts";
import { type Options, readOptions } from "../read-options.ts";
import { containerTaskOf, TASK_OPTIONS } from "./task-options.ts";

export const PODMAN_PLUGIN = {
  socket_path: "string",
  socket: { blocks: { name: "string", socket_path: "string" } },
  auth: { block: { config: "string", helper: "string" } },
  volumes: { block: { enabled: "bool", selinuxlabel: "string" } },
  gc: { block: { container: "bool" } },
  extra_labels: "strings",
  logging: TASK_OPTIONS.logging,
  networking: { block: { default_rootless_mode: "string" } },
  dns_servers: "strings",
  disable_log_collection: "bool",
  recover_stopped: "bool",
  client_http_timeout: "string", // ignored
} as const;

type Plugin = Options<typeof PODMAN_PLUGIN>;
type Attributes = Readonly<Record<string, string>>;

const HEALTH_EVERY_MS = 3000;

interface Socket {
  readonly name: string;
  readonly driver: DockerDriver;
  /** Undefined while the service does not answer. */
  attributes: Attributes | undefined;
}

export class PodmanDriver implements Driver {
  readonly name = "podman";
  readonly filesystem = "image";
  readonly #plugin: Plugin;
  readonly #clock: Clock;
  readonly #sockets: readonly Socket[];

  constructor(deps: Omit<DockerDeps, "options" | "stateDir">, plugin: Plugin, hostEnv: Variables) {
    this.#plugin = plugin;
    this.#clock = deps.clock;
    const { auth, extra_labels, disable_log_collection } = plugin;
    // Nomad's Podman driver restricts nothing but volumes, and does not garbage-collect images.
    const options = {
      auth,
      extra_labels,
      disable_log_collection,
      allow_privileged: true,
      allow_caps: ["all"],
      volumes: { enabled: true, ...plugin.volumes },
      gc: { image: false, ...plugin.gc },
    };
    this.#sockets = (plugin.socket ?? [plugin]).map((socket) => {
      const endpoint = socket.socket_path || defaultSocket(hostEnv);
      const driver = new DockerDriver({ ...deps, options: compileDockerOptions({ ...options, endpoint }) });
      return { name: ("name" in socket && socket.name) || "default", driver, attributes: undefined };
    });
  }

  async start(context: TaskContext, request: StartRequest): Promise<TaskHandle> {
    const { driver, attributes } = this.#socketOf(context);
    const isRootless = attributes?.rootless === "true";
    const { logging, dns_servers: dnsServers, networking } = this.#plugin;
    const networkMode = isRootless ? networking?.default_rootless_mode : undefined;
    const task = readOptions(context.config, TASK_OPTIONS, "config");
    // Each container has a host name of its own, though they share the group's network.
    const hostname = task.hostname || context.network?.hostname || context.allocId.slice(0, 8);
    const named = context.network ? { ...context, network: { ...context.network, hostname } } : context;
    const wanted = context.network ? { ...task, hostname } : task;
    return driver.run(named, containerTaskOf(named, wanted, { logging, dnsServers, networkMode, isRootless }), request);
  }

  recover(context: TaskContext, state: HandleState): Promise<TaskHandle | undefined> {
    return this.#socketOf(context).driver.recover(context, state);
  }

  exec(context: TaskContext, command: readonly string[], tty: boolean): ExecProcess {
    return this.#socketOf(context).driver.exec(context, command, tty);
  }

  async canFence(): Promise<boolean> {
    return (await Promise.all(this.#sockets.map(({ driver }) => driver.canFence()))).every(Boolean);
  }

  async close(): Promise<void> {
    await Promise.all(this.#sockets.map(({ driver }) => driver.close()));
  }

  watch(report: (fingerprint: DriverFingerprint) => void, signal: AbortSignal): void {
    for (const { driver } of this.#sockets) driver.removeDangling(signal);
    void this.#watch(report, signal);
  }

  async #watch(report: (fingerprint: DriverFingerprint) => void, signal: AbortSignal): Promise<void> {
    let [last, detected] = ["", false];
    do {
      for (const socket of this.#sockets) socket.attributes = await attributesOf(socket).catch(() => undefined);
      const healthy = this.#sockets.some((it) => it.attributes !== undefined);
      detected ||= healthy;
      const entries = this.#sockets.flatMap(({ name, attributes = {} }) =>
        Object.entries(attributes).map(([key, value]) => [name === "default" ? key : `${name}.${key}`, value]),
      );
      const description = healthy ? "Healthy" : "Failed to connect to the Podman service";
      const fingerprint = { detected, healthy, description, attributes: Object.fromEntries(entries) };
      if (JSON.stringify(fingerprint) !== last && !signal.aborted) report(fingerprint);
      last = JSON.stringify(fingerprint);
    } while (await pause(this.#clock, HEALTH_EVERY_MS, signal));
  }

  #socketOf({ config }: TaskContext): Socket {
    const name = String(config.socket ?? "default");
    const found = this.#sockets.find((it) => it.name === name) ?? (name === "default" ? this.#sockets[0] : undefined);
    if (found === undefined) throw new DriverError(`the podman plugin has no socket named ${quote(name)}`, false);
    return found;
  }
}

function defaultSocket({ XDG_RUNTIME_DIR }: Variables): string {
  const uid = process.getuid?.() ?? 0;
  return `unix://${uid === 0 ? "/run" : XDG_RUNTIME_DIR || `/run/user/${uid}`}/podman/podman.sock`;
}

interface PodmanInfo {
  readonly host: { readonly cgroupVersion: string; readonly security: { readonly rootless: boolean } };
  readonly version: { readonly Version: string };
}

/** `/libpod/info` makes Podman run several programs, so its result is cached until the next outage. */
async function attributesOf({ driver, attributes }: Socket): Promise<Attributes> {
  const engine: Engine = driver.engine;
  await engine.ping();
  if (attributes !== undefined) return attributes;
  const { host, version } = await engine.get<PodmanInfo>("/libpod/info");
  return { version: version.Version, cgroupVersion: host.cgroupVersion, rootless: String(host.security.rootless) };
}
