// The host, which runs this code, uses only the Docker engine and ports published on its loopback interface.
// No container calls the host. The router is a container that proxies connections:
//
//   client -> API proxy -> published port -> process      process -> router -> process      host -> router -> task
import { realpathSync } from "node:fs";
import { join } from "node:path";
import type { Duplex } from "node:stream";
import { BaseCluster } from "../../base-cluster.ts";
import type { Disk, DiskChange, DiskEffect, DiskOutcome, DiskRule, RuleHit, Uncovered } from "../../disks/disks.ts";
import type { ComposeContainer, ComposeCopy, ComposeService } from "../../faults/compose-services.ts";
import { outageOf } from "../../faults/operations.ts";
import { hasManifest, reserveEntry } from "../../folder/manifest.ts";
import { docker, dockerWith, inspect, isUp, LONG } from "../../host/docker.ts";
import { isLocalHost, localAddressOf } from "../../host/local-host.ts";
import { checkPortIsFree } from "../../host/ports.ts";
import { rejectSuspended } from "../../lifecycle/cluster-home.ts";
import { isIn } from "../../links/rules.ts";
import { onEach } from "../../process.ts";
import { publishesPort } from "../../tasks/container-tasks.ts";
import { bootstrapConfig, mergeConfigs } from "../../topology/agent-config.ts";
import { checkRestoreOptions, type RestoreOptions } from "../../topology/options.ts";
import type { ProcessPlan } from "../../topology/topology.ts";
import { createNetworks, type Network, planNetworks } from "./compose/networks.ts";
import { type ComposeProject, readCompose } from "./compose/read-project.ts";
import { type CopyFacts, RunningProject } from "./compose/running-project.ts";
import { containerSecrets, declaredSecrets, rejectMasked } from "./compose/secrets.ts";
import { ServiceDisks } from "./compose/service-disks.ts";
import { rejectSharedRoutes } from "./compose/traefik.ts";
import { configFiles } from "./config-files.ts";
import { ContainerBackend, ContainerProcess, type SavedContainer } from "./container.ts";
import { ContainerDisks } from "./container-disks.ts";
import { ContainerLinks } from "./container-links.ts";
import { copierArguments, type Engine } from "./create-arguments.ts";
import { ensureImage, imagesOf } from "./images.ts";
import { JoinedContainers } from "./joined-containers.ts";
import {
  CONTAINER_KEYS,
  type ContainerOptions,
  type ContainerPlan,
  composeSettingsOf,
  hasApi,
  type Plan,
  planContainers,
  regionsOf,
} from "./plan.ts";
import { Project, removeContainers } from "./project.ts";
import { fixedAddress, isContainerAddress } from "./subnet.ts";

const RPC_PORT = 4647;
/** The directory for the Compose services' logs. Region names have no dots, so it cannot collide with a region's. */
const COMPOSE_LOGS = "compose.logs";
const COMPOSE_FILE = "compose-copy.yaml";

/**
 * What `ContainerCluster.restore` needs to restore a cluster. It is plain JSON: store it, and pass it back unchanged.
 */
export interface ContainerClusterState {
  /** @internal */
  readonly plan: Plan;
  /** The management token, if access control is enabled. */
  readonly token: string | undefined;
  /** @internal The processes' containers, by process ID. */
  readonly parts: Readonly<Record<string, SavedContainer>>;
  /** @internal */
  readonly composeServices?: readonly ComposeService[] | undefined;
  /** @internal */
  readonly composeFacts?: CopyFacts | undefined;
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
  /** The containers of `runContainer`. */
  readonly #guests = new Set<string>();
  #subnet = "";
  #disks: ContainerDisks | undefined;

  private constructor(
    { plan, parts, composeServices, composeFacts }: Omit<ContainerClusterState, "token">,
    options: ContainerOptions,
  ) {
    const { dockerJobs, diskSizeMb, image, acl, network, latency, lossyDisks, logLevel } = plan;
    const projectIn = (folder: string): Project => new Project(realpathSync(folder));
    super(
      { ...options, acl, network, latency, lossyDisks, logLevel },
      (folder) => new ContainerLinks(projectIn(folder)),
      {
        dockerJobs,
        diskSizeMb,
        image,
        ...(plan.compose && composeSettingsOf(plan)),
      },
    );
    this.#project = projectIn(this.folder);
    this.joined = new JoinedContainers(this.#project.name, this.folder, (text) => this.warn(text));
    this.joined.onSurvived = (container) => this.links.plugIn(container);
    this.#plan = plan;
    this.links.onWarning = (text) => this.warn(text);
    this.#saved = new Map(Object.entries(parts));
    this.#compose = composeServices && new RunningProject(this.#project, composeServices, composeFacts);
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
    cluster.keptLogs.hide(declaredSecrets(project));
    let networks: readonly Network[] = [];
    return await cluster.launch(
      warnings,
      async () => {
        // Remove leftover containers: an earlier cluster's directory may have been deleted while that cluster ran.
        await cluster.#project.remove(cluster.joined);
        for (const { httpPort } of plan.parts) await checkPortIsFree(httpPort, plan.publish);
        if (project !== undefined) await rejectSharedRoutes(project.model, cluster.#project.name);
        await cluster.#prepareEngine();
        if (project !== undefined) networks = await cluster.#createProjectNetworks(project);
        await cluster.#startSidecars();
        return { regions: regionsOf(plan), warnings: [] };
      },
      project &&
        ((signal) =>
          cluster
            .#createServices(project, networks, signal)
            .catch((error) => rejectMasked(error, cluster.#project.composeContainers(), project))),
    );
  }

  /** Restores a cluster from its directory and the result of `state()`. If this fails, the data is kept. */
  static async restore(
    folder: string,
    state: ContainerClusterState,
    options: RestoreOptions = {},
  ): Promise<ContainerCluster> {
    checkRestoreOptions(options, CONTAINER_KEYS);
    const cluster = new ContainerCluster(state, { ...options, folder });
    cluster.token = state.token;
    if (options.env !== undefined)
      cluster.warn("env is ignored: containers keep the environment of their first start.");
    return await cluster.reopen(options.adopt, async () => {
      await cluster.#prepareEngine();
      await cluster.#startSidecars(options.adopt);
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
      await cluster.#mountServices();
      if (!options.adopt)
        await cluster.#compose
          ?.start(options)
          .catch((error) => rejectMasked(error, cluster.#project.composeContainers()));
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
    return {
      plan: this.#plan,
      token: this.token,
      parts,
      composeServices: this.#compose?.services,
      composeFacts: this.#compose?.facts,
    };
  }

  override get composeServices(): readonly ComposeService[] {
    return this.#compose?.services ?? [];
  }

  override get composeCopy(): ComposeCopy | undefined {
    return this.#compose && (this.#compose.facts.copy ?? { name: this.#project.composeName });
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
   * Opens a TCP connection. An address on the cluster's network, or the name of a process or Compose service, is
   * reached through a tunnel. A port that a Compose file publishes reaches its service, even if that port was in use
   * and the service publishes another.
   */
  override async connect(host: string, port: number): Promise<Duplex> {
    const address = await this.#addressOf(host);
    if (this.#isContainerAddress(address)) return await this.links.router.client.connect(address, port);
    const published = await this.#publishedAt(host, port);
    if (published === undefined) return await super.connect(host, port);
    return await super.connect(published.host, published.port).catch(async (error) => {
      // Fall back to a tunnel through the router container. Docker in a virtual machine may publish a port seconds
      // after the container has started, which must not look like an outage of the service.
      const behind = this.#isDown(published.port) ? undefined : await this.#compose?.behindPort(published.port);
      if (behind === undefined) throw error;
      return await this.links.router.client.connect(behind.address, behind.port);
    });
  }

  protected override async isTaskAddress(host: string, port: number): Promise<boolean> {
    const address = await this.#addressOf(host);
    if (this.#isContainerAddress(address)) {
      const role = this.processes.find((it) => it.address === address)?.role;
      const isOwnPort = role === "nats" || (role !== undefined && port === RPC_PORT);
      return !isOwnPort && address !== fixedAddress(this.#subnet, 0);
    }
    if ((await this.#publishedAt(host, port)) !== undefined) return true;
    const nodes = this.processes.flatMap(({ role, allocDir }) => (role === "client" && allocDir.container) || []);
    return this.#plan.dockerJobs === true && isLocalHost(host) && (await publishesPort(nodes, port));
  }

  #isContainerAddress(address: string): boolean {
    return isContainerAddress(this.#subnet, address) || this.#engine.serviceAddresses.includes(address);
  }

  /** Whether the service that publishes this port is down because of a fault. */
  #isDown(port: number): boolean {
    const { name } = this.composeServices.find((it) => it.published.some(({ actual }) => actual === port)) ?? {};
    return this.faults.some(
      ({ operation, containers }) =>
        outageOf(operation) && containers?.includes(`${this.#project.composeName}-${name}-1`),
    );
  }

  async #addressOf(host: string): Promise<string> {
    return this.processes.find(({ name }) => name === host)?.address ?? (await this.#compose?.addressOf(host)) ?? host;
  }

  /** Where the copy publishes a port of the Compose file. The copy's own number for that port works too. */
  async #publishedAt(host: string, port: number): Promise<{ host: string; port: number } | undefined> {
    const ports = this.composeServices.flatMap(({ published }) => published);
    const found = ports.find(({ wanted }) => wanted === port) ?? ports.find(({ actual }) => actual === port);
    const address = found && (await localAddressOf(host));
    return found && address ? { host: address, port: found.actual } : undefined;
  }

  /**
   * Runs your own container on the cluster's network, with `name` as its host name, and removes it at `reset` or `close`.
   * `args` are passed to `docker run`. Resolves with the container's name and its published host port, or 0 if it has
   * none.
   */
  async runContainer(name: string, ...args: readonly string[]): Promise<{ container: string; port: number }> {
    const container = this.#project.nameOf(name);
    const all = [...this.#project.member(name), ...args];
    this.#guests.add(container);
    if (this.#plan.hasProjectNetworks) {
      // Attach the container to the project's networks before it starts, so that its first DNS lookup succeeds.
      await dockerWith(LONG, "create", ...all);
      await this.#attachGuests();
      await docker("start", container);
    } else await dockerWith(LONG, "run", "--detach", ...all);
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
      files: () => {
        const ofCluster = mergeConfigs(this.clusterConfig(plan), role === "server" && bootstrapConfig(this.token));
        return configFiles({ ...plan, config: ownConfig() }, this.#plan, ofCluster, this.#project.nameOf(plan.name));
      },
    });
    const saved = { state: state === "frozen" ? "paused" : state, isFrozen: state === "frozen" } as const;
    return new ContainerProcess(plan, backend, { api, saved, onChange: () => this.changed() });
  }

  protected override async changeDisks(target: string, change: DiskChange): Promise<DiskOutcome> {
    const server = this.#disks as ContainerDisks;
    const services = await this.#serviceDisks();
    // A remount is part of `wipe`, which does not affect the volumes of Compose services.
    const all = change.kind === "remount" ? [] : services.of(target);
    const ofServices = change.kind === "power-loss" || change.kind === "corrupt" ? services.losable(target) : all;
    const ofProcesses = await server.of(this.processes.filter(({ id }) => isIn(target, id)));
    if (change.kind === "corrupt") services.checkCorruptible(target, ofProcesses.length > 0);
    return await server.change([...ofProcesses, ...ofServices], change);
  }

  protected override async lossyDisksOf(target: string): Promise<Disk[]> {
    await this.#verifyDisks(target, await this.#serviceDisks());
    const ofProcesses = await (this.#disks as ContainerDisks).of(this.processes.filter(({ id }) => isIn(target, id)));
    return [...ofProcesses, ...(await this.#serviceDisks()).of(target)];
  }

  protected override impairDisks(rules: readonly DiskRule[], halting: readonly string[]): Promise<RuleHit[]> {
    return (this.#disks as ContainerDisks).impair(rules, halting);
  }

  protected override async checkDisks(target: string, effect: DiskEffect): Promise<Uncovered[]> {
    if (effect !== "corrupt" && !this.lossyDisks) return [];
    const server = this.#disks as ContainerDisks;
    const services = await this.#serviceDisks();
    const spared = await server.withWrites(services.spared(target, effect));
    if (effect !== "power-loss") return spared;
    await this.#verifyDisks(target, services);
    const unseen = services.losable(target).filter((it) => services.holderOf(it) && !server.hasSeen(it));
    return [
      ...spared,
      ...unseen.map(({ prefix, machine }) => ({
        mount: prefix,
        reason: `${prefix} of ${machine} was not seen to be a lossy disk`,
      })),
    ];
  }

  protected override async removeAll(keepsLogs: boolean): Promise<void> {
    if (keepsLogs && this.#compose !== undefined)
      await this.keptLogs.keep(COMPOSE_LOGS, async (folder) => {
        this.keptLogs.hide(await containerSecrets(await this.#project.composeContainers()));
        await this.#compose?.saveLogs(folder);
      });
    // A test may have deleted its temporary directory already, and with it the file by which `removeContainers` knows
    // that the cluster has Docker resources.
    await this.#project.reportStopping(
      hasManifest(this.folder) ? removeContainers(this.folder, this.joined) : this.#project.remove(this.joined),
      this.options.onProgress,
    );
  }

  protected override async resetBackend(): Promise<void> {
    if (this.#guests.size > 0) await docker("rm", "--force", "--volumes", ...this.#guests);
    this.#guests.clear();
  }

  protected override async refreshAll(): Promise<void> {
    const statuses = await this.#project.statuses();
    const hasRouter = await this.links.repair(statuses);
    await onEach(this.processes, (it) => it.refresh(hasRouter ? statuses.get(it.container) : undefined));
  }

  protected override async suspendBackend(): Promise<void> {
    await this.joined.release();
    await this.#project.reportStopping(this.#project.stopWriters({ keepsVolumes: true }), this.options.onProgress);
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
    const serviceAddresses = this.#compose?.facts.addresses ?? [];
    return { project: this.#project, plan: this.#plan, subnet: this.#subnet, serviceAddresses };
  }

  async #createProjectNetworks({ model }: ComposeProject): Promise<Network[]> {
    const compose = this.#compose as RunningProject;
    const networks = await createNetworks(planNetworks(model), this.#project, async (flags) => {
      const subnet = await this.#project.createNetwork(flags);
      return (n) => fixedAddress(subnet, this.#plan.parts.length + 1 + n);
    });
    compose.facts = { ...compose.facts, addresses: networks.flatMap(({ addresses }) => [...addresses.values()]) };
    return networks;
  }

  async #createServices(project: ComposeProject, networks: readonly Network[], signal: AbortSignal): Promise<void> {
    await this.#compose?.create(project, {
      pinsNames: this.#plan.composeDns !== "docker",
      copierArguments: (mounts) => copierArguments(this.#engine, mounts),
      networks,
      file: reserveEntry(this.folder, COMPOSE_FILE),
      signal,
      onProgress: this.options.onProgress,
      warn: (text) => this.warn(text),
      beforeStart: () => this.#mountServices(),
    });
    if (this.lossyDisks) await this.#disks?.verify((await this.#serviceDisks()).uses());
    await this.#attachGuests();
  }

  async #attachGuests(): Promise<void> {
    if (this.#plan.hasProjectNetworks) await this.links.attachGuests();
  }

  async #serviceDisks(): Promise<ServiceDisks> {
    return (await this.#compose?.disks()) ?? new ServiceDisks([]);
  }

  async #verifyDisks(target: string, services: ServiceDisks): Promise<void> {
    const server = this.#disks as ContainerDisks;
    const running = this.processes.filter(({ id, pid }) => isIn(target, id) && pid);
    const ofProcesses = (await server.of(running)).map((disk) => ({ disk, pid: this.process(disk.machine).pid ?? 0 }));
    await server.verify([...ofProcesses, ...services.uses(target)]);
  }

  async #mountServices(): Promise<void> {
    if (this.lossyDisks) await this.#disks?.change((await this.#serviceDisks()).of(), { kind: "mount" });
  }

  async #prepareEngine(): Promise<void> {
    for (const image of imagesOf(this.#plan)) await ensureImage(image, this.options);
    this.progress("Preparing the network, volumes and certificates", this.options.signal);
    await this.#project.record();
  }

  /**
   * Starts the router, which proxies the connections between processes, and any other helper containers, and creates
   * the network, disk mounts and certificates if they are missing.
   */
  async #startSidecars(isAdopted = false): Promise<void> {
    this.#subnet = await this.#project.createNetwork();
    await this.links.start(this.#engine);
    await this.#attachGuests();
    this.#disks = new ContainerDisks(this.#engine);
    if (this.lossyDisks) await this.#disks.change(await this.#disks.of(this.#plan.parts), { kind: "mount" });
    this.options.signal?.throwIfAborted();
    // The router container issues the TLS certificates. Running containers that are taken over have theirs already.
    if (this.#plan.tls && !isAdopted) await this.links.router.client.call("certify", this.#plan.parts);
  }
}
