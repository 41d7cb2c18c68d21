import { existsSync } from "node:fs";
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import type { Duplex } from "node:stream";
import { natsClusterWarning, provideNatsServer } from "@steppe/runtime/nats-binary";
import type { ApiListener } from "../../api-proxy/api-proxy.ts";
import { BaseCluster, type Region } from "../../base-cluster.ts";
import type { NetworkSettings } from "../../cluster-handle.ts";
import { corrupt } from "../../disks/corrupt.ts";
import type { Disk, DiskChange, DiskOutcome, DiskRule, RuleHit } from "../../disks/disks.ts";
import { OPERATIONS, type Operation } from "../../faults/operations.ts";
import { reserveEntry } from "../../folder/manifest.ts";
import { checkPortIsFree, urlOf } from "../../host/ports.ts";
import { rejectSuspended } from "../../lifecycle/cluster-home.ts";
import { FOLDER_VARIABLE } from "../../lifecycle/end-processes.ts";
import { type ClusterProcess, onEach, type Role } from "../../process.ts";
import { inThread } from "../../tasks/in-thread.ts";
import { bootstrapConfig, mergeConfigs } from "../../topology/agent-config.ts";
import {
  type AgentConfig,
  type ClusterOptions,
  checkOptions,
  checkRegions,
  checkRestoreOptions,
  type RegionOptions,
  type RestoreOptions,
  wantsNetwork,
} from "../../topology/options.ts";
import {
  type ProcessPlan,
  planTopology,
  type RegionPlan,
  requestedRegions,
  type Topology,
} from "../../topology/topology.ts";
import { agentProgram, configuredHttp, movesData } from "./agent.ts";
import { type Credentials, createCredentials, issueCertificate, NATS_USER, readCredentials } from "./credentials.ts";
import { disksOf, rejectSharedVolumes } from "./disks.ts";
import { Hub, type SavedHub } from "./hub/hub.ts";
import { endpointsOf, machineOf, namespaced } from "./hub/namespaced.ts";
import { isOnNetwork, type Machine } from "./hub/protocol.ts";
import { type Endpoint, LocalBackend, LocalProcess, type Program, type SavedProcess } from "./local-process.ts";
import { natsProgram } from "./nats.ts";
import { ProcessLinks } from "./process-links.ts";

/** What `Cluster.restore` needs to restore a cluster. It is plain JSON: store it, and pass it back unchanged. */
export interface ClusterState {
  /** @internal */
  readonly regions: readonly { name: string; schedules: boolean; parts: readonly SavedProcess[] }[];
  /** @internal */
  readonly acl: boolean;
  /** The management token, if access control is enabled. */
  readonly token: string | undefined;
  /** @internal Path of nats-server; empty if none is used. */
  readonly nats: string;
  /** @internal HTTP ports that the user chose. */
  readonly fixedPorts: readonly number[];
  /** @internal The `networkInterface` option; null if it was not given. Missing in the state of earlier releases. */
  readonly networkInterface?: string | null;
  /** @internal Missing without the `network` option. */
  readonly network?: (NetworkSettings & { readonly hub: SavedHub | undefined }) | undefined;
  /** @internal Missing without the `lossyDisks` option. */
  readonly lossyDisks?: boolean | undefined;
  /** @internal Missing without the `logLevel` option. */
  readonly logLevel?: ClusterOptions["logLevel"];
}

interface Site extends ProcessPlan {
  readonly folder: string;
  readonly api: ApiListener | undefined;
}

/** A multi-region cluster whose processes run directly on this machine. It inherits most methods from `BaseCluster`. */
export class Cluster extends BaseCluster<ProcessLinks | Hub> {
  readonly #saved: readonly SavedProcess[];
  readonly #fixedPorts: number[] = [];
  /** By region: the endpoints of the routes between its NATS nodes. */
  readonly #routes = new Map<string, Endpoint[]>();
  #nats = "";
  #credentials: Credentials | undefined;

  private constructor(options: ClusterOptions, saved: readonly SavedProcess[] = [], hub?: SavedHub) {
    const { latency, lossyDisks = false } = options;
    // Lossy disks imply `network`, because one helper process, the hub, provides both the FUSE disks and the network
    // namespaces.
    const network = wantsNetwork(options) || lossyDisks;
    super({ ...options, network }, (folder) =>
      network ? new Hub({ folder, latency, lossyDisks, saved: hub }) : new ProcessLinks(reserveEntry(folder, ".doors")),
    );
    if (this.links instanceof Hub) {
      this.links.onFailure = () => void this.#loseNetwork();
      this.links.onWarning = (text) => this.warn(text);
    }
    this.#saved = saved;
  }

  /** Starts all regions. Resolves when each has a leader, its nodes are ready, and it knows the other regions. */
  static async start(options: ClusterOptions = {}): Promise<Cluster> {
    checkOptions(options);
    rejectSuspended(options.folder);
    const cluster = new Cluster(options);
    return await cluster.launch([], async () => {
      cluster.#credentials = await createCredentials(cluster.folder, options.acl === true);
      const planned = cluster.#plan(options);
      await onEach([planned, cluster.#hub?.start()], (it) => it);
      return await planned;
    });
  }

  /**
   * Restores a cluster from its directory and the result of `state()`. If this fails, the data is kept; with `adopt`,
   * which takes over the processes instead of restarting them, running processes also keep running.
   */
  static async restore(folder: string, state: ClusterState, options: RestoreOptions = {}): Promise<Cluster> {
    checkRestoreOptions(options);
    // State from earlier releases lacks `networkInterface`. It defaults to "", the default route's interface, because
    // the stored allocations have their ports on that address.
    const { regions, acl, token, nats, fixedPorts, networkInterface = "", network, lossyDisks, logLevel } = state;
    const saved = regions.flatMap(({ parts }) => parts);
    const kept = {
      acl,
      networkInterface: networkInterface ?? undefined,
      network: network !== undefined,
      latency: network?.latency,
      lossyDisks,
      logLevel,
    };
    const cluster = new Cluster({ ...options, ...kept, folder }, saved, options.adopt ? network?.hub : undefined);
    cluster.token = token;
    await cluster.reopen(options.adopt, async () => {
      const binary = nats === "" || existsSync(nats) ? { path: nats } : await provideNatsServer(options);
      if (binary.path === undefined)
        throw new Error(`this cluster requires nats-server, but ${nats} no longer exists. ${binary.reason}`);
      cluster.#nats = binary.path;
      cluster.#credentials = options.adopt ? readCredentials(folder) : await createCredentials(folder, acl);
      return regions.map(({ name, schedules, parts }) => {
        const fixed = (port = 0): number => (fixedPorts.includes(port) ? port : 0);
        const processes = parts.map(({ id, role, httpPort }) => ({
          id,
          region: name,
          role,
          httpPort: fixed(httpPort),
        }));
        return { name, schedules, processes };
      });
    });
    if (network !== undefined && cluster.#hub?.saved === undefined && cluster.processes.some(({ pid }) => pid))
      await cluster.#loseNetwork();
    return cluster;
  }

  /** Returns what `Cluster.restore` needs. */
  state(): ClusterState {
    const regions = this.regions.map(({ name, schedules, processes }) => {
      return { name, schedules, parts: processes.map((it) => (it as LocalProcess).saved) };
    });
    const { acl = false, networkInterface = null, logLevel } = this.options;
    const network = this.network && { ...this.network, hub: this.#hub?.saved };
    return {
      regions,
      acl,
      token: this.token,
      nats: this.#nats,
      fixedPorts: this.#fixedPorts,
      networkInterface,
      ...(network && { network }),
      ...(this.lossyDisks && { lossyDisks: true }),
      ...(logLevel && { logLevel }),
    };
  }

  /**
   * Opens a TCP connection. With the `network` option, tasks are in network namespaces, and are reached through a
   * tunnel to the helper process that runs the network.
   */
  override connect(host: string, port: number): Promise<Duplex> {
    return this.#hub !== undefined && isOnNetwork(host) ? this.#hub.connect(host, port) : super.connect(host, port);
  }

  /**
   * Returns the start of a command line that runs a program of this machine on the cluster's network, where it reaches
   * tasks directly. With a name, the program runs on that node, or on that region's first node, and is subject to the
   * node's faults. Without the `network` option, the list is empty.
   */
  override async commandIn(name?: string): Promise<readonly string[]> {
    const named = name === undefined ? [] : this.processesOf(name);
    const process = named.find(({ role }) => role === "client") ?? named[0];
    if (this.#hub === undefined) return [];
    return process === undefined ? this.#hub.launcher() : await this.#hub.commandIn(machineOf(process, this.regions));
  }

  /** Adds a region to the running cluster, and resolves with it when the cluster is ready. */
  async addRegion(options: RegionOptions): Promise<Region> {
    await this.addRegions(options);
    return this.region(options.name);
  }

  /** Adds several regions at once. */
  async addRegions(...regions: readonly (string | RegionOptions)[]): Promise<void> {
    const existing = this.regions.map(({ name }) => name);
    checkRegions(regions, existing);
    await this.startRegions(await this.#plan({ ...this.options, regions, signal: undefined }));
  }

  /** Starts one more server, worker or node agent in the named region. */
  async add(name: string, role: Exclude<Role, "nats">): Promise<ClusterProcess> {
    const { processes, schedules } = this.region(name);
    const id = `${name}/${role}-${processes.filter((it) => it.role === role).length + 1}`;
    const plan = { id, region: name, role, httpPort: 0 };
    const added = await this.addProcess(plan, { name, schedules, processes: [plan] });
    await added.start();
    return added;
  }

  protected override async createProcess(plan: ProcessPlan, region: RegionPlan): Promise<LocalProcess> {
    const saved = this.#saved.find(({ id }) => id === plan.id);
    const folder = reserveEntry(this.folder, plan.id);
    await mkdir(folder, { recursive: true });
    if (plan.httpPort > 0) this.#fixedPorts.push(plan.httpPort);
    const api = plan.role === "server" || plan.role === "client" ? await this.#openApi(plan, saved) : undefined;
    const { links } = this;
    const program =
      links instanceof Hub
        ? this.#namespacedProgram(links, { ...plan, folder, api }, region)
        : await this.#proxiedProgram(links, { ...plan, folder, api }, region);
    return new LocalProcess(plan, new LocalBackend(folder, program, saved), {
      api,
      saved,
      onChange: () => this.changed(),
    });
  }

  protected override async isTaskAddress(host: string, port: number): Promise<boolean> {
    const agents = this.processes.filter(({ role }) => role === "server" || role === "client");
    if (this.#hub !== undefined) {
      return agents.some((it) => machineOf(it, this.regions).address === host && it.rpc !== `${host}:${port}`);
    }
    const dataDirs = agents.map(({ id }) => join(this.folder, id, "data"));
    return await inThread("isTaskAddress", dataDirs, host, port);
  }

  protected override async changeDisks(target: string, change: DiskChange): Promise<DiskOutcome> {
    const disks = this.processesOf(target).flatMap((it) => this.#disksOf(it));
    if (change.kind === "corrupt") rejectSharedVolumes(disks, this.#allDisks);
    if (change.kind === "corrupt" && !this.lossyDisks) return { damage: corrupt(disks, change) };
    return (await this.#hub?.changeDisks(disks, change)) ?? { damage: [] };
  }

  protected override async lossyDisksOf(target: string): Promise<Disk[]> {
    return this.processesOf(target).flatMap((it) => this.#disksOf(it));
  }

  protected override async impairDisks(rules: readonly DiskRule[], halting: readonly string[]): Promise<RuleHit[]> {
    return (await this.#hub?.impairDisks(rules, halting)) ?? [];
  }

  protected override removeAll(): Promise<void> {
    return onEach([...this.processes, this.#hub], (it) => it?.kill());
  }

  protected override async suspendBackend(): Promise<void> {
    await this.#hub?.kill();
  }

  protected override killAllSync(): void {
    void this.removeAll();
  }

  protected override limitation({ kind }: Operation, targeted: readonly ClusterProcess[]): string | undefined {
    const { reachesTasks, diskChange, impairsDisks } = OPERATIONS[kind];
    const moved = targeted
      .filter(({ role }) => ((diskChange ?? impairsDisks) ? role !== "nats" : reachesTasks && role === "client"))
      .find(({ id, role }) => movesData(this.options.config?.({ id, role }) ?? {}));
    return (
      moved &&
      `${kind} cannot find the data and tasks of ${moved.id}: remove data_dir, alloc_dir and state_dir from its config`
    );
  }

  get #hub(): Hub | undefined {
    return this.links instanceof Hub ? this.links : undefined;
  }

  get #allDisks(): Disk[] {
    return this.processes.flatMap((it) => this.#disksOf(it));
  }

  #disksOf({ id, role }: Pick<ProcessPlan, "id" | "role">): Disk[] {
    return disksOf({ id, role }, this.folder, role === "nats" ? {} : this.#earlyConfig({ id, role }));
  }

  /**
   * Crashes all processes after the hub, which runs their network, has exited: only a restart gives a process a
   * connected network namespace again.
   */
  async #loseNetwork(): Promise<void> {
    this.warn("The process that ran the cluster's network has exited, so all regions were crashed. Restart them.");
    await onEach(this.processes, (it) => it.crash()).catch(({ message }: Error) => this.warn(message));
  }

  async #proxiedProgram(links: ProcessLinks, site: Site, region: RegionPlan): Promise<Program> {
    const saved = this.#saved.find(({ id }) => id === site.id);
    const endpoints: Endpoint[] = [];
    for (const index of hasRoutes(site, region) ? [0, 1] : [0]) {
      const wanted = saved?.doors[index]?.port ?? site.rpcPort ?? 0;
      const listener = await this.listen(site, wanted, (port) => links.open(site.id, port));
      endpoints.push({ address: listener.address, bind: { host: "127.0.0.1", port: 0 }, listener });
    }
    const program = this.#program(site, endpoints);
    return site.role === "nats" ? program : { ...program, env: await links.environment(site.id, program.env) };
  }

  #namespacedProgram(hub: Hub, site: Site, region: RegionPlan): Program {
    const machine = (): Machine => machineOf(site, this.regions);
    const endpoints = endpointsOf(site.role, machine().address);
    const disks = (): Disk[] => (this.lossyDisks ? rejectSharedVolumes(this.#disksOf(site), this.#allDisks) : []);
    return namespaced(
      this.#program(site, hasRoutes(site, region) ? endpoints : endpoints.slice(0, 1)),
      hub,
      machine,
      disks,
    );
  }

  #program(site: Site, [rpc, routes]: readonly Endpoint[]): Program {
    const { id, role, region } = site;
    const env = { [FOLDER_VARIABLE]: this.folder };
    if (role === "nats") {
      const allRoutes = this.#routes.get(region) ?? [];
      this.#routes.set(region, allRoutes);
      if (routes !== undefined) allRoutes.push(routes);
      const password = this.#credentials?.natsPassword;
      return natsProgram({ ...site, binary: this.#nats, env, password, clients: rpc as Endpoint, routes, allRoutes });
    }
    return agentProgram({
      ...site,
      env: { ...env, ...this.options.env?.({ id, role }) },
      rpc: rpc as Endpoint,
      options: this.options,
      clusterConfig: async () =>
        mergeConfigs(
          this.clusterConfig(site),
          // Saves each server a second of its start.
          role === "server" && { server: { region_size: this.region(region).servers.length } },
          await this.#credentialsConfig(site),
        ),
    });
  }

  async #credentialsConfig(site: Site): Promise<AgentConfig> {
    const credentials = this.#credentials;
    if (credentials === undefined) return {};
    const { authority } = credentials;
    const usesNats = site.role !== "client" && this.region(site.region).nats.length > 0;
    // If the user configures TLS for any agent, issue no certificates: agents with the user's certificates and agents
    // with the cluster's would not trust each other.
    const hasOwnTls = this.processes.some((it) => it.role !== "nats" && this.#earlyConfig(it).tls !== undefined);
    return mergeConfigs(
      usesNats && { nats: { user: NATS_USER, password: credentials.natsPassword } },
      site.role !== "worker" &&
        authority !== undefined &&
        !hasOwnTls && { tls: await issueCertificate(authority, site) },
      site.role === "server" && bootstrapConfig(this.token),
    );
  }

  /** Plans the topology, and downloads nats-server if necessary. */
  async #plan(options: ClusterOptions): Promise<Topology> {
    const counts = requestedRegions(options).map(({ natsNodes }) => natsNodes);
    const nats = counts.some((count) => count !== 0) ? await provideNatsServer(options) : undefined;
    this.#nats = nats?.path ?? this.#nats;
    const tooOld = nats?.path !== undefined && counts.includes(3) ? natsClusterWarning(nats) : undefined;
    if (tooOld !== undefined) this.warn(tooOld);
    const topology = planTopology(options, { withoutNats: nats?.path === undefined ? nats?.reason : undefined });
    for (const { httpPort } of topology.regions.flatMap(({ processes }) => processes)) await checkPortIsFree(httpPort);
    return topology;
  }

  async #openApi(plan: ProcessPlan, saved: SavedProcess | undefined): Promise<ApiListener> {
    const { host, port } = configuredHttp(this.#earlyConfig(plan));
    const open = (at: number): Promise<ApiListener> => this.apiProxy.open(plan.id, at, host);
    const api = await (port === undefined ? this.listen(plan, saved?.httpPort ?? plan.httpPort, open) : open(port));
    return { ...api, url: urlOf(host, api.port) };
  }

  /**
   * Calls the user's `config` function and ignores its errors, because it may look up processes that do not exist yet.
   * Errors surface when the function is called again at the process's start.
   */
  #earlyConfig({ id, role }: Pick<ProcessPlan, "id" | "role">): AgentConfig {
    try {
      return this.options.config?.({ id, role }) ?? {};
    } catch {
      return {};
    }
  }
}

function hasRoutes({ role }: ProcessPlan, { processes }: RegionPlan): boolean {
  return role === "nats" && processes.filter((it) => it.role === "nats").length > 1;
}
