/**
 * The nats-server that a server runs beside itself when it expects peers and has no `nats` block. Those of a region form
 * a cluster over the gossip port; each takes clients only on loopback, with a password that is new at each start.
 *
 * Owns: the process, which is started again when it ends or hangs; its configuration file; and the rounds in which
 * servers announce themselves and look for the others (`peers.ts`).
 */
import { randomBytes } from "node:crypto";
import { lookup } from "node:dns/promises";
import { once } from "node:events";
import { createServer } from "node:net";
import { join } from "node:path";
import { replaceFile } from "@steppe/log";
import { connectNats, type NatsConnection, removeNode, stepDownFromCluster, stepDownFromLog } from "@steppe/log/nats";
import { type Clock, type Logger, pause, retry, SteppeError } from "@steppe/model";
import { createFiles } from "@steppe/runtime";
import { natsClusterWarning, provideNatsServer } from "@steppe/runtime/nats-binary";
import { type Endpoint, makePrivateFolder, type NatsConfig, serverFolder } from "@steppe/server";
import { type AgentConfig, formatEndpoint, type ManagedNatsConfig } from "../config/index.ts";
import { configFile, type NodeSettings, placeholderRoute, routeTo, SYSTEM_USER, USER } from "./config-file.ts";
import { type Credential, openCredential } from "./credential.ts";
import { NatsProcess } from "./nats-process.ts";
import { Peers } from "./peers.ts";
import { probe, type Sighting } from "./probe.ts";

const ANNOUNCEMENTS = "steppe.peers";
const ANNOUNCE_MS = 1000;
/** A nats-server that has not echoed so many announcements hangs. Not a time: the whole machine may have been paused. */
const UNECHOED_MAX = 20;
/** Between two surveys: while servers are missing, and while none is. */
const SEARCH_MS = 500;
const SURVEY_MS = 5000;
/** Servers that start together find each other sooner. */
const QUIET_MS = 5000;
const RESTART_MS = 1000;
/** The nats-server of an agent that was just killed stops within this time. */
const PORT_WAIT_MS = 10_000;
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
    logger.warn({}, "whoever holds a join address can join this region: set server.encrypt, or enable TLS for rpc");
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
  #process: NatsProcess | undefined;
  #system: NatsConnection | undefined;
  #loops: Promise<unknown> | undefined;
  /** Starts and reloads share the file, so they take turns. */
  #turn: Promise<unknown> = Promise.resolve();
  #reloads = 0;
  /** Chosen by the first nats-server, and kept: clients connect to it again. */
  #clientPort = -1;

  constructor(parts: Parts) {
    this.#parts = parts;
    this.#join = parts.managed.join;
  }

  /** In place of a `nats` block. */
  get config(): NatsConfig {
    const { settings, managed } = this.#parts;
    return {
      servers: [`nats://127.0.0.1:${this.#clientPort}`],
      replicas: Math.min(managed.expected, REPLICAS_MAX),
      auth: { kind: "password", user: USER, password: settings.clientPassword },
      tls: undefined,
    };
  }

  async start(): Promise<void> {
    await this.#spawn();
    const system = await this.#connect(SYSTEM_USER);
    this.#system = system;
    const { signal } = this.#closing;
    this.#loops = Promise.all([this.#supervise(signal), this.#announce(system, signal), this.#search(signal)]);
  }

  /** Reads the certificates again, and takes another join list. */
  async reload(join: readonly string[] = this.#join): Promise<void> {
    this.#join = join;
    await this.#inTurn(() => this.#applyRoutes());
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
      connection = await this.#connect(USER, RESTART_MS);
      // The log first: that comparison needs the cluster to have a leader.
      const leader = await stepDownFromLog(connection, settings.region);
      if (leader !== undefined) {
        logger.info({ leader }, "handed over the leadership of the log");
        await write();
      }
      await stepDownFromCluster(this.#system);
    } catch (err) {
      logger.warn({ err }, "NATS's leadership was not handed over; the other nodes may have to hold an election");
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
    await this.#process?.stop();
    await this.#loops;
    // A restart may have been under way.
    await this.#process?.stop();
  }

  #spawn(): Promise<void> {
    const { binary, settings, managed, clock, logger } = this.#parts;
    return this.#inTurn(async () => {
      // nats-server opens its store before its ports, so a second one would get at the files of the first.
      await untilFree(settings.listen, clock, this.#closing.signal);
      const placeholders = Array.from({ length: managed.expected }, () => this.#placeholder());
      this.#process = new NatsProcess(binary, await this.#write(placeholders), logger);
      this.#clientPort = await this.#process.ready;
      await this.#applyRoutes();
      logger.info({ natsPid: this.#process.pid, gossip: formatEndpoint(settings.listen) }, "nats-server started");
    });
  }

  async #applyRoutes(): Promise<void> {
    const { peers, credential } = this.#parts;
    await this.#write([this.#placeholder(), ...peers.addresses.map((address) => routeTo(address, credential.route))]);
    await this.#process?.reload();
  }

  #placeholder(): string {
    return placeholderRoute(this.#reloads++, this.#parts.credential.route);
  }

  /** Resolves with the file's path. */
  async #write(routes: readonly string[]): Promise<string> {
    const { settings, credential, peers } = this.#parts;
    const path = join(settings.storeDir, "nats-server.conf");
    await credential.trust?.(peers.certificates);
    await replaceFile(createFiles(), path, Buffer.from(configFile(settings, this.#clientPort, routes)));
    return path;
  }

  #inTurn(work: () => Promise<void>): Promise<void> {
    const done = this.#turn.then(work);
    this.#turn = done.catch(() => undefined);
    return done;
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

  async #supervise(signal: AbortSignal): Promise<void> {
    const { clock, logger } = this.#parts;
    const again = async () => {
      await this.#process?.stop();
      await this.#spawn();
    };
    for (;;) {
      const startedMs = clock.monotonicMs();
      const how = await this.#process?.ended;
      if (signal.aborted) return;
      logger.error({ how }, "nats-server ended; starting it again");
      await pause(clock, Math.max(0, startedMs + RESTART_MS - clock.monotonicMs()), signal);
      await retry(clock, signal, again, (err) => {
        logger.error({ err }, "nats-server cannot start; trying again");
        return RESTART_MS;
      });
    }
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
      if (
        ++unechoed > UNECHOED_MAX &&
        (await this.#process?.ready.then(
          () => true,
          () => false,
        ))
      ) {
        logger.error({}, "nats-server does not answer; killing it");
        this.#process?.kill();
        unechoed = 0;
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
      `${address} ${it.kind === "peer" ? `answers but has not joined (names must differ, and ${advice})` : it.why}`,
  );
  const why = reasons.join("; ") || "retry_join names no other";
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

async function untilFree(endpoint: Endpoint, clock: Clock, signal: AbortSignal): Promise<void> {
  const deadlineMs = clock.monotonicMs() + PORT_WAIT_MS;
  for (;;) {
    try {
      const listener = createServer((socket) => socket.destroy());
      await once(listener.listen(endpoint.port, endpoint.host), "listening");
      await once(listener.close(), "close");
      return;
    } catch (cause) {
      const { code } = cause as NodeJS.ErrnoException;
      if (code !== "EADDRINUSE" || clock.monotonicMs() > deadlineMs) {
        throw new Error(`cannot listen on ${formatEndpoint(endpoint)} (ports.serf): ${code}`, { cause });
      }
      await clock.after(50, signal);
    }
  }
}
