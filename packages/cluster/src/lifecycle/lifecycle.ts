// How a cluster starts, is reopened from its saved state, suspends and closes. The two backends, local processes and
// containers, differ only in the abstract members.

import { randomUUID } from "node:crypto";
import { setMaxListeners } from "node:events";
import { createMutex } from "@steppe/concurrency";
import { ApiProxy } from "../api-proxy/api-proxy.ts";
import { ClusterHandle } from "../cluster-handle.ts";
import { bundleFolder } from "../host/command.ts";
import { portInUse } from "../host/ports.ts";
import type { Links } from "../links/rules.ts";
import { type ClusterProcess, onEach, type Role } from "../process.ts";
import { bootstrapAcl, untilReady } from "../readiness.ts";
import type { ClusterRegion } from "../region.ts";
import type { Running } from "../running.ts";
import { clusterConfig } from "../topology/agent-config.ts";
import type { AgentConfig, ClusterOptions } from "../topology/options.ts";
import type { ProcessPlan, RegionPlan, Topology } from "../topology/topology.ts";
import { ClusterHome, downCommand } from "./cluster-home.ts";
import { killRecordedProcesses } from "./end-processes.ts";
import type { ManagedProcess } from "./managed-process.ts";
import { StartProgress } from "./start-progress.ts";

const READY_TIMEOUT_MS = 180_000;
/** Longer than `READY_TIMEOUT_MS`, because the whole cluster starts at once. */
const START_TIMEOUT_MS = 300_000;
const PROGRESS_EVERY_MS = 1_000;
/** A short grace period, because a partitioned server would wait in vain to hand over leadership. */
const SUSPEND_GRACE_MS = 3_000;

/**
 * The members of a cluster that concern its regions, its processes and their lifetime.
 *
 * @template P `ClusterProcess` or `ContainerProcess`
 * @template R `Region`
 */
export abstract class Lifecycle<
  L extends Links,
  P extends ClusterProcess,
  R extends ClusterRegion<unknown>,
> extends ClusterHandle<P, R> {
  /** The directory with the cluster's data and logs. */
  readonly folder: string;
  /** How the cluster differs from what was requested. Each is also emitted as a process warning. */
  readonly warnings: string[] = [];
  /** @internal */
  readonly apiProxy: ApiProxy;
  protected readonly links: L;
  protected readonly options: ClusterOptions;
  readonly #progress: StartProgress;
  readonly #home: ClusterHome;
  readonly #regions = new Map<string, R>();
  readonly #listeners = new Set<() => void>();
  readonly #inOrder = createMutex();
  readonly #managed: ManagedProcess[] = [];
  #token: string | undefined;
  /** Makes `close` and `suspend` run only once: by a second call, the directory may belong to another cluster. */
  #ended: Promise<void> | undefined;

  protected constructor(options: ClusterOptions, createLinks: (folder: string) => L) {
    super();
    this.#progress = new StartProgress(options.onProgress);
    this.options = { ...options, onProgress: options.onProgress && this.#progress.report };
    this.#home = new ClusterHome(options);
    this.folder = this.#home.folder;
    this.apiProxy = new ApiProxy(this.folder);
    this.links = createLinks(this.folder);
  }

  protected abstract createRegion(plan: RegionPlan): R;
  /** Reserves a process's addresses and storage, or finds its existing ones. Does not start the process. */
  protected abstract createProcess(plan: ProcessPlan, region: RegionPlan): Promise<P & ManagedProcess>;
  /** Called once, when the cluster has started, was restarted or was taken over. */
  protected abstract onStarted(): Promise<void>;
  /** Ends all processes, and deletes whatever the cluster has outside its directory. */
  protected abstract removeAll(keepsLogs: boolean): Promise<void>;
  /**
   * Kills all processes from an exit handler. If a backend lacks this method, a watchdog process cleans up after this
   * process has exited.
   */
  protected killAllSync?(): void;
  /** Detects external changes to the processes, such as `docker stop`. */
  protected refreshAll?(): Promise<void>;
  /** Stops the backend's own infrastructure once all processes are down, and keeps the data. */
  protected suspendBackend?(): Promise<void>;

  /** All regions, in the order in which they were added. */
  get regions(): readonly R[] {
    return [...this.#regions.values()];
  }

  /** The directory that `close()` copies the logs to. Undefined if the `logFolder` option is `false`. */
  get logFolder(): string | undefined {
    return this.#home.logs.folder;
  }

  /** @internal */
  get keptLogs(): ClusterHome["logs"] {
    return this.#home.logs;
  }

  /** Whether `close` or `suspend` was called. */
  get hasEnded(): boolean {
    return this.#ended !== undefined;
  }

  /** The management token. If you bootstrap access control yourself, set it so that the cluster can be observed. */
  get token(): string | undefined {
    return this.#token;
  }

  set token(secret: string | undefined) {
    this.keptLogs.hide([secret]);
    this.#token = secret;
    for (const region of this.regions) region.token = secret;
  }

  /** Calls the listener whenever a process's state or the active faults change. */
  onChange(listener: () => void): void {
    this.#listeners.add(listener);
  }

  /** Updates the processes' states after changes from outside, such as `docker stop`. Only containers need it. */
  refresh(): Promise<void> {
    return this.#ended === undefined ? this.#inOrder(async () => await this.refreshAll?.()) : Promise.resolve();
  }

  /** Stops all processes and tasks, and keeps the data for `restore`. A later `close()` does nothing. */
  suspend(): Promise<void> {
    this.#ended ??= this.#inOrder(() => this.#suspend());
    return this.#ended;
  }

  /**
   * Stops all processes and tasks, saves the logs to `logFolder`, and deletes the data, with any containers and volumes.
   * If Docker fails, it rejects and keeps the directory.
   */
  close(): Promise<void> {
    this.#ended ??= this.#inOrder(() => this.#erase(!this.#home.isDaemonized));
    return this.#ended;
  }

  /** As `close`, but saves no logs: for a test that has passed. */
  // Not a parameter of `close`: a test runner that is given `close` as a hook would take it for a `done` callback.
  closeWithoutLogs(): Promise<void> {
    this.#ended ??= this.#inOrder(() => this.#erase(false));
    return this.#ended;
  }

  /**
   * Starts a new cluster, and runs `beside` while its regions start. If the start fails, erases the cluster, and keeps
   * only its logs.
   */
  protected async launch(
    warnings: readonly string[],
    prepare: () => Promise<Topology>,
    beside?: (signal: AbortSignal) => Promise<void>,
  ): Promise<this> {
    const { acl, signal } = this.options;
    this.warn(...warnings);
    if (acl) this.token = randomUUID();
    try {
      await this.#home.guard(this.killAllSync?.bind(this));
      // Kill the processes left by a test that just died in this directory. That test's watchdog process will not clean
      // up, because this cluster has claimed the directory.
      await killRecordedProcesses(this.folder);
      await this.#progress.during(async () => {
        const topology = await prepare();
        await together(signal, [(it) => this.startRegions(topology, it), async (it) => await beside?.(it)]);
      });
      await this.onStarted();
      return this;
    } catch (error) {
      await this.#erase(!signal?.aborted).catch(({ message }: Error) => {
        throw new Error(`${(error as Error).message}\n${message}`, { cause: error });
      });
      throw this.#home.logs.mention(error);
    }
  }

  /**
   * Reopens a saved cluster, and restarts it. With `adopt`, takes over its processes as they are instead. If that
   * fails, the data remains.
   */
  protected async reopen(adopt: boolean | undefined, prepare: () => Promise<readonly RegionPlan[]>): Promise<this> {
    try {
      // An interrupted restore leaves processes that the saved state does not name.
      if (!adopt) await killRecordedProcesses(this.folder);
      await this.#progress.during(async () => {
        const processes = await this.#addRegions(await prepare());
        await onEach(processes, (it) => it.refresh());
        if (adopt) return;
        await onEach(processes, (it) => it.reset());
        await this.links.setRules([]);
        await this.#start(processes, this.options.signal);
      });
      await this.#home.guard(this.killAllSync?.bind(this));
      // Processes that are taken over may hang.
      const started = this.onStarted();
      if (!adopt) await started;
      return this;
    } catch (error) {
      // Ignore an error of the cleanup, so that it does not mask the original error.
      await (adopt ? this.#leave() : this.suspend()).catch(() => undefined);
      throw error;
    }
  }

  protected async startRegions({ regions, warnings }: Topology, signal?: AbortSignal): Promise<void> {
    this.warn(...warnings);
    await this.#start(await this.#addRegions(regions), signal);
  }

  protected async addProcess(plan: ProcessPlan, region: RegionPlan): Promise<P & ManagedProcess> {
    const created = await this.createProcess(plan, region);
    this.region(plan.region).processes.push(created);
    this.#managed.push(created);
    return created;
  }

  /**
   * @internal Finds what runs on the machines of these processes, so that a fault can stop all of it at one instant.
   * Other operations on the processes wait until `until` resolves.
   */
  protected reserve(ids: readonly string[], until: Promise<void>): Promise<Running>[] {
    return this.#managed.filter(({ id }) => ids.includes(id)).map((it) => it.reserve(until));
  }

  /** What was done to a process that `recoverProcesses` cannot undo. */
  protected get lastingChange(): string | undefined {
    return this.#managed.find((it) => it.lastingChange)?.lastingChange;
  }

  /** Gets all processes running and unimpaired, whatever has happened to them. */
  protected async recoverProcesses(): Promise<void> {
    await onEach(this.#managed, (it) => it.recover());
    const down = this.#managed.filter(({ state }) => state !== "running");
    await onEach(withRoles(down, "nats"), (it) => it.start());
    await onEach(withRoles(down, "server", "worker", "client"), (it) => it.start());
  }

  /**
   * Call this at each start of an agent, so that its configuration includes the processes added since the last start.
   */
  protected clusterConfig(plan: ProcessPlan): AgentConfig {
    const { acl, controls, lossyDisks, logLevel } = this.options;
    const { schedules } = this.region(plan.region);
    const token = acl ? this.token : undefined;
    return clusterConfig(plan, { processes: this.processes, schedules, token, controls, lossyDisks, logLevel });
  }

  /** Opens a proxy listener on `port`. If that port is in use, and the user did not choose it, uses any free port. */
  protected async listen<T>(plan: ProcessPlan, port: number, open: (port: number) => Promise<T>): Promise<T> {
    return await open(port).catch((error: NodeJS.ErrnoException) => {
      if (port === 0 || error.code !== "EADDRINUSE") throw error;
      if (port === plan.httpPort) throw portInUse(port);
      this.warn(`${plan.id} has a new address, because its port ${port} is in use.`);
      return open(0);
    });
  }

  protected progress(line: string, signal: AbortSignal | undefined): void {
    signal?.throwIfAborted();
    this.options.onProgress?.(line);
  }

  protected warn(...texts: readonly string[]): void {
    for (const text of texts) {
      if (this.warnings.includes(text)) continue;
      this.warnings.push(text);
      process.emitWarning(text, "SteppeWarning");
    }
  }

  protected changed(): void {
    for (const listener of this.#listeners) listener();
  }

  /** Closes the link proxies and the API proxy. */
  protected async closeProxies(): Promise<void> {
    await this.links.close();
    await this.apiProxy.close();
  }

  /** All addresses are reserved before the first process starts, so that its configuration can name the others. */
  async #addRegions(plans: readonly RegionPlan[]): Promise<ManagedProcess[]> {
    // Before the API proxy starts its thread: see `threadFile`.
    await bundleFolder();
    const added: ManagedProcess[] = [];
    for (const plan of plans) {
      if (this.#regions.has(plan.name)) throw new Error(`region ${plan.name} already exists`);
      this.#regions.set(plan.name, this.createRegion(plan));
      for (const it of plan.processes) added.push(await this.addProcess(it, plan));
    }
    return added;
  }

  async #start(processes: readonly ManagedProcess[], signal: AbortSignal | undefined): Promise<void> {
    let [started, reportedMs] = [0, performance.now()];
    const count = (): void => {
      if (++started === processes.length || performance.now() - reportedMs < PROGRESS_EVERY_MS) return;
      reportedMs = performance.now();
      this.options.onProgress?.(`Started ${started} of ${processes.length} processes`);
    };
    const start = (role: Role): Promise<void>[] => withRoles(processes, role).map((it) => it.start(signal).then(count));
    this.progress(`Starting ${[...new Set(processes.map(({ region }) => region))].join(", ")}`, signal);
    this.#progress.waitsFor = () => {
      const late = processes.filter(({ state }) => state !== "running").map(({ id }) => id);
      return `${late.length} of ${processes.length} processes have not started (${late.join(", ")})`;
    };
    // Start NATS first, because servers and workers wait only ten seconds for it.
    await Promise.all(start("nats"));
    const servers = start("server");
    // Start node agents once the first server is up, so that they do not slow that server's start. They load while
    // the servers elect their leaders and find each other.
    const nodes = (servers.length > 0 ? Promise.race(servers) : Promise.resolve()).then(() =>
      Promise.all(start("client")),
    );
    await Promise.all([...servers, ...start("worker"), nodes]);
    this.progress("Waiting for leaders and nodes", signal);
    const reasons = new Map<string, string>();
    this.#progress.waitsFor = () => [...reasons.values()][0] ?? "the servers have not responded";
    if (this.options.acl) await bootstrapAcl(this.regions, { timeoutMs: READY_TIMEOUT_MS, signal });
    await untilReady(this.regions, { timeoutMs: START_TIMEOUT_MS, signal }, reasons);
    this.#progress.waitsFor = undefined;
  }

  async #suspend(): Promise<void> {
    const processes = this.#managed;
    try {
      // Power off node agents before their tasks. An agent that saw its tasks exit would report them as failed.
      await onEach(withRoles(processes, "client", "worker"), (it) => it.powerOff());
      await onEach(withRoles(processes, "server"), (it) => it.stop(SUSPEND_GRACE_MS));
      await onEach(withRoles(processes, "nats"), (it) => it.stop());
      await this.suspendBackend?.();
    } finally {
      await this.#leave();
    }
  }

  async #leave(): Promise<void> {
    await onEach(this.#managed, (it) => it.close());
    await this.closeProxies();
    this.#home.leave();
  }

  async #erase(keepLogs: boolean): Promise<void> {
    await onEach(this.#managed, (it) => it.close());
    if (keepLogs) await this.#home.logs.saveTasks(this.processes);
    try {
      await this.removeAll(keepLogs).finally(() => this.closeProxies());
    } catch (cause) {
      this.#home.leave();
      throw new Error(`${(cause as Error).message}\nTo try again: ${downCommand(this.folder)}`, { cause });
    }
    await this.#home.erase(keepLogs);
  }
}

/** Runs the tasks concurrently. The first failure aborts the others, and is thrown once all have ended. */
async function together(
  signal: AbortSignal | undefined,
  tasks: readonly ((signal: AbortSignal) => Promise<void>)[],
): Promise<void> {
  const failed = new AbortController();
  const either = AbortSignal.any([failed.signal, ...(signal ? [signal] : [])]);
  setMaxListeners(Infinity, either);
  await Promise.all(tasks.map((task) => task(either).catch((error: unknown) => failed.abort(error))));
  failed.signal.throwIfAborted();
}

function withRoles(processes: readonly ManagedProcess[], ...roles: readonly Role[]): ManagedProcess[] {
  return processes.filter(({ role }) => roles.includes(role));
}
