// An agent process: a server, a node agent, or both, behind one HTTP API.

import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { chmod, mkdir, mkdtemp } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Capacity } from "@steppe/concurrency";
import { buildApp, type ChangeableOptions } from "@steppe/http";
import { JobFileReader } from "@steppe/jobspec/reader";
import type { Logger } from "@steppe/model";
import type { NodeAgent } from "@steppe/node-agent";
import { createChannels } from "@steppe/rpc";
import { createClock, createRandom, LiveHeap, SkewWatch } from "@steppe/runtime";
import { removeTree } from "@steppe/runtime/remove-tree";
import { Figures, HeapGuard, RegionOpener } from "@steppe/server";
import { createAgentAnswerer } from "./agent-calls.ts";
import { agentControls, type EarlyServers } from "./agent-controls.ts";
import { announce } from "./announce.ts";
import { CertificateExpiry } from "./certificate-expiry.ts";
import type { AgentConfig } from "./config/index.ts";
import { httpDeps } from "./http-deps.ts";
import type { JoinedAgent, JoinedDeps } from "./joined/joined-agent.ts";
import { RemovedError } from "./joined/removed-error.ts";
import { LogTap } from "./log-tap.ts";
import { guardHttp } from "./owner-guard.ts";
import { pageFolder } from "./page-folder.ts";
import type { Replication, ReplicationDeps } from "./replication.ts";
import type { Running } from "./running.ts";
import type { Server } from "./server/server.ts";
import { startParts } from "./start-parts.ts";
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

/**
 * Starts an agent, and resolves once it serves requests. `onFatal` is called when the agent must exit.
 * `read` rereads the configuration for a reload. `onReloadable` gets `Agent.reload` early, because a start may be waiting
 * for just that: a valid certificate, or an address.
 */
export async function startAgent(
  given: AgentConfig,
  log: Logger,
  onFatal: (error: Error) => void,
  read?: () => Promise<AgentConfig>,
  onReloadable?: (reload: Agent["reload"]) => void,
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
  const serversChanged = () => {
    running.readReplicas?.reload();
    // No heartbeat would name a server to a node that has lost all those that it knew.
    const client = running.startingClient;
    const unknown = joined?.serverAddresses.filter((it) => !client?.servers().includes(it)) ?? [];
    if (unknown.length > 0) client?.setServers([...client.servers(), ...unknown]);
  };
  const removed = (reason: string) => {
    // The servers have replaced its tasks, and nothing else would ever stop them.
    const stopped = running.startingClient?.stopTasks();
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
  onReloadable?.(reload);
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
