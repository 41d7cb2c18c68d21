// Starts an agent's listeners, its server and its node agent, in that order.

import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { keepReadReplicas } from "@steppe/federation";
import type { FastifyInstance } from "@steppe/http";
import type { NodeAgent } from "@steppe/node-agent";
import { type Implementations, LISTEN_BACKLOG, listenForGrpc, serveGrpc } from "@steppe/rpc";
import { collectGarbage, createFiles } from "@steppe/runtime";
import { formatEndpoint, keyFolder, logWhetherSynced } from "@steppe/server";
import { apply } from "@steppe/state";
import { guardGrpc } from "./owner-guard.ts";
import type { Running } from "./running.ts";
import { type Server, startServer } from "./server/server.ts";
import { ServerKeeper, type StartDeps } from "./server/server-keeper.ts";
import type { TaskApi } from "./task-api.ts";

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
export async function startParts({ running, app, taskApi, onFatal }: Starting): Promise<string> {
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
  if (rpcTls !== undefined) joined?.start(rpcTls);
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
    server: () => running.keeper?.server,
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
  // Not earlier: a node that learns of its removal must be able to stop its tasks.
  if (!config.server.enabled && running.rpcTls !== undefined) running.joined?.start(running.rpcTls);
  await client.start();
  return client;
}
