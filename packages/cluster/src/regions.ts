import { once } from "node:events";
import { createConnection } from "node:net";
import type { Duplex } from "node:stream";
import { ApiProxy } from "./api-proxy/api-proxy.ts";
import { setDraining } from "./drain.ts";
import { type Fault, Faults } from "./faults.ts";
import { runningAllocations } from "./ledger/allocations.ts";
import { Ledger } from "./ledger/ledger.ts";
import type { LinkQuality, Links, Rule } from "./network/network.ts";
import { OPERATION_KINDS, OPERATIONS, type Operation, type OperationKind } from "./operations.ts";
import type { Part } from "./part.ts";
import { parseOperation, readOperation } from "./read-operation.ts";
import { Region } from "./region.ts";
import { keepTaskLogs, saveLogs } from "./save-logs.ts";
import { partsInState, partsTargeted } from "./targets.ts";
import { until } from "./until.ts";

/** What a cluster of containers was started with, beyond its shape. */
export interface ContainerSettings {
  readonly dockerJobs?: boolean | undefined;
  readonly diskSizeMb?: number | undefined;
  readonly image?: string | undefined;
}

export interface CutOptions {
  /** Only links to this region or part. Default: to all others. */
  readonly from?: string | undefined;
  /** What is cut off hears nothing, and is still heard. */
  readonly oneWay?: boolean | undefined;
}

const READY_TIMEOUT_MS = 180_000;
const BOOTSTRAP_AGAIN_MS = 30_000;
/** Servers that start have better things to do than to answer. */
const READY_POLL_MS = 100;

/** Regions that run, and what can be done to them, whatever their parts are made of. */
export abstract class Regions<L extends Links = Links> implements AsyncDisposable {
  /** Of its data and logs. */
  readonly folder: string;
  /** Undefined: its parts are processes. */
  readonly containers: ContainerSettings | undefined;
  /** Where it is not what was asked for. Each is a warning of the process, too. */
  readonly warnings: string[] = [];
  readonly apiProxy: ApiProxy = new ApiProxy();
  readonly ledger: Ledger;
  protected readonly network: L;
  readonly #named = new Map<string, Region>();
  readonly #faults: Faults;
  readonly #listeners = new Set<() => void>();
  #token: string | undefined;
  #mayHaveLostToken = false;

  protected constructor(network: L, folder: string, containers?: ContainerSettings) {
    this.network = network;
    this.folder = folder;
    this.containers = containers;
    this.#faults = new Faults({
      links: network,
      apiProxy: this.apiProxy,
      part: (id) => this.part(id),
      setDraining: (name, isDraining) => setDraining(this.region(name), isDraining),
    });
    this.ledger = new Ledger(this);
    this.apiProxy.onWrite((write) => this.ledger.record(write));
  }

  /** Ends everything, and leaves nothing behind. */
  abstract close(): Promise<void>;

  get regions(): readonly Region[] {
    return [...this.#named.values()];
  }

  get parts(): readonly Part[] {
    return this.regions.flatMap(({ parts }) => parts);
  }

  /** What is wrong with links now. */
  get rules(): readonly Rule[] {
    return this.#faults.rules;
  }

  /** Those in effect, oldest first. */
  get faults(): readonly Fault[] {
    return this.#faults.list();
  }

  /** Those that a cluster of this kind has. `check` may still refuse one. */
  get operations(): readonly OperationKind[] {
    return OPERATION_KINDS.filter((kind) => this.containers !== undefined || !OPERATIONS[kind].needsContainers);
  }

  /** The management token. Set it after bootstrapping access control yourself, so that the cluster can be observed. */
  get token(): string | undefined {
    return this.#token;
  }

  set token(secret: string | undefined) {
    this.#token = secret;
    for (const region of this.regions) region.token = secret;
  }

  region(name: string): Region {
    const region = this.#named.get(name);
    if (region === undefined)
      throw new Error(`unknown region ${name}: expected one of ${[...this.#named.keys()].join(", ")}`);
    return region;
  }

  /** `eu/server-1`. */
  part(id: string): Part {
    const { parts } = this.region(id.split("/", 1)[0] as string);
    const part = parts.find((it) => it.id === id);
    if (part === undefined)
      throw new Error(`unknown part ${id}: expected one of ${parts.map((it) => it.id).join(", ")}`);
    return part;
  }

  /** One part, `eu/server-1`, or all of a region, `eu`. */
  partsOf(name: string): readonly Part[] {
    return name.includes("/") ? [this.part(name)] : this.region(name).parts;
  }

  /** Throws when this cluster can never do it; with `now`, also when it cannot in its present state. */
  check(operation: Operation, { now = false }: { readonly now?: boolean } = {}): void {
    const { kind } = operation;
    if (!this.operations.includes(kind))
      throw new Error(`${kind} requires containers: use -docker, or ContainerCluster`);
    const parts = partsTargeted(this, operation);
    const ofProxy = OPERATIONS[kind].requests && this.apiProxy.limitation(parts.map(({ id }) => id));
    const limitation = ofProxy ?? this.limitation(operation);
    if (limitation !== undefined) throw new Error(limitation);
    if (!now) return;
    if (kind === "undo") this.#faults.get(operation.id);
    else partsInState(parts, operation);
  }

  /**
   * Does any operation, given as an object or as `steppe cluster` takes it: `apply("api-refuse eu -count 3")`. Resolves with
   * the fault, where it is one. What cannot be done is refused before anything happens.
   */
  async apply(asked: Operation | string): Promise<Fault | undefined> {
    const operation = typeof asked === "string" ? parseOperation(asked) : readOperation(asked);
    // A signal to a process goes out before this returns, so that a test can time it.
    if (this.containers !== undefined) await this.refresh();
    if (OPERATIONS[operation.kind].isDestructive) {
      this.check(operation, { now: true });
      await keepTaskLogs(this.folder, partsTargeted(this, operation));
    }
    const fault = await this.#apply(operation);
    await this.#keepAccess(operation);
    return fault;
  }

  /** Ends one fault, and leaves the others in effect. */
  async undo(id: number): Promise<void> {
    await this.apply({ kind: "undo", id });
  }

  async kill(name: string): Promise<void> {
    await this.apply({ kind: "kill", target: name });
  }

  /** In order: each hands over what it does. */
  async stop(name: string): Promise<void> {
    await this.apply({ kind: "stop", target: name });
  }

  async restart(name: string): Promise<void> {
    await this.apply({ kind: "restart", target: name });
  }

  /** It stands still: its connections stay open, and nothing is answered. */
  async pause(name: string): Promise<void> {
    await this.apply({ kind: "pause", target: name });
  }

  async resume(name: string): Promise<void> {
    await this.apply({ kind: "resume", target: name });
  }

  /** Loses the machine, or all of a region, with its tasks. */
  async crash(name: string): Promise<void> {
    await this.apply({ kind: "crash", target: name });
  }

  /** Stalls the machine, or all of a region, with its tasks. */
  async freeze(name: string): Promise<void> {
    await this.apply({ kind: "freeze", target: name });
  }

  /** Erases the data of what is down. */
  async wipe(name: string): Promise<void> {
    await this.apply({ kind: "wipe", target: name });
  }

  /**
   * Packets between a region or part and others go nowhere, and nobody is told. Like `slow` and `heal`, it takes effect at
   * once between processes; in containers, await it.
   */
  cut(name: string, { from = "*", oneWay = false }: CutOptions = {}): Promise<void> {
    return this.#apply({ kind: "cut", target: name, from, oneWay }).then(() => undefined);
  }

  slow(name: string, other: string, quality: Partial<LinkQuality>): Promise<void> {
    return this.#apply({ ...quality, kind: "slow", target: name, from: other }).then(() => undefined);
  }

  /** All links are good again, the client's too. */
  async heal(): Promise<void> {
    await this.#apply({ kind: "heal" });
  }

  /** For a holder that takes over a running cluster. */
  async restoreFaults(faults: readonly Fault[]): Promise<void> {
    await this.#faults.restore(faults);
  }

  /** Learns of what others did to its parts. Of processes it knows that by itself. */
  async refresh(): Promise<void> {}

  /** IDs of the allocations with a running task, according to the operating system or the engine. */
  async liveAllocations(region: string): Promise<string[]> {
    return runningAllocations((await Promise.all(this.region(region).clients.map((node) => node.tasks()))).flat());
  }

  /** A TCP connection to an address that a task advertises. */
  async connect(host: string, port: number): Promise<Duplex> {
    const socket = createConnection({ host, port });
    await once(socket, "connect");
    return socket;
  }

  /** Copies the logs of all parts, and their tasks' output, into that folder. */
  async saveLogs(folder: string): Promise<void> {
    await saveLogs(this, folder);
  }

  /** Calls the listener after each change of parts or faults. */
  onChange(listener: () => void): void {
    this.#listeners.add(listener);
  }

  /** Every region that runs has a leader and its nodes, and knows the others. */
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
    this.#mayHaveLostToken ||= kind === "wipe" && this.#token !== undefined;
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
    const parts = partsInState(partsTargeted(this, operation), operation);
    return this.#faults.apply(operation, parts).finally(() => this.changed());
  }
}
