/**
 * The nats-server that a server runs beside itself when it expects peers and has no `nats` block. Those of a region form
 * a cluster over the gossip port; each takes clients only on loopback, with a password that is new at each start.
 *
 * Owns the rounds in which servers announce themselves and look for the others (`peers.ts`), and what an operator would ask
 * of the cluster. The process is `supervisor.ts`'s.
 */
import { randomBytes } from "node:crypto";
import { lookup } from "node:dns/promises";
import { join } from "node:path";
import { connectNats, type NatsConnection, removeNode, stepDownFromCluster, stepDownFromLog } from "@steppe/log/nats";
import { type Clock, type Logger, pause, SteppeError } from "@steppe/model";
import { createFiles } from "@steppe/runtime";
import { natsClusterWarning, provideNatsServer } from "@steppe/runtime/nats-binary";
import { makePrivateFolder, type NatsConfig, serverFolder } from "@steppe/server";
import { type AgentConfig, formatEndpoint, type ManagedNatsConfig } from "../config/index.ts";
import { type NodeSettings, SYSTEM_USER, USER } from "./config-file.ts";
import { type Credential, openCredential } from "./credential.ts";
import { Peers } from "./peers.ts";
import { probe, type Sighting } from "./probe.ts";
import { Supervisor } from "./supervisor.ts";

const ANNOUNCEMENTS = "steppe.peers";
const ANNOUNCE_MS = 1000;
/** A nats-server that has not echoed so many announcements hangs. Not a time: the whole machine may have been paused. */
const UNECHOED_MAX = 20;
/** Between two surveys: while servers are missing, and while none is. */
const SEARCH_MS = 500;
const SURVEY_MS = 5000;
/** Servers that start together find each other sooner. */
const QUIET_MS = 5000;
/** The node is on this machine: it answers at once, or not at all. */
const CONNECT_MS = 1000;
const REPLICAS_MAX = 5;

export interface ManagedNatsNeeds {
  readonly config: AgentConfig;
  readonly managed: ManagedNatsConfig;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Ends a download of nats-server. */
  readonly signal?: AbortSignal;
}

/** Resolves when this node takes connections; the cluster may still be incomplete. */
export async function startManagedNats(needs: ManagedNatsNeeds): Promise<ManagedNats> {
  const { config, managed, clock, logger } = needs;
  const { region } = config;
  const binary = await findBinary(needs);
  const folder = join(serverFolder(config.dataDir), "nats");
  await makePrivateFolder(createFiles(), folder, logger);
  const credential = await openCredential({ region, tls: config.tls, managed, folder });
  if (credential.trust !== undefined) {
    logger.warn({}, "servers are authenticated only by their join address: set server.encrypt, or enable tls.rpc");
  }
  const settings: NodeSettings = {
    name: `${config.name}.${region}`,
    region,
    storeDir: folder,
    syncs: config.server.durability === "log",
    clientPassword: `k${randomBytes(24).toString("hex")}`,
    listen: managed.listen,
    advertise: { ...managed.advertise, host: (await lookup(managed.advertise.host)).address },
    credential: credential.route,
  };
  const peers = new Peers({
    files: createFiles(),
    path: join(folder, "peers.json"),
    clock,
    self: formatEndpoint(settings.advertise),
    expected: managed.expected,
    probe: (address) => probe(address, region, credential.route),
  });
  await peers.load();
  const nats = new ManagedNats({ ...needs, binary, settings, credential, peers });
  await nats.start().catch(async (error: unknown) => {
    await nats.close();
    throw error;
  });
  return nats;
}

interface Parts extends ManagedNatsNeeds {
  readonly binary: string;
  readonly settings: NodeSettings;
  readonly credential: Credential;
  readonly peers: Peers;
}

export class ManagedNats {
  readonly #parts: Parts;
  readonly #closing: AbortController = new AbortController();
  #join: readonly string[];
  readonly #supervisor: Supervisor;
  #system: NatsConnection | undefined;
  #loops: Promise<unknown> | undefined;

  constructor(parts: Parts) {
    this.#parts = parts;
    const { managed, credential, peers } = parts;
    this.#join = managed.join;
    const prepare = async () => {
      await credential.trust?.(peers.certificates);
      return peers.addresses;
    };
    this.#supervisor = new Supervisor({ ...parts, expected: managed.expected, prepare });
  }

  /** In place of a `nats` block. */
  get config(): NatsConfig {
    const { settings, managed } = this.#parts;
    return {
      servers: [`nats://127.0.0.1:${this.#supervisor.clientPort}`],
      replicas: Math.min(managed.expected, REPLICAS_MAX),
      auth: { kind: "password", user: USER, password: settings.clientPassword },
      tls: undefined,
    };
  }

  async start(): Promise<void> {
    await this.#supervisor.start();
    const system = await this.#connect(SYSTEM_USER);
    this.#system = system;
    const { signal } = this.#closing;
    this.#loops = Promise.all([this.#announce(system, signal), this.#search(signal)]);
  }

  /** Reads the certificates again, and takes another join list. */
  async reload(join: readonly string[] = this.#join): Promise<void> {
    this.#join = join;
    await this.#supervisor.reload();
  }

  /**
   * Has other nodes lead, so that stopping this one causes no election. Never rejects. `write` appends to the log: once it
   * has, the servers have compared the new leader's log with what this one holds, for which they would wait if it were gone.
   */
  async handOver(write: () => Promise<unknown> | undefined): Promise<void> {
    const { settings, logger } = this.#parts;
    if (this.#system === undefined) return;
    let connection: NatsConnection | undefined;
    try {
      connection = await this.#connect(USER, CONNECT_MS);
      // The log first: that comparison needs the cluster to have a leader.
      const leader = await stepDownFromLog(connection, settings.region);
      if (leader !== undefined) {
        logger.info({ leader }, "transferred leadership of the log");
        await write();
      }
      await stepDownFromCluster(this.#system);
    } catch (err) {
      logger.warn({ err }, "cannot transfer NATS leadership; the other nodes may have to hold an election");
    }
    await connection?.close();
  }

  /** For a machine that is gone for good: its replica moves to a server that has none. */
  async removePeer(name: string): Promise<boolean> {
    if (this.#parts.peers.live().has(name)) throw new SteppeError("refused", `${name} is running: stop it first`);
    return this.#system !== undefined && (await removeNode(this.#system, name));
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await this.#system?.close();
    await this.#supervisor.close();
    await this.#loops;
  }

  #connect(user: string, connectTimeoutMs?: number): Promise<NatsConnection> {
    const { settings, logger } = this.#parts;
    const login = { user, pass: settings.clientPassword, name: `${settings.name}.${user}` };
    return connectNats({
      servers: this.config.servers,
      ...login,
      logger,
      ...(connectTimeoutMs && { connectTimeoutMs }),
    });
  }

  async #announce(system: NatsConnection, signal: AbortSignal): Promise<void> {
    const { settings, peers, clock, logger } = this.#parts;
    const self = { name: settings.name, address: formatEndpoint(settings.advertise) };
    let unechoed = 0;
    system.subscribe(ANNOUNCEMENTS, {
      callback(error, message) {
        if (error) return;
        const { name, address } = message.json<typeof self>();
        peers.hear(name, address);
        if (name === self.name) unechoed = 0;
      },
    });
    while (!signal.aborted) {
      unechoed = this.#supervisor.isReady ? unechoed + 1 : 0;
      if (unechoed > UNECHOED_MAX) {
        logger.error({}, "nats-server does not answer; killing it");
        this.#supervisor.kill();
      }
      if (!system.isClosed()) system.publish(ANNOUNCEMENTS, JSON.stringify(self));
      await pause(clock, ANNOUNCE_MS, signal);
    }
  }

  async #search(signal: AbortSignal): Promise<void> {
    const { peers, managed, credential, clock, logger } = this.#parts;
    let [completeMs, said, stale] = [clock.monotonicMs(), "", false];
    while (!signal.aborted) {
      try {
        const { seen, changed } = await peers.survey(this.#join);
        stale ||= changed;
        if (stale && !signal.aborted) await this.reload();
        stale = false;
        const missing = missingText(peers.live().size, managed.expected, seen, credential.advice);
        if (missing === undefined) [completeMs, said] = [clock.monotonicMs(), ""];
        else if (missing !== said && clock.monotonicMs() - completeMs > QUIET_MS) {
          said = missing;
          logger.warn({}, missing);
        }
      } catch (err) {
        if (!signal.aborted) logger.warn({ err }, "cannot update the routes of nats-server; trying again");
      }
      const dueMs = clock.monotonicMs() + SURVEY_MS;
      do await pause(clock, SEARCH_MS, signal);
      while (!signal.aborted && peers.isComplete && clock.monotonicMs() < dueMs);
    }
  }
}

function missingText(
  live: number,
  expected: number,
  seen: ReadonlyMap<string, Sighting>,
  advice: string,
): string | undefined {
  if (live >= expected) return undefined;
  const reasons = [...seen].map(
    ([address, it]) =>
      `${address} ${it.kind === "peer" ? `responds but has not joined (server names must be unique, and ${advice})` : it.why}`,
  );
  const why = reasons.join("; ") || "retry_join lists no other server";
  return `${live} of ${expected} servers (server.bootstrap_expect) are connected: ${why}`;
}

async function findBinary({ logger, signal }: ManagedNatsNeeds): Promise<string> {
  const found = await provideNatsServer({ onProgress: (line) => logger.info({}, line), signal, clustered: true });
  const needed = "server.bootstrap_expect above 1 needs nats-server, or a nats block";
  if (found.path === undefined) throw new Error(`${needed}. ${found.reason}`);
  const tooOld = natsClusterWarning(found);
  if (tooOld !== undefined) throw new Error(`${needed}. ${tooOld}`);
  return found.path;
}
