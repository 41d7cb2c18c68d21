/**
 * The nats-server that a server runs as a child process if `bootstrap_expect` is above 1 and it has no `nats` block. A
 * region's NATS nodes form a cluster over the gossip port. Each accepts clients only on loopback, with a new password
 * at each start.
 *
 * This file runs the loops in which servers announce themselves and discover each other (`peers.ts`), and handles
 * requests from operators and autopilot. See `supervisor.ts` for the process, `watchdog.ts` for repairs, and
 * `early-elections.ts` for elections.
 */
import { randomBytes } from "node:crypto";
import { lookup } from "node:dns/promises";
import { join } from "node:path";
import { pause, retry } from "@steppe/concurrency";
import {
  type Position,
  type RaftGroup,
  REPLICAS_MAX,
  ReadLeases,
  type SyncTimer,
  serverFolder,
  serverOfNode,
} from "@steppe/log";
import {
  connectNats,
  metadataGroup,
  type NatsConnection,
  removeNode,
  setReplicas,
  stepDownFromCluster,
  stepDownFromStreams,
  streamGroups,
  transferLeadership,
} from "@steppe/log/nats";
import { accountsOf, journalsNeeded, type NodeReport } from "@steppe/log-repair/nats-node";
import { type Clock, isLoopback, type Logger, SteppeError, silentLogger } from "@steppe/model";
import { createFiles } from "@steppe/runtime";
import { natsClusterWarning, provideNatsServer } from "@steppe/runtime/nats-binary";
import {
  formatEndpoint,
  keepsJournal,
  type LogPeers,
  makePrivateFolder,
  type NatsConfig,
  type ServerSettings,
  syncsOwnNats,
} from "@steppe/server";
import { type NodeSettings, PEER_USER, SYSTEM_USER, USER } from "./config-file.ts";
import { type Credential, openCredential } from "./credential.ts";
import { EarlyElections } from "./early-elections.ts";
import { Peers } from "./peers.ts";
import { probe, type Sighting } from "./probe.ts";
import type { ManagedNatsConfig, RegionRoster, TlsFiles } from "./settings.ts";
import { NodeStore } from "./store.ts";
import { StoreSyncs } from "./store-syncs.ts";
import { Supervisor } from "./supervisor.ts";
import { Watchdog } from "./watchdog.ts";

const ANNOUNCEMENTS = "steppe.peers";
const ANNOUNCE_MS = 1000;
/**
 * This server receives its own periodic announcements back from nats-server, which counts as hung once this many have
 * not come back. This is a count, not a duration, because the whole machine may have been paused.
 */
const UNECHOED_MAX = 20;
const CONNECT_AGAIN_MS = 1000;
/** How often join addresses are probed: `SEARCH_MS` while servers are missing, otherwise `SURVEY_MS`. */
const SEARCH_MS = 500;
const SURVEY_MS = 5000;
/** The delay before warning of missing servers. Servers that start together find each other within this time. */
const QUIET_MS = 5000;

interface Announcement {
  /** The name of the sender's NATS node. */
  readonly name: string;
  /** The sender's gossip address. */
  readonly address: string;
  /** This field and those below may be missing while this server waits for an older one to stop. */
  readonly report?: NodeReport;
  readonly datacenter?: string;
  /** The gossip addresses of the nodes that the sender is connected to. */
  readonly connected?: readonly string[];
  /** True in the sender's final announcement before it stops. */
  readonly isStopping?: boolean;
  /** 0.5.0 starts early elections only if all servers announce this. */
  readonly usesReadLeases?: true;
}

interface Connections {
  readonly streams: NatsConnection;
  readonly system: NatsConnection;
  readonly peers: NatsConnection;
}

export interface ManagedNatsDeps {
  readonly config: ServerSettings & { readonly tls: TlsFiles | undefined };
  readonly managed: ManagedNatsConfig;
  readonly roster?: RegionRoster | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Aborts the download of the nats-server binary. */
  readonly signal?: AbortSignal;
  /** Whether this server is in contact with the region's log. */
  isServing(): boolean;
}

/** Resolves when this node accepts connections; the cluster may still be incomplete. */
export async function startManagedNats(deps: ManagedNatsDeps): Promise<ManagedNats> {
  const { config, managed, roster, clock, logger, signal, isServing } = deps;
  const { region } = config;
  const binary = await findBinary(logger, signal);
  const folder = join(serverFolder(config.dataDir), "nats");
  await makePrivateFolder(createFiles(), folder, logger);
  const credential = await openCredential({ region, tls: config.tls, roster, managed, folder });
  if (credential.trust !== undefined) {
    logger.warn({}, "servers are authenticated only by their join address: set server.encrypt, or enable tls.rpc");
  }
  const settings: NodeSettings = {
    name: `${config.name}.${region}`,
    region,
    storeDir: folder,
    syncs: syncsOwnNats(config.server),
    hasJournal: keepsJournal(config.server),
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
    staysOnLoopback: credential.route.kind === "password" && isLoopback(managed.listen.host),
    probe: (address) => probe(address, region, credential.route),
  });
  await peers.load();
  const store = new NodeStore(folder, region);
  await store.load();
  const nats = new ManagedNats({
    config,
    managed,
    roster,
    binary,
    settings,
    credential,
    peers,
    store,
    clock,
    logger,
    isServing,
  });
  await nats.start().catch(async (error: unknown) => {
    await nats.close();
    throw error;
  });
  return nats;
}

interface Deps extends Omit<ManagedNatsDeps, "signal"> {
  readonly binary: string;
  readonly settings: NodeSettings;
  readonly credential: Credential;
  readonly peers: Peers;
  readonly store: NodeStore;
}

export class ManagedNats implements LogPeers {
  readonly #deps: Deps;
  readonly #closing: AbortController = new AbortController();
  #join: readonly string[];
  readonly #supervisor: Supervisor;
  readonly #leases: ReadLeases;
  readonly #syncs: StoreSyncs;
  /** Addresses added with `server join` since this process started. */
  readonly #joined: Set<string> = new Set();
  /** The latest announcement of each node, by node name. */
  readonly #announcements: Map<string, Announcement> = new Map();
  readonly #opened: NatsConnection[] = [];
  /** The next three fields are set by `start`. */
  #connections!: Connections;
  #watchdog!: Watchdog;
  #elections!: EarlyElections;
  #loops: Promise<unknown> | undefined;
  /** The roster's keys as nats-server was last given them. */
  #pinned: string | undefined;

  constructor(deps: Deps) {
    this.#deps = deps;
    const { managed, roster, binary, settings, credential, peers, store, clock, logger } = deps;
    this.#join = managed.join;
    this.#syncs = new StoreSyncs(settings.storeDir, clock);
    this.#leases = new ReadLeases(clock.monotonicMs());
    const prepare = async () => {
      await credential.trust?.(peers.certificates);
      this.#pinned = roster?.keys().join();
      return peers.addresses;
    };
    this.#supervisor = new Supervisor({ binary, settings, store, expected: managed.expected, clock, logger, prepare });
  }

  /** The settings for connecting to this NATS node, which the server uses in place of a configured `nats` block. */
  get config(): NatsConfig {
    const { settings, managed } = this.#deps;
    return {
      servers: [`nats://127.0.0.1:${this.#supervisor.clientPort}`],
      replicas: Math.min(managed.expected, REPLICAS_MAX),
      monitoring: [],
      auth: { kind: "password", user: USER, password: settings.clientPassword },
      tls: undefined,
    };
  }

  /** What is wrong with the node on this machine, as last inspected. */
  get fault(): string | undefined {
    return this.#watchdog.fault;
  }

  /**
   * Whether `server join` on this server can do without an ACL token: this server has no data, and accepts only servers
   * with a certificate from the operator's CA.
   */
  get isSafeToJoin(): boolean {
    return this.#deps.config.tls?.rpc === true && !this.#watchdog.report.hasJournal;
  }

  async start(): Promise<void> {
    const { config, managed, store, clock, logger, isServing } = this.#deps;
    const supervisor = this.#supervisor;
    await supervisor.start();
    const [streams, system, peers] = [
      await this.#connect(USER),
      await this.#connect(SYSTEM_USER),
      await this.#connect(PEER_USER),
    ];
    this.#connections = { streams, system, peers };
    const others = () => this.#reports();
    const { expected } = managed;
    this.#watchdog = new Watchdog({
      config,
      expected,
      store,
      supervisor,
      system,
      connection: streams,
      syncs: this.syncs,
      clock,
      logger,
      others,
      isServing,
    });
    const { signal } = this.#closing;
    const accounts = () => accountsOf(store.identity.generation);
    this.#elections = new EarlyElections(
      {
        isEnabled: managed.earlyElections,
        leases: this.#leases,
        syncs: this.syncs,
        system,
        peers,
        expected,
        clock,
        logger,
        accounts,
        transferLeadership: (candidates) => transferLeadership(system, streams, candidates),
        bootstrapAgain: () => supervisor.restart(() => store.forgetBootstrap()),
      },
      signal,
    );
    this.#loops = Promise.all([
      this.#announce(signal),
      this.#search(signal),
      this.#watchdog.run(signal),
      this.#elections.run(),
      this.#syncs.run(system, accounts, signal),
    ]);
  }

  /** Reloads the certificates, and replaces the join list. */
  async reload(join: readonly string[] = this.#join): Promise<void> {
    this.#join = join;
    await this.#supervisor.reload();
  }

  /**
   * Adds another server's gossip address to those that this NATS node connects to. Resolves with an error message if no
   * server of this region is there.
   */
  async join(address: string): Promise<string | undefined> {
    const { settings, credential } = this.#deps;
    const seen = await probe(address, settings.region, credential.route);
    if (seen.kind !== "peer") return `${address} ${seen.why}`;
    this.#joined.add(address);
    return undefined;
  }

  /** The other servers whose NATS nodes are connected, whether or not those servers serve requests yet. */
  connected(): { readonly name: string; readonly address: string; readonly datacenter: string }[] {
    return this.#others().map(({ name, address, datacenter = "" }) => ({
      name: serverOfNode(name),
      address,
      datacenter,
    }));
  }

  /**
   * Transfers NATS leadership to other nodes, so that stopping this node causes no election. Never rejects. `write`
   * appends to the log. Once it succeeds, the servers have verified that the new leader's log lacks no entry that this
   * server has, as they do after each leader change (`log-repair/src/rebuild/fence.ts`). If this server stopped earlier, that
   * check would wait for its response.
   */
  async handOver(write: () => Promise<unknown> | undefined): Promise<void> {
    const { settings, logger } = this.#deps;
    try {
      // Hand over the log before JetStream's metadata group: verifying the new leader's log needs a metadata leader.
      const leader = await stepDownFromStreams(this.#connections.streams, settings.region);
      if (leader !== undefined) {
        logger.info({ leader: serverOfNode(leader) }, "transferred leadership of the log");
        await write();
      }
      await stepDownFromCluster(this.#connections.system);
    } catch (err) {
      logger.warn({ err }, "cannot transfer NATS leadership; the other nodes may have to hold an election");
    }
  }

  transferLeadership(servers: readonly string[]): void {
    if (this.#syncs.leads(this.#supervisor.nodeName)) this.#elections.leaveLeadershipTo(servers);
  }

  syncMsOf(node: string): number {
    return this.#elections.syncMsOf(node);
  }

  get syncs(): SyncTimer {
    return this.#syncs.timer;
  }

  async groups(): Promise<readonly RaftGroup[]> {
    const { system, streams } = this.#connections;
    const [metadata, ofLog] = await Promise.all([
      metadataGroup(system),
      streamGroups(streams, this.#deps.settings.region),
    ]);
    return [metadata, ...ofLog];
  }

  live(): ReadonlySet<string> {
    return new Set(this.#deps.peers.live().keys());
  }

  holdsReadLeases(nodes: readonly string[]): boolean {
    return this.#leases.areHeld(nodes, this.#deps.clock.monotonicMs());
  }

  journalsNeeded(best: Position): number | undefined {
    const nodes = this.#reports().set(this.#supervisor.nodeName, this.#watchdog.report);
    return journalsNeeded(nodes, this.#deps.managed.expected, best);
  }

  version(): string {
    return this.#connections.system.info?.version ?? "";
  }

  syncStore(): Promise<void> {
    return this.#deps.store.sync();
  }

  async problem(): Promise<string | undefined> {
    const problem = await this.#watchdog.problem();
    const unrouted = this.#deps.peers.unrouted(this.#relayed());
    return problem ?? (unrouted && `has no lasting route to ${unrouted}`);
  }

  /** Removes the node of a permanently lost machine. Its log replica moves to a node that has none. */
  async removePeer(name: string): Promise<boolean> {
    const { system } = this.#connections;
    const live = this.live();
    const metadata = await metadataGroup(system).catch((cause: unknown) => {
      const remedy = "start the missing servers, or see `steppe operator log rebuild -help`";
      throw new SteppeError("no-quorum", `No cluster leader: NATS has no majority to remove ${name}; ${remedy}`, {
        cause,
      });
    });
    const nodes = metadata.members.map((it) => it.name).filter((it) => it === name || serverOfNode(it) === name);
    const node = nodes.find((it) => !live.has(it));
    if (node === undefined && [...live].some((it) => it === name || serverOfNode(it) === name)) {
      throw new SteppeError("refused", `${name} is running: stop it first`);
    }
    return await removeNode(system, node ?? name);
  }

  setReplicas(stream: string, count: number): Promise<void> {
    return setReplicas(this.#connections.streams, stream, count);
  }

  async close(): Promise<void> {
    this.#closing.abort();
    if (this.#loops !== undefined) this.#publish(true);
    await Promise.all(this.#opened.map((it) => it.close()));
    await this.#supervisor.close();
    await this.#loops;
  }

  async #connect(user: string): Promise<NatsConnection> {
    const { settings, clock, logger } = this.#deps;
    const { signal } = this.#closing;
    const login = { user, pass: settings.clientPassword, name: `${settings.name}.${user}` };
    // Silent, because the server's own NATS connection logs the same events.
    const connect = () => connectNats({ servers: this.config.servers, ...login, logger: silentLogger });
    const connection = await retry(clock, signal, connect, (err) => {
      logger.error({ err }, "cannot connect to nats-server; restarting it");
      // Kill nats-server here: the regular check for a hung nats-server starts only once the connections are open.
      if (this.#supervisor.isReady) this.#supervisor.kill();
      return CONNECT_AGAIN_MS;
    });
    if (connection === undefined) throw signal.reason;
    this.#opened.push(connection);
    return connection;
  }

  #others(): Announcement[] {
    const live = this.live();
    for (const name of this.#announcements.keys()) if (!live.has(name)) this.#announcements.delete(name);
    return [...this.#announcements.values()].filter(({ name }) => serverOfNode(name) !== this.#deps.settings.name);
  }

  #reports(): Map<string, NodeReport | undefined> {
    return new Map(this.#others().map(({ name, report }) => [name, report]));
  }

  /**
   * The addresses that the other servers report being connected to. They are needed because a NATS message crosses only
   * one route, and NATS dials a node only once if it discovered that node through another node.
   */
  #relayed(): string[] {
    return this.#others().flatMap(({ connected = [] }) => connected);
  }

  #publish(isStopping: boolean): void {
    const { settings, config } = this.#deps;
    const announcement: Announcement = {
      name: this.#supervisor.nodeName,
      address: formatEndpoint(settings.advertise),
      report: this.#watchdog.report,
      datacenter: config.datacenter,
      connected: this.#others().map(({ address }) => address),
      isStopping,
      usesReadLeases: true,
    };
    const { peers } = this.#connections;
    if (!peers.isClosed()) peers.publish(ANNOUNCEMENTS, JSON.stringify(announcement));
  }

  async #announce(signal: AbortSignal): Promise<void> {
    const { peers, clock, logger } = this.#deps;
    let unechoed = 0;
    this.#connections.peers.subscribe(ANNOUNCEMENTS, {
      callback: (error, message) => {
        if (error) return;
        const announcement = message.json<Announcement>();
        const { name, address, isStopping } = announcement;
        this.#announcements.set(name, announcement);
        if (isStopping) peers.forget(name);
        else peers.hear(name, address);
        if (name === this.#supervisor.nodeName) unechoed = 0;
      },
    });
    while (!signal.aborted) {
      unechoed = this.#supervisor.isReady ? unechoed + 1 : 0;
      if (unechoed > UNECHOED_MAX) {
        logger.error({}, "nats-server does not answer; killing it");
        this.#supervisor.kill();
      }
      this.#publish(false);
      await pause(clock, ANNOUNCE_MS, signal);
    }
  }

  async #search(signal: AbortSignal): Promise<void> {
    const { peers, managed, roster, credential, clock, logger } = this.#deps;
    const hasOldKeys = () => this.#pinned !== roster?.keys().join();
    const isSettled = () => peers.isComplete && !peers.unrouted(this.#relayed()) && !hasOldKeys();
    let [completeMs, said, stale] = [clock.monotonicMs(), "", false];
    while (!signal.aborted) {
      try {
        const listed = [...this.#join, ...this.#joined, ...(roster?.addresses() ?? [])];
        const { seen, changed } = await peers.survey([...listed, ...this.#relayed()]);
        stale ||= changed || hasOldKeys();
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
      while (!signal.aborted && isSettled() && clock.monotonicMs() < dueMs);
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

async function findBinary(logger: Logger, signal: AbortSignal | undefined): Promise<string> {
  const found = await provideNatsServer({ onProgress: (line) => logger.info({}, line), signal, clustered: true });
  const needed = "server.bootstrap_expect above 1 needs nats-server, or a nats block";
  if (found.path === undefined) throw new Error(`${needed}. ${found.reason}`);
  const tooOld = natsClusterWarning(found);
  if (tooOld !== undefined) throw new Error(`${needed}. ${tooOld}`);
  return found.path;
}
