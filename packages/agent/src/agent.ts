// An agent process: a server, a node agent, or both, behind one HTTP API.

import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { once } from "node:events";
import { chmod, mkdir, mkdtemp } from "node:fs/promises";
import { type AddressInfo, createServer, type Server as NetServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type AgentAnswerer, type Api, accessOf, apiOver, servicesOf } from "@steppe/api";
import { Capacity } from "@steppe/concurrency";
import { keepReadReplicas, type ReadReplicas } from "@steppe/federation";
import {
  type AgentControls,
  buildApp,
  type ChangeableOptions,
  type FastifyInstance,
  type HttpDeps,
} from "@steppe/http";
import { JobFileReader } from "@steppe/jobspec/reader";
import { type Clock, type Logger, type Random, SteppeError, type Tracer } from "@steppe/model";
import type { NodeAgent } from "@steppe/node-agent";
import type { Member } from "@steppe/proto";
import {
  type Channels,
  createChannels,
  createServerClient,
  type GrpcListener,
  type Implementations,
  LISTEN_BACKLOG,
  listenForGrpc,
  serveGrpc,
  splitAddress,
  type TlsIdentity,
} from "@steppe/rpc";
import { collectGarbage, createClock, createFiles, createRandom, LiveHeap, SkewWatch } from "@steppe/runtime";
import { removeTree } from "@steppe/runtime/remove-tree";
import {
  Figures,
  formatEndpoint,
  HeapGuard,
  keyFolder,
  logWhetherSynced,
  ownMember,
  RegionOpener,
  requestTimes,
} from "@steppe/server";
import { apply } from "@steppe/state";
import { createAgentAnswerer } from "./agent-calls.ts";
import { agentControls, type EarlyServers } from "./agent-controls.ts";
import { agentInformation } from "./agent-information.ts";
import { jobGauges, readings, serverHealth, stats } from "./agent-readings.ts";
import { announce } from "./announce.ts";
import { CertificateExpiry } from "./certificate-expiry.ts";
import type { AgentConfig } from "./config/index.ts";
import type { JoinedAgent, JoinedDeps } from "./joined/joined-agent.ts";
import { RemovedError } from "./joined/removed-error.ts";
import { KnownMembers } from "./known-members.ts";
import { LogTap } from "./log-tap.ts";
import { guardGrpc, guardHttp } from "./owner-guard.ts";
import { pageFolder } from "./page-folder.ts";
import { RegionAcls } from "./region-acls.ts";
import type { Replication, ReplicationDeps } from "./replication.ts";
import { type Server, startServer } from "./server/server.ts";
import { ServerKeeper, type StartDeps } from "./server/server-keeper.ts";
import { TaskApi } from "./task-api.ts";
import { openTls, reloadTls } from "./tls.ts";
import { startTracing } from "./tracer.ts";

export interface Agent {
  readonly config: AgentConfig;
  readonly server: Server | undefined;
  readonly client: NodeAgent | undefined;
  /** `host:port` of the HTTP API. */
  readonly http: string;
  /** `host:port` of the gRPC listener; empty if this agent is not a server. */
  readonly rpc: string;
  /** Reloads the certificates, the log level, and the HTTP API's headers, CORS settings and limits. */
  reload(): Promise<void>;
  /** Notifies the region that this server is leaving permanently. Call it before `close`. */
  leave(): Promise<void>;
  close(): Promise<void>;
}

/** How long a stopping server waits for its no-op write, which shows that the log works under its new leader. */
const HAND_OVER_MS = 2000;

/** Does nothing if the logger has no adjustable level. */
function setLevel(logger: Logger, level: string): void {
  if ("level" in logger) (logger as { level: string }).level = level;
}

/**
 * Creates a temporary data directory. Tasks that run as other users can pass through it to their own directories, but
 * cannot list it or enter `server`.
 */
async function makeTemporary(): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), "steppe-dev-"));
  await mkdir(join(folder, "server"), { mode: 0o700 });
  await chmod(folder, 0o711);
  return folder;
}

const CONNECTION_ACCEPTED = "net.server.socket";

/** The parts of a running agent. The optional parts are set as they start. */
interface Running {
  readonly config: AgentConfig;
  readonly channels: Channels;
  readonly rpcTls: TlsIdentity | undefined;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  announce(fields: object, message: string): void;
  readonly tracer: Tracer | undefined;
  readonly startedNs: number;
  readonly early: EarlyServers;
  readonly controls: AgentControls;
  readonly answer: AgentAnswerer;
  readonly meter: Figures;
  readonly certificates: CertificateExpiry;
  readonly heap: HeapGuard;
  readonly capacity: Capacity;
  /** The number of HTTP requests that are waiting for a response. */
  readonly waiting: { requests: number };
  readonly regions: RegionOpener;
  readonly replication: Replication | undefined;
  readonly joined: JoinedAgent | undefined;
  readonly jobFiles: JobFileReader;
  /** Undefined in a server, which watches the machine's clock itself. */
  readonly nodeSkew: SkewWatch | undefined;
  httpPort: number;
  /** Listeners for `config.moreHttpAddresses`. */
  readonly moreListeners: NetServer[];
  rpcListener?: GrpcListener;
  /** Only an agent that is not a server has to learn this. */
  acls?: RegionAcls;
  keeper?: ServerKeeper;
  readReplicas?: ReadReplicas;
  client?: NodeAgent;
  /** The node agent before it has registered, when a user may still have to correct its server list. */
  startingClient?: NodeAgent;
}

/**
 * Starts an agent, and resolves once it serves requests. `onFatal` is called when the agent must exit.
 * `read` rereads the configuration for a reload.
 */
export async function startAgent(
  given: AgentConfig,
  log: Logger,
  onFatal: (error: Error) => void,
  read?: () => Promise<AgentConfig>,
): Promise<Agent> {
  const clock = createClock();
  const tap = new LogTap(clock);
  const logger = tap.wrap(log);
  const temporary = given.dataDir === "" ? await makeTemporary() : undefined;
  const config = temporary === undefined ? given : { ...given, dataDir: temporary };
  // A placeholder, replaced below: the NATS watchdog calls `isServing` before the server exists.
  let server = (): Server | undefined => undefined;
  const isServing = () => server()?.opened.replica.log.silenceMs() === 0;
  const reloadCertificate = async (join?: readonly string[]) => {
    if (identity !== undefined) await reloadTls(config, identity, logger);
    running.readReplicas?.reload();
    // If nats-server fails to reload, as with a bad certificate, the rest of a reload must still apply.
    await replication?.nats?.reload(join).catch((err: unknown) => {
      logger.error({ err }, "cannot reload nats-server; it keeps its previous configuration");
    });
  };
  const serversChanged = () => running.readReplicas?.reload();
  const removed = (reason: string) => {
    // The servers have replaced its tasks, and nothing else would ever stop them.
    const stopped = running.startingClient?.stop({ drain: true });
    void Promise.allSettled([stopped]).then(() => onFatal(new RemovedError(reason)));
  };
  const joined = await openJoined({
    config,
    server: () => server(),
    reloadCertificate,
    serversChanged,
    removed,
    clock,
    logger,
  });
  const identity = await openTls(config, joined?.machine.ownerOf);
  const replication = await startReplication({ config, joined, clock, logger, isServing });
  const regions = new RegionOpener(replication?.config ?? config, logger);
  // Once launched, the thread of the embedded log (SQLite, used without NATS) starts up in parallel with fastify's
  // route registration below.
  await regions.launched;
  const rpcTls = config.tls?.rpc ? identity : undefined;
  const heap = new HeapGuard(new LiveHeap(), clock, logger);
  const capacity = new Capacity(clock, logger, heap);
  subscribe(CONNECTION_ACCEPTED, capacity.accepts.accepted);
  const checkResponse = (bytes: number) => heap.checkMessage("response", bytes);
  const channels = createChannels({ clock, logger, checkResponse, ...(rpcTls && { tls: rpcTls }) });
  const random = createRandom();
  const tracing = await startTracing({ config, clock, random, logger });
  const listeners: ((changed: ChangeableOptions) => void)[] = [];
  const reload = async () => {
    // Read the whole configuration first, so that an invalid file changes nothing.
    const fresh = await read?.();
    await reloadCertificate(fresh?.managedNats?.join);
    if (fresh === undefined) return;
    for (const listener of listeners) listener(fresh.http);
    setLevel(log, fresh.logLevel);
    logger.info({ logLevel: fresh.logLevel, files: "http headers, cors, limits, log level" }, "configuration reloaded");
  };
  const startedNs = clock.wallNs();
  const early: EarlyServers = {};
  const controls = agentControls({
    config,
    clock,
    tap,
    reload,
    server: () => server(),
    nats: () => replication?.nats,
    client: () => running.client ?? running.startingClient,
    early,
    metrics: () => deps.agent.metrics(),
  });
  const answer = createAgentAnswerer(() => controls);
  const running: Running = {
    config,
    channels,
    rpcTls,
    clock,
    random,
    logger,
    announce: (fields, message) => announce(log, fields, message),
    tracer: tracing.tracer,
    startedNs,
    early,
    controls,
    answer,
    meter: new Figures(clock),
    certificates: new CertificateExpiry({
      identity,
      nats: config.server.enabled ? config.nats?.tls : undefined,
      clock,
      logger,
    }),
    heap,
    capacity,
    waiting: { requests: 0 },
    regions,
    replication,
    joined,
    jobFiles: new JobFileReader(),
    nodeSkew: config.server.enabled ? undefined : new SkewWatch(`node ${config.name}`, logger),
    httpPort: 0,
    moreListeners: [],
  };
  server = () => running.keeper?.server;
  if (identity !== undefined) joined?.start(identity);
  const https = config.tls?.http && identity ? { identity, verifyClient: config.tls.verifyHttpsClient } : undefined;
  const onChange = (listener: (changed: ChangeableOptions) => void) => void listeners.push(listener);
  const deps = httpDeps(running);
  const page = config.http.page && { ...config.http.page, folder: pageFolder() };
  const app = buildApp(deps, {
    ...config.http,
    insecure: config.insecure,
    page,
    ...(https && { tls: https }),
    onChange,
  });
  guardHttp(app, config);
  const taskApi = new TaskApi(deps);
  const http = await startParts({ running, app, taskApi, onFatal }).catch(async (error: unknown) => {
    await close();
    throw error;
  });
  return {
    config,
    get server() {
      return running.keeper?.server;
    },
    client: running.client,
    http,
    rpc: running.keeper?.server?.rpcAddress ?? "",
    reload,
    leave: async () => await server()?.membership.leave(),
    close,
  };

  async function close(): Promise<void> {
    // Hand over leadership first, so that another server leads while this server finishes its requests.
    const write = () => running.keeper?.server?.opened.replica.proposer.barrier(AbortSignal.timeout(HAND_OVER_MS));
    const handedOver = running.keeper?.handOver().then(() => replication?.nats?.handOver(write));
    running.acls?.close();
    running.certificates.close();
    await running.client?.stop();
    await taskApi.close();
    for (const listener of running.moreListeners) listener.close();
    await app.close();
    await handedOver;
    running.readReplicas?.close();
    await running.keeper?.close();
    running.rpcListener?.close();
    await regions.close();
    await replication?.close();
    await joined?.close();
    await running.jobFiles.close();
    channels.close();
    unsubscribe(CONNECTION_ACCEPTED, capacity.accepts.accepted);
    await tracing.close();
    if (temporary !== undefined) await removeTree(temporary);
  }
}

async function openJoined(deps: JoinedDeps): Promise<JoinedAgent | undefined> {
  if (!deps.config.joined) return undefined;
  const { JoinedAgent } = await import("./joined/joined-agent.ts");
  return await JoinedAgent.open(deps);
}

async function startReplication(deps: Omit<ReplicationDeps, "managed">): Promise<Replication | undefined> {
  const { managedNats: managed, nats, server } = deps.config;
  if (server.enabled && nats !== undefined && nats.replicas > 1) {
    const { earlyElectionsOff } = await import("@steppe/log/nats");
    deps.logger.info({}, earlyElectionsOff("the NATS cluster is an outside one"));
  }
  if (managed === undefined) return undefined;
  // Imported lazily, so that a process without NATS does not load the NATS client.
  const { Replication } = await import("./replication.ts");
  const replication = new Replication({ ...deps, managed });
  await replication.start();
  return replication;
}

interface Starting {
  readonly running: Running;
  readonly app: FastifyInstance;
  readonly taskApi: TaskApi;
  readonly onFatal: (error: Error) => void;
}

function cannotListen(listener: "http" | "rpc"): (error: Error) => never {
  return (error) => {
    error.message += `; check bind_addr, addresses.${listener} and ports.${listener}`;
    throw error;
  };
}

/** Resolves with the address of the HTTP API. Records each part in `running`, so that a failed start can close it. */
async function startParts({ running, app, taskApi, onFatal }: Starting): Promise<string> {
  const { config, rpcTls, clock, logger, replication } = running;
  await app
    .listen({ host: config.addresses.http, port: config.ports.http, backlog: LISTEN_BACKLOG })
    .catch(cannotListen("http"));
  running.httpPort = (app.server.address() as AddressInfo).port;
  for (const host of config.moreHttpAddresses) {
    const listener = createServer({ noDelay: true }, (socket) => app.server.emit("connection", socket));
    running.moreListeners.push(listener);
    await once(listener.listen(running.httpPort, host, LISTEN_BACKLOG), "listening");
  }
  running.announce({ host: config.addresses.http, port: running.httpPort, tls: config.tls?.http }, "HTTP listens");
  const port = config.advertise.http.port || running.httpPort;
  const http = formatEndpoint({ host: config.advertise.http.host, port });
  if (config.server.enabled) {
    // The entry point has the same extension as this file: `.ts` in a checkout, `.js` in a build.
    const extension = import.meta.url.endsWith(".ts") ? "ts" : "js";
    running.readReplicas = keepReadReplicas({
      config,
      rpcTls,
      clock,
      logger,
      entry: new URL(`./copies-process.${extension}`, import.meta.url),
      members: () => {
        // A starting server keeps no read replicas up to date: clients are waiting for its replay, which needs the CPU.
        return running.keeper?.server?.directory.members(clock.monotonicMs()) ?? [];
      },
    });
    const start = await serverStart(running);
    const keeper = new ServerKeeper(start, { clock, logger, onFatal });
    running.keeper = keeper;
    await keeper.start();
    void logWhetherSynced(replication?.config ?? config, replication?.nats, logger);
    replication?.grow({ state: () => keeper.server?.opened.replica.state, restart: (why) => keeper.restart(why) });
  }
  void running.acls?.watch();
  if (config.client.enabled) running.client = await startClient(running, taskApi, http);
  return http;
}

/**
 * Binds the gRPC port, which stays bound when the server restarts within this process. Returns a function that starts
 * the server.
 */
async function serverStart(running: Running): Promise<(deps: StartDeps) => Promise<Server>> {
  const { config, channels, rpcTls, clock, random, logger, tracer } = running;
  const { regions, replication, joined, readReplicas, httpPort, answer, heap, capacity, meter, waiting } = running;
  const tls = rpcTls && { tls: rpcTls };
  const bound = await listenForGrpc({
    host: config.addresses.rpc,
    port: config.ports.rpc,
    ...tls,
    enroll: joined?.enroll,
    logger,
  }).catch(cannotListen("rpc"));
  const listener = guardGrpc(bound, config);
  running.rpcListener = listener;
  const { region } = config;
  const answerer = { Region: region, Server: `${config.name}.${region}` };
  const listen = async (served: Implementations) => {
    const server = serveGrpc(listener, { region, answerer, capacity, ...tls, clock, logger }, served);
    running.announce({ port: server.port }, "gRPC listens");
    return server;
  };
  const keys = keyFolder(createFiles(), config.dataDir);
  return async ({ signal, lost, onFatal }) => {
    // Frees the state of the previous server, which V8 would keep until the heap has doubled.
    if (lost !== undefined) collectGarbage();
    return await startServer({
      config: (await replication?.prepare()) ?? config,
      logPeers: replication?.nats,
      openRegion: (deps) => regions.open({ ...deps, takeDecoded: () => replication?.takeMoved() }),
      apply,
      channels,
      listen,
      httpPort,
      rpcPort: listener.port,
      keyFolder: keys,
      joined,
      certificates: running.certificates,
      readReplicas,
      answer,
      heap,
      capacity,
      meter,
      waiting,
      clock,
      random,
      logger,
      tracer,
      signal,
      lost,
      onFatal,
    });
  };
}

async function startClient(running: Running, taskApi: TaskApi, httpAddress: string): Promise<NodeAgent> {
  // Imported lazily, so that an agent that is only a server starts faster, without loading the task drivers.
  const { createClient } = await import("./client.ts");
  const { config, channels, answer, clock, random, logger, tracer } = running;
  const ownServer = running.keeper?.server?.rpcAddress;
  const client = createClient({
    config,
    channels,
    ownServer,
    httpAddress,
    answer,
    taskApi,
    clock,
    random,
    logger,
    tracer,
    skew: running.nodeSkew,
    credentials: running.joined?.machine.nodeCredentials(),
    certificates: running.certificates,
  });
  if (running.early.addresses !== undefined) client.setServers(running.early.addresses);
  running.startingClient = client;
  await client.start();
  return client;
}

function httpDeps(running: Running): HttpDeps {
  const { config, clock, logger, channels } = running;
  const server = () => running.keeper?.server;
  const remote = config.server.enabled
    ? undefined
    : createServerClient(() => running.client?.servers() ?? config.client.servers, config.region, channels, clock);
  const own = () => started(server()).api;
  const api: Api = remote
    ? apiOver(() => remote, running.tracer)
    : { call: (...args) => own().call(...args), stream: (...args) => own().stream(...args) };
  const services = remote ?? servicesOf(api);
  const knownMembers = remote && new KnownMembers(remote, clock, logger);
  const acls = remote && new RegionAcls(remote.acl, config.acl.enabled, clock);
  if (acls !== undefined) running.acls = acls;
  return {
    region: config.region,
    name: `${config.name}.${config.region}`,
    isProxy: remote !== undefined,
    datacenter: config.datacenter,
    api,
    services,
    heap: running.heap,
    capacity: running.capacity,
    regions: () => knownMembers?.regions() ?? serving(running).directory.regions(clock.monotonicMs()),
    nodeId: () => running.client?.nodeId ?? "",
    members: (): readonly Member[] =>
      knownMembers?.all() ?? waitingMembers(running) ?? serving(running).directory.members(clock.monotonicMs()),
    served: requestTimes(running.meter),
    waiting: running.waiting,
    learnMembers: async (call) => await knownMembers?.learn(call),
    hasAcls: () => acls?.areOn ?? config.acl.enabled,
    async access(token, call, isWrite) {
      const needsToken = config.acl.enabled || (await acls?.ask(call));
      return needsToken ? await accessOf(services.acl, token, call, isWrite) : undefined;
    },
    agent: agentInformation({
      config: running.replication?.config ?? config,
      clock,
      member: () =>
        server()?.directory.self() ?? ownMember(config, "", running.startedNs, { http: running.httpPort, rpc: 0 }),
      serverHealth: () =>
        config.server.enabled ? serverHealth(server(), running.replication?.nats?.fault, clock) : undefined,
      clientHealth: () =>
        config.client.enabled
          ? {
              ok: running.client !== undefined,
              message: running.client ? (running.nodeSkew?.warning ?? "ok") : "starting",
            }
          : undefined,
      stats: () => stats(server(), running.client, clock),
      readings: () =>
        readings({
          config: running.replication?.config ?? config,
          heap: running.heap,
          capacity: running.capacity,
          ownNats: running.replication?.nats,
          server: server(),
          client: running.client,
          nodeSkew: running.nodeSkew,
        }),
      jobGauges: () => jobGauges(server(), config.name),
      figures: running.meter,
      certificates: running.certificates,
    }),
    parseJob: (file) => running.jobFiles.read(file),
    controls: running.controls,
    ...(config.server.enabled && { snapshots: () => serving(running).snapshots }),
    clock: {
      ...clock,
      wallNs: () => server()?.opened.replica.clock.wallNs() ?? running.client?.regionNs() ?? clock.wallNs(),
    },
    logger,
  };
}

/**
 * The member list while the server is still starting, and waits for the region's log: this server, and the servers
 * whose NATS nodes are connected, at their gossip addresses. Undefined once the server runs, or if it does not run NATS
 * itself.
 */
function waitingMembers({ config, keeper, replication, startedNs, httpPort }: Running): Member[] | undefined {
  if (keeper?.server !== undefined || replication?.nats === undefined) return undefined;
  const self = ownMember(config, "", startedNs, { http: httpPort, rpc: config.ports.rpc });
  const others = replication.nats.connected().map(({ name, address, datacenter }) => {
    const { host, port } = splitAddress(address);
    return { ...self, Name: name, Datacenter: datacenter, Address: host, GrpcPort: port, HttpPort: 0, Tags: {} };
  });
  return [self, ...others.sort((a, b) => (a.Name < b.Name ? -1 : 1))];
}

/**
 * Returns the running server. Throws if it is still starting, or if this agent is not a server: only servers know the
 * members and regions.
 */
function serving({ config, keeper }: Running): Server {
  if (!config.server.enabled)
    throw new SteppeError("refused", "this agent is not a server; ask a server for members and regions");
  return started(keeper?.server);
}

function started(server: Server | undefined): Server {
  if (server === undefined) throw new SteppeError("no-quorum", "this agent is starting");
  return server;
}
