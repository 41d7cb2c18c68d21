// Simulated machines. A machine outlives its process, restarts it when it ends, and keeps its clock skew.

import {
  type AgentConfig,
  connectOverGrpc,
  devConfig,
  type Server,
  ServerKeeper,
  type StartDeps,
  startServer,
} from "@steppe/agent";
import type { Compression } from "@steppe/federation";
import { LogGapError, type ReplicatedLog, SnapshotFolder, serverFolder } from "@steppe/log";
import { FileError, messageOf, SteppeError } from "@steppe/model";
import { simulateNodes } from "@steppe/node-agent";
import { compactHere, openReplica, type RegionConnection, selectAndFollowLog, untilRaised } from "@steppe/server";
import { DigestMismatchError, LOG_VERSION, type StateView } from "@steppe/state";
import { startWorkers } from "@steppe/worker";
import { SimDisk } from "../disk/disk.ts";
import { Life, type Skew } from "../kernel/life.ts";
import type { SeededRandom } from "../kernel/random.ts";
import { openLogEnd } from "../log/log-end.ts";
import { openLogsEnd } from "../log/logs-end.ts";
import { LogRequests } from "../log/requests.ts";
import { writeSecrets } from "../workload/secrets.ts";
import { busAs, TooOldError } from "./old-version.ts";
import type { Region, World } from "./world.ts";

type RegionDeps = Parameters<typeof selectAndFollowLog>[0];

export type MachineKind = "server" | "worker" | "node";

/** How long the supervisor waits before it restarts a process that has exited. */
const RESTART_MS = [300, 1500] as const;

/** Shortened timeouts, so that a one-minute run covers behaviour that takes minutes in production. */
export const TIMES = {
  heartbeatGraceMs: 2000,
  minHeartbeatTtlMs: 2000,
  failoverHeartbeatTtlMs: 6000,
  leaseTtlMs: 3000,
  evalNackTimeoutMs: 5000,
};

export abstract class Machine {
  readonly name: string;
  readonly region: Region;
  readonly world: World;
  readonly skew: Skew;
  readonly random: SeededRandom;
  /** The epoch of the log that this machine opened last. Each rebuild of a region's log has a higher epoch. */
  follows = 0;
  /** The newest log format version that the installed release supports. */
  logVersion: number = LOG_VERSION;
  wasUpgraded = false;
  abstract readonly kind: MachineKind;
  #life: Life | undefined;
  #lives = 0;
  #isDown = false;

  constructor(world: World, region: Region, name: string, skew: Skew) {
    this.world = world;
    this.region = region;
    this.name = name;
    this.skew = skew;
    this.random = world.random.child(name);
  }

  get life(): Life | undefined {
    return this.#life?.isAlive === true ? this.#life : undefined;
  }

  start(): void {
    this.#isDown = false;
    if (this.life !== undefined) return;
    this.#lives += 1;
    const { kernel } = this.world;
    const name = `${this.name}#${this.#lives}`;
    const logger = this.world.logger(name);
    const life = new Life({
      name: this.name,
      kernel,
      random: this.random.child(String(this.#lives)),
      logger,
      skew: this.skew,
    });
    this.#life = life;
    life.onEnd(() => this.#ended(life));
    life.post(kernel.nowMs, "starts", () => {
      this.run(life).catch((error: unknown) => this.#cannotStart(life, error));
    });
  }

  /** Kills the process, and restarts it after `forMs` unless `start` is called earlier. */
  crash(forMs: number): void {
    this.world.addTrace(`${this.name} crashes`);
    this.#isDown = true;
    this.life?.end();
    this.world.kernel.after(forMs, `${this.name} restart`, () => this.start());
  }

  /** With `replaced`, there is a new and empty disk when the power is back. */
  losePower(forMs: number, _replaced = false): void {
    this.crash(forMs);
  }

  upgrade(forMs: number): void {
    this.logVersion = LOG_VERSION;
    this.wasUpgraded = true;
    this.crash(forMs);
  }

  /** A process that cannot reach the log or write to its disk exits and is restarted. Other errors are fatal. */
  #cannotStart(life: Life, error: unknown): void {
    const isNoLog = error instanceof SteppeError && error.code === "no-quorum";
    if (!isNoLog && !(error instanceof FileError)) this.fatal(life, error);
    else if (life.isAlive) {
      this.world.addTrace(`${this.name} cannot start: ${messageOf(error)}`);
      life.end();
    }
  }

  /** Exits the process on an unrecoverable error. Fails the run unless `mayEndOn` allows that error. */
  protected fatal(life: Life, error: unknown): void {
    if (!life.isAlive) return;
    this.world.addTrace(`${this.name} cannot go on: ${messageOf(error)}`);
    if (!this.mayEndOn(error)) this.world.fatal(this, error);
    life.end();
  }

  /**
   * A process may exit if the log lacks records that it needs (it restarts from a snapshot), or if its release is too
   * old to understand the log or a snapshot.
   */
  protected mayEndOn(error: unknown): boolean {
    return error instanceof LogGapError || error instanceof TooOldError;
  }

  /** Starts the machine's program. */
  protected abstract run(life: Life): Promise<void>;

  protected onEnd(): void {}

  #ended(life: Life): void {
    if (this.#life !== life) return;
    this.onEnd();
    if (this.#isDown) return;
    const ms = this.random.between(...RESTART_MS);
    this.world.kernel.after(ms, `${this.name} restart`, () => {
      if (!this.#isDown) this.start();
    });
  }
}

/** The position of a log record that a machine holds. */
interface Held {
  readonly epoch: number;
  readonly index: number;
}

export class ServerMachine extends Machine {
  readonly kind = "server";
  readonly disk: SimDisk;
  /** The most recently started server. Stays set while that server shuts down. */
  server: Server | undefined;
  /** The last log record that the server has applied and, if it has a journal, synced to disk. */
  #held: Held | undefined;
  #keeper: ServerKeeper | undefined;

  constructor(...made: ConstructorParameters<typeof Machine>) {
    super(...made);
    this.disk = new SimDisk(this.random.child("disk"), this.world.kernel, this.world.reach);
  }

  get address(): string {
    return `${this.name}:4647`;
  }

  get held(): Held | undefined {
    return this.#held;
  }

  /** Whether the server has finished starting, and is serving requests. */
  get serves(): boolean {
    return this.life !== undefined && this.#keeper?.server !== undefined;
  }

  override start(): void {
    // A dead process's pending disk operations finish before the next process starts.
    const busyMs = this.disk.busyUntilMs - this.world.kernel.nowMs;
    if (busyMs < 0) super.start();
    else this.world.kernel.after(busyMs + 1, `${this.name} start`, () => this.start());
  }

  override losePower(forMs: number, replaced = false): void {
    this.crash(forMs);
    this.disk.losePower();
    if (!replaced) return;
    this.disk.wipe();
    this.#held = undefined;
  }

  /** Stops as on SIGTERM, then starts again. */
  async restart(): Promise<void> {
    const { life } = this;
    if (life === undefined || this.#keeper === undefined) return;
    this.world.addTrace(`${this.name} restarts`);
    await this.#keeper.close();
    life.end();
  }

  protected override async run(life: Life): Promise<void> {
    const { world, region } = this;
    const config = serverConfig(this);
    const clock = world.parts.clock(life.clock, life);
    const { random, logger } = life;
    const listen = world.grpc.listen(life, this.address);
    const witnessed = region.witnessed(this);
    let view: StateView | undefined;
    const apply: typeof witnessed = (state, index, entry) => {
      // A state that is not empty before its first entry has come from a snapshot.
      if (state !== view && state.index > 0) world.reach("snapshot load");
      view = state;
      return witnessed(state, index, entry);
    };
    const kept = (index: number) => {
      this.#held = { epoch: this.follows, index };
      if (view !== undefined) region.kept(life, view, index);
    };
    const open = async (deps: RegionDeps) => {
      const isJournaled = config.server.durability === "journal";
      const ends = await (isJournaled ? journaled(this, life, deps) : trusted(this, life));
      return { ...ends, log: keptLog(ends.log, kept) };
    };
    const start = async ({ signal, lost, onFatal }: StartDeps) => {
      const server = await startServer({
        config,
        clock,
        random,
        logger,
        httpPort: 4646,
        compression: UNPACKED,
        signal,
        lost,
        apply,
        logVersion: this.logVersion,
        planJob: world.parts.planJob,
        leaseRules: world.parts.leaseRules,
        openRegion: open,
        channels: world.grpc.channels(life),
        listen: (served) => listen(world.parts.serve(served, life)),
        onFatal: (error) => {
          if (life.isAlive) world.addTrace(`${this.name} stops serving: ${messageOf(error)}`);
          onFatal(error);
        },
      });
      if (this.wasUpgraded) void writeSecrets(server, life);
      if (life.isAlive) this.server = server;
      return server;
    };
    this.#keeper = new ServerKeeper(start, { clock, logger, onFatal: (error) => this.fatal(life, error) });
    await this.#keeper.start();
  }

  protected override onEnd(): void {
    this.server = undefined;
    this.#keeper = undefined;
  }
}

/** A process that only schedules. */
export class WorkerMachine extends Machine {
  readonly kind = "worker";

  protected override mayEndOn(error: unknown): boolean {
    return (error instanceof DigestMismatchError && isAstray(this)) || super.mayEndOn(error);
  }

  protected override async run(life: Life): Promise<void> {
    const { world, region, name } = this;
    const clock = world.parts.clock(life.clock, life);
    const shared = { clock, random: life.random, logger: life.logger };
    const { replica, bus } = await openReplica({
      ...shared,
      config: serverConfig(this),
      openRegion: () => trusted(this, life),
      apply: region.witnessed(this),
      onFatal: (error) => this.fatal(life, error),
    });
    await untilRaised(replica);
    startWorkers(
      { count: 1, types: ["service", "batch", "system", "sysbatch"] },
      {
        ...shared,
        name: `${name}.${region.name}`,
        replica,
        bus,
        clock: replica.clock,
      },
    );
  }
}

/** A node that only pretends to run tasks. Its session with the servers is the real code. */
export class NodeMachine extends Machine {
  readonly kind = "node";
  nodeId = "";

  protected override async run(life: Life): Promise<void> {
    const { world, region } = this;
    const { clock, random, logger } = life;
    const nodes = simulateNodes({
      clock,
      random,
      logger,
      count: 1,
      cpu: world.options.nodeCpu,
      memoryMb: 8192,
      namePrefix: this.name,
      seed: this.random.child("identity").bytes(16),
      servers: region.servers.map(({ address }) => address),
      connect: connectOverGrpc(region.name, world.grpc.channels(life)),
    });
    this.nodeId = nodes.nodeIds[0] ?? "";
    await nodes.start();
  }
}

/**
 * Whether this is a worker on a log that has lost records, which exempts it from the check that all replicas have the
 * same state digest. A worker does not verify a log before following it, so it may diverge. That is harmless: a worker
 * serves no reads, and its plans are checked when they are applied.
 */
export function isAstray({ kind, follows, region }: Machine): boolean {
  return kind === "worker" && region.logs.hasLost(follows);
}

/** Connects a process to its region's log. It has no journal on its disk, and so relies on the log alone. */
async function trusted(machine: Machine, life: Life): Promise<RegionConnection> {
  const { region, world } = machine;
  const requests = new LogRequests(life, region.logs, world.network);
  const end = await openLogEnd(requests, undefined, machine.kind === "server");
  machine.follows = end.identity.epoch;
  return {
    log: world.parts.log(end, life),
    bus: busAs(machine.logVersion, region.bus.connect(life)),
    kind: "simulated",
    closeTransport: async () => undefined,
  };
}

/** Connects a server to its region's log. The server also keeps the entries on its own disk, in a journal. */
async function journaled(machine: ServerMachine, life: Life, deps: RegionDeps): Promise<RegionConnection> {
  const { region, world } = machine;
  const { parts, network } = world;
  const files = parts.files(machine.disk.files(life), life);
  const requests = () => new LogRequests(life, region.logs, network);
  return await selectAndFollowLog(deps, files, async () => ({
    logs: openLogsEnd(requests()),
    bus: parts.bus(busAs(machine.logVersion, region.bus.connect(life)), life),
    openLog: async (identity) => {
      machine.follows = identity.epoch;
      return parts.log(await openLogEnd(requests(), identity), life);
    },
    kind: "simulated",
    compact: compactHere(
      files,
      new SnapshotFolder(files, `${serverFolder(deps.config.dataDir)}/snapshots`, life.logger),
    ),
    close: async () => undefined,
  }));
}

/** The secret of the bootstrap management token. Also the servers' replication token and the clients' default. */
export const MANAGEMENT = "6f1d2c3b-4a59-4e68-8f77-9a0b1c2d3e4f";

export const UNPACKED: Compression = {
  compress: async (bytes) => Uint8Array.from(bytes),
  decompress: async (bytes) => bytes,
};

export function serverConfig({ name, region, world }: Pick<Machine, "name" | "region" | "world">): AgentConfig {
  const { config } = devConfig({ region: region.name, name, ports: { http: 4646, rpc: 4647 } }, MACHINE);
  const here = (port: number) => ({ host: name, port });
  return {
    ...config,
    acl: { ...config.acl, enabled: true, replicationToken: MANAGEMENT, authoritativeRegion: world.authoritative.name },
    advertise: { http: here(4646), rpc: here(4647) },
    server: {
      ...config.server,
      ...TIMES,
      ...world.options.server,
      bootstrapExpect: region.servers.length,
      join: world.joinOf(region),
    },
    client: { ...config.client, enabled: false },
  };
}

const MACHINE = {
  hostname: "sim",
  interfaces: [{ name: "lo", address: "127.0.0.1", family: "IPv4", internal: true }],
} as unknown as Parameters<typeof devConfig>[1];

type Deliver = Parameters<ReplicatedLog["tail"]>[1];

/** Wraps the log, to call `onPersisted` with the last index of each batch once the batch is applied and persisted. */
function keptLog(real: ReplicatedLog, onPersisted: (index: number) => void): ReplicatedLog {
  const watched =
    (deliver: Deliver): Deliver =>
    (records, kept) => {
      const notify = () => onPersisted(records.at(-1)?.index ?? 0);
      if (kept !== undefined) {
        kept.then(notify, () => undefined);
        return deliver(records, kept);
      }
      const busy = deliver(records);
      if (busy !== undefined) return busy.then(notify);
      notify();
    };
  return new Proxy(real, {
    get(log, name) {
      if (name === "tail") {
        const tail: ReplicatedLog["tail"] = (after, deliver, ...rest) => log.tail(after, watched(deliver), ...rest);
        return tail;
      }
      const value: unknown = Reflect.get(log, name, log);
      return typeof value === "function" ? value.bind(log) : value;
    },
  });
}
