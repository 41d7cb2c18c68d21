// Wires the node agent, and starts and stops its parts in order. `session.ts` keeps the connection to the servers,
// `status-outbox.ts` delivers the status reports, and `../allocations` runs the allocations.
import { existsSync, mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { within } from "@steppe/concurrency";
import { type Clock, coreSpeed, type Logger, type Random, type Tracer } from "@steppe/model";
import type { AllocationUpdate, Node, NodeIdentity } from "@steppe/proto";
import type { AllocRunnerDeps } from "../alloc/runner.ts";
import { AllocationStore } from "../alloc/store.ts";
import { stopWhenDisconnected } from "../allocations/disconnect.ts";
import { GarbageCollector } from "../allocations/gc.ts";
import { Reconciler } from "../allocations/reconcile.ts";
import { restoreAllocations, restoreLeases } from "../allocations/restore.ts";
import { type AllocationsDeps, Runners } from "../allocations/runners.ts";
import { probeNetwork } from "../checks/probe.ts";
import { type ClientConfig, type CompiledConfig, compileConfig, type DrainConfig } from "../config.ts";
import { ConsulApi } from "../consul/consul-api.ts";
import { ConsulRegistry } from "../consul/registry.ts";
import { createDrivers } from "../drivers/drivers.ts";
import { inheritedVariables } from "../drivers/inherited-variables.ts";
import { uptimeMs } from "../fence/uptime.ts";
import { fingerprintCni } from "../fingerprint/cni.ts";
import { watchDrivers } from "../fingerprint/driver-watch.ts";
import { nodeCredentials } from "../fingerprint/identity.ts";
import { type Machine, readMachine } from "../fingerprint/machine.ts";
import { watchNeighbours } from "../fingerprint/neighbours.ts";
import { buildNode } from "../fingerprint/node.ts";
import { CniNetworks } from "../networks/cni-networks.ts";
import { hostNetworks } from "../networks/host-networks.ts";
import { inRegionTime, regionNs } from "../region-time.ts";
import { CallMemory } from "../requests/call-memory.ts";
import { HostMeter } from "../requests/host-stats.ts";
import { createRequestHandler, type NodeAccess } from "../requests/methods.ts";
import { RequestServer } from "../requests/request-server.ts";
import type { Connect } from "../server-api.ts";
import { ServerPool } from "../server-pool.ts";
import type { ServeTask } from "../task/steps/task-api.ts";
import type { RegionReads } from "../template/queries.ts";
import { VaultApi } from "../vault/vault-api.ts";
import { DynamicVolumes } from "../volumes/dynamic-volumes.ts";
import { drainNode } from "./drain.ts";
import { NodeMetadata } from "./metadata.ts";
import { type NodeGauge, nodeGauges, taskGauges } from "./metrics.ts";
import { NodeClock, type NodeClockDeps } from "./node-clock.ts";
import { ServerFile } from "./server-file.ts";
import { NodeSession } from "./session.ts";
import { AGENT_OUTBOX, type Deliver, oneByOne, StatusOutbox } from "./status-outbox.ts";

export interface AgentDeps {
  readonly config: ClientConfig;
  readonly connect: Connect;
  /** Reads from the servers of the node's region. */
  readonly reads: RegionReads;
  /** Handles the requests that concern the agent's process, not the node. */
  readonly answer?: NodeAccess["agent"];
  /** Serves the HTTP API on a task's socket. */
  readonly serveTask?: ServeTask;
  readonly clock: Clock;
  /** Replaces the machine's uptime in tests. */
  readonly uptimeMs?: () => number;
  readonly onSkew?: NodeClockDeps["onSkew"];
  readonly random: Random;
  readonly logger: Logger;
  readonly tracer?: Tracer | undefined;
}

export interface AgentStats {
  readonly server: string;
  readonly heartbeats: number;
  /** The time since a server last responded. */
  readonly silentMs: number;
  readonly heartbeatTtlMs: number;
  /** The number of allocations that are not terminal. */
  readonly running: number;
  readonly terminal: number;
  /** The number of status reports that the servers have not acknowledged. */
  readonly unacknowledged: number;
}

export interface NodeAgent {
  readonly nodeId: string;
  /** The node as it is registered with the servers. */
  readonly node: Node;
  /** Restores the stored allocations, and registers the node. Retries until the registration succeeds. */
  start(): Promise<void>;
  /** Has the servers migrate the allocations, and resolves once those have ended. The node stays ineligible. */
  drain(config: DrainConfig): Promise<void>;
  /** Leaves the tasks running, unless `drain` or the configuration says to stop them. */
  stop(options?: { readonly drain?: boolean }): Promise<void>;
  /** Stops all tasks without asking a server. Waits until `start` has found those of an earlier run. */
  stopTasks(): Promise<void>;
  stats(): AgentStats;
  /** The region's time, in Unix nanoseconds. */
  regionNs(): number;
  /** With `ofTasks`, the gauges include each task's resource usage. */
  gauges(ofTasks: boolean): Promise<NodeGauge[]>;
  /** The gRPC addresses of the known servers. */
  servers(): readonly string[];
  setServers(addresses: readonly string[]): void;
}

/** How long a stopping agent tries to deliver its remaining status reports. */
const FINAL_FLUSH_MS = 3_000;

/** How long a node that has rebooted waits for the region's time, before it trusts its wall clock. */
const TIME_WAIT_MS = 3_000;

/** The file in which an operator puts a new node's introduction token, as with Nomad. */
const INTRODUCTION = "intro_token.jwt";

function introductionIn(stateDir: string): string {
  const path = join(stateDir, INTRODUCTION);
  return existsSync(path) ? readFileSync(path, "utf8").trim() : "";
}

export function createAgent(deps: AgentDeps): NodeAgent {
  return new Agent(deps);
}

class Agent implements NodeAgent {
  readonly node: Node;
  readonly #deps: AgentDeps;
  readonly #config: CompiledConfig;
  readonly #restored = Promise.withResolvers<void>();
  readonly #clock: NodeClock;
  /** The addresses of all interfaces, not only the advertised one. */
  readonly #addresses: readonly string[];
  readonly #pool: ServerPool;
  readonly #outbox: StatusOutbox<AllocationUpdate>;
  readonly #store: AllocationStore;
  readonly #runnerDeps: Omit<AllocRunnerDeps, "report">;
  readonly #runners: Runners;
  readonly #allocations: AllocationsDeps;
  readonly #gc: GarbageCollector;
  #session: NodeSession | undefined;
  readonly #requests: RequestServer;
  readonly #dynamicMeta: NodeMetadata;
  readonly #volumes: DynamicVolumes;
  readonly #hostMeter: HostMeter;
  readonly #closing = new AbortController();

  constructor(deps: AgentDeps) {
    const { random, logger } = deps;
    // The fingerprint measures the disk of the allocations' directory, so the directory must exist.
    mkdirSync(deps.config.allocDir || deps.config.dataDir, { recursive: true });
    const machine = readMachine(deps.config.allocDir || deps.config.dataDir, deps.config.networkInterface);
    this.#addresses = [machine.network, ...machine.addresses].map(({ address }) => address);
    this.#config = compileConfig(deps.config, machine.hostname);
    mkdirSync(this.#config.allocDir, { recursive: true });
    this.#store = new AllocationStore(this.#config.stateDir, logger);
    const clock = new NodeClock(this.#config.stateDir, { ...deps, uptimeMs: deps.uptimeMs ?? uptimeMs });
    this.#clock = clock;
    this.#deps = { ...deps, clock };
    this.node = buildNode(
      machine,
      this.#config,
      this.#config.credentials ?? nodeCredentials(this.#config.stateDir, random),
    );
    const { servers, stateDir } = this.#config;
    const stored = new ServerFile(stateDir, servers, logger);
    this.#pool = new ServerPool(servers, clock.observing(deps.connect), clock, random, stored);
    this.#dynamicMeta = new NodeMetadata(this.#config.stateDir, this.node.Meta);
    this.node.Meta = this.#dynamicMeta.effective();
    this.#volumes = new DynamicVolumes(this.node, this.#config.stateDir, this.#config.volumeFolders, logger);
    this.#hostMeter = new HostMeter(this.#config.allocDir, coreSpeed(this.node.NodeResources), clock);
    const calls = new CallMemory(this.#config.stateDir, createRequestHandler(this.#access()), logger);
    this.#requests = new RequestServer({
      identity: identityOf(this.node),
      pool: this.#pool,
      answer: (call, context) => calls.answer(call, context),
      clock,
      random,
      logger,
    });
    const deliver: Deliver<AllocationUpdate> = (server, batch, signal) =>
      oneByOne(server, { ...batch, updates: batch.updates.map((it) => inRegionTime(it, clock)) }, signal);
    this.#outbox = new StatusOutbox(this.#pool, [identityOf(this.node)], deliver, AGENT_OUTBOX, clock, random, logger);
    this.#runnerDeps = this.#createRunnerDeps(machine);
    this.#runners = new Runners(this.#runnerDeps, this.#outbox, (runner) => this.#gc.onEnded(runner), deps.tracer);
    this.#allocations = { runners: this.#runners, outbox: this.#outbox, clock, logger, signal: this.#closing.signal };
    this.#gc = new GarbageCollector(this.#config, this.#store, this.#allocations);
  }

  #createRunnerDeps(machine: Machine): Omit<AllocRunnerDeps, "report"> {
    const { clock, random, logger, reads, serveTask, uptimeMs: uptime = uptimeMs } = this.#deps;
    const { cni, consul, vault } = this.#config;
    const own = hostNetworks();
    return {
      node: this.node,
      consul: consul && new ConsulRegistry(new ConsulApi(consul), this.node.ID, clock, logger),
      vault: vault && new VaultApi(vault),
      region: this.#config.region,
      allocDir: this.#config.allocDir,
      hostEnv: inheritedVariables(this.#config.hostEnv, this.#config.envRules),
      secretPluginEnv: this.#config.envRules.forSecretPlugins,
      secretsTmpfs: this.#config.secretsTmpfs,
      pluginDir: this.#config.pluginDir,
      refusalsMax: this.#config.refusalsMax,
      artifacts: this.#config.artifacts,
      networks: { own, cni: own && new CniNetworks(cni, own) },
      maxKillTimeoutMs: this.#config.maxKillTimeoutMs,
      drivers: createDrivers({
        config: this.#config,
        nodeId: this.node.ID,
        nodeAddress: machine.network.address,
        machine: {
          cpuTotalMhz: this.node.NodeResources?.Cpu?.CpuShares ?? 0,
          coreCount: machine.cores.length,
        },
        clock,
        logger,
      }),
      probe: probeNetwork,
      store: this.#store,
      reads,
      serveTask,
      sign: (AllocID, TaskName, IdentityName, signal) => {
        const request = { Node: identityOf(this.node), AllocID, TaskName, IdentityName };
        return this.#pool.call(signal, (server, late) => server.signIdentity(request, late));
      },
      renewLease: (AllocID, Epoch, server, signal) =>
        this.#pool.renewLease({ Node: identityOf(this.node), AllocID, Epoch }, server, signal),
      uptimeMs: uptime,
      startedMs: uptime(),
      clock,
      random,
      logger,
    };
  }

  servers(): readonly string[] {
    return this.#pool.addresses;
  }

  setServers(addresses: readonly string[]): void {
    this.#pool.replace(addresses);
  }

  get nodeId(): string {
    return this.node.ID;
  }

  async start(): Promise<void> {
    const { clock, random, logger } = this.#deps;
    const reregister = () => void this.#session?.refresh();
    const { drivers, networks, consul, vault } = this.#runnerDeps;
    const hasNetworks = networks.own !== undefined;
    const stored = this.#store.readAll(logger);
    restoreLeases(stored, this.#allocations);
    if (stored.length > 0 && !this.#clock.isContinued) await this.#askTime();
    this.#clock.hold();
    if (networks.cni !== undefined) await fingerprintCni(this.node, networks.cni);
    const { signal } = this.#closing;
    await Promise.all([
      this.#volumes.restore(),
      watchDrivers(this.node, drivers.values(), hasNetworks, reregister, clock, signal),
      watchNeighbours(this.node, { consul: consul?.api, vault }, reregister, clock, signal),
    ]);
    const seenIndex = await restoreAllocations(stored, this.#addresses, this.#allocations);
    this.#restored.resolve();
    const reconciler = new Reconciler(this.#gc, this.#allocations);
    consul?.start();
    this.#session = new NodeSession(
      {
        nodes: [this.node],
        pool: this.#pool,
        received: (message, isAfterDataLoss) => reconciler.apply(message, isAfterDataLoss),
        introduction: async () => introductionIn(this.#config.stateDir),
        clock,
        random,
        logger,
      },
      seenIndex,
    );
    // This must not wait for the registration, which never succeeds on a node that restarts while disconnected.
    void stopWhenDisconnected(this.#session, this.#allocations);
    await this.#session.start();
    void this.#gc.run();
    void this.#hostMeter.run(signal);
    void this.#requests.run();
  }

  /** A heartbeat for no node has no effect on the servers. */
  async #askTime(): Promise<void> {
    const ask = async (late: AbortSignal) => {
      for (let left = this.#pool.addresses.length; left > 0 && !late.aborted; left--) {
        const answer = this.#pool.call(late, (server, signal) => server.heartbeat({ Nodes: [] }, signal));
        if (await answer.catch(() => undefined)) return;
      }
    };
    await within(this.#clock, TIME_WAIT_MS, () => new Error("late"), ask).catch(() => undefined);
  }

  async drain(config: DrainConfig): Promise<void> {
    const { maxKillTimeoutMs } = this.#config;
    const node = identityOf(this.node);
    await drainNode(config, {
      ...this.#allocations,
      node,
      pool: this.#pool,
      maxKillTimeoutMs,
      random: this.#deps.random,
    });
  }

  async stop({ drain = false } = {}): Promise<void> {
    if (this.#closing.signal.aborted) return;
    this.#closing.abort();
    const runners = this.#runners.live;
    this.#requests.close();
    await this.#session?.close();
    if (drain || this.#config.killTasksOnStop) await Promise.all(runners.map((runner) => runner.stop()));
    for (const runner of this.#runners.all) runner.detach();
    await this.#flushOutbox();
    await this.#runnerDeps.consul?.close();
    await Promise.all([...this.#runnerDeps.drivers.values()].map((driver) => driver.close?.()));
    this.#outbox.close();
    await this.#gc.finished();
    this.#store.close();
  }

  async stopTasks(): Promise<void> {
    await this.#restored.promise;
    await Promise.all(this.#runners.live.map((runner) => runner.stop()));
  }

  regionNs(): number {
    return regionNs(this.#clock);
  }

  stats(): AgentStats {
    const all = this.#runners.all;
    const terminal = all.filter((runner) => runner.terminal).length;
    return {
      server: this.#pool.current,
      heartbeats: this.#session?.heartbeats ?? 0,
      silentMs: this.#session?.silentMs ?? 0,
      heartbeatTtlMs: this.#session?.ttlMs ?? 0,
      running: all.length - terminal,
      terminal,
      unacknowledged: this.#outbox.size,
    };
  }

  async gauges(ofTasks: boolean): Promise<NodeGauge[]> {
    const runners = this.#runners.all;
    const running = ofTasks ? this.#runners.live : [];
    const [host, tasks] = [this.#hostMeter.read(), await Promise.all(running.map(taskGauges))];
    const SchedulingEligibility = this.#session?.ineligible.includes(this.node.ID) ? "ineligible" : "eligible";
    return [...nodeGauges({ ...this.node, Status: "ready", SchedulingEligibility }, host, runners), ...tasks.flat()];
  }

  async #flushOutbox(): Promise<void> {
    const done = new AbortController();
    const tooLong = this.#deps.clock.after(FINAL_FLUSH_MS, done.signal).catch(() => {});
    await Promise.race([this.#outbox.flushed(), tooLong]);
    done.abort();
  }

  #access(): NodeAccess {
    return {
      clock: this.#deps.clock,
      disableRemoteExec: this.#config.disableRemoteExec,
      hostStats: () => this.#hostMeter.read(),
      changeVolume: async (action, volume) => {
        await this.#volumes.change(action, volume);
        await this.#session?.refresh();
      },
      ...(this.#deps.answer && { agent: this.#deps.answer }),
      find: (id) => this.#runners.get(id),
      collect: (id) => this.#gc.collect(id),
      metadata: () => this.#dynamicMeta.shown(),
      setMetadata: async (changes) => {
        this.#dynamicMeta.change(changes);
        this.node.Meta = this.#dynamicMeta.effective();
        await this.#session?.refresh();
        return this.#dynamicMeta.shown();
      },
    };
  }
}

function identityOf({ ID, SecretID }: Node): NodeIdentity {
  return { NodeID: ID, SecretID };
}
