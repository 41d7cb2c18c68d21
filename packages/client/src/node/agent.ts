// The node agent: one node, its allocations, and the servers.
//
// Owned here: which allocations there are. Their lives are the runners'; what is told to the servers
// is the outbox's; the connection is the session's.
import { existsSync, mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { type Clock, coreSpeed, type Logger, pause, type Random } from "@steppe/model";
import {
  AllocationUpdate,
  type AssignedAllocation,
  type Job,
  type Node,
  type NodeAllocations,
  type NodeIdentity,
} from "@steppe/proto";
import { hasBegun, isTerminal } from "../alloc/client-status.ts";
import { interruptedEnd } from "../alloc/hooks/interrupted.ts";
import { AllocRunner, type AllocRunnerDeps } from "../alloc/runner.ts";
import { AllocationStore, type StoredAllocation } from "../alloc/store.ts";
import { type Changes, decideChanges, type LocalAllocation, unseenEnd } from "../allocations/assignments.ts";
import { diskUse, keepDiskFree } from "../allocations/full-disk.ts";
import { JobCache } from "../allocations/job-cache.ts";
import { Removals } from "../allocations/removals.ts";
import { surplusOf } from "../allocations/retention.ts";
import { probeNetwork } from "../checks/probe.ts";
import { type ClientConfig, type CompiledConfig, compileConfig } from "../config.ts";
import { ConsulApi } from "../consul/consul-api.ts";
import { ConsulRegistry } from "../consul/registry.ts";
import { createDrivers } from "../drivers/drivers.ts";
import { inheritedVariables } from "../drivers/inherited-variables.ts";
import { uptimeMs } from "../fence/uptime.ts";
import { fingerprintCni } from "../fingerprint/cni.ts";
import { watchDrivers } from "../fingerprint/driver-watch.ts";
import { nodeCredentials } from "../fingerprint/identity.ts";
import { readMachine } from "../fingerprint/machine.ts";
import { watchNeighbours } from "../fingerprint/neighbours.ts";
import { buildNode } from "../fingerprint/node.ts";
import { CniNetworks } from "../networks/cni-networks.ts";
import { hostNetworks } from "../networks/host-networks.ts";
import { HostMeter } from "../requests/host-stats.ts";
import { createRequestHandler, type NodeAccess } from "../requests/methods.ts";
import { RequestServer } from "../requests/request-server.ts";
import type { Connect } from "../server-api.ts";
import { ServerPool } from "../server-pool.ts";
import type { ServeTask } from "../task/steps/task-api.ts";
import type { RegionReads } from "../template/queries.ts";
import { VaultApi } from "../vault/vault-api.ts";
import { DynamicVolumes } from "../volumes/dynamic-volumes.ts";
import { NodeMetadata } from "./metadata.ts";
import { type NodeGauge, nodeGauges, taskGauges } from "./metrics.ts";
import { NodeSession } from "./session.ts";
import { AGENT_OUTBOX, oneByOne, StatusOutbox } from "./status-outbox.ts";

export interface AgentDeps {
  readonly config: ClientConfig;
  readonly connect: Connect;
  /** Of its region. */
  readonly reads: RegionReads;
  /** Answers what is asked of the process. */
  readonly answer?: NodeAccess["agent"];
  /** The HTTP API, for tasks. */
  readonly serveTask?: ServeTask;
  readonly clock: Clock;
  /** In place of the machine's, for leases where time is stepped. */
  readonly uptimeMs?: () => number;
  readonly random: Random;
  readonly logger: Logger;
}

export interface AgentStats {
  readonly server: string;
  readonly heartbeats: number;
  /** Since a server last answered, and how long that may be. */
  readonly silentMs: number;
  readonly heartbeatTtlMs: number;
  /** Not terminal. */
  readonly running: number;
  readonly terminal: number;
  /** Updates the servers have not acknowledged. */
  readonly unacknowledged: number;
}

export interface NodeAgent {
  readonly nodeId: string;
  /** As it registers. */
  readonly node: Node;
  /** Takes up what an earlier life left, then registers. Resolves once registered; keeps trying until then. */
  start(): Promise<void>;
  /** `drain`: ends the tasks first. Otherwise they run on, unless the configuration says they are killed. */
  stop(options?: { readonly drain?: boolean }): Promise<void>;
  stats(): AgentStats;
  /** `ofTasks`: also what each task uses. */
  gauges(ofTasks: boolean): Promise<NodeGauge[]>;
  /** gRPC addresses of the servers it may talk to. */
  servers(): readonly string[];
  setServers(addresses: readonly string[]): void;
}

/** Allocations whose files were collected and that are still known to have ended here. */
const COLLECTED_MAX = 10_000;
const CUT_OFF_CHECK_MS = 1_000;
/**
 * Tasks that died with the machine may have been replaced elsewhere, so they wait for the servers' list. A node that
 * reaches no server starts them after this long.
 */
const CONFIRMATION_MS = 15_000;
/** How long a stopping agent tries to tell the servers the last it knows. */
const FINAL_FLUSH_MS = 3_000;

/** Where an operator puts it for a new node; as with Nomad. */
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
  /** Of all interfaces, whichever the node advertises. */
  readonly #addresses: readonly string[];
  readonly #pool: ServerPool;
  readonly #outbox: StatusOutbox<AllocationUpdate>;
  readonly #store: AllocationStore;
  readonly #jobs = new JobCache();
  readonly #runners = new Map<string, AllocRunner>();
  readonly #runnerDeps: AllocRunnerDeps;
  /** Ended here and no longer kept: a server that lags behind may list one as running, and it must not start again. */
  readonly #collected = new Set<string>();
  #session: NodeSession | undefined;
  readonly #requests: RequestServer;
  /** What users set of the node's metadata while it runs; null takes away what the configuration gives. */
  readonly #dynamicMeta: NodeMetadata;
  readonly #volumes: DynamicVolumes;
  readonly #hostMeter: HostMeter;
  readonly #closing = new AbortController();
  readonly #removals: Removals;
  #stopped = false;

  constructor(deps: AgentDeps) {
    const { clock, random, logger } = deps;
    this.#deps = deps;
    // The disk is measured where allocations live, so that place comes first.
    mkdirSync(deps.config.allocDir || deps.config.dataDir, { recursive: true });
    const machine = readMachine(deps.config.allocDir || deps.config.dataDir, deps.config.networkInterface);
    this.#addresses = [machine.network, ...machine.addresses].map(({ address }) => address);
    this.#config = compileConfig(deps.config, machine.hostname);
    mkdirSync(this.#config.allocDir, { recursive: true });
    this.#store = new AllocationStore(this.#config.stateDir, logger);
    this.#removals = new Removals(this.#store, logger);
    this.node = buildNode(machine, this.#config, nodeCredentials(this.#config.stateDir, random));
    this.#pool = new ServerPool(this.#config.servers, deps.connect, clock, random);
    this.#dynamicMeta = new NodeMetadata(this.#config.stateDir, this.node.Meta);
    this.node.Meta = this.#dynamicMeta.effective();
    this.#volumes = new DynamicVolumes(this.node, this.#config.stateDir, this.#config.volumeFolders, logger);
    this.#hostMeter = new HostMeter(this.#config.allocDir, coreSpeed(this.node.NodeResources), clock);
    this.#requests = new RequestServer({
      identity: identityOf(this.node),
      pool: this.#pool,
      answer: createRequestHandler(this.#access()),
      clock,
      random,
      logger,
    });
    this.#outbox = new StatusOutbox(this.#pool, [identityOf(this.node)], oneByOne, AGENT_OUTBOX, clock, random, logger);
    const { cni, consul, vault } = this.#config;
    const own = hostNetworks();
    const uptime = deps.uptimeMs ?? uptimeMs;
    this.#runnerDeps = {
      node: this.node,
      consul: consul && new ConsulRegistry(new ConsulApi(consul), this.node.ID, clock, logger),
      vault: vault && new VaultApi(vault),
      region: this.#config.region,
      allocDir: this.#config.allocDir,
      hostEnv: inheritedVariables(this.#config.hostEnv, this.#config.envDenylist),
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
      reads: deps.reads,
      serveTask: deps.serveTask,
      sign: (AllocID, TaskName, IdentityName, signal) => {
        const request = { Node: identityOf(this.node), AllocID, TaskName, IdentityName };
        return this.#pool.call(signal, (server, late) => server.signIdentity(request, late));
      },
      renewLease: (AllocID, Epoch, server, signal) =>
        this.#pool.renewLease({ Node: identityOf(this.node), AllocID, Epoch }, server, signal),
      uptimeMs: uptime,
      startedMs: uptime(),
      report: (update) => this.#report(update),
      clock,
      random,
      logger,
    };
  }

  #report(update: AllocationUpdate): void {
    this.#outbox.add(update);
    // A handover waits for this one, so it does not wait for company.
    if (isTerminal(update.ClientStatus) && this.#runners.get(update.ID)?.assigned.Singleton)
      void this.#outbox.flushed();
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
    // Leases run out while drivers are probed and other tasks are recovered.
    for (const { snapshot, job } of stored) {
      if (snapshot.fence !== undefined) this.#newRunner(snapshot.assigned, job)?.resumeLease(snapshot);
    }
    if (networks.cni !== undefined) await fingerprintCni(this.node, networks.cni);
    const { signal } = this.#closing;
    await Promise.all([
      this.#volumes.restore(),
      watchDrivers(this.node, drivers.values(), hasNetworks, reregister, clock, signal),
      watchNeighbours(this.node, { consul: consul?.api, vault }, reregister, clock, signal),
    ]);
    const seenIndex = await this.#restore(stored);
    if (this.#runners.size > 0) void pause(clock, CONFIRMATION_MS, signal).then(() => this.#proceed());
    consul?.start();
    this.#session = new NodeSession(
      {
        nodes: [this.node],
        pool: this.#pool,
        received: (message, isAfterDataLoss) => this.#received(message, isAfterDataLoss),
        introduction: async () => introductionIn(this.#config.stateDir),
        clock,
        random,
        logger,
      },
      seenIndex,
    );
    // Before it registers: an agent that restarts while it is cut off cannot.
    void this.#stopWhenCutOff(this.#session);
    await this.#session.start();
    void this.#collectPeriodically();
    void this.#requests.run();
    const { allocDir, diskLimits } = this.#config;
    void keepDiskFree(
      diskLimits,
      () => diskUse(allocDir),
      () => this.#removeOldest(),
      clock,
      signal,
    );
  }

  /** Some groups would rather not run than run beside the replacement that the servers place meanwhile. */
  async #stopWhenCutOff(session: NodeSession): Promise<void> {
    const { clock, logger } = this.#deps;
    while (!this.#stopped) {
      await pause(clock, CUT_OFF_CHECK_MS, this.#closing.signal);
      const { silentMs, isHeartbeatOverdue } = session;
      // A connected node is silent too, from one heartbeat to the next.
      if (!isHeartbeatOverdue) continue;
      for (const runner of this.#stopped ? [] : this.#runners.values()) {
        if (runner.terminal || silentMs < runner.stopAfterMs) continue;
        logger.warn(
          { alloc: runner.id, silentMs },
          "servers unreachable for longer than disconnect.stop_on_client_after; stopping the allocation",
        );
        runner.stop().catch((error) => this.#lost(runner, error));
      }
    }
  }

  async stop({ drain = false } = {}): Promise<void> {
    if (this.#stopped) return;
    this.#stopped = true;
    this.#closing.abort();
    const runners = [...this.#runners.values()].filter((runner) => !runner.terminal);
    this.#requests.close();
    await this.#session?.close();
    if (drain || this.#config.killTasksOnStop) await Promise.all(runners.map((runner) => runner.stop()));
    for (const runner of this.#runners.values()) runner.detach();
    await this.#flushOutbox();
    await this.#runnerDeps.consul?.close();
    await Promise.all([...this.#runnerDeps.drivers.values()].map((driver) => driver.close?.()));
    this.#outbox.close();
    await this.#removals.finished();
    this.#store.close();
  }

  stats(): AgentStats {
    const all = [...this.#runners.values()];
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
    const runners = [...this.#runners.values()];
    const running = ofTasks ? runners.filter(({ terminal }) => !terminal) : [];
    const [host, ...tasks] = await Promise.all([this.#hostMeter.read(), ...running.map(taskGauges)]);
    const SchedulingEligibility = this.#session?.ineligible.includes(this.node.ID) ? "ineligible" : "eligible";
    return [...nodeGauges({ ...this.node, Status: "ready", SchedulingEligibility }, host, runners), ...tasks.flat()];
  }

  async #flushOutbox(): Promise<void> {
    const done = new AbortController();
    const tooLong = this.#deps.clock.after(FINAL_FLUSH_MS, done.signal).catch(() => {});
    await Promise.race([this.#outbox.flushed(), tooLong]);
    done.abort();
  }

  /** The highest index that the allocations found here tell of. */
  async #restore(stored: readonly StoredAllocation[]): Promise<number> {
    let seenIndex = 0;
    const waiting: AllocRunner[] = [];
    for (const { snapshot, job } of stored) {
      const runner = this.#runners.get(snapshot.assigned.ID) ?? this.#newRunner(snapshot.assigned, job);
      if (runner === undefined) continue;
      seenIndex = Math.max(seenIndex, snapshot.assigned.AllocModifyIndex);
      if (hasBegun(Object.values(snapshot.tasks).map(({ state }) => state))) {
        runner.hold();
        await runner.resume(snapshot);
        if (runner.diedWithMachine) this.#failIfAddressIsGone(runner);
      } else waiting.push(runner);
    }
    for (const runner of waiting) this.#start(runner);
    return seenIndex;
  }

  async #received(message: NodeAllocations, isAfterDataLoss: boolean): Promise<void> {
    if (this.#stopped) return;
    this.#jobs.take(message);
    const decided = decideChanges(message, this.#local());
    const changes = isAfterDataLoss && message.Full ? this.#sparingSurvivors(decided) : decided;
    for (const id of message.HurriedIDs) this.#runners.get(id)?.hurry();
    await this.#each(changes.forget, (id) => void this.#forget(id));
    await this.#each(changes.unlisted, (id) => void this.#runners.get(id)?.stop());
    await this.#each(changes.stop, (assigned) => this.#stopRunner(assigned));
    await this.#each(changes.unseen, (assigned) => this.#endUnseen(assigned));
    await this.#each(changes.update, (assigned) => {
      this.#runners.get(assigned.ID)?.update(assigned, this.#jobOf(assigned));
    });
    await this.#each(changes.start, (assigned) => {
      if (!this.#collected.has(assigned.ID)) this.#startRunner(assigned);
      else if (message.Full && !this.#outbox.has(assigned.ID)) this.#endCollected(assigned);
    });
    for (const id of changes.wantedAgain) this.#runners.get(id)?.wantedAgain();
    for (const id of changes.report) {
      const runner = this.#runners.get(id);
      if (runner !== undefined) this.#outbox.add(runner.currentUpdate());
    }
    if (message.Full) this.#proceed();
  }

  /** The report releases a singleton's lease, so its runner first waits for any task of an earlier life of the agent. */
  #endUnseen(assigned: AssignedAllocation): void {
    if (assigned.Singleton && !this.#collected.has(assigned.ID)) {
      this.#startRunner(assigned);
      this.#stopRunner(assigned);
    } else this.#outbox.add(unseenEnd(assigned.ID));
  }

  /** A restore has discarded its end, so the servers would count it as running for ever. */
  #endCollected(assigned: AssignedAllocation): void {
    this.#outbox.add(interruptedEnd(assigned, this.#jobOf(assigned), this.#deps.clock.wallNs()));
  }

  /** A restored snapshot may list them again, so running tasks and all files stay. */
  #sparingSurvivors(changes: Changes): Changes {
    const missing = [...changes.forget, ...changes.unlisted];
    return { ...changes, forget: [], unlisted: missing.filter((id) => this.#runners.get(id)?.diedWithMachine) };
  }

  /** Its tasks would be told an address that they cannot bind, and its services would be listed there. */
  #failIfAddressIsGone(runner: AllocRunner): void {
    const gone = runner.assigned.Claims?.HostIPs.find((address) => !this.#addresses.includes(address));
    if (gone) runner.fail(`The allocation's ports are on ${gone}, which is no longer an address of this node`);
  }

  #proceed(): void {
    if (!this.#stopped) for (const runner of this.#runners.values()) runner.proceed();
  }

  /** One allocation a turn of the event loop: a server in the same process answers others in between. */
  async #each<T>(items: readonly T[], act: (item: T) => void): Promise<void> {
    const { clock } = this.#deps;
    for (const item of items) {
      if (this.#stopped) return;
      act(item);
      await new Promise<void>((next) => (clock.afterTurn === undefined ? next() : clock.afterTurn(next)));
    }
  }

  #local(): Map<string, LocalAllocation> {
    const local = new Map<string, LocalAllocation>();
    for (const [id, runner] of this.#runners) {
      const { assigned, terminal, clientStatus, failingChecks } = runner;
      const wasStopRequested = assigned.DesiredStatus !== "run";
      local.set(id, { id, index: assigned.AllocModifyIndex, terminal, clientStatus, failingChecks, wasStopRequested });
    }
    return local;
  }

  #jobOf(assigned: AssignedAllocation): Job {
    const known = this.#jobs.find(assigned) ?? this.#runners.get(assigned.ID)?.job;
    if (known !== undefined && known.Version === assigned.JobVersion) return known;
    throw new Error(`the server did not send version ${assigned.JobVersion} of job ${assigned.JobID}`);
  }

  #newRunner(assigned: AssignedAllocation, job: Job): AllocRunner | undefined {
    try {
      const runner = new AllocRunner(assigned, job, this.#runnerDeps);
      this.#runners.set(assigned.ID, runner);
      void runner.ended.then(() => {
        if (this.#config.secretsTmpfs) this.#removals.unmountSecrets(runner.remains);
        this.#collectGarbage();
      });
      return runner;
    } catch (error) {
      this.#deps.logger.error({ err: error, alloc: assigned.ID }, "allocation cannot be run");
      const ClientDescription = `Unable to run: ${(error as Error).message}`;
      this.#outbox.add(AllocationUpdate.create({ ID: assigned.ID, ClientStatus: "failed", ClientDescription }));
      return undefined;
    }
  }

  #startRunner(assigned: AssignedAllocation): void {
    const runner = this.#newRunner(assigned, this.#jobOf(assigned));
    if (runner !== undefined) this.#start(runner);
  }

  #start(runner: AllocRunner): void {
    runner.start(this.#runners.get(runner.assigned.PreviousAllocation)).catch((error) => this.#lost(runner, error));
  }

  #stopRunner(assigned: AssignedAllocation): void {
    const runner = this.#runners.get(assigned.ID);
    runner?.update(assigned, runner.job);
    runner?.stop().catch((error) => this.#lost(runner, error));
  }

  #access(): NodeAccess {
    return {
      clock: this.#deps.clock,
      hostStats: () => this.#hostMeter.read(),
      changeVolume: async (action, volume) => {
        await this.#volumes.change(action, volume);
        await this.#session?.refresh();
      },
      ...(this.#deps.answer && { agent: this.#deps.answer }),
      find: (id) => this.#runners.get(id),
      collect: (id) => this.#collect(id),
      metadata: () => this.#dynamicMeta.shown(),
      setMetadata: async (changes) => {
        this.#dynamicMeta.change(changes);
        this.node.Meta = this.#dynamicMeta.effective();
        await this.#session?.refresh();
        return this.#dynamicMeta.shown();
      },
    };
  }

  /** Removes the files of allocations that have ended and that the servers know to have. */
  async #collect(id: string | undefined): Promise<void> {
    for (const runner of id === undefined ? [...this.#runners.values()] : [this.#runners.get(id)]) {
      if (runner?.terminal === true && !this.#outbox.has(runner.id)) this.#removeEnded(runner);
    }
    await this.#removals.finished();
  }

  #removeEnded(runner: AllocRunner): void {
    this.#runners.delete(runner.id);
    this.#collected.add(runner.id);
    const [oldest = ""] = this.#collected;
    if (this.#collected.size > COLLECTED_MAX) this.#collected.delete(oldest);
    this.#removeFiles(runner);
  }

  #removeFiles(runner: AllocRunner): void {
    runner.discard();
    this.#removals.remove(runner.remains);
  }

  #lost(runner: AllocRunner, error: unknown): void {
    this.#deps.logger.error({ err: error, alloc: runner.id }, "allocation runner failed");
  }

  /** Of an allocation that the servers no longer know. */
  async #forget(id: string): Promise<void> {
    const runner = this.#runners.get(id);
    if (runner === undefined) return;
    await runner.stop();
    // The servers keep a singleton's lease until they hear of the end, purged or not.
    if (runner.assigned.Singleton) await this.#outbox.flushed();
    if (this.#stopped) return;
    this.#runners.delete(id);
    this.#outbox.drop(id);
    this.#removeFiles(runner);
  }

  /** Whose files may go, oldest first. */
  #terminal(): AllocRunner[] {
    // One whose end is not acknowledged must stay: to servers it still runs, and they would have it started again.
    const terminal = [...this.#runners.values()].filter((runner) => runner.terminal && !this.#outbox.has(runner.id));
    return terminal.sort((a, b) => a.finishedMs - b.finishedMs);
  }

  async #removeOldest(): Promise<boolean> {
    const [oldest] = this.#terminal();
    if (oldest === undefined) return false;
    this.#removeEnded(oldest);
    await this.#removals.finished();
    return true;
  }

  /** Allocations that end together, or are found at a start, can only go later, once the servers know of their end. */
  async #collectPeriodically(): Promise<void> {
    while (!this.#stopped) {
      await pause(this.#deps.clock, this.#config.diskLimits.everyMs, this.#closing.signal);
      this.#collectGarbage();
    }
  }

  #collectGarbage(): void {
    if (this.#stopped) return;
    for (const runner of surplusOf(this.#terminal(), this.#config.gcMaxAllocs)) this.#removeEnded(runner);
  }
}

function identityOf({ ID, SecretID }: Node): NodeIdentity {
  return { NodeID: ID, SecretID };
}
