// What a test can do with any cluster, whether this process runs it or a daemon does.
import type { Duplex } from "node:stream";
import type { Client } from "@steppe/api-client/public";
import { didYouMean } from "@steppe/model/did-you-mean";
import type { Corruption, FileDamage, LastWrite, PowerLossOptions, Uncovered } from "./disks/disks.ts";
import type { Fault } from "./faults/active-faults.ts";
import type { ComposeOptions } from "./faults/compose-services.ts";
import type { FaultKind, Operation } from "./faults/operations.ts";
import type { Shutdown } from "./faults/shutdown.ts";
import { processesNamed } from "./faults/targets.ts";
import { PortForwards } from "./jobs/port-forwards.ts";
import { type JobObject, type JobWait, type RunJobOptions, type RunJobResult, runJob } from "./jobs/run-job.ts";
import { ServiceTypos } from "./jobs/service-typos.ts";
import { findInstances, type ServiceInstance, type ServiceOptions } from "./jobs/services.ts";
import type { LinkQuality, PacketQuality } from "./links/rules.ts";
import type { ProcessInfo } from "./process.ts";
import { untilReady } from "./readiness.ts";
import type { ClusterRegion } from "./region.ts";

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

const READY_TIMEOUT_MS = 180_000;

/**
 * The jobs, services and faults of any cluster: a `Cluster`, a `ContainerCluster` or an `AttachedCluster`. A `name` is a
 * region (`eu`) or one of its processes (`eu/server-1`). For a fault, it may be the region's current leader (`eu/leader`).
 * For `crash`, `powerLoss`, `corrupt`, `freeze`, `partition`, `degrade`, `stop`, `restart` and `resume`, it may also be a
 * Compose service (`db`).
 */
export abstract class ClusterHandle<
  P extends ProcessInfo = ProcessInfo,
  R extends ClusterRegion<unknown, ProcessInfo> = ClusterRegion<unknown, ProcessInfo>,
> implements AsyncDisposable
{
  /** All regions, in the order in which they were added. */
  abstract readonly regions: readonly R[];
  /** The management token; undefined without access control. */
  abstract readonly token: string | undefined;
  /** The active faults, oldest first. */
  abstract readonly faults: readonly Fault[];
  /** Undefined unless the cluster runs in containers. */
  abstract readonly containers: ContainerSettings | undefined;
  /** Undefined for a cluster of processes that was started without `network` or `latency`. */
  abstract readonly network: NetworkSettings | undefined;
  /** Whether `close` was called. */
  abstract readonly hasEnded: boolean;
  /** @internal The pending calls of `run`. If a test times out, its error says what they were waiting for. */
  readonly jobWaits: Set<JobWait> = new Set();
  #calls = new AbortController();
  #forwards = new PortForwards((host, port) => this.connect(host, port));
  #serviceTypos = new ServiceTypos();

  /** As `perform`, for several faults of one kind, such as `crash`, which then hit all their targets at one instant. */
  abstract performTogether(operations: readonly (Operation | string)[]): Promise<Performed[]>;
  /** Opens a TCP connection to an address that a task advertises. */
  abstract connect(host: string, port: number): Promise<Duplex>;
  /** Lists the IDs of the allocations with a running task, according to the operating system or Docker. */
  abstract liveAllocations(region: string): Promise<string[]>;
  /** Copies the logs of all processes, and their tasks' output, into the directory. */
  abstract saveLogs(folder: string): Promise<void>;
  /** Updates the processes' states and the faults after changes from outside. */
  abstract refresh(): Promise<void>;
  /** Prepares the cluster for another test. */
  abstract reset(): Promise<void>;
  /** Ends the use of the cluster. */
  abstract close(): Promise<void>;
  protected abstract warn(...texts: readonly string[]): void;

  /** The `api` of the first region, which forwards requests for the others. */
  get api(): Client {
    return (this.regions[0] as R).api;
  }

  /** The processes of all regions. */
  get processes(): readonly P[] {
    return this.regions.flatMap(({ processes }) => processes as P[]);
  }

  /** The same as `processes`, under the name that `ChaosTarget` requires. */
  get parts(): readonly P[] {
    return this.processes;
  }

  /** Returns the region. Throws if it does not exist. */
  region(name: string): R {
    const region = this.regions.find((it) => it.name === name);
    if (region !== undefined) return region;
    const known = this.regions.map((it) => it.name);
    throw new Error(`unknown region ${name}: expected one of ${known.join(", ")}${didYouMean(name, known)}`);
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

  /**
   * Waits until every running region has a leader, its running nodes are ready, and it knows the other running regions.
   * Default timeout: 3 minutes.
   */
  ready(timeoutMs: number = READY_TIMEOUT_MS, signal?: AbortSignal): Promise<void> {
    return untilReady(this.regions, { timeoutMs, signal });
  }

  /**
   * Registers or updates a job, and waits until it is healthy in all its regions; a batch job, until it is complete.
   * `job` is the path or URL of a file in HCL or JSON, or an object in the format of the HTTP API. Rejects with the
   * reason if the job is rejected, cannot be placed, has failed, or is not healthy in time.
   */
  run(job: string | URL | JobObject, options: RunJobOptions = {}): Promise<RunJobResult> {
    const signal = AbortSignal.any([this.#calls.signal, options.signal ?? this.#calls.signal]);
    return runJob(this, job, { ...options, signal });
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
    return this.applyAtOnce({ kind: "cut", target: required(name), from, oneWay }) as Promise<InjectedFault>;
  }

  /** Like `degrade`, but only for Steppe's own connections: tasks are not affected. */
  slow(name: TargetName, other: TargetName, quality: Partial<LinkQuality>): Promise<InjectedFault> {
    return this.applyAtOnce({
      ...quality,
      kind: "slow",
      target: required(name),
      from: required(other),
    }) as Promise<InjectedFault>;
  }

  /** Undoes all network and HTTP API faults. */
  async heal(): Promise<void> {
    await this.applyAtOnce({ kind: "heal" });
  }

  /** Calls `close()`, for `await using`. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  /** As `apply`. A cluster that can, applies the operation synchronously. */
  protected applyAtOnce(operation: Operation): Promise<Fault | undefined> {
    return this.apply(operation);
  }

  /** Closes the ports that `service` has opened. */
  protected async closeForwards(): Promise<void> {
    const forwards = this.#forwards;
    this.#forwards = new PortForwards((host, port) => this.connect(host, port));
    await forwards.close();
  }

  /** Ends what an earlier test has left of its calls of `run` and `service`. */
  protected async endCalls(): Promise<void> {
    this.#calls.abort(new Error("the cluster was reset before the job was healthy"));
    this.#calls = new AbortController();
    this.jobWaits.clear();
    this.#serviceTypos = new ServiceTypos();
    await this.closeForwards();
  }

  #inject(fault: Operation & { readonly kind: FaultKind }): Promise<InjectedFault> {
    return this.apply(fault) as Promise<InjectedFault>;
  }
}

function required(name: TargetName): string {
  if (name !== undefined) return name;
  throw new Error(
    'the target is undefined, as `leader()` is while a region has no leader: a fault on a name such as "eu/leader" waits for the election',
  );
}
