import { once } from "node:events";
import { createConnection } from "node:net";
import type { Duplex } from "node:stream";
import { ApiProxy } from "./api-proxy/api-proxy.ts";
import { ActiveFaults, type Fault } from "./faults/active-faults.ts";
import { OPERATION_KINDS, OPERATIONS, type Operation, type OperationKind } from "./faults/operations.ts";
import { parseOperation, readOperation } from "./faults/read-operation.ts";
import { processesInState, processesTargeted } from "./faults/targets.ts";
import { runningAllocations } from "./ledger/allocations.ts";
import { setDraining } from "./ledger/drain.ts";
import { Ledger } from "./ledger/ledger.ts";
import type { LinkQuality, Links, Rule } from "./links/rules.ts";
import { keepTaskLogs, saveLogs } from "./logs/save-logs.ts";
import type { ClusterProcess } from "./process.ts";
import { Region } from "./region.ts";
import { until } from "./until.ts";

/** The container options that a cluster was started with, as in `ContainerOptions`. */
export interface ContainerSettings {
  readonly dockerJobs?: boolean | undefined;
  readonly diskSizeMb?: number | undefined;
  readonly image?: string | undefined;
}

/** Options of `cut`. */
export interface CutOptions {
  /** Partition the target only from this region or part. Default: from all others. */
  readonly from?: string | undefined;
  /** Drop only the traffic to the target, which can still send. Default: false. */
  readonly oneWay?: boolean | undefined;
}

const READY_TIMEOUT_MS = 180_000;
const BOOTSTRAP_AGAIN_MS = 30_000;
/** Servers that start have better things to do than to answer. */
const READY_POLL_MS = 100;

/**
 * The base class of `Cluster` and `ContainerCluster`. A `name` is a region (`eu`) or one part of it (`eu/server-1`).
 */
export abstract class BaseCluster<L extends Links = Links> implements AsyncDisposable {
  /** The directory with the cluster's data and logs. */
  readonly folder: string;
  /** Undefined for a cluster of processes. */
  readonly containers: ContainerSettings | undefined;
  /** How the cluster differs from what was requested. Each is also emitted as a process warning. */
  readonly warnings: string[] = [];
  /** @internal */
  readonly apiProxy: ApiProxy = new ApiProxy();
  /** The record of acknowledged writes. */
  readonly ledger: Ledger;
  protected readonly network: L;
  readonly #named = new Map<string, Region>();
  readonly #faults: ActiveFaults;
  readonly #listeners = new Set<() => void>();
  #token: string | undefined;
  #mayHaveLostToken = false;

  protected constructor(network: L, folder: string, containers?: ContainerSettings) {
    this.network = network;
    this.folder = folder;
    this.containers = containers;
    this.#faults = new ActiveFaults({
      links: network,
      apiProxy: this.apiProxy,
      containers,
      process: (id) => this.part(id),
      setDraining: (name, isDraining) => setDraining(this.region(name), isDraining),
    });
    this.ledger = new Ledger(this);
    this.apiProxy.onWrite((write) => this.ledger.record(write));
  }

  /** Stops all parts and tasks, and deletes the data. */
  abstract close(): Promise<void>;

  /** All regions, in the order in which they were added. */
  get regions(): readonly Region[] {
    return [...this.#named.values()];
  }

  /** The parts of all regions. */
  get parts(): readonly ClusterProcess[] {
    return this.regions.flatMap(({ parts }) => parts);
  }

  get processes(): readonly ClusterProcess[] {
    return this.parts;
  }

  process(id: string): ClusterProcess {
    return this.part(id);
  }

  /** The network rules of the active `cut` and `slow` faults. */
  get rules(): readonly Rule[] {
    return this.#faults.rules;
  }

  /** The active faults, oldest first. */
  get faults(): readonly Fault[] {
    return this.#faults.list();
  }

  /** The operations that this kind of cluster supports. `check` may still reject one. */
  get operations(): readonly OperationKind[] {
    return OPERATION_KINDS.filter((kind) => this.containers !== undefined || !OPERATIONS[kind].needsContainers);
  }

  /** The management token. If you bootstrap access control yourself, set it so that the cluster can be observed. */
  get token(): string | undefined {
    return this.#token;
  }

  set token(secret: string | undefined) {
    this.#token = secret;
    for (const region of this.regions) region.token = secret;
  }

  /** Returns the region. Throws if it does not exist. */
  region(name: string): Region {
    const region = this.#named.get(name);
    if (region === undefined)
      throw new Error(`unknown region ${name}: expected one of ${[...this.#named.keys()].join(", ")}`);
    return region;
  }

  /** Returns a part by its ID, such as `eu/server-1`. Throws if it does not exist. */
  part(id: string): ClusterProcess {
    const { parts } = this.region(id.split("/", 1)[0] as string);
    const part = parts.find((it) => it.id === id);
    if (part === undefined)
      throw new Error(`unknown part ${id}: expected one of ${parts.map((it) => it.id).join(", ")}`);
    return part;
  }

  /** Returns the named part, or all parts of the named region. */
  partsOf(name: string): readonly ClusterProcess[] {
    return name.includes("/") ? [this.part(name)] : this.region(name).parts;
  }

  /**
   * Throws if this cluster does not support the operation. With `now`, also throws if the current state of its parts
   * does not allow it. Changes nothing.
   */
  check(operation: Operation, { now = false }: { readonly now?: boolean } = {}): void {
    const { kind } = operation;
    if (!this.operations.includes(kind))
      throw new Error(`${kind} requires containers: use -docker, or ContainerCluster`);
    const parts = processesTargeted(this.parts, operation);
    const { context } = this.#faults;
    const limitation =
      OPERATIONS[kind].limitation?.(
        context,
        parts.map(({ id }) => id),
      ) ?? this.limitation(operation);
    if (limitation !== undefined) throw new Error(limitation);
    if (!now) return;
    OPERATIONS[kind].check?.(context, operation);
    processesInState(parts, operation);
  }

  /**
   * Applies an operation, given as an object or as for `steppe cluster`: `apply("api-refuse eu -count 3")`. Resolves
   * with the fault, if the operation creates one. An invalid operation is rejected before anything changes.
   */
  async apply(asked: Operation | string): Promise<Fault | undefined> {
    const operation = typeof asked === "string" ? parseOperation(asked) : readOperation(asked);
    // A signal to a process goes out before this returns, so that a test can time it.
    if (this.containers !== undefined) await this.refresh();
    if (OPERATIONS[operation.kind].isDestructive) {
      this.check(operation, { now: true });
      await keepTaskLogs(this.folder, processesTargeted(this.parts, operation));
    }
    const fault = await this.#apply(operation);
    await this.#keepAccess(operation);
    return fault;
  }

  /** Undoes one fault, and leaves the others active. */
  async undo(id: number): Promise<void> {
    await this.apply({ kind: "undo", id });
  }

  /** Kills the processes with SIGKILL. In a cluster of processes, a node agent's tasks keep running. */
  async kill(name: string): Promise<void> {
    await this.apply({ kind: "kill", target: name });
  }

  /** Shuts the processes down gracefully with SIGTERM, so that they hand over leadership and work. */
  async stop(name: string): Promise<void> {
    await this.apply({ kind: "stop", target: name });
  }

  /** Stops the parts that are running, then starts all of them with their existing data. */
  async restart(name: string): Promise<void> {
    await this.apply({ kind: "restart", target: name });
  }

  /** Suspends the processes. Their connections stay open, but they do not respond. */
  async pause(name: string): Promise<void> {
    await this.apply({ kind: "pause", target: name });
  }

  /** Resumes paused or frozen parts. */
  async resume(name: string): Promise<void> {
    await this.apply({ kind: "resume", target: name });
  }

  /** Simulates a machine crash: kills the parts and their tasks, and keeps the data on disk. */
  async crash(name: string): Promise<void> {
    await this.apply({ kind: "crash", target: name });
  }

  /** Simulates a hung machine: suspends the parts and their tasks. */
  async freeze(name: string): Promise<void> {
    await this.apply({ kind: "freeze", target: name });
  }

  /** Deletes the data on disk. The parts must be stopped, killed or crashed first. */
  async wipe(name: string): Promise<void> {
    await this.apply({ kind: "wipe", target: name });
  }

  /**
   * Partitions a region or part from the others: its traffic is silently dropped. Like `slow` and `heal`, it takes
   * effect synchronously in a cluster of processes; in containers, await it.
   */
  cut(name: string, { from = "*", oneWay = false }: CutOptions = {}): Promise<void> {
    return this.#apply({ kind: "cut", target: name, from, oneWay }).then(() => undefined);
  }

  /** Adds latency, packet loss or a bandwidth limit between two regions or parts, in both directions. */
  slow(name: string, other: string, quality: Partial<LinkQuality>): Promise<void> {
    return this.#apply({ ...quality, kind: "slow", target: name, from: other }).then(() => undefined);
  }

  /** Undoes all network and HTTP API faults. */
  async heal(): Promise<void> {
    await this.#apply({ kind: "heal" });
  }

  /** @internal For a holder that takes over a running cluster. */
  async restoreFaults(faults: readonly Fault[]): Promise<void> {
    await this.#faults.restore(faults);
  }

  /** Updates the parts' states after changes from outside, such as `docker stop`. Only containers need it. */
  async refresh(): Promise<void> {}

  /** Lists the IDs of the allocations with a running task, according to the operating system or Docker. */
  async liveAllocations(region: string): Promise<string[]> {
    return runningAllocations((await Promise.all(this.region(region).clients.map((node) => node.tasks()))).flat());
  }

  /** Opens a TCP connection to an address that a task advertises. In containers, it uses a tunnel. */
  async connect(host: string, port: number): Promise<Duplex> {
    const socket = createConnection({ host, port });
    await once(socket, "connect");
    return socket;
  }

  /** Copies the logs of all parts, and their tasks' output, into the directory. */
  async saveLogs(folder: string): Promise<void> {
    await saveLogs(this, folder);
  }

  /** Calls the listener whenever a part's state or the active faults change. */
  onChange(listener: () => void): void {
    this.#listeners.add(listener);
  }

  /**
   * Waits until every running region has a leader, its running nodes are ready, and it knows the other running regions.
   * Default timeout: 3 minutes.
   */
  async ready(timeoutMs: number = READY_TIMEOUT_MS, signal?: AbortSignal): Promise<void> {
    const running = this.regions.filter(({ runningServers }) => runningServers.length > 0);
    const names = running.map(({ name }) => name).sort();
    await Promise.all(
      running.flatMap((region) =>
        region.runningServers.map((server) =>
          until(`${server.id} is ready`, () => region.isReady(server, names), {
            timeoutMs,
            pauseMs: READY_POLL_MS,
            signal,
          }),
        ),
      ),
    );
  }

  /** Calls `close()`, for `await using`. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  /** Why this cluster cannot do it, though others of its kind can. */
  protected limitation(_operation: Operation): string | undefined {
    return undefined;
  }

  protected createRegion(name: string, options: { readonly schedules: boolean }): Region {
    if (this.#named.has(name)) throw new Error(`region ${name} already exists`);
    const region = new Region(this, name, options);
    region.token = this.#token;
    this.#named.set(name, region);
    return region;
  }

  /** Makes `token` the first management token, in the first region, unless that knows it already. */
  protected async bootstrapAcl(signal?: AbortSignal): Promise<void> {
    const [region] = this.regions;
    if (region === undefined) return;
    const bootstrap = async (): Promise<boolean> => {
      if ((await region.requestDirect("GET", "/v1/acl/token/self")).status === 200) return true;
      const anonymous = { headers: { "X-Nomad-Token": "" } };
      const answer = await region.requestDirect(
        "PUT",
        "/v1/acl/bootstrap",
        { BootstrapSecret: this.#token },
        anonymous,
      );
      if (answer.status !== 200) throw new Error(answer.text);
      return true;
    };
    await until("access control is bootstrapped", bootstrap, { timeoutMs: READY_TIMEOUT_MS, signal });
  }

  protected warn(text: string): void {
    if (this.warnings.includes(text)) return;
    this.warnings.push(text);
    process.emitWarning(text, "SteppeWarning");
  }

  protected changed(): void {
    for (const listener of this.#listeners) listener();
  }

  /** The first region holds the tokens. After a wipe it is bootstrapped again, or nobody could see what was lost. */
  async #keepAccess({ kind }: Operation): Promise<void> {
    this.#mayHaveLostToken ||= OPERATIONS[kind].isDestructive === true && this.#token !== undefined;
    const isUp = this.regions[0]?.parts.every(
      ({ role, state }) => state === "running" || role === "client" || role === "worker",
    );
    if (!this.#mayHaveLostToken || !isUp) return;
    this.#mayHaveLostToken = false;
    await this.bootstrapAcl(AbortSignal.timeout(BOOTSTRAP_AGAIN_MS)).catch(() => {
      this.#mayHaveLostToken = true;
      this.warn(
        "access control could not be bootstrapped again after the wipe; this will be retried after the next operation",
      );
    });
  }

  /** Not async: `cut` and `slow` throw on a wrong name, also for callers who await nothing. */
  #apply(operation: Operation): Promise<Fault | undefined> {
    this.check(operation);
    const parts = processesInState(processesTargeted(this.parts, operation), operation);
    return this.#faults.apply(operation, parts).finally(() => this.changed());
  }
}
