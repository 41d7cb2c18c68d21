// Runs a task as a Docker container.
//
// 1. A container is named after its task and allocation. An existing container of that name is replaced.
// 2. The engine stops and restarts independently of the agent, so waiting for a container survives an engine outage.
// 3. A container is removed only after its task's exit is recorded, so that an agent crash cannot lose the exit status.

import { pause, RETRY_MS, retry } from "@steppe/concurrency";
import { type Clock, formatMovedPorts, type Logger, type MovedPorts } from "@steppe/model";
import { readIfThere } from "../../read-if-there.ts";
import {
  type Driver,
  DriverError,
  type DriverFingerprint,
  type Endpoint,
  type ExitResult,
  type HandleState,
  type Mount,
  type StartRequest,
  type TaskContext,
  type TaskHandle,
  type TaskResourceTotals,
} from "../driver.ts";
import { hostsMount, resolverMounts } from "../name-files.ts";
import { prepareOwnDirectories } from "../own-directories.ts";
import { identityOf } from "../process-table.ts";
import { readOptions } from "../read-options.ts";
import { ownContainerId } from "./agent-container.ts";
import { containerName, containerOf } from "./container.ts";
import { ContainerHost, type ContainerInfo } from "./container-host.ts";
import { removeDangling } from "./dangling.ts";
import { Engine, EngineError } from "./engine.ts";
import { execInContainer } from "./exec.ts";
import { watchEngine } from "./health.ts";
import { Images } from "./images.ts";
import { DockerNetworks } from "./networks.ts";
import { ContainerOutput } from "./output.ts";
import { withPinnedSources } from "./pinned-sources.ts";
import type { DockerOptions } from "./plugin-options.ts";
import { type ContainerTask, TASK_OPTIONS } from "./task-options.ts";

export interface DockerDeps {
  readonly options: DockerOptions;
  readonly nodeId: string;
  /** An agent in a container uses this address to find which of its networks is the advertised one. */
  readonly nodeAddress?: string;
  readonly machine: { readonly cpuTotalMhz: number; readonly coreCount: number };
  readonly clock: Clock;
  readonly logger: Logger;
  /** The directory that stores the list of pulled images. Without it, the list is kept only in memory. */
  readonly stateDir?: string;
}

interface ExitInfo {
  readonly State: { readonly Running: boolean; readonly ExitCode: number; readonly OOMKilled: boolean };
}

/** The timeout of a container `wait` request. The request is then sent again. */
const WAIT_MS = 300_000;

export class DockerDriver implements Driver {
  readonly name = "docker";
  readonly filesystem = "image";
  readonly networks: DockerNetworks;
  readonly #deps: DockerDeps;
  readonly engine: Engine;
  readonly #host: ContainerHost;
  readonly #images: Images;
  /** The number of task handles, by allocation ID. */
  readonly #allocations = new Map<string, number>();
  readonly #removals = new Set<Promise<void>>();

  constructor(deps: DockerDeps) {
    const { options, clock, logger } = deps;
    this.#deps = deps;
    this.engine = new Engine(options.endpoint, options.tls);
    this.#host = new ContainerHost(this.engine, deps);
    this.#images = new Images(this.engine, options, clock, logger, deps.stateDir);
    this.networks = new DockerNetworks(this.engine, options, this.#host, this.#images);
  }

  async start(context: TaskContext, request: StartRequest): Promise<TaskHandle> {
    const task = readOptions(context.config, TASK_OPTIONS, "config");
    if (task.image === undefined) throw new DriverError("image name required for docker driver", false);
    return this.run(context, task, request);
  }

  /** Starts a task from parsed options. The Podman driver calls this too. */
  async run(context: TaskContext, task: ContainerTask, request: StartRequest): Promise<TaskHandle> {
    const image = await this.#images.provide(context, task, request);
    const user = containerName(context);
    this.#images.use(image, user);
    try {
      prepareOwnDirectories(context);
      const { options, machine, logger } = this.#deps;
      const mounts = [...nameMounts(context, task), ...context.mounts];
      const body = containerOf({ ...context, mounts }, task, { options, ...machine });
      // Podman gets the image ID, because it would resolve a short name differently here than it did for the pull.
      const wanted: object = task.podman ? { ...body, Image: image } : body;
      const deps = { volumesEnabled: options.volumes.enabled, isInLocalCluster: options.isInLocalCluster, logger };
      const container = await withPinnedSources(context, wanted, deps, (pinned) =>
        this.#host.withFreePorts(async (moved) => {
          const created = await this.#create(context, task, pinned, moved);
          await this.#launch(context, created, this.#output(context, created, task.tty ?? false));
          return created;
        }),
      );
      await this.#host.relays?.open(container);
      return this.#handle(context, {
        container,
        image,
        tty: task.tty ? "yes" : "no",
        ...(await this.#networkState(container, task)),
      });
    } catch (error) {
      this.#images.release(image, user);
      throw error;
    }
  }

  async recover(context: TaskContext, state: TaskHandle["state"]): Promise<TaskHandle | undefined> {
    const id = String(state.container);
    const image = String(state.image);
    this.#images.use(image, containerName(context));
    try {
      await this.engine.get(`/containers/${id}/json`);
    } catch (error) {
      if (error instanceof EngineError && error.status === 404) {
        this.#images.release(image, containerName(context));
        return undefined;
      }
      // The container may still be running although the engine is unreachable (rule 2).
    }
    await this.#host.adopt(id);
    await this.#host.relays?.open(id);
    return this.#handle(context, state);
  }

  /** False if containers could outlive the watchdog: on a remote engine, or as siblings of the agent's container. */
  async canFence(): Promise<boolean> {
    const { publishAddress, isInLocalCluster } = this.#deps.options;
    if (!this.engine.isLocal) return false;
    if (publishAddress !== undefined) return isInLocalCluster;
    const own = ownContainerId();
    if (own === undefined) return true;
    // If the engine does not know the agent's container, the engine itself runs inside that container.
    return this.engine.get(`/containers/${own}/json`).then(
      () => false,
      (error) => error instanceof EngineError && error.status === 404,
    );
  }

  async close(): Promise<void> {
    this.#images.close();
    await Promise.all(this.#removals);
  }

  exec(context: TaskContext, command: readonly string[], tty: boolean): ReturnType<typeof execInContainer> {
    return execInContainer(this.engine, containerName(context), command, tty);
  }

  relayTarget(port: number): Endpoint | undefined {
    return this.#host.relays?.targetOf(port);
  }

  reclaim(path: string): Promise<void> {
    return this.networks.reclaim(path);
  }

  watch(report: (fingerprint: DriverFingerprint) => void, signal: AbortSignal): void {
    const { relays } = this.#host;
    const reportWithPorts = (fingerprint: DriverFingerprint): void => {
      const moved = relays?.moved.size ? { moved_ports: formatMovedPorts(relays.moved) } : {};
      report({ ...fingerprint, attributes: { ...fingerprint.attributes, ...moved } });
      if (relays !== undefined) relays.onMoved = () => reportWithPorts(fingerprint);
    };
    void watchEngine(this.engine, this.#deps.options, this.#deps.clock, reportWithPorts, signal);
    this.removeDangling(signal);
  }

  /** Removes dangling containers periodically, until the signal aborts. */
  removeDangling(signal: AbortSignal): void {
    const { options, nodeId, clock, logger } = this.#deps;
    const isKnown = (allocId: string) => this.#allocations.has(allocId) || this.networks.holds(allocId);
    const dangling = { engine: this.engine, options: options.gc.dangling, nodeId, isKnown, clock, logger };
    void removeDangling(dangling, signal);
  }

  /** As in Nomad, services have the container's address by default unless it is on Docker's own bridge. */
  async #networkState(container: string, task: ContainerTask): Promise<HandleState> {
    // The container is already running, so a failed inspection must not fail the start.
    const facts = await this.engine.get<ContainerInfo>(`/containers/${container}/json`).catch(() => undefined);
    const address = facts === undefined ? "" : this.#host.addressOf(facts, task.advertise_ipv6_address);
    const isOnBridge = task.podman === undefined && ["bridge", "default"].includes(task.network_mode || "bridge");
    return { address, advertised: isOnBridge && !task.advertise_ipv6_address ? "no" : "yes" };
  }

  async #create(context: TaskContext, task: ContainerTask, body: object, moved: MovedPorts): Promise<string> {
    const name = containerName(context);
    const attempts = task.container_exists_attempts ?? this.#deps.options.containerExistsAttempts;
    for (let attempt = 0; ; attempt += 1) {
      try {
        return await this.#host.create(name, body, moved);
      } catch (error) {
        if (!(error instanceof EngineError) || error.status !== 409 || attempt >= attempts) {
          throw failure("failed to create container", error);
        }
        await this.#remove(name);
      }
    }
  }

  /** Undefined where logs are not collected. */
  #output(context: TaskContext, container: string, tty: boolean): ContainerOutput | undefined {
    const { options, clock, logger } = this.#deps;
    if (!options.collectLogs || context.logs.disabled) return undefined;
    return new ContainerOutput({ engine: this.engine, container, tty, clock, logger }, context);
  }

  async #launch({ guard }: TaskContext, container: string, output: ContainerOutput | undefined): Promise<void> {
    const target = { kind: "container", endpoint: this.engine.endpoint, id: container } as const;
    try {
      await output?.attach();
      await guard?.(target);
      await this.engine.post(`/containers/${container}/start`);
    } catch (error) {
      output?.discard();
      await this.#remove(container);
      throw failure(`Failed to start container ${container}`, error);
    }
    if (guard === undefined) return;
    try {
      const { Pid } = (await this.engine.get<ContainerInfo>(`/containers/${container}/json`)).State;
      // If the engine runs in a VM or another PID namespace, this PID belongs to an unrelated process here.
      if (readIfThere(`/proc/${Pid}/cgroup`)?.includes(container)) await guard({ ...target, init: identityOf(Pid) });
    } catch {
      // The container runs, and the watchdog can still end it through the engine.
    }
  }

  async #remove(container: string): Promise<void> {
    try {
      await this.engine.delete(`/containers/${container}`, { query: { force: true, v: true } });
    } catch (error) {
      if (error instanceof EngineError && error.status === 404) return;
      this.#deps.logger.warn({ err: error, container }, "failed to remove the container");
    }
  }

  #handle(context: TaskContext, state: HandleState): TaskHandle {
    const { options } = this.#deps;
    const [container, image, tty] = [String(state.container), String(state.image), state.tty === "yes"];
    const count = (change: number) => {
      const tasks = (this.#allocations.get(context.allocId) ?? 0) + change;
      if (tasks > 0) this.#allocations.set(context.allocId, tasks);
      else this.#allocations.delete(context.allocId);
    };
    count(1);
    const detached = new AbortController();
    const output = this.#output(context, container, tty);
    output?.follow(detached.signal);
    const exited = this.#waitForExit(container, detached.signal).then(async (result) => {
      this.#host.relays?.close(container);
      await output?.drained();
      // The agent has detached. The next agent process copies the remaining output, so do not report the exit yet.
      if (detached.signal.aborted) return new Promise<never>(() => {});
      return result;
    });
    return {
      state,
      network: state.address ? { address: String(state.address), isAdvertised: state.advertised === "yes" } : undefined,
      exited,
      stop: async (signal, timeoutMs) => {
        await this.#stop(container, signal, timeoutMs, exited);
        await exited;
      },
      signal: async (name) => {
        const known = name.toUpperCase().startsWith("SIG") ? name.toUpperCase() : `SIG${name.toUpperCase()}`;
        await this.#kill(container, known);
      },
      usage: () => this.#usage(container),
      detach: () => detached.abort(),
      discard: () => {
        detached.abort();
        output?.discard();
        count(-1);
        this.#images.release(image, containerName(context));
        if (!options.gc.containers) return;
        const removal = this.#remove(container).finally(() => this.#removals.delete(removal));
        this.#removals.add(removal);
      },
    };
  }

  /** Waits for the container to exit. Never resolves once the agent has detached from the task. */
  async #waitForExit(container: string, detached: AbortSignal): Promise<ExitResult> {
    for (;;) {
      try {
        await this.engine.post(`/containers/${container}/wait`, { signal: detached, timeoutMs: WAIT_MS });
        const { State } = await this.engine.get<ExitInfo>(`/containers/${container}/json`);
        if (!State.Running) return exitOf(State);
      } catch (error) {
        if (detached.aborted) return new Promise(() => {});
        if (error instanceof EngineError && error.status === 404) {
          return { exitCode: 137, signal: 0, message: "Docker container was removed outside of Steppe" };
        }
      }
      await pause(this.#deps.clock, RETRY_MS, detached);
    }
  }

  /** Retries until the engine accepts the request. An empty `signal` selects the image's stop signal. */
  async #stop(container: string, signal: string, timeoutMs: number, exited: Promise<ExitResult>): Promise<void> {
    const { clock, logger } = this.#deps;
    const done = new AbortController();
    void exited.then(() => done.abort());
    if (signal !== "") {
      await this.#kill(container, signal).catch((error) =>
        logger.warn({ err: error, container }, "failed to signal the container"),
      );
      await pause(clock, timeoutMs, done.signal);
    }
    const seconds = signal === "" ? Math.ceil(timeoutMs / 1000) : 0;
    const call = { query: { t: seconds }, timeoutMs: seconds * 1000 + 60_000 };
    const stop = () =>
      this.engine.post(`/containers/${container}/stop`, call).catch((error: unknown) => {
        if (!(error instanceof EngineError && error.status === 404)) throw error;
      });
    await retry(clock, done.signal, stop, (err) => {
      logger.warn({ err, container }, "failed to stop the container; retrying");
      return RETRY_MS;
    });
  }

  async #kill(container: string, signal: string): Promise<void> {
    try {
      await this.engine.post(`/containers/${container}/kill`, { query: { signal } });
    } catch (error) {
      // 409: the container has already exited.
      if (error instanceof EngineError && error.status === 409) return;
      throw failure(`Failed to signal container ${container}`, error);
    }
  }

  async #usage(container: string): Promise<TaskResourceTotals | undefined> {
    try {
      const query = { stream: false, "one-shot": true };
      const { memory_stats: memory, cpu_stats: cpu } = await this.engine.get<Stats>(`/containers/${container}/stats`, {
        query,
      });
      const cache = memory.stats?.inactive_file ?? memory.stats?.total_inactive_file ?? 0;
      const { usage_in_usermode: user = 0, usage_in_kernelmode: system = 0 } = cpu.cpu_usage ?? {};
      return {
        memoryBytes: Math.max(0, (memory.usage ?? 0) - cache),
        userSeconds: user / 1e9,
        systemSeconds: system / 1e9,
      };
    } catch {
      // The container has exited, or the engine is unreachable.
      return undefined;
    }
  }
}

/** Mounts for /etc/resolv.conf and /etc/hosts, unless the task's own options or mounts already provide the file. */
function nameMounts(context: TaskContext, task: ContainerTask): Mount[] {
  const hasOwnDns = [task.dns_servers, task.dns_search_domains, task.dns_options].some((it) => it !== undefined);
  const joined = !task.network_mode || task.podman ? context.network : undefined;
  const ownDns = {
    servers: task.dns_servers ?? [],
    searches: task.dns_search_domains ?? [],
    options: task.dns_options ?? [],
  };
  const dns = hasOwnDns ? joined && ownDns : context.dns;
  const taken = [
    ...context.mounts.map(({ taskPath }) => taskPath),
    ...[...(task.mount ?? []), ...(task.mounts ?? [])].map(({ target }) => target),
    ...(task.volumes ?? []).map((volume) => volume.split(":")[1]),
  ];
  const all = [
    ...resolverMounts({ ...context, dns }),
    ...(joined ? [hostsMount(context, joined, task.extra_hosts)] : []),
  ];
  return all.filter(({ taskPath }) => !taken.includes(taskPath));
}

interface Stats {
  readonly memory_stats: { readonly usage?: number; readonly stats?: Readonly<Record<string, number>> };
  readonly cpu_stats: {
    readonly cpu_usage?: { readonly usage_in_kernelmode?: number; readonly usage_in_usermode?: number };
  };
}

function exitOf({ ExitCode, OOMKilled }: ExitInfo["State"]): ExitResult {
  if (OOMKilled) return { exitCode: ExitCode, signal: 0, message: "OOM Killed", oomKilled: true };
  const message = ExitCode === 0 ? "" : `Docker container exited with non-zero exit code: ${ExitCode}`;
  return { exitCode: ExitCode, signal: 0, message };
}

/** The error is recoverable if the engine was unreachable, busy or slow, but not if it rejected the request. */
function failure(what: string, error: unknown): DriverError {
  const { message } = error as Error;
  const isRefused = error instanceof EngineError && error.status >= 400 && error.status < 500;
  const isPermanent = /executable file not found|no such file or directory|permission denied/i.test(message);
  return new DriverError(`${what}: ${message}`, !isRefused && !isPermanent, { cause: error });
}
