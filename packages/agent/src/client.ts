import { join } from "node:path";
import type { AgentAnswerer } from "@steppe/api";
import type { Clock, Logger, Random, Tracer } from "@steppe/model";
import {
  type ClientConfig as AgentParams,
  createAgent,
  envRulesOf,
  type NodeAgent,
  type NodeAgentServer,
} from "@steppe/node-agent";
import { type Channels, connectNodeAgents, createServerClient, TransportFailure } from "@steppe/rpc";
import type { SkewWatch } from "@steppe/runtime";
import type { CertificateExpiry } from "./certificate-expiry.ts";
import type { AgentConfig } from "./config/index.ts";
import { privatePaths } from "./private-paths.ts";
import type { Server } from "./server/server.ts";
import type { TaskApi } from "./task-api.ts";

const CALL_TIMEOUT_MS = 10_000;

/** Returns the function with which a node agent connects to a server. */
export function connectOverGrpc(region: string, channels: Channels): (address: string) => NodeAgentServer {
  return (address) => {
    const client = connectNodeAgents(address, region, channels);
    const call = (signal: AbortSignal) => ({ signal, timeoutMs: CALL_TIMEOUT_MS });
    return {
      register: (request, signal) => client.register(request, call(signal)),
      heartbeat: (request, signal) => client.heartbeat(request, call(signal)),
      updateAllocations: (request, signal) => client.updateAllocations(request, call(signal)),
      reportAllocations: (request, signal) => client.reportAllocations(request, call(signal)),
      signIdentity: (request, signal) => client.signIdentity(request, call(signal)),
      renewLease: (request, signal) => client.renewLease(request, call(signal)),
      drain: (request, signal) => client.drain(request, call(signal)),
      takeRequests: (request, signal) => client.takeRequests(request, { signal }),
      answer: (answer, timeoutMs, signal) => client.answer(answer, { signal, timeoutMs }),
      watchAllocations: (request, signal) => client.watchAllocations(request, { signal }),
    };
  };
}

/** A server that rejects a certificate just closes the connection, so the node has to name the cause itself. */
function explaining(server: NodeAgentServer, certificates: ClientDeps["certificates"]): NodeAgentServer {
  const explain = (error: unknown): never => {
    const { fault } = certificates;
    if (fault === undefined || !(error instanceof TransportFailure)) throw error;
    throw new TransportFailure(error.kind, `${error.message}; ${fault}`, error);
  };
  return {
    ...server,
    register: (request, signal) => server.register(request, signal).catch(explain),
    heartbeat: (request, signal) => server.heartbeat(request, signal).catch(explain),
  };
}

/** Users' requests and their responses skip gRPC if the server is in this process. It would take most of their time. */
function inProcess(server: NodeAgentServer, own: ClientDeps["server"]): NodeAgentServer {
  return {
    ...server,
    takeRequests: (request, signal) =>
      own()?.nodeRequests.takeRequests(request, { signal, timeoutMs: CALL_TIMEOUT_MS }) ??
      server.takeRequests(request, signal),
    answer: (answer, timeoutMs, signal) =>
      own()?.nodeRequests.answer(answer, { signal, timeoutMs }) ?? server.answer(answer, timeoutMs, signal),
  };
}

export interface ClientDeps {
  readonly config: AgentConfig;
  readonly channels: Channels;
  /** The gRPC address of the server in this process, if any. It goes first in the node agent's server list. */
  readonly ownServer: string | undefined;
  /** That server. Undefined while it restarts. */
  readonly server: () => Server | undefined;
  readonly httpAddress: string;
  readonly answer: AgentAnswerer;
  readonly taskApi: TaskApi;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly tracer: Tracer | undefined;
  readonly skew: SkewWatch | undefined;
  readonly credentials: AgentParams["credentials"];
  readonly certificates: Pick<CertificateExpiry, "fault">;
}

export function createClient(deps: ClientDeps): NodeAgent {
  const { config, channels, clock, random, logger } = deps;
  const servers = deps.ownServer === undefined ? config.client.servers : [deps.ownServer, ...config.client.servers];
  const connect = connectOverGrpc(config.region, channels);
  const agent = createAgent({
    config: { ...clientParams(config, servers, deps.httpAddress), credentials: deps.credentials },
    connect(address) {
      const server = explaining(connect(address), deps.certificates);
      return address === deps.ownServer ? inProcess(server, deps.server) : server;
    },
    reads: createServerClient(() => agent.servers(), config.region, channels, clock),
    answer: deps.answer,
    serveTask: deps.taskApi.serve,
    clock,
    random,
    logger,
    tracer: deps.tracer,
    onSkew: (skewMs) => deps.skew?.observe(skewMs),
  });
  return agent;
}

function clientParams(config: AgentConfig, servers: readonly string[], httpAddress: string): AgentParams {
  const { client, dataDir } = config;
  return {
    servers,
    region: config.region,
    datacenter: config.datacenter,
    name: config.name,
    nodeClass: client.nodeClass,
    nodePool: client.nodePool,
    meta: client.meta,
    dataDir,
    stateDir: client.stateDir || join(dataDir, "client"),
    allocDir: client.allocDir || join(dataDir, "alloc"),
    httpAddress,
    reserved: {
      cpu: client.reserved.cpu,
      memoryMb: client.reserved.memoryMb,
      diskMb: client.reserved.diskMb,
      ports: client.reserved.ports.join(","),
      cores: client.reserved.cores,
    },
    reservableCores: client.reservableCores,
    disableRemoteExec: client.disableRemoteExec,
    dynamicPorts: client.dynamicPorts,
    hostVolumes: client.hostVolumes,
    hostNetworks: client.hostNetworks,
    drivers: client.drivers.drivers,
    driverOptions: client.drivers.driverOptions,
    cpuTotalCompute: client.cpuTotalCompute,
    memoryTotalMb: client.memoryTotalMb,
    diskTotalMb: client.diskTotalMb || client.diskFreeMb,
    maxKillTimeoutMs: client.maxKillTimeoutMs,
    networkInterface: client.networkInterface,
    hostEnv: hostEnvironment(),
    envRules: envRulesOf(client.options, config.dev),
    privatePaths: privatePaths(config, process.env),
    // As in Nomad, the tasks of a `-dev` agent stop when the agent does.
    killTasksOnStop: config.dev,
    secretsTmpfs:
      process.platform === "linux" && process.geteuid?.() === 0 && process.env.STEPPE_SECRETS_TMPFS !== "off",
    gcMaxAllocs: client.gc.maxAllocs,
    diskLimits: {
      everyMs: client.gc.intervalMs,
      usedMax: client.gc.diskUsageThreshold,
      inodesMax: client.gc.inodeUsageThreshold,
    },
    cni: client.cni,
    ...client.forTasks,
    consul: config.consul,
    vault: config.vault,
  };
}

function hostEnvironment(): Record<string, string> {
  return Object.fromEntries(
    Object.entries(process.env).flatMap(([name, value]) => (value === undefined ? [] : [[name, value]])),
  );
}
