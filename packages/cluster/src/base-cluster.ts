import { once } from "node:events";
import { createConnection } from "node:net";
import type { Duplex } from "node:stream";
import type { Client } from "@steppe/api-client/public";
import type {
  Corruption,
  Disk,
  DiskChange,
  DiskEffect,
  DiskOutcome,
  DiskRule,
  FileDamage,
  LastWrite,
  PowerLossOptions,
  RuleHit,
  Uncovered,
} from "./disks/disks.ts";
import { ActiveFaults, type Fault, type Outcome } from "./faults/active-faults.ts";
import type { ComposeContainer, ComposeCopy, ComposeOptions, ComposeService } from "./faults/compose-services.ts";
import { ImpairedDisks } from "./faults/impaired-disks.ts";
import type { Joined } from "./faults/joined.ts";
import { namesLeader, withLeaders } from "./faults/leaders.ts";
import {
  type FaultKind,
  missingDisks,
  OPERATION_KINDS,
  OPERATIONS,
  type Operation,
  type OperationKind,
} from "./faults/operations.ts";
import { parseOperation, readOperation } from "./faults/read-operation.ts";
import type { Shutdown } from "./faults/shutdown.ts";
import { checkTogether, processesInState, processesNamed, processesTargeted, withMachines } from "./faults/targets.ts";
import { NO_TASK } from "./http/tunnel.ts";
import { PortForwards } from "./jobs/port-forwards.ts";
import { type JobObject, type JobWait, type RunJobOptions, type RunJobResult, runJob } from "./jobs/run-job.ts";
import { ServiceTypos } from "./jobs/service-typos.ts";
import { findInstances, type ServiceInstance, type ServiceOptions } from "./jobs/services.ts";
import { runningAllocations } from "./ledger/allocations.ts";
import { setDraining } from "./ledger/drain.ts";
import { Ledger } from "./ledger/ledger.ts";
import { Lifecycle } from "./lifecycle/lifecycle.ts";
import { bootstrapAcl } from "./lifecycle/readiness.ts";
import type { LinkQuality, Links, PacketQuality, Rule } from "./links/rules.ts";
import { keepTaskLogs, saveLogs } from "./logs/save-logs.ts";
import { type ClusterProcess, onEach } from "./process.ts";
import { ClusterRegion } from "./region.ts";
import { type ClusterOptions, wantsNetwork } from "./topology/options.ts";
import type { RegionPlan } from "./topology/topology.ts";

/** One region of a cluster, with access to its HTTP API. Get it from `cluster.region(name)`. */
export type Region = ClusterRegion<BaseCluster>;

/** The container options that a cluster was started with, as in `ContainerOptions`. */
export interface ContainerSettings extends ComposeOptions {
  readonly dockerJobs?: boolean | undefined;
  readonly diskSizeMb?: number | undefined;
  readonly image?: string | undefined;
  /** Absolute paths of the Compose files. */
  readonly compose?: readonly string[] | undefined;
}

/** The network of a cluster that supports `partition` and `degrade`. */
export interface NetworkSettings {
  /** The permanent latencies between regions, as in the `latency` option of `ClusterOptions`. */
  readonly latency?: string | undefined;
}

/** Options of `partition` and `cut`. */
export interface CutOptions {
  /** Partition the target only from this region or process. Default: from all others. */
  readonly from?: string | undefined;
  /** Drop only the traffic to the target, which can still send. Default: false. */
  readonly oneWay?: boolean | undefined;
}

/** The result of an operation. */
export interface Performed {
  /** The fault that the operation created, for `undo`. */
  readonly fault: Fault | undefined;
  /** For `crash`, `power-loss` and `freeze`: the instant at which all targets stopped, in ISO 8601. */
  readonly stoppedAt?: string | undefined;
  /** When they began to stop. For containers this is before `stoppedAt`, by the time that Docker took. */
  readonly stoppingAt?: string | undefined;
  /** For `stop` and `restart` of a Compose service: how each container that was running exited. */
  readonly shutdowns?: readonly Shutdown[] | undefined;
  /** For `power-loss` and `corrupt`: the files that were damaged, or that lost unsynced changes. */
  readonly damage?: readonly FileDamage[] | undefined;
  /** For `power-loss`: when tasks and Compose services last wrote to the target's disks. */
  readonly lastWrites?: readonly LastWrite[] | undefined;
  /** For `power-loss`: the data of Compose services that the fault could not affect. Absent if there is none. */
  readonly uncovered?: readonly Uncovered[] | undefined;
}

/**
 * The name of a region, process or Compose service. It may be the result of `region.leader()`: undefined compiles, and
 * is an error when the method is called.
 */
export type TargetName = string | undefined;

/** The result of a method such as `crash`, for `undo`. It is also `void`, so that its promise is a `Promise<void>`. */
// biome-ignore lint/suspicious/noConfusingVoidType: a caller may declare the result as `Promise<void>`
export type InjectedFault = Fault & void;

const BOOTSTRAP_AGAIN_MS = 30_000;

/**
 * The base class of `Cluster` and `ContainerCluster`, with their jobs and faults. A `name` is a region (`eu`) or one of
 * its processes (`eu/server-1`). For a fault, it may be the region's current leader (`eu/leader`). For `crash`,
 * `powerLoss`, `corrupt`, `freeze`, `partition`, `degrade`, `stop`, `restart` and `resume`, it may also be a Compose
 * service (`db`).
 */
export abstract class BaseCluster<L extends Links = Links, P extends ClusterProcess = ClusterProcess> extends Lifecycle<
  L,
  P,
  Region
> {
  /** Undefined unless the cluster runs in containers. */
  readonly containers: ContainerSettings | undefined;
  /** Undefined for a cluster of processes that was started without `network` or `latency`. */
  readonly network: NetworkSettings | undefined;
  /** Whether the cluster supports `power-loss`, `slow-disk`, `fill-disk` and `fail-disk`. */
  readonly lossyDisks: boolean;
  /** Records the writes that Steppe has acknowledged, and verifies that none is lost. */
  readonly ledger: Ledger;
  /** @internal The pending calls of `run`. If a test times out, its error says what they were waiting for. */
  readonly jobWaits: Set<JobWait> = new Set();
  /** @internal */
  protected readonly joined?: Joined;
  readonly #faults: ActiveFaults;
  readonly #forwards = new PortForwards((host, port) => this.connect(host, port));
  readonly #serviceTypos = new ServiceTypos();
  #mayHaveLostToken = false;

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
    this.ledger = new Ledger(this);
    this.apiProxy.onWrite((write) => this.ledger.record(write));
  }

  /** The `api` of the first region, which forwards requests for the others. */
  get api(): Client {
    return (this.regions[0] as Region).api;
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

  /** Returns a process by its ID, such as `eu/server-1`. Throws if it does not exist. */
  process(id: TargetName): P {
    const [found] = this.processesOf(id);
    if (found === undefined || found.id !== id)
      throw new Error(`${id} is a region: expected a process, such as ${found?.id}`);
    return found;
  }

  /** Returns the named process, or all processes of the named region. */
  processesOf(name: TargetName): readonly P[] {
    return processesNamed(this.processes, required(name));
  }

  /** The same as `processes`, under the name that `ChaosTarget` requires. */
  get parts(): readonly P[] {
    return this.processes;
  }

  /**
   * Registers or updates a job, and waits until it is healthy in all its regions; a batch job, until it is complete.
   * `job` is the path or URL of a file in HCL or JSON, or an object in the format of the HTTP API. Rejects with the
   * reason if the job is rejected, cannot be placed, has failed, or is not healthy in time.
   */
  run(job: string | URL | JobObject, options: RunJobOptions = {}): Promise<RunJobResult> {
    return runJob(this, job, options);
  }

  /**
   * Lists the instances of a service that pass their checks, in the order of the regions. It does not wait: a service
   * that has no instance yet gives an empty list. A likely typo gives one too, and a process warning. Rejects if no
   * server is running, or a running region does not respond.
   */
  service(service: string, options: ServiceOptions = {}): Promise<ServiceInstance[]> {
    return findInstances(this, this.#forwards, this.#serviceTypos, service, options);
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

  /**
   * Injects a fault, given as an object or as for `steppe cluster`: `apply("api-refuse eu -count 3")`. An invalid one is
   * rejected before anything changes. `crash`, `freeze`, `partition` and `degrade` resolve when their effect has been
   * observed, and otherwise reject with what still works.
   */
  apply(fault: (Operation & { readonly kind: FaultKind }) | `${FaultKind} ${string}`): Promise<Fault>;
  /** Applies any operation. Resolves with undefined for one that creates no fault, such as `heal`. */
  apply(operation: Operation | string): Promise<Fault | undefined>;
  async apply(asked: Operation | string): Promise<Fault | undefined> {
    return (await this.perform(asked)).fault;
  }

  /** As `apply`, and also resolves with what the operation did to files and containers. */
  async perform(asked: Operation | string): Promise<Performed> {
    const [performed] = await this.performTogether([asked]);
    return performed as Performed;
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

  /** Undoes one fault, and leaves the others active. Takes the fault's ID, or the result of the method that injected it. */
  async undo(fault: number | Pick<Fault, "id">): Promise<void> {
    await this.apply({ kind: "undo", id: typeof fault === "object" ? fault.id : fault });
  }

  /** Kills the processes with SIGKILL. Outside containers, a node agent's tasks keep running. */
  async kill(name: TargetName): Promise<InjectedFault> {
    return await this.#inject({ kind: "kill", target: required(name) });
  }

  /**
   * Shuts the processes down gracefully with SIGTERM, so that they hand over leadership and work. A Compose service gets
   * its own `stop_signal`, and is killed after its `stop_grace_period`.
   */
  async stop(name: TargetName): Promise<InjectedFault> {
    return await this.#inject({ kind: "stop", target: required(name) });
  }

  /**
   * Stops the processes that are running, then starts all of them with their existing data. For a Compose service, ends
   * its crash, stop or freeze; without such a fault, stops the service and starts it again.
   */
  async restart(name: TargetName): Promise<void> {
    await this.apply({ kind: "restart", target: required(name) });
  }

  /** Suspends the processes. Their connections stay open, but they do not respond. */
  async pause(name: TargetName): Promise<InjectedFault> {
    return await this.#inject({ kind: "pause", target: required(name) });
  }

  /** Resumes paused or frozen processes. */
  async resume(name: TargetName): Promise<void> {
    await this.apply({ kind: "resume", target: required(name) });
  }

  /**
   * Simulates a machine crash: kills the processes, their tasks and any of your own containers that are attached to the
   * target, and keeps the data on disk.
   */
  async crash(name: TargetName): Promise<InjectedFault> {
    return await this.#inject({ kind: "crash", target: required(name) });
  }

  /**
   * Crashes the machines, and undoes what was not synced to their disks. With a `seed`, some unsynced data survives or
   * is torn. Resolves with the files that lost changes, in a list that also has the fault's `id`, for `undo`.
   * Requires the `lossyDisks` option. Warns of a Compose service whose data is not on a lossy disk.
   */
  async powerLoss(
    name: TargetName,
    options: PowerLossOptions = {},
  ): Promise<readonly FileDamage[] & Pick<Fault, "id">> {
    const target = required(name);
    const { fault, damage = [], uncovered = [] } = await this.perform({ ...options, kind: "power-loss", target });
    this.warn(...uncovered.map(({ reason }) => reason));
    // Not enumerable, so that the list still equals a plain one in an assertion.
    return Object.defineProperty(damage, "id", { value: fault?.id }) as FileDamage[] & Pick<Fault, "id">;
  }

  /**
   * Flips bits in one file of each machine, or truncates it, and resolves with those files. The machines must be down
   * first.
   */
  async corrupt(name: TargetName, options: Corruption = {}): Promise<readonly FileDamage[]> {
    return (await this.perform({ ...options, kind: "corrupt", target: required(name) })).damage ?? [];
  }

  /**
   * Simulates a hung machine: suspends the processes, their tasks and any of your own containers that are attached to
   * the target.
   */
  async freeze(name: TargetName): Promise<InjectedFault> {
    return await this.#inject({ kind: "freeze", target: required(name) });
  }

  /** Deletes the data on disk. The processes must be stopped, killed or crashed first. */
  async wipe(name: TargetName): Promise<void> {
    await this.apply({ kind: "wipe", target: required(name) });
  }

  /**
   * Silently drops all packets between a region or process and the others, including those of tasks. A `Cluster` requires
   * the `network` option.
   */
  async partition(name: TargetName, { from = "*", oneWay = false }: CutOptions = {}): Promise<InjectedFault> {
    return await this.#inject({ kind: "partition", target: required(name), from, oneWay });
  }

  /**
   * Delays, drops or throttles all packets between two regions or processes, including those of tasks, in both
   * directions. A `Cluster` requires the `network` option.
   */
  async degrade(name: TargetName, other: TargetName, quality: Partial<PacketQuality>): Promise<InjectedFault> {
    return await this.#inject({ ...quality, kind: "degrade", target: required(name), from: required(other) });
  }

  /**
   * Like `partition`, but only for Steppe's own connections: tasks still reach each other. Like `slow` and `heal`, it
   * takes effect synchronously in a `Cluster` without the `network` option; in any other cluster, await it.
   */
  cut(name: TargetName, { from = "*", oneWay = false }: CutOptions = {}): Promise<InjectedFault> {
    return this.#apply({ kind: "cut", target: required(name), from, oneWay }).then(
      ({ faults }) => faults[0] as InjectedFault,
    );
  }

  /** Like `degrade`, but only for Steppe's own connections: tasks are not affected. */
  slow(name: TargetName, other: TargetName, quality: Partial<LinkQuality>): Promise<InjectedFault> {
    return this.#apply({ ...quality, kind: "slow", target: required(name), from: required(other) }).then(
      ({ faults }) => faults[0] as InjectedFault,
    );
  }

  /** Undoes all network and HTTP API faults. */
  async heal(): Promise<void> {
    await this.#apply({ kind: "heal" });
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

  protected override createRegion(plan: RegionPlan): Region {
    return new ClusterRegion(this, plan, this.token);
  }

  protected override async closeProxies(): Promise<void> {
    await this.#forwards.close();
    await super.closeProxies();
    this.ledger.close();
  }

  #inject(fault: Operation & { readonly kind: FaultKind }): Promise<InjectedFault> {
    return this.apply(fault) as Promise<InjectedFault>;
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

function required(name: TargetName): string {
  if (name !== undefined) return name;
  throw new Error(
    'the target is undefined, as `leader()` is while a region has no leader: a fault on a name such as "eu/leader" waits for the election',
  );
}
