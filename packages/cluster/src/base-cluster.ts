import { once } from "node:events";
import { createConnection } from "node:net";
import type { Duplex } from "node:stream";
import type { ContainerSettings, NetworkSettings, Performed } from "./cluster-handle.ts";
import type { Disk, DiskChange, DiskEffect, DiskOutcome, DiskRule, RuleHit, Uncovered } from "./disks/disks.ts";
import { ActiveFaults, type Fault, type Outcome } from "./faults/active-faults.ts";
import type { ComposeContainer, ComposeCopy, ComposeService } from "./faults/compose-services.ts";
import { ImpairedDisks } from "./faults/impaired-disks.ts";
import type { Joined } from "./faults/joined.ts";
import { namesLeader, withLeaders } from "./faults/leaders.ts";
import {
  missingDisks,
  OPERATION_KINDS,
  OPERATIONS,
  type Operation,
  type OperationKind,
  takesDown,
} from "./faults/operations.ts";
import { formatOperation, parseOperation, readOperation } from "./faults/read-operation.ts";
import { checkTogether, processesInState, processesTargeted, withMachines } from "./faults/targets.ts";
import { undoInOrder } from "./faults/undo-order.ts";
import { NO_TASK } from "./http/tunnel.ts";
import { runningAllocations } from "./ledger/allocations.ts";
import { setDraining } from "./ledger/drain.ts";
import { Ledger } from "./ledger/ledger.ts";
import { Lifecycle } from "./lifecycle/lifecycle.ts";
import type { Links, Rule } from "./links/rules.ts";
import { keepTaskLogs, saveLogs } from "./logs/save-logs.ts";
import { type ClusterProcess, onEach } from "./process.ts";
import { bootstrapAcl } from "./readiness.ts";
import { ClusterRegion } from "./region.ts";
import { emptyRegions, readSettings, type Settings } from "./reset/empty-regions.ts";
import { type ClusterOptions, wantsNetwork } from "./topology/options.ts";
import type { RegionPlan } from "./topology/topology.ts";

/** One region of a cluster, with access to its HTTP API. Get it from `cluster.region(name)`. */
export type Region = ClusterRegion<BaseCluster>;

interface Origin {
  readonly settings: Settings;
  readonly token: string | undefined;
  readonly processCount: number;
  readonly warningCount: number;
}

const BOOTSTRAP_AGAIN_MS = 30_000;

/** The base class of `Cluster` and `ContainerCluster`: a cluster that this process runs. */
export abstract class BaseCluster<L extends Links = Links, P extends ClusterProcess = ClusterProcess> extends Lifecycle<
  L,
  P,
  Region
> {
  readonly containers: ContainerSettings | undefined;
  readonly network: NetworkSettings | undefined;
  /** Whether the cluster supports `power-loss`, `slow-disk`, `fill-disk` and `fail-disk`. */
  readonly lossyDisks: boolean;
  /** Records the writes that Steppe has acknowledged, and verifies that none is lost. */
  readonly ledger: Ledger;
  /** @internal */
  protected readonly joined?: Joined;
  readonly #faults: ActiveFaults;
  #mayHaveLostToken = false;
  /** Whether a fault or a process has changed since the start or the last reset. */
  #wasDisturbed = false;
  /** What `reset` returns to, or why that is impossible. */
  #origin: Promise<Origin | string> = Promise.resolve("it has not started");

  protected constructor(options: ClusterOptions, createLinks: (folder: string) => L, containers?: ContainerSettings) {
    super(options, createLinks);
    this.containers = containers;
    this.network = wantsNetwork(options) || containers !== undefined ? { latency: options.latency } : undefined;
    this.lossyDisks = options.lossyDisks ?? false;
    this.#faults = new ActiveFaults({
      links: this.links,
      apiProxy: this.apiProxy,
      containers,
      impairedDisks: this.lossyDisks
        ? new ImpairedDisks({ disksOf: (it) => this.lossyDisksOf(it), impair: (...args) => this.impairDisks(...args) })
        : undefined,
      joined: () => this.joined,
      process: (id) => this.process(id),
      storesLog: (id) => {
        const { region, role } = this.process(id);
        return role === (this.region(region).nats.length > 0 ? "nats" : "server");
      },
      reserve: (ids, until) => this.reserve(ids, until),
      setDraining: (name, isDraining) => setDraining(this.region(name), isDraining),
    });
    this.onChange(() => {
      this.#wasDisturbed = true;
    });
    this.ledger = new Ledger(this);
    this.apiProxy.onWrite((write) => this.ledger.record(write));
  }

  /** The rules of the active network faults. */
  get rules(): readonly Rule[] {
    return this.#faults.rules;
  }

  /** Describes the network paths that bypass `partition` and `degrade`, as of the last operation or `refresh`. */
  get leaks(): readonly string[] {
    return this.links.leaks ?? [];
  }

  /** The active faults, oldest first. */
  get faults(): readonly Fault[] {
    return this.#faults.list();
  }

  /** The services of the `compose` option. */
  get composeServices(): readonly ComposeService[] {
    return [];
  }

  /** What to tell `docker compose`, so that it acts on the cluster's copy of the `compose` project. */
  get composeCopy(): ComposeCopy | undefined {
    return undefined;
  }

  /** Lists the containers of the Compose services, including any that are down. */
  async composeContainers(): Promise<ComposeContainer[]> {
    return [];
  }

  /** Reads the last lines of a container's output. `container` is a `name` from `composeContainers`. */
  async composeOutput(container: string, _lines?: number): Promise<string> {
    throw new Error(`unknown Compose container ${container}: the cluster has no Compose project`);
  }

  /** The operations that this kind of cluster supports. `check` may still reject one. */
  get operations(): readonly OperationKind[] {
    return OPERATION_KINDS.filter((kind) => this.#missingFor(kind) === undefined);
  }

  /** Updates the processes' states after changes from outside, such as `docker stop`, and the `diskHits` of faults. */
  override async refresh(): Promise<void> {
    await super.refresh();
    // A dead disk server (the process that serves the lossy disks) must not keep the operator from restarting the
    // cluster. The faults' `diskHits` then stay unchanged.
    if (!this.hasEnded) await this.#faults.context.impairedDisks?.refresh().catch(() => undefined);
  }

  /**
   * Throws if this cluster does not support the operation. With `now`, also throws if the current state of its processes
   * does not allow it. Changes nothing.
   */
  check(operation: Operation, { now = false }: { readonly now?: boolean } = {}): void {
    const { kind } = operation;
    const missing = this.#missingFor(kind);
    if (missing !== undefined) throw new Error(`${kind} requires ${missing}`);
    const { context } = this.#faults;
    const targeted = processesTargeted(this.processes, operation, this.composeServices);
    const ids = targeted.map(({ id }) => id);
    const limitation = OPERATIONS[kind].limitation?.(context, ids) ?? this.limitation?.(operation, targeted);
    if (limitation !== undefined) throw new Error(limitation);
    if (!now) return;
    OPERATIONS[kind].check?.(context, operation);
    processesInState(targeted, operation);
  }

  /** As `perform`, for several faults of one kind, such as `crash`, which then hit all their targets at one instant. */
  async performTogether(asked: readonly (Operation | string)[]): Promise<Performed[]> {
    const written = asked.map((it) => (typeof it === "string" ? parseOperation(it) : readOperation(it)));
    const led = written.some(namesLeader) ? await Promise.all(written.map((it) => withLeaders(it, this))) : written;
    const operations = led.map((it) => withMachines(it, this.composeServices));
    checkTogether(operations);
    // Nothing is awaited for local processes, so that `kill` and `pause` send their signal synchronously.
    if (this.containers !== undefined) await Promise.all([this.refresh(), this.hasEnded || this.joined?.refresh()]);
    const gaps: Uncovered[][] = [];
    for (const operation of operations) {
      const { isDestructive, diskChange, impairsDisks } = OPERATIONS[operation.kind];
      if (isDestructive) {
        this.check(operation, { now: true });
        this.#origin = Promise.resolve(`"${formatOperation(operation)}" has destroyed data`);
        await keepTaskLogs(this.folder, processesTargeted(this.processes, operation, this.composeServices));
      }
      const effect = impairsDisks ? "impair" : diskChange?.(operation).kind;
      const isOnData =
        (effect === "impair" || effect === "power-loss" || effect === "corrupt") && "target" in operation;
      // Check the disks before the crash, because only a running container shows its mounts.
      gaps.push(isOnData && this.checkDisks ? await this.checkDisks(operation.target, effect) : []);
    }
    const { impairedDisks } = this.#faults.context;
    const crashing = operations.flatMap((it) =>
      OPERATIONS[it.kind].outage === "crashed" && "target" in it ? it.target : [],
    );
    const apply = (): Promise<Outcome> => this.#apply(...operations);
    const isHalting = crashing.length > 0 && impairedDisks?.isSlow;
    const { faults, stop, shutdowns } = await (isHalting ? impairedDisks.halt(crashing, apply) : apply());
    const results = operations.map(async (operation, n) => ({
      fault: faults[n],
      ...(stop && { stoppingAt: stop.stoppingAt.toISOString(), stoppedAt: stop.stoppedAt.toISOString() }),
      ...(shutdowns && { shutdowns: shutdowns[n] }),
      ...(await this.#applyToDisks(operation, gaps[n] ?? [])),
    }));
    await onEach(results, (it) => it);
    this.#mayHaveLostToken ||=
      operations.some(({ kind }) => OPERATIONS[kind].isDestructive) && this.token !== undefined;
    if (this.#mayHaveLostToken) await this.#bootstrapAgain();
    return await Promise.all(results);
  }

  /**
   * Returns the cluster to its state after the start: undoes all faults, starts all processes, kills all tasks, deletes
   * what was created through the API, restores the settings, and empties the ledger. Rejects if that is impossible, as
   * after `wipe`, or takes over a minute. Then close the cluster.
   */
  async reset(): Promise<void> {
    await this.#reset().catch((cause: Error) => {
      throw new Error(`cannot reset the cluster: ${cause.message}`, { cause });
    });
  }

  /** @internal Reinstates saved faults when a daemon takes over a running cluster. */
  async restoreFaults(faults: readonly Fault[]): Promise<void> {
    await this.#faults.restore(faults);
    // The earlier daemon may have died while it took a container down, before it had saved the fault.
    await this.#faults.hold().catch(({ message }: Error) => this.warn(message));
  }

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

  /**
   * @internal As `connect`, but only to tasks. Proxies use this method, because other users of the machine can connect
   * to a proxy.
   */
  async connectToTask(host: string, port: number): Promise<Duplex> {
    if (!(await this.isTaskAddress(host, port))) throw new Error(NO_TASK);
    return await this.connect(host, port);
  }

  /**
   * In a `Cluster`, returns the start of a command line that runs a program on the cluster's network. In containers it
   * rejects: use `runContainer`.
   */
  async commandIn(_name?: string): Promise<readonly string[]> {
    throw new Error(
      "a program of this machine cannot join a network of containers: run it in a container, or use the control API as its CONNECT proxy",
    );
  }

  /** Copies the logs of all processes, and their tasks' output, into the directory. */
  async saveLogs(folder: string): Promise<void> {
    await saveLogs(this, folder);
  }

  /**
   * Whether `connectToTask` may connect to the address. Besides tasks, the agents' HTTP APIs are allowed if the cluster
   * has its own network: chaos runs look up services there, and tokens protect them.
   */
  protected abstract isTaskAddress(host: string, port: number): Promise<boolean>;

  /**
   * Applies a change, such as a power loss or a remount, to the disks of `target`: a region, a process, or the machine
   * of a Compose service.
   */
  protected abstract changeDisks(target: string, change: DiskChange): Promise<DiskOutcome>;

  protected abstract lossyDisksOf(target: string): Promise<Disk[]>;

  /**
   * Replaces the rules that delay or fail calls to the disks, and resolves with the calls that they have affected so
   * far. `halting` lists the paths of the disks whose machines are about to crash.
   */
  protected abstract impairDisks(rules: readonly DiskRule[], halting: readonly string[]): Promise<RuleHit[]>;

  /**
   * Lists the data that a disk fault cannot affect. Rejects if a targeted machine does not run on its lossy disks, the
   * mounts that simulate the loss of unsynced writes.
   */
  protected checkDisks?(target: string, effect: DiskEffect): Promise<Uncovered[]>;

  /** Why the backend cannot apply the operation to these processes; undefined if it can. */
  protected limitation?(operation: Operation, targeted: readonly ClusterProcess[]): string | undefined;

  protected override applyAtOnce(operation: Operation): Promise<Fault | undefined> {
    return this.#apply(operation).then(({ faults }) => faults[0]);
  }

  protected override async onStarted(): Promise<void> {
    this.#wasDisturbed = false;
    const known = { token: this.token, processCount: this.processes.length, warningCount: this.warnings.length };
    this.#origin = readSettings(this.regions).then(
      (settings) => ({ ...known, settings }),
      ({ message }: Error) => `its settings could not be read at its start: ${message}`,
    );
    await this.#origin;
  }

  /** Removes what a test has added to the backend. */
  protected resetBackend?(): Promise<void>;

  protected override createRegion(plan: RegionPlan): Region {
    return new ClusterRegion(this, plan, this.token);
  }

  protected override async closeProxies(): Promise<void> {
    await this.closeForwards();
    await super.closeProxies();
    this.ledger.close();
  }

  async #reset(): Promise<void> {
    if (this.hasEnded) throw new Error("it is closed");
    const origin = await this.#origin;
    if (typeof origin === "string") throw new Error(origin);
    const change = this.processes.length > origin.processCount ? "processes were added to it" : this.lastingChange;
    if (change !== undefined) throw new Error(change);
    this.token = origin.token;
    await Promise.all([this.endCalls(), this.ledger.stopWriting(), this.refresh()]);
    // A process can start only when its links and disks work, and a drain can end only when its region runs.
    await undoInOrder(this, ({ operation: { kind } }) => !takesDown(kind) && OPERATIONS[kind].scope !== "region");
    await this.recoverProcesses();
    await this.#faults.hold();
    await undoInOrder(this, () => true);
    await this.resetBackend?.();
    const indexes = await emptyRegions(this.regions, origin.settings);
    await Promise.all([this.#wasDisturbed && this.ready(), this.apiProxy.hideHistory(indexes), this.ledger.clear()]);
    this.#faults.restartIds();
    this.warnings.length = origin.warningCount;
    this.changed();
    this.#wasDisturbed = false;
  }

  async #applyToDisks(operation: Operation, uncovered: readonly Uncovered[]): Promise<Omit<Performed, "fault">> {
    const change = OPERATIONS[operation.kind].diskChange?.(operation);
    const isDamaging = change?.kind === "power-loss" || change?.kind === "corrupt";
    const hasEffect = change !== undefined && "target" in operation && (isDamaging || this.lossyDisks);
    const { damage, lastWrites }: DiskOutcome = hasEffect
      ? await this.changeDisks(operation.target, change)
      : { damage: [] };
    return {
      ...(isDamaging && { damage }),
      ...(lastWrites && { lastWrites }),
      ...(uncovered.length > 0 && { uncovered }),
    };
  }

  #missingFor(kind: OperationKind): string | undefined {
    const { needsContainers, needsNetwork } = OPERATIONS[kind];
    if (needsContainers && this.containers === undefined) return "containers: use -docker, or ContainerCluster";
    if (needsNetwork && this.network === undefined) {
      return "a cluster with its own network: start it with -network or -docker, or with the library's network option";
    }
    return missingDisks(kind, { ...this.containers, lossyDisks: this.lossyDisks });
  }

  /**
   * Bootstraps ACLs again after a wipe, which may have deleted the tokens that the first region stores. The ledger,
   * which checks that no acknowledged write is lost, needs the management token to read the regions.
   */
  async #bootstrapAgain(): Promise<void> {
    const { nats = [], servers = [] } = this.regions[0] ?? {};
    if ([...nats, ...servers].some(({ state }) => state !== "running")) return;
    this.#mayHaveLostToken = false;
    await bootstrapAcl(this.regions, { timeoutMs: BOOTSTRAP_AGAIN_MS }).catch(() => {
      this.#mayHaveLostToken = true;
      this.warn(
        "access control could not be bootstrapped again after the wipe; this will be retried after the next operation",
      );
    });
  }

  /** Not async, so that `cut` and `slow` throw on a wrong name even if the caller does not await them. */
  #apply(...operations: readonly Operation[]): Promise<Outcome> {
    if (operations.some(namesLeader))
      return Promise.all(operations.map((it) => withLeaders(it, this))).then((led) => this.#apply(...led));
    const aimed = operations.map((operation) => {
      this.check(operation);
      const targeted = processesTargeted(this.processes, operation, this.composeServices);
      const processes = processesInState(targeted, operation);
      return { operation, processes, skipped: targeted.filter((it) => !processes.includes(it)) };
    });
    return this.#faults.apply(aimed).finally(() => this.changed());
  }
}
