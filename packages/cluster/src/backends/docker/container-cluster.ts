// The host uses only the docker CLI and ports published on its loopback interface, and no container calls the host:
//
//   client -> API proxy -> published port -> part        part -> router -> part        host -> router -> task
import { randomUUID } from "node:crypto";
import { readFileSync, realpathSync } from "node:fs";
import type { Duplex } from "node:stream";
import type { ApiListener } from "../../api-proxy/api-proxy.ts";
import { BaseCluster } from "../../base-cluster.ts";
import { reserveEntry } from "../../folder/manifest.ts";
import { portInUse } from "../../host/busy-port.ts";
import { allEnded, docker, inspect, isUp } from "../../host/docker.ts";
import { ClusterHome, refuseSuspended } from "../../lifecycle/cluster-home.ts";
import { createSerial } from "../../serial.ts";
import type { RestoreOptions } from "../../topology/options.ts";
import { filesOf } from "./config-files.ts";
import { ContainerProcess, type SavedPart } from "./container.ts";
import { ROUTER, routerArguments, type Site } from "./create-arguments.ts";
import { ensureImage, imagesOf } from "./images.ts";
import { deployPath } from "./installation.ts";
import { type ContainerOptions, hasApi, type PartPlan, type Plan, partsWithRole, planCluster } from "./plan.ts";
import { Project, removeContainers } from "./project.ts";
import { Router } from "./router/router.ts";
import { fixedAddress, isContainerAddress } from "./subnet.ts";

export type { ContainerOptions, ContainerProcess };

/**
 * What `ContainerCluster.restore` needs to restore a cluster. It is plain JSON: store it, and pass it back unchanged.
 */
export interface ContainerClusterState {
  /** @internal */
  readonly plan: Plan;
  /** The management token, if access control is enabled. */
  readonly token: string | undefined;
  /** @internal By ID. */
  readonly parts: Readonly<Record<string, SavedPart>>;
}

const READY_TIMEOUT_MS = 300_000;

/**
 * A multi-region cluster with each part in a Docker container, and mutual TLS between them. Most of its methods are
 * inherited from `BaseCluster`.
 */
export class ContainerCluster extends BaseCluster<Router> {
  readonly #home: ClusterHome;
  readonly #project: Project;
  readonly #plan: Plan;
  readonly #options: RestoreOptions;
  readonly #inOrder = createSerial();
  #subnet = "";
  #ended: Promise<void> | undefined;

  private constructor(plan: Plan, options: ContainerOptions) {
    const home = new ClusterHome(options);
    const project = new Project(realpathSync(home.folder));
    const { dockerJobs, diskSizeMb, image } = plan;
    super(new Router(project.nameOf(ROUTER)), home.folder, { dockerJobs, diskSizeMb, image });
    this.#home = home;
    this.#project = project;
    this.#plan = plan;
    this.#options = options;
  }

  /**
   * Builds any missing images and starts all regions. Resolves when each has a leader, its nodes are ready, and it
   * knows the other regions.
   */
  static async start(options: ContainerOptions = {}): Promise<ContainerCluster> {
    const { plan, warnings } = planCluster(options, process.env);
    refuseSuspended(options.folder);
    const cluster = new ContainerCluster(plan, options);
    for (const warning of warnings) cluster.warn(warning);
    if (plan.acl) cluster.token = randomUUID();
    try {
      await cluster.#home.guard();
      // An earlier cluster's folder may have been deleted while it ran.
      await cluster.#project.remove();
      await cluster.#layOut(new Map());
      await cluster.#startParts();
      return cluster;
    } catch (error) {
      await cluster.#erase(!options.signal?.aborted).catch(({ message }: Error) => {
        throw new Error(`${(error as Error).message}\n${message}`, { cause: error });
      });
      throw cluster.#home.logs.mention(error);
    }
  }

  /** Restores a cluster from its directory and the result of `state()`. If this fails, the data is kept. */
  static async restore(
    folder: string,
    state: ContainerClusterState,
    options: RestoreOptions = {},
  ): Promise<ContainerCluster> {
    const cluster = new ContainerCluster(state.plan, { ...options, folder });
    cluster.token = state.token;
    if (options.env !== undefined)
      cluster.warn("env is ignored: containers keep the environment of their first start.");
    try {
      await cluster.#layOut(new Map(Object.entries(state.parts)));
      await allEnded(cluster.parts.map((part) => part.refresh()));
      if (!(await cluster.network.call("hasData"))) {
        cluster.warn(
          "The cluster's data is lost: its volumes were removed, or were in memory when the Docker engine stopped.",
        );
      }
      if (!options.adopt) {
        await allEnded(cluster.parts.map(reset));
        await cluster.network.setRules([]);
        await cluster.#startParts();
      }
      await cluster.#home.guard();
      return cluster;
    } catch (error) {
      // The first error is the one that explains.
      await (options.adopt ? cluster.#leave() : cluster.suspend()).catch(() => undefined);
      throw error;
    }
  }

  /** The directory that `close()` copies the logs to. Undefined if the `logFolder` option is `false`. */
  get logFolder(): string | undefined {
    return this.#home.logs.folder;
  }

  /** The Docker network of its containers. On it, an agent's API is at `http://eu-server-1:4646`. */
  get networkName(): string {
    return this.#project.name;
  }

  override get parts(): readonly ContainerProcess[] {
    return super.parts as readonly ContainerProcess[];
  }

  override part(id: string): ContainerProcess {
    return super.part(id) as ContainerProcess;
  }

  /** Returns what `ContainerCluster.restore` needs. */
  state(): ContainerClusterState {
    const parts = Object.fromEntries(this.parts.map(({ id, saved }) => [id, saved]));
    return { plan: this.#plan, token: this.token, parts };
  }

  /** Updates the parts' states from Docker, and restarts the router container if it was stopped. */
  override refresh(): Promise<void> {
    return this.#inOrder(async () => {
      if (this.#ended !== undefined) return;
      const statuses = await this.#project.statuses();
      const hasRouter = statuses.get(this.network.container) === "running" && (await this.network.answers());
      if (!hasRouter) {
        this.warn(
          "The router container was stopped externally, which interrupted all connections between parts. It has been restarted.",
        );
        await this.#startRouter();
      }
      await allEnded(this.parts.map((part) => part.refresh(hasRouter ? statuses.get(part.container) : undefined)));
    });
  }

  /** Opens a TCP connection. An address on the cluster's network, or a part's name, is reached through a tunnel. */
  override connect(host: string, port: number): Promise<Duplex> {
    const address = this.parts.find(({ name }) => name === host)?.address ?? host;
    return isContainerAddress(this.#subnet, address) ? this.network.connect(address, port) : super.connect(host, port);
  }

  /**
   * Runs your own container on the cluster's network, with `name` as its host name, and removes it with the cluster.
   * `args` are passed to `docker run`. Resolves with the container's name and its published host port, or 0 if it has
   * none.
   */
  async runContainer(name: string, ...args: readonly string[]): Promise<{ container: string; port: number }> {
    await docker("run", "--detach", ...this.#project.member(name), ...args);
    const container = this.#project.nameOf(name);
    return { container, port: (await inspect(container)).publishedPort };
  }

  /** Stops all parts and tasks, and keeps the data for `ContainerCluster.restore`. A later `close()` does nothing. */
  suspend(): Promise<void> {
    this.#ended ??= this.#inOrder(() => this.#suspend());
    return this.#ended;
  }

  /**
   * Saves the logs, and deletes all containers, volumes and data. If Docker fails, it rejects and keeps the directory.
   */
  close(): Promise<void> {
    this.#ended ??= this.#inOrder(() => this.#erase());
    return this.#ended;
  }

  get #site(): Site {
    return { project: this.#project, plan: this.#plan, subnet: this.#subnet };
  }

  /** Creates whatever the parts need and the engine does not have yet. */
  async #layOut(saved: ReadonlyMap<string, SavedPart>): Promise<void> {
    const plan = this.#plan;
    const apis = new Map<PartPlan, ApiListener>();
    for (const part of plan.parts.filter(hasApi))
      apis.set(part, await this.#openApi(part, saved.get(part.id)?.httpPort));
    for (const image of imagesOf(plan)) await ensureImage(image, this.#options);
    this.#progress("Preparing the network, volumes and certificates");
    await this.#project.record();
    this.#subnet = await this.#project.createNetwork();
    await this.#startRouter();
    this.#options.signal?.throwIfAborted();
    const script = readFileSync(deployPath("certificates.sh"), "utf8");
    if (plan.tls) await this.network.call("issueCertificates", script, plan.parts);
    for (const name of new Set(plan.parts.map(({ region }) => region))) {
      this.createRegion(name, { schedules: partsWithRole(plan, "worker", name).length === 0 });
    }
    for (const part of plan.parts) this.#addPart(part, saved.get(part.id), apis.get(part));
  }

  async #openApi(part: PartPlan, port: number = part.httpPort): Promise<ApiListener> {
    const host = part.role === "server" ? this.#plan.publish : "127.0.0.1";
    try {
      return await this.apiProxy.open(part.id, port, host);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "EADDRINUSE") throw error;
      if (part.httpPort !== 0) throw portInUse(port);
      this.warn(`${part.id} has a new address, because its port ${port} is in use.`);
      return await this.apiProxy.open(part.id, 0, host);
    }
  }

  async #startRouter(): Promise<void> {
    const subnet = this.#subnet;
    const routes = this.#plan.parts.map(({ id, index, forwards }) => ({
      id,
      forwards,
      address: fixedAddress(subnet, index),
    }));
    await this.network.start(routerArguments(this.#site));
    await this.network.call("route", subnet, routes);
  }

  #addPart(plan: PartPlan, saved: SavedPart | undefined, api: ApiListener | undefined): void {
    const { id, name, region, role } = plan;
    const { config, controls } = this.#options;
    const configured = () =>
      role === "nats" || config === undefined ? plan : { ...plan, config: config({ id, role }) ?? {} };
    const image = role === "nats" ? undefined : this.#plan.image;
    const part = new ContainerProcess(plan, saved ?? { state: "stopped", httpPort: 0, image }, {
      site: this.#site,
      router: this.network,
      api,
      logFile: reserveEntry(this.folder, `${name}.log`),
      files: () => filesOf(configured(), this.#plan, { token: this.token, controls }),
      onChange: () => this.changed(),
    });
    this.region(region).parts.push(part);
  }

  async #startParts(): Promise<void> {
    const { signal } = this.#options;
    // Servers and workers wait only ten seconds for NATS.
    for (const isNats of [true, false]) {
      const parts = this.parts.filter(({ role }) => (role === "nats") === isNats);
      if (parts.length > 0) this.#progress(`Starting ${parts.map(({ id }) => id).join(", ")}`);
      await Promise.all(parts.map((part) => part.start(signal)));
    }
    this.#progress("Waiting for leaders and nodes");
    if (this.#plan.acl) await this.bootstrapAcl(signal);
    await this.ready(READY_TIMEOUT_MS, signal);
  }

  #progress(line: string): void {
    this.#options.signal?.throwIfAborted();
    this.#options.onProgress?.(line);
  }

  async #suspend(): Promise<void> {
    try {
      // A node agent that saw its tasks end would report them as failed, and there is nobody to hand over to.
      await allEnded(this.parts.filter(({ role }) => role !== "nats").map((part) => part.crash()));
      await allEnded(this.parts.filter(({ role }) => role === "nats").map((part) => part.stop()));
      if (!isUp(await inspect(this.network.container))) return;
      if (this.#plan.diskSizeMb !== undefined) await this.network.call("saveDisks");
      await docker("stop", this.network.container);
    } finally {
      await this.#leave();
    }
  }

  async #leave(): Promise<void> {
    await this.#release();
    this.#home.leave();
  }

  async #erase(keepLogs: boolean = !this.#home.isHeld): Promise<void> {
    await this.#release();
    if (keepLogs) await this.#home.logs.saveTasks(this.parts);
    await removeContainers(this.folder).catch((cause: Error) => {
      this.#home.leave();
      throw new Error(`${cause.message}\nTo try again: steppe cluster down -dir ${this.folder}`, { cause });
    });
    this.#home.erase(keepLogs);
  }

  /** Ends what runs in this process. */
  async #release(): Promise<void> {
    this.ledger.close();
    await Promise.all(this.parts.map((part) => part.release()));
    this.network.close();
    await this.apiProxy.close();
  }
}

/** Leaves the part down, and without the faults that outlast a restart. */
async function reset(part: ContainerProcess): Promise<void> {
  await part.crash();
  await part.setDiskFull(false);
  if (part.role !== "nats") await part.setClock(0);
}
