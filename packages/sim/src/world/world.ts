// The simulated world: regions with their machines and logs, the network, and the checks that observe them.

import { HOUR, type Logger, MILLISECOND } from "@steppe/model";
import type { StateView } from "@steppe/state";
import { BlockingJudge } from "../checks/blocking.ts";
import { TimeJudge } from "../checks/time.ts";
import type { Durability } from "../faults/faults.ts";
import type { LostResponses } from "../faults/lost-responses.ts";
import { Kernel } from "../kernel/kernel.ts";
import type { Life, Skew } from "../kernel/life.ts";
import { type SeededRandom, seededRandom } from "../kernel/random.ts";
import { LogStore } from "../log/store.ts";
import { BusHub } from "../network/bus.ts";
import { GrpcNet } from "../network/grpc.ts";
import { Network } from "../network/network.ts";
import type { Reach, Reached } from "../situations.ts";
import { LeaseNode, type TaskRun } from "./lease-node.ts";
import { isAstray, type Machine, NodeMachine, ServerMachine, WorkerMachine } from "./machine.ts";
import { applyAs } from "./old-version.ts";
import type { Parts } from "./parts.ts";
import { type Flaw, TaskNode } from "./task-node.ts";
import { Witness } from "./witness.ts";

export interface RegionShape {
  readonly name: string;
  readonly servers: number;
  readonly workers: number;
  readonly nodes: number;
}

const NODES = { named: NodeMachine, played: TaskNode, leased: LeaseNode };

export interface WorldOptions {
  readonly seed: number;
  readonly regions: readonly RegionShape[];
  readonly parts: Parts;
  readonly server: {
    readonly snapshotEntries: number;
    readonly numSchedulers: number;
    /** With "journal", each server also keeps the log's entries on its own disk. With "log", servers have no disks. */
    readonly durability: Durability;
    readonly failoverHeartbeatTtlMs?: number;
  };
  /**
   * How nodes run tasks. "named" (default): they only report the tasks as running. "played": tasks take time, crash and
   * fail their checks. "leased": tasks run under a singleton's lease.
   */
  readonly tasks?: keyof typeof NODES;
  /**
   * The servers do not run NATS themselves. They then grant no read leases (promises to start no NATS election), and
   * the responses of the NATS followers can be delayed.
   */
  readonly hasOutsideNats?: boolean;
  /** The CPU capacity of each node, in MHz. */
  readonly nodeCpu: number;
  /** The maximum offset of a machine's wall clock. `drift` is the maximum relative error of its speed. */
  readonly skewMs: number;
  readonly drift: number;
  /** Every clock is as fast or as slow as `drift` allows. */
  readonly driftsFully?: boolean;
  /** Adds the processes' log messages, at level info and above, to the trace. */
  readonly verbose?: boolean;
}

export interface Failure {
  readonly check: string;
  readonly text: string;
  readonly atMs: number;
}

/** The maximum number of lines kept in the trace. */
const TRACE_MAX = 4000;

export class World {
  readonly options: WorldOptions;
  readonly parts: Parts;
  readonly kernel: Kernel = new Kernel();
  readonly random: SeededRandom;
  readonly network: Network;
  readonly grpc: GrpcNet;
  readonly regions: readonly Region[];
  readonly failures: Failure[] = [];
  readonly trace: string[] = [];
  readonly blocking: BlockingJudge;
  /** Every task of a singleton job that a node has run, in start order. */
  readonly runs: TaskRun[] = [];
  /** For how long no server has acted as its region's leader, summed over the regions. */
  leaderlessMs = 0;
  #checkedMs = 0;
  readonly reached: Reached = {};
  readonly reach: Reach = (situation) => {
    this.reached[situation] = (this.reached[situation] ?? 0) + 1;
  };
  readonly #responseLosses: Set<LostResponses> = new Set();
  readonly #lossRandom: SeededRandom;

  constructor(options: WorldOptions) {
    this.options = options;
    this.parts = options.parts;
    this.random = seededRandom(`seed ${options.seed}`);
    this.network = new Network(this.kernel, this.random.child("network"), regionOf);
    this.grpc = new GrpcNet(this.network);
    this.blocking = new BlockingJudge(this.kernel, (text) => this.fail("blocking", text));
    this.grpc.watch = this.blocking;
    this.#lossRandom = this.random.child("lost responses");
    this.grpc.losesResponse = (server, caller) => this.#losesResponse(server, caller);
    this.regions = options.regions.map((shape) => new Region(this, shape));
    this.kernel.afterEvent = () => this.#checkLeaders();
  }

  /** The region in which policies and global tokens are written. */
  get authoritative(): Region {
    return this.regions[0] as Region;
  }

  get machines(): Machine[] {
    return this.regions.flatMap((region) => region.machines);
  }

  start(): void {
    for (const machine of this.machines) machine.start();
  }

  /** Returns a function that ends the fault. */
  loseResponses(fault: LostResponses): () => void {
    this.#responseLosses.add(fault);
    return () => this.#responseLosses.delete(fault);
  }

  addTrace(text: string): void {
    this.trace.push(`${(this.kernel.nowMs / 1000).toFixed(3).padStart(8)} s  ${text}`);
    if (this.trace.length > TRACE_MAX) this.trace.splice(0, TRACE_MAX / 2);
  }

  fail(check: string, text: string): void {
    this.addTrace(`FAILED ${check}: ${text}`);
    this.failures.push({ check, text, atMs: this.kernel.nowMs });
  }

  fatal(machine: Machine, error: unknown): void {
    this.fail(
      "fatal",
      `${machine.name} ended itself: ${error instanceof Error ? (error.stack ?? error.message) : error}`,
    );
  }

  logger(name: string): Logger {
    const write = (level: string) => (fields: object, message: string) => {
      if (this.options.verbose) this.addTrace(`${name} ${level}: ${message} ${describe(fields)}`);
    };
    const quiet = () => undefined;
    const logger: Logger = {
      debug: quiet,
      info: write("info"),
      warn: write("warn"),
      error: write("error"),
      child: () => logger,
    };
    return logger;
  }

  /** The addresses that this region's servers join at startup: the servers of all other regions. */
  joinOf(region: Region): string[] {
    return this.regions
      .filter((other) => other !== region)
      .flatMap((other) => other.servers.map(({ address }) => address));
  }

  #losesResponse(server: string, caller: string): boolean {
    for (const { region, share, onlyToClients } of this.#responseLosses) {
      const isClient = !this.machines.some(({ name }) => name === caller);
      if (region !== regionOf(server) || (onlyToClients && !isClient) || !this.#lossRandom.chance(share)) continue;
      if (isClient) this.reach("lost response to a client");
      else if (regionOf(caller) !== region) this.reach("lost response to a region");
      return true;
    }
    return false;
  }

  /** No two servers of a region act as its leader at the same time. */
  #checkLeaders(): void {
    const sinceMs = this.kernel.nowMs - this.#checkedMs;
    this.#checkedMs = this.kernel.nowMs;
    for (const { servers, name } of this.regions) {
      if (servers.every(({ server }) => server?.leadership.term === undefined)) this.leaderlessMs += sinceMs;
      let leader: ServerMachine | undefined;
      for (const machine of servers) {
        const { life, server } = machine;
        if (life === undefined || server?.leadership.term === undefined) continue;
        // Exempt: a paused or slowed server has had no chance yet to notice that its lease has expired.
        if (life.isPaused || this.kernel.nowMs < life.lateUntilMs + 20) continue;
        if (leader !== undefined) this.fail("lease", `${leader.name} and ${machine.name} both lead ${name}`);
        leader = machine;
      }
    }
  }
}

export class Region {
  readonly name: string;
  readonly logs: LogStore;
  readonly bus: BusHub;
  readonly witness: Witness;
  readonly time: TimeJudge;
  readonly servers: readonly ServerMachine[];
  readonly workers: readonly WorkerMachine[];
  readonly nodes: readonly NodeMachine[];
  /** The failures, such as crashes, that active faults inject into all tasks of this region. Only the last applies. */
  readonly flaws: Flaw[] = [];
  readonly #world: World;

  constructor(world: World, { name, servers, workers, nodes }: RegionShape) {
    const place = `${name}-nats`;
    this.#world = world;
    this.name = name;
    this.bus = new BusHub(place, world.network, world.random.child(`${place} bus`));
    const fail = (check: string, text: string) => world.fail(check, `${name}: ${text}`);
    this.witness = new Witness(world.parts.apply, fail, () => this.logs.isLost, world.reach);
    this.time = new TimeJudge(world.kernel, (text) => fail("time", text));
    this.logs = new LogStore(place, world.options.hasOutsideNats === true, world.random.child(place), {
      reach: world.reach,
      begun: (identity, snapshot) => {
        world.addTrace(`log ${identity.epoch} of ${name} begins behind ${identity.base}`);
        return this.witness.begun(identity, snapshot);
      },
      stored: (before, index, payload) => {
        const term = this.witness.state.lease?.Term;
        const tip = this.witness.stored(before, index, payload);
        if (!tip.isDead) this.time.applied(this.witness.state, payload);
        if (this.servers.some(({ server }) => Math.abs(server?.time.skewMs ?? 0) > HOUR / MILLISECOND))
          world.reach("write beside a wrong clock");
        const { lease } = this.witness.state;
        if (lease !== undefined && lease.Term !== term) {
          if (term !== undefined) world.reach("new term");
          world.addTrace(`${lease.Holder} leads ${name} in term ${lease.Term} (entry ${index})`);
        }
        return tip;
      },
    });
    const skew = (machine: string): Skew => {
      const random = world.random.child(`skew ${machine}`);
      const { skewMs, drift, driftsFully } = world.options;
      const wallMs = random.between(-skewMs, skewMs);
      return { wallMs, rate: 1 + (driftsFully ? random.pick([-drift, drift]) : random.between(-drift, drift)) };
    };
    const make = <T>(count: number, kind: string, of: (name: string, skew: Skew) => T) =>
      Array.from({ length: count }, (_, n) => of(`${name}-${kind}${n}`, skew(`${name}-${kind}${n}`)));
    this.servers = make(servers, "server", (it, its) => new ServerMachine(world, this, it, its));
    this.workers = make(workers, "worker", (it, its) => new WorkerMachine(world, this, it, its));
    const Node = NODES[world.options.tasks ?? "named"];
    this.nodes = make(nodes, "node", (it, its) => new Node(world, this, it, its));
  }

  get machines(): Machine[] {
    return [...this.servers, ...this.workers, ...this.nodes];
  }

  /** Restarts the region's machines without any data. With `keepsNodes`, the nodes and their tasks keep running. */
  wipe(forMs: number, keepsNodes = false): void {
    for (const machine of this.machines) if (!keepsNodes || machine.kind !== "node") machine.losePower(forMs, true);
    this.logs.restore({ streams: [], snapshots: new Map() });
    this.witness.forget();
    // A NATS that the servers run dies with them, so no append that is still in transit can reach the new log.
    if (!this.logs.isOutside) this.logs.breakConnections();
  }

  /**
   * Returns an `apply` for the machine's replica that compares its state, after every entry, with that of the witness:
   * the simulator's reference replica.
   */
  witnessed(machine: Machine): Parts["apply"] {
    const apply = applyAs(machine.logVersion, this.#world.parts.apply);
    return (state, index, entry) => {
      const applied = apply(state, index, entry);
      if (!isAstray(machine)) {
        this.witness.compare(machine, index, state.digest.value);
        this.witness.compareSecrets(machine, state);
      }
      return applied;
    };
  }

  /** Called when a server has applied and persisted an entry, which clients can read from then on. */
  kept(life: Life, view: StateView, index: number): void {
    this.witness.served(index);
    this.#world.blocking.kept(life, view);
  }
}

/** A place, which is an endpoint of the simulated network, is named after its region: "eu-server0", "eu-nats". */
export function regionOf(place: string): string {
  return place.slice(0, place.indexOf("-"));
}

function describe(fields: object): string {
  return Object.entries(fields)
    .map(([name, value]) => `${name}=${value instanceof Error ? chain(value) : JSON.stringify(value)}`)
    .join(" ");
}

function chain(error: Error): string {
  return error.cause instanceof Error ? `${error.message} < ${chain(error.cause)}` : error.message;
}
