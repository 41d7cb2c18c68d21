// The host uses only the docker CLI and ports published on its loopback interface, and no container calls the host:
//
//   client -> API proxy -> published port -> process      process -> router -> process      host -> router -> task
import { realpathSync } from "node:fs";
import { join } from "node:path";
import type { Duplex } from "node:stream";
import { BaseCluster } from "../../base-cluster.ts";
import type { DiskChange, FileDamage } from "../../disks/disks.ts";
import type { ComposeContainer, ComposeService } from "../../faults/compose-services.ts";
import { hasManifest, reserveEntry } from "../../folder/manifest.ts";
import { docker, dockerWith, inspect, isUp, LONG } from "../../host/docker.ts";
import { checkPortIsFree } from "../../host/ports.ts";
import { rejectSuspended } from "../../lifecycle/cluster-home.ts";
import { isIn } from "../../links/rules.ts";
import { onEach } from "../../process.ts";
import { publishesPort } from "../../tasks/container-tasks.ts";
import { isOfThisMachine } from "../../tasks/task-addresses.ts";
import { bootstrapConfig, mergeConfigs } from "../../topology/agent-config.ts";
import type { RestoreOptions } from "../../topology/options.ts";
import type { ProcessPlan } from "../../topology/topology.ts";
import { type ComposeProject, readCompose } from "./compose/read-project.ts";
import { RunningProject } from "./compose/running-project.ts";
import { configFiles } from "./config-files.ts";
import { ContainerBackend, ContainerProcess, type SavedContainer } from "./container.ts";
import { ContainerDisks } from "./container-disks.ts";
import { ContainerLinks } from "./container-links.ts";
import type { Engine } from "./create-arguments.ts";
import { ensureImage, imagesOf } from "./images.ts";
import { JoinedContainers } from "./joined-containers.ts";
import { type ContainerOptions, type ContainerPlan, hasApi, type Plan, planContainers, regionsOf } from "./plan.ts";
import { Project, removeContainers } from "./project.ts";
import { fixedAddress, isContainerAddress } from "./subnet.ts";

const RPC_PORT = 4647;
/** The dot keeps it apart from regions' names. */
const COMPOSE_LOGS = "compose.logs";

/**
 * What `ContainerCluster.restore` needs to restore a cluster. It is plain JSON: store it, and pass it back unchanged.
 */
export interface ContainerClusterState {
  /** @internal */
  readonly plan: Plan;
  /** The management token, if access control is enabled. */
  readonly token: string | undefined;
  /** @internal By ID. */
  readonly parts: Readonly<Record<string, SavedContainer>>;
  /** @internal */
  readonly composeServices?: readonly ComposeService[] | undefined;
}

/**
 * A multi-region cluster with each process in a Docker container, and mutual TLS between them. It inherits most methods
 * from `BaseCluster`.
 */
export class ContainerCluster extends BaseCluster<ContainerLinks, ContainerProcess> {
  /** @internal */
  protected override readonly joined: JoinedContainers;
  readonly #project: Project;
  readonly #plan: Plan;
  readonly #saved: ReadonlyMap<string, SavedContainer>;
  readonly #compose: RunningProject | undefined;
  #subnet = "";
  #disks: ContainerDisks | undefined;

  private constructor(
    { plan, parts, composeServices }: Omit<ContainerClusterState, "token">,
    options: ContainerOptions,
  ) {
    const {
      dockerJobs,
      diskSizeMb,
      image,
      compose,
      composeRegions,
      composeProfiles,
      acl,
      network,
      latency,
      lossyDisks,
    } = plan;
    const projectIn = (folder: string): Project => new Project(realpathSync(folder));
    super({ ...options, acl, network, latency, lossyDisks }, (folder) => new ContainerLinks(projectIn(folder)), {
      dockerJobs,
      diskSizeMb,
      image,
      ...(compose && { compose, composeRegions, composeProfiles }),
    });
    this.#project = projectIn(this.folder);
    this.joined = new JoinedContainers(this.#project.name, this.folder, (text) => this.warn(text));
    this.#plan = plan;
    this.links.onWarning = (text) => this.warn(text);
    this.#saved = new Map(Object.entries(parts));
    this.#compose = composeServices && new RunningProject(this.#project, composeServices);
  }

  /**
   * Builds any missing images and starts all regions. Resolves when each has a leader, its nodes are ready, and it
   * knows the other regions; with `compose`, also when the services run and pass their health checks.
   */
  static async start(options: ContainerOptions = {}): Promise<ContainerCluster> {
    const project = await readCompose(options);
    const { plan, warnings } = planContainers(options, process.env, project);
    rejectSuspended(options.folder);
    const cluster = new ContainerCluster({ plan, parts: {}, composeServices: project?.services }, options);
    return await cluster.launch(
      warnings,
      async () => {
        // An earlier cluster's directory may have been deleted while it ran.
        await cluster.#project.remove(cluster.joined);
        for (const { httpPort } of plan.parts) await checkPortIsFree(httpPort, plan.publish);
        await cluster.#prepareEngine();
        return { regions: regionsOf(plan), warnings: [] };
      },
      project && ((signal) => cluster.#createServices(project, signal)),
    );
  }

  /** Restores a cluster from its directory and the result of `state()`. If this fails, the data is kept. */
  static async restore(
    folder: string,
    state: ContainerClusterState,
    options: RestoreOptions = {},
  ): Promise<ContainerCluster> {
    const cluster = new ContainerCluster(state, { ...options, folder });
    cluster.token = state.token;
    if (options.env !== undefined)
      cluster.warn("env is ignored: containers keep the environment of their first start.");
    return await cluster.reopen(options.adopt, async () => {
      await cluster.#prepareEngine(options.adopt);
      if (!(await cluster.links.router.client.call("hasData"))) {
        cluster.warn(
          "The cluster's data is lost: its volumes were removed, or were in memory when the Docker engine stopped.",
        );
      }
      if (await cluster.#project.hasIpv6()) {
        cluster.warn(
          "The cluster's network has IPv6, which standing latencies do not affect, and with which partition and degrade are rejected. Delete the cluster and start a new one.",
        );
      }
      await cluster.joined.reopen();
      if (!options.adopt) await cluster.joined.release();
      if (cluster.lossyDisks) await cluster.#mountServices();
      if (!options.adopt) await cluster.#compose?.start(options);
      return regionsOf(state.plan);
    });
  }

  /**
   * The Docker network of its containers. On it, an agent's API is at `http://eu-server-1:4646`, and that of any running
   * server of a region at `http://eu-api:4646`.
   */
  get networkName(): string {
    return this.#project.name;
  }

  /** Returns what `ContainerCluster.restore` needs. */
  state(): ContainerClusterState {
    const parts = Object.fromEntries(this.processes.map(({ id, saved }) => [id, saved]));
    return { plan: this.#plan, token: this.token, parts, composeServices: this.#compose?.services };
  }

  override get composeServices(): readonly ComposeService[] {
    return this.#compose?.services ?? [];
  }

  override async composeContainers(): Promise<ComposeContainer[]> {
    return (await this.#compose?.containers()) ?? [];
  }

  override composeOutput(container: string, lines = 200): Promise<string> {
    return this.#compose?.output(container, lines) ?? super.composeOutput(container);
  }

  override async saveLogs(folder: string): Promise<void> {
    await Promise.all([super.saveLogs(folder), this.#compose?.saveLogs(join(folder, COMPOSE_LOGS))]);
  }

  /**
   * Opens a TCP connection. An address on the cluster's network, or the name of a process or Compose service, is reached
   * through a tunnel. A port that a Compose file publishes leads to its service, even if that had to take another.
   */
  override async connect(host: string, port: number): Promise<Duplex> {
    const address = await this.#addressOf(host);
    return isContainerAddress(this.#subnet, address)
      ? this.links.router.client.connect(address, port)
      : super.connect(host, this.#publishedAt(host, port) ?? port);
  }

  protected override async isTaskAddress(host: string, port: number): Promise<boolean> {
    const address = await this.#addressOf(host);
    if (isContainerAddress(this.#subnet, address)) {
      const role = this.processes.find((it) => it.address === address)?.role;
      const isOwnPort = role === "nats" || (role !== undefined && port === RPC_PORT);
      return !isOwnPort && address !== fixedAddress(this.#subnet, 0);
    }
    if (this.#publishedAt(host, port) !== undefined) return true;
    const nodes = this.processes.flatMap(({ role, allocDir }) => (role === "client" && allocDir.container) || []);
    return this.#plan.dockerJobs === true && isOfThisMachine(host) && (await publishesPort(nodes, port));
  }

  async #addressOf(host: string): Promise<string> {
    return this.processes.find(({ name }) => name === host)?.address ?? (await this.#compose?.addressOf(host)) ?? host;
  }

  #publishedAt(host: string, port: number): number | undefined {
    const ports = isOfThisMachine(host) ? this.composeServices.flatMap(({ published }) => published) : [];
    return ports.find(({ wanted }) => wanted === port)?.actual;
  }

  /**
   * Runs your own container on the cluster's network, with `name` as its host name, and removes it with the cluster.
   * `args` are passed to `docker run`. Resolves with the container's name and its published host port, or 0 if it has
   * none.
   */
  async runContainer(name: string, ...args: readonly string[]): Promise<{ container: string; port: number }> {
    await dockerWith(LONG, "run", "--detach", ...this.#project.member(name), ...args);
    const container = this.#project.nameOf(name);
    return { container, port: (await inspect(container)).publishedPort };
  }

  protected override async createProcess({ id, role }: ProcessPlan): Promise<ContainerProcess> {
    const plan = this.#plan.parts.find((it) => it.id === id) as ContainerPlan;
    const fresh = {
      state: "stopped",
      httpPort: plan.httpPort,
      image: role === "nats" ? undefined : this.#plan.image,
    } as const;
    const { state, httpPort, image } = this.#saved.get(id) ?? fresh;
    const host = role === "server" ? this.#plan.publish : "127.0.0.1";
    const api = hasApi(plan)
      ? await this.listen(plan, httpPort, (port) => this.apiProxy.open(id, port, host))
      : undefined;
    const { config } = this.options;
    const ownConfig = () => (role === "nats" || config === undefined ? plan.config : (config({ id, role }) ?? {}));
    const backend = new ContainerBackend({
      plan,
      engine: this.#engine,
      router: this.links.router,
      logFile: reserveEntry(this.folder, `${plan.name}.log`),
      image,
      files: (current) => {
        // Another image may have an earlier release.
        const knowsSecret = this.#plan.acl && role === "server" && current === undefined;
        const ofCluster = mergeConfigs(this.clusterConfig(plan), knowsSecret && bootstrapConfig(this.token));
        return configFiles({ ...plan, config: ownConfig() }, this.#plan, ofCluster);
      },
    });
    const saved = { state: state === "frozen" ? "paused" : state, isFrozen: state === "frozen" } as const;
    return new ContainerProcess(plan, backend, { api, saved, onChange: () => this.changed() });
  }

  protected override async changeDisks(target: string, change: DiskChange): Promise<FileDamage[]> {
    const server = this.#disks as ContainerDisks;
    const ofServices = ((await this.#compose?.volumes())?.disks ?? []).filter(({ machine }) => isIn(target, machine));
    const running = change.kind === "corrupt" ? ofServices.find(({ isRunning }) => isRunning) : undefined;
    if (running !== undefined)
      throw new Error(`cannot corrupt ${target}: ${running.machine} is running, so crash it first`);
    const ofProcesses = await server.of(this.processes.filter(({ id }) => isIn(target, id)));
    // A wipe leaves the volumes of Compose services alone.
    return await server.change([...ofProcesses, ...(change.kind === "remount" ? [] : ofServices)], change);
  }

  protected override async removeAll(keepsLogs: boolean): Promise<void> {
    const { logFolder } = this;
    if (keepsLogs && logFolder !== undefined)
      await this.#compose?.saveLogs(join(logFolder, COMPOSE_LOGS)).catch((error: Error) => process.emitWarning(error));
    // A test may have deleted its temporary directory already, and with it the record of the project.
    await (hasManifest(this.folder) ? removeContainers(this.folder, this.joined) : this.#project.remove(this.joined));
  }

  protected override async refreshAll(): Promise<void> {
    const statuses = await this.#project.statuses();
    const hasRouter = await this.links.repair(statuses);
    await onEach(this.processes, (it) => it.refresh(hasRouter ? statuses.get(it.container) : undefined));
  }

  protected override async suspendBackend(): Promise<void> {
    await this.joined.release();
    await this.#compose?.stop();
    await this.links.removeEmulator();
    await this.#project.unmountDisks();
    if (!isUp(await inspect(this.links.router.container))) return;
    if (this.#plan.diskSizeMb !== undefined) await this.links.router.client.call("saveDisks");
    await docker("stop", this.links.router.container);
  }

  protected override async closeProxies(): Promise<void> {
    await this.joined.close();
    await super.closeProxies();
  }

  get #engine(): Engine {
    return { project: this.#project, plan: this.#plan, subnet: this.#subnet };
  }

  async #createServices(project: ComposeProject, signal: AbortSignal): Promise<void> {
    const address = (n: number): string => fixedAddress(this.#subnet, this.#plan.parts.length + 1 + n);
    await this.#compose?.create(
      project,
      address,
      { signal, onProgress: this.options.onProgress },
      this.lossyDisks ? () => this.#mountServices() : undefined,
    );
    for (const { name, published } of this.composeServices) {
      for (const { wanted, actual } of published.filter((it) => it.wanted !== it.actual))
        this.warn(`Port ${wanted} is in use, so the Compose service ${name} has port ${actual} instead.`);
    }
  }

  async #mountServices(): Promise<void> {
    const { disks = [], shared = [] } = (await this.#compose?.volumes()) ?? {};
    for (const path of shared)
      this.warn(`power-loss does not affect ${path}, because another container has that volume too.`);
    await this.#disks?.change(disks, { kind: "mount" });
  }

  /** Creates whatever the containers need and the engine does not have yet. */
  async #prepareEngine(isAdopted = false): Promise<void> {
    const { signal } = this.options;
    for (const image of imagesOf(this.#plan)) await ensureImage(image, this.options);
    this.progress("Preparing the network, volumes and certificates", signal);
    await this.#project.record();
    this.#subnet = await this.#project.createNetwork();
    await this.links.start(this.#engine);
    this.#disks = new ContainerDisks(this.#engine);
    if (this.lossyDisks) await this.#disks.change(await this.#disks.of(this.#plan.parts), { kind: "mount" });
    signal?.throwIfAborted();
    // A router that is taken over may be of an earlier release, and its containers have their certificates.
    if (this.#plan.tls && !isAdopted) await this.links.router.client.call("certify", this.#plan.parts);
  }
}
