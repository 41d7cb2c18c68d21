import { randomUUID } from "node:crypto";
import { existsSync } from "node:fs";
import { provideNatsServer } from "@steppe/runtime/nats-binary";
import { BaseCluster } from "../../base-cluster.ts";
import type { Operation } from "../../faults/operations.ts";
import { reserveEntry } from "../../folder/manifest.ts";
import { portInUse, refuseBusyPort } from "../../host/busy-port.ts";
import { ClusterHome, killParts, refuseSuspended } from "../../lifecycle/cluster-home.ts";
import type { ClusterProcess, Role } from "../../process.ts";
import type { Region } from "../../region.ts";
import {
  type ClusterOptions,
  checkOptions,
  checkRegions,
  DEFAULT_REGIONS,
  type RegionOptions,
  type RestoreOptions,
} from "../../topology/options.ts";
import { fixedPorts, planRegion, type RegionPlan, shapeWarning } from "../../topology/topology.ts";
import { movesData } from "./agent.ts";
import { agent, natsNodes, type Site } from "./backend.ts";
import { type ProcessOptions, ProcessPart, type SavedPart } from "./local-process.ts";
import { ProcessNetwork } from "./process-links.ts";

export type { ClusterOptions, ProcessName, RegionOptions } from "../../topology/options.ts";

/** What `Cluster.restore` needs to restore a cluster. It is plain JSON: store it, and pass it back unchanged. */
export interface ClusterState {
  /** @internal */
  readonly regions: readonly RegionPlan<SavedPart>[];
  /** @internal */
  readonly acl: boolean;
  /** The management token, if access control is enabled. */
  readonly token: string | undefined;
  /** @internal Path of nats-server; empty: none is used. */
  readonly nats: string;
  /** @internal HTTP ports that the user chose. */
  readonly fixedPorts: readonly number[];
  /** @internal The option of that name; null if it was not given. Missing in the state of releases without it. */
  readonly networkInterface?: string | null;
}

/** A server that is cut off would wait in vain to hand over. */
const SUSPEND_GRACE_MS = 3_000;

/**
 * A multi-region cluster whose parts are processes on this machine. Most of its methods are inherited from `BaseCluster`.
 */
export class Cluster extends BaseCluster<ProcessNetwork> {
  readonly #home: ClusterHome;
  readonly #options: ClusterOptions;
  readonly #site: Site;
  readonly #processes: ProcessPart[] = [];
  readonly #fixedPorts: number[] = [];
  #nats = "";
  /** By a second `close()` the folder may be another cluster's. */
  #ended: Promise<void> | undefined;

  private constructor(options: ClusterOptions) {
    const home = new ClusterHome(options);
    super(new ProcessNetwork(reserveEntry(home.folder, ".doors")), home.folder);
    this.#home = home;
    this.#options = options;
    const onPortTaken = (id: string, port: number): void => {
      if (this.#fixedPorts.includes(port)) throw portInUse(port);
      this.warn(`${id} has a new address, because its port ${port} is in use.`);
    };
    this.#site = { cluster: this, network: this.network, options, onPortTaken };
  }

  /** Starts all regions. Resolves when each has a leader, its nodes are ready, and it knows the other regions. */
  static async start(options: ClusterOptions = {}): Promise<Cluster> {
    const warnings = checkOptions(options);
    refuseSuspended(options.folder);
    const cluster = new Cluster(options);
    for (const warning of warnings) cluster.warn(warning);
    if (options.acl) cluster.token = randomUUID();
    try {
      await cluster.#guard();
      // The watchdog of a test that was killed a moment ago leaves the folder to this one.
      await killParts(cluster.folder);
      await cluster.#addRegions(options.regions ?? DEFAULT_REGIONS, options.signal);
      return cluster;
    } catch (error) {
      await cluster.#erase(!options.signal?.aborted);
      throw cluster.#home.logs.mention(error);
    }
  }

  /**
   * Restores a cluster from its directory and the result of `state()`. If this fails, the data is kept; with `adopt`,
   * running parts also keep running.
   */
  static async restore(folder: string, state: ClusterState, options: RestoreOptions = {}): Promise<Cluster> {
    // Stored allocations have their ports on the address that the nodes had: without the field, the default route's.
    const { acl, networkInterface = "" } = state;
    const cluster = new Cluster({ ...options, folder, acl, networkInterface: networkInterface ?? undefined });
    try {
      // An interrupted restore leaves processes that the state does not name.
      if (!options.adopt) await killParts(cluster.folder);
      await cluster.#adopt(state);
      if (!options.adopt) {
        await Promise.all(cluster.#processes.map((part) => part.crash()));
        await cluster.#startParts(cluster.parts, options.signal);
      }
      await cluster.#guard();
      return cluster;
    } catch (error) {
      await (options.adopt ? cluster.#leave() : cluster.suspend());
      throw error;
    }
  }

  /** The directory that `close()` copies the logs to. Undefined if the `logFolder` option is `false`. */
  get logFolder(): string | undefined {
    return this.#home.logs.folder;
  }

  /** Returns what `Cluster.restore` needs. */
  state(): ClusterState {
    const regions = this.regions.map(({ name, schedules }) => ({
      name,
      schedules,
      parts: this.#processes.filter(({ region }) => region === name).map(({ saved }) => saved),
    }));
    const acl = this.#options.acl === true;
    const networkInterface = this.#options.networkInterface ?? null;
    return { regions, acl, token: this.token, nats: this.#nats, fixedPorts: this.#fixedPorts, networkInterface };
  }

  /** Adds a region to the running cluster, and resolves with it when the cluster is ready. */
  async addRegion(options: RegionOptions): Promise<Region> {
    await this.addRegions(options);
    return this.region(options.name);
  }

  /** Adds several regions at once. */
  async addRegions(...regions: readonly (string | RegionOptions)[]): Promise<void> {
    const existing = this.regions.map(({ name }) => name);
    for (const warning of checkRegions(regions, existing)) this.warn(warning);
    await this.#addRegions(regions);
  }

  /** Starts one more server, worker or node agent in the named region. */
  async add(name: string, role: Exclude<Role, "nats">): Promise<ClusterProcess> {
    const region = this.region(name);
    const id = `${name}/${role}-${region.parts.filter((it) => it.role === role).length + 1}`;
    const part = this.#addPart(await agent(this.#site, region, { id, role }, role));
    await part.start();
    return part;
  }

  /** Stops all parts and tasks, and keeps the data for `Cluster.restore`. A later `close()` does nothing. */
  suspend(): Promise<void> {
    this.#ended ??= this.#suspend();
    return this.#ended;
  }

  /** Stops all parts and tasks, saves the logs to `logFolder`, and deletes the data. */
  close(): Promise<void> {
    this.#ended ??= this.#erase();
    return this.#ended;
  }

  protected override limitation(operation: Operation): string | undefined {
    const { kind } = operation;
    if (kind !== "crash" && kind !== "freeze" && kind !== "wipe") return undefined;
    const moved = this.partsOf(operation.target)
      .filter(({ role }) => (kind === "wipe" ? role !== "nats" : role === "client"))
      .find(({ id, role }) => movesData(this.#options.config?.({ id, role }) ?? {}));
    return (
      moved &&
      `${kind} cannot find the data and tasks of ${moved.id}: remove data_dir, alloc_dir and state_dir from its config`
    );
  }

  #guard(): Promise<void> {
    return this.#home.guard(() => {
      for (const part of this.#processes) void part.retire();
    });
  }

  async #addRegions(regions: readonly (string | RegionOptions)[], signal?: AbortSignal): Promise<void> {
    const { servers, workers, clients, natsNodes, onProgress } = this.#options;
    const shared = { servers, workers, clients, natsNodes };
    const asked = regions.map((it) => ({ ...shared, ...(typeof it === "string" ? { name: it } : it) }));
    const nats = asked.some((it) => it.natsNodes !== 0) ? await provideNatsServer({ onProgress, signal }) : undefined;
    this.#nats = nats?.path ?? this.#nats;
    for (const warning of asked.flatMap((it) => shapeWarning(it, nats) ?? [])) this.warn(warning);
    const plans = asked.map((it) => planRegion(it, nats?.path !== undefined));
    for (const port of fixedPorts(plans)) {
      await refuseBusyPort(port);
      this.#fixedPorts.push(port);
    }
    await this.#startParts(await this.#layOut(plans), signal);
  }

  async #adopt({ regions, token, nats, fixedPorts }: ClusterState): Promise<void> {
    const binary = nats === "" || existsSync(nats) ? { path: nats } : await provideNatsServer(this.#options);
    if (binary.path === undefined)
      throw new Error(`this cluster requires nats-server, but ${nats} no longer exists. ${binary.reason}`);
    this.#nats = binary.path;
    this.token = token;
    this.#fixedPorts.push(...fixedPorts);
    const parts = await this.#layOut(regions);
    const saved = regions.flatMap((region) => region.parts);
    await Promise.all(saved.map((it) => parts.find(({ id }) => id === it.id)?.adopt(it)));
  }

  /** Each part knows the doors of all before the first one runs, so that none waits for another. */
  async #layOut(plans: readonly RegionPlan[]): Promise<ProcessPart[]> {
    const added: ProcessPart[] = [];
    for (const { name, schedules, parts } of plans) {
      const region = this.createRegion(name, { schedules });
      const nats = parts.filter(({ role }) => role === "nats");
      for (const node of await natsNodes(this.#site, name, nats, this.#nats)) added.push(this.#addPart(node));
      for (const plan of parts) {
        if (plan.role !== "nats") added.push(this.#addPart(await agent(this.#site, region, plan, plan.role)));
      }
    }
    return added;
  }

  #addPart(options: ProcessOptions): ProcessPart {
    const part = new ProcessPart({ ...options, isHeld: this.#home.isHeld }, () => this.changed());
    this.region(part.region).parts.push(part);
    this.#processes.push(part);
    return part;
  }

  async #startParts(parts: readonly ClusterProcess[], signal: AbortSignal | undefined): Promise<void> {
    const { acl, onProgress } = this.#options;
    signal?.throwIfAborted();
    onProgress?.(`Starting ${[...new Set(parts.map(({ region }) => region))].join(", ")}`);
    await new Promise((resolve, reject) => {
      signal?.addEventListener("abort", () => reject(signal.reason), { once: true });
      startServersFirst(parts).then(resolve, reject);
    });
    onProgress?.("Waiting for leaders and nodes");
    if (acl) await this.bootstrapAcl(signal);
    await this.ready(undefined, signal);
  }

  async #suspend(): Promise<void> {
    const having = (...roles: Role[]) => this.#processes.filter(({ role }) => roles.includes(role));
    // A node agent that saw its tasks end would report them as failed.
    await Promise.all(having("client", "worker").map((part) => part.crash()));
    await Promise.all(having("server").map((part) => part.stop(SUSPEND_GRACE_MS)));
    await Promise.all(having("nats").map((part) => part.stop()));
    await this.#retire();
    await this.#leave();
  }

  async #leave(): Promise<void> {
    await this.#release();
    this.#home.leave();
  }

  async #erase(keepLogs: boolean = !this.#home.isHeld): Promise<void> {
    await this.#retire();
    await this.#release();
    if (keepLogs) await this.#home.logs.saveTasks(this.parts);
    this.#home.erase(keepLogs);
  }

  async #retire(): Promise<void> {
    await Promise.all(this.#processes.map((part) => part.retire()));
  }

  /** Ends what runs in this process. */
  async #release(): Promise<void> {
    this.network.close();
    await this.apiProxy.close();
    this.ledger.close();
  }
}

/** A started server waits a second for its peers. Node agents load meanwhile, instead of slowing the servers' start. */
async function startServersFirst(parts: readonly ClusterProcess[]): Promise<void> {
  const starting = parts.filter(({ role }) => role !== "client").map((part) => ({ part, done: part.start() }));
  const servers = starting.filter(({ part }) => part.role === "server").map(({ done }) => done);
  const nodes = parts
    .filter(({ role }) => role === "client")
    .map(async (part) => {
      if (servers.length > 0) await Promise.race(servers);
      await part.start();
    });
  await Promise.all([...starting.map(({ done }) => done), ...nodes]);
}
