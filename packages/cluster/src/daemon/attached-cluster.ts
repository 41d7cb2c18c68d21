// A cluster that a daemon runs, reached through its control API: for tests, and for `steppe chaos`.
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { cp } from "node:fs/promises";
import { type ClientRequest, request as send } from "node:http";
import { createConnection } from "node:net";
import { resolve } from "node:path";
import type { Duplex } from "node:stream";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { tokenHeader } from "@steppe/api-client";
import { createMutex } from "@steppe/concurrency";
import { messageOf } from "@steppe/model/text";
import { ClusterHandle, type ContainerSettings, type NetworkSettings, type Performed } from "../cluster-handle.ts";
import type { Fault } from "../faults/active-faults.ts";
import type { ComposeContainer, ComposeCopy, ComposeService } from "../faults/compose-services.ts";
import type { Operation } from "../faults/operations.ts";
import { parseOperation } from "../faults/read-operation.ts";
import { undoInOrder } from "../faults/undo-order.ts";
import { explainNoCluster } from "../folder/daemon-file.ts";
import { defaultFolder } from "../host/files.ts";
import { request } from "../http/request.ts";
import { NO_TASK, openTunnel } from "../http/tunnel.ts";
import { rejectUnknownOptions } from "../jobs/known-options.ts";
import { readJob } from "../jobs/read-job.ts";
import type { JobObject, RunJobOptions, RunJobResult } from "../jobs/run-job.ts";
import { assertIntact, type Ledger } from "../ledger/ledger.ts";
import { onEach, type ProcessInfo } from "../process.ts";
import { ClusterRegion } from "../region.ts";
import { OwnJobs } from "../reset/own-jobs.ts";
import { findControls } from "./background.ts";
import type { ClusterStatus } from "./controls.ts";
import { readState } from "./state-file.ts";

/** Enough to restart a region of containers on a busy machine. */
const TIMEOUT_MS = 300_000;
const LOCK_POLL_MS = 100;
const LOCK_WARNING_MS = 3_000;

/** Options of `AttachedCluster.attach`. */
export interface AttachOptions {
  /** The `-dir` of `steppe cluster up`. Default: `~/.cache/steppe/cluster`. */
  readonly folder?: string | undefined;
  /**
   * Reset the whole cluster now and at each `reset()`, as a `Cluster` does. This deletes all its jobs, variables and
   * other data, whoever created them. Default: false.
   */
  readonly wipe?: boolean | undefined;
  /** Stops waiting for another test or chaos run to release the cluster. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * A cluster of `steppe cluster up`, in processes or containers. It inherits most methods from `ClusterHandle`. Its
 * `faults` and the states of its processes are those of the last operation or `refresh`.
 */
export class AttachedCluster extends ClusterHandle<ProcessInfo, ClusterRegion<AttachedCluster, ProcessInfo>> {
  readonly regions: ClusterRegion<AttachedCluster, ProcessInfo>[] = [];
  readonly token: string | undefined;
  containers: ContainerSettings | undefined;
  network: NetworkSettings | undefined;
  faults: readonly Fault[] = [];
  hasEnded = false;
  /** The other facts that a `BaseCluster` has under these names. */
  lossyDisks: boolean | undefined;
  networkName: string | undefined;
  composeServices: readonly ComposeService[] | undefined;
  composeCopy: ComposeCopy | undefined;
  leaks: readonly string[] | undefined;
  /** By default, it checks the writes since `attach` or the last `reset`. */
  readonly ledger: Pick<Ledger, "check" | "assertIntact" | "startWriting"> = {
    check: ({ since = this.#since } = {}) => this.#call("GET", `/v1/ledger?since=${encodeURIComponent(since)}`),
    assertIntact: (options) =>
      assertIntact(this.ledger, (name) => this.region(name).runningServers.length > 0, options),
    startWriting: (options) => this.#startWriting(options?.pauseMs),
  };
  readonly #url: string;
  readonly #headers: Readonly<Record<string, string>>;
  /** By which the daemon knows the faults of this run. */
  readonly #run = randomUUID();
  readonly #inOrder = createMutex();
  readonly #ownFaults = new Set<number>();
  readonly #ownJobs = new OwnJobs(this);
  readonly #writers = new Set<{ stop(): Promise<void> }>();
  #lock: ClientRequest | undefined;
  #wipes = false;
  #since = new Date().toISOString();

  /** @internal Call `refresh` first. */
  constructor(url: string, token: string | undefined) {
    super();
    this.#url = url;
    this.token = token;
    this.#headers = tokenHeader(token);
  }

  /**
   * Attaches to the running cluster, and reserves it until `close`. Waits while another test or a chaos run has it.
   * Rejects if no cluster is running.
   */
  static async attach(options: AttachOptions = {}): Promise<AttachedCluster> {
    rejectUnknownOptions(options, ["folder", "wipe", "signal"]);
    const { wipe = false, signal } = options;
    if (typeof wipe !== "boolean") throw new Error(`wipe must be true or false, got ${JSON.stringify(wipe)}`);
    const folder = resolve(options.folder ?? defaultFolder());
    const cluster = await AttachedCluster.find(folder).catch(async (cause: Error) => {
      throw new Error(`cannot attach to ${folder}: ${await explainNoCluster(cause)}`, { cause });
    });
    const warning = `Waiting for the cluster in ${folder}, which another test or a chaos run is using`;
    const timer = setTimeout(() => cluster.warn(warning), LOCK_WARNING_MS);
    try {
      while (!(await cluster.lock())) await sleep(LOCK_POLL_MS, undefined, { signal });
      clearTimeout(timer);
      cluster.#wipes = wipe;
      cluster.#since = new Date().toISOString();
      signal?.throwIfAborted();
      if (wipe) await cluster.reset();
      return cluster;
    } catch (error) {
      clearTimeout(timer);
      cluster.#lock?.destroy();
      throw error;
    }
  }

  /** @internal Does not reserve the cluster. Rejects with `NoCluster`. */
  static async find(folder: string): Promise<AttachedCluster> {
    const cluster = new AttachedCluster(await findControls(folder), readState(folder)?.token);
    await cluster.refresh();
    return cluster;
  }

  // One at a time, so that a late response cannot replace a newer one.
  refresh(): Promise<void> {
    return this.#inOrder(() => this.#readStatus());
  }

  /**
   * @internal Reserves the cluster until `close`, or until this process ends, however it ends. The daemon then undoes
   * what is left of the faults of `apply`. Resolves with false if another run has the cluster.
   */
  async lock(): Promise<boolean> {
    const open = this.#open(`/v1/chaos-lock?run=${this.#run}`);
    const [response] = await once(open, "response");
    // If the daemon dies, the run's next request reports it.
    for (const stream of [open, response]) stream.on("error", () => undefined);
    if (response.statusCode !== 200) {
      const reason = await text(response).finally(() => open.destroy());
      if (response.statusCode === 409) return false;
      throw new Error(`cannot reserve the cluster: ${reason}`);
    }
    this.#lock = open;
    response.socket.unref();
    // The daemon may have undone the faults of an earlier run meanwhile.
    await this.refresh();
    return true;
  }

  /** As `ClusterHandle.run`. A job that did not exist before is purged at `reset` and `close`. */
  override async run(job: string | URL | JobObject, options: RunJobOptions = {}): Promise<RunJobResult> {
    const isUrl = job instanceof URL || (typeof job === "string" && job.startsWith("file://"));
    const [spec] = await Promise.all([readJob(isUrl ? fileURLToPath(job) : job, options), this.refresh()]);
    await this.#ownJobs.add(spec);
    return await super.run(spec as JobObject, { ...options, vars: undefined, varFiles: undefined, region: undefined });
  }

  /**
   * Undoes the faults that were injected through this object, and purges the jobs that its `run` created. With the
   * option `wipe`, resets the whole cluster instead.
   */
  async reset(): Promise<void> {
    if (this.hasEnded) throw new Error("cannot reset the cluster: it is closed");
    if (this.#wipes) {
      await this.#endCalls();
      await this.#call("POST", `/v1/reset?run=${this.#run}`).finally(() => this.refresh());
      this.#ownFaults.clear();
      this.#ownJobs.forget();
    } else await this.#cleanUp();
    this.#since = new Date().toISOString();
  }

  /**
   * Undoes the faults that were injected through this object, purges the jobs that its `run` created, and releases the
   * cluster, which keeps running.
   */
  async close(): Promise<void> {
    if (this.hasEnded) return;
    await this.#cleanUp().finally(() => {
      this.hasEnded = true;
      this.#lock?.destroy();
    });
  }

  /** Rejects if the cluster does not support the operation. */
  async check(operation: Operation): Promise<void> {
    await this.#call("POST", "/v1/operations?check=true", operation);
  }

  async performTogether(asked: readonly (Operation | string)[]): Promise<Performed[]> {
    if (this.hasEnded) throw new Error("the cluster is closed");
    if (asked.length === 0) return [];
    const operations = asked.map((it) => (typeof it === "string" ? parseOperation(it) : it));
    const [path, body] =
      operations.length === 1
        ? ["/v1/operations?observe=false&", operations[0]]
        : ["/v1/simultaneous-operations?", operations];
    const sent = this.#call<Performed | Performed[]>("POST", `${path}run=${this.#run}`, body);
    const performed = [await sent.finally(() => this.refresh())].flat();
    for (const { fault } of performed) if (fault) this.#ownFaults.add(fault.id);
    return performed;
  }

  liveAllocations(region: string): Promise<string[]> {
    return this.#call("GET", `/v1/allocations?region=${encodeURIComponent(region)}`);
  }

  /** Lists the containers of the Compose services, including any that are down. */
  async composeContainers(): Promise<ComposeContainer[]> {
    return this.composeServices?.length ? await this.#call("GET", "/v1/compose-containers") : [];
  }

  // A probe may name any address, but the daemon opens tunnels only to tasks.
  async connect(host: string, port: number): Promise<Duplex> {
    if ((this.network ?? this.containers) === undefined) return await connectDirectly(host, port);
    return await this.connectToTask(host, port).catch((error: Error) => {
      if (error.message !== NO_TASK) throw error;
      return connectDirectly(host, port);
    });
  }

  /** @internal */
  connectToTask(host: string, port: number): Promise<Duplex> {
    return openTunnel(this.#url, host, port, this.#headers);
  }

  /** As `Cluster.commandIn`. */
  commandIn(name = ""): Promise<string[]> {
    return this.#call("GET", `/v1/command?in=${encodeURIComponent(name)}`);
  }

  async saveLogs(folder: string): Promise<void> {
    const saved = await this.#call<{ folder: string }>("POST", "/v1/logs");
    await cp(saved.folder, folder, { recursive: true });
  }

  protected warn(...texts: readonly string[]): void {
    for (const it of texts) process.emitWarning(it, "SteppeWarning");
  }

  async #endCalls(): Promise<void> {
    await Promise.all([this.endCalls(), onEach([...this.#writers], (it) => it.stop())]);
  }

  async #cleanUp(): Promise<void> {
    await Promise.all([this.#endCalls(), this.refresh()]);
    await undoInOrder(this, ({ id }) => this.#ownFaults.has(id));
    // Under the faults of others, the regions may never become ready.
    if (this.#ownFaults.size > 0 && this.faults.length === 0) await this.ready();
    this.#ownFaults.clear();
    await this.#ownJobs.purge();
  }

  async #readStatus(): Promise<void> {
    const { regions, faults, leaks, containers, network, lossyDisks, networkName, composeServices, composeCopy } =
      await this.#call<ClusterStatus>("GET", "/v1/cluster?leaders=false");
    for (const { name, parts } of regions) {
      const schedules = !parts.some(({ role }) => role === "worker");
      if (!this.regions.some((it) => it.name === name))
        this.regions.push(new ClusterRegion(this, { name, schedules }, this.token));
      // The objects stay valid, as those of a `Cluster` do.
      const { processes } = this.region(name);
      for (const [n, it] of parts.entries()) {
        const now = { ...it, pid: it.pid, region: name, name: it.id.replace("/", "-") } as ProcessInfo;
        processes[n] = Object.defineProperties(processes[n] ?? now, Object.getOwnPropertyDescriptors(now));
      }
    }
    this.faults = faults;
    this.leaks = leaks;
    this.containers = containers;
    this.network = network;
    this.lossyDisks = lossyDisks;
    this.networkName = networkName;
    this.composeServices = composeServices;
    this.composeCopy = composeCopy;
  }

  /** The daemon writes for as long as this request is open. */
  #startWriting(pauseMs: number | undefined): { stop(): Promise<void> } {
    const open = this.#open(`/v1/ledger/writer${pauseMs === undefined ? "" : `?pause=${pauseMs}`}`);
    const ended = new Promise((done, fail) => open.on("error", fail).on("response", (it) => done(text(it))));
    // Avoids an unhandled rejection: `stop` reports the error.
    ended.catch(() => undefined);
    const writer = {
      stop: async (): Promise<void> => {
        this.#writers.delete(writer);
        open.end();
        await ended;
      },
    };
    this.#writers.add(writer);
    return writer;
  }

  /** Sends a request without ending it. */
  #open(path: string): ClientRequest {
    const open = send(`${this.#url}${path}`, { method: "POST", agent: false, headers: this.#headers });
    open.flushHeaders();
    return open;
  }

  async #call<Body>(method: string, path: string, body?: object): Promise<Body> {
    const sent = request<Body & { error?: string }>(method, `${this.#url}${path}`, body, {
      headers: this.#headers,
      timeoutMs: TIMEOUT_MS,
    });
    const response = await sent.catch((cause) => {
      throw new Error(`the cluster's control API did not respond: ${messageOf(cause)}`, { cause });
    });
    if (response.status !== 200) throw new Error(response.body.error ?? response.text);
    return response.body;
  }
}

async function connectDirectly(host: string, port: number): Promise<Duplex> {
  const socket = createConnection({ host, port });
  await once(socket, "connect");
  return socket;
}
