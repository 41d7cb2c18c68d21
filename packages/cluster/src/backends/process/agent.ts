// How servers, workers and node agents run on this machine.
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { isLoopback } from "@steppe/model/address";
import { cacheFolder } from "@steppe/runtime/user-folders";
import type { ApiListener } from "../../api-proxy/api-proxy.ts";
import { steppeCommand } from "../../host/command.ts";
import { checkExposure, isBlock, LOCAL_CLUSTER_ENV, mergeConfigs } from "../../topology/agent-config.ts";
import type { AgentConfig, ClusterOptions } from "../../topology/options.ts";
import type { ProcessPlan } from "../../topology/topology.ts";
import { CLIENT_CONFIG, listenConfig } from "./hub/namespaced.ts";
import type { Endpoint, Program } from "./local-process.ts";

export interface AgentSetup extends ProcessPlan {
  readonly folder: string;
  readonly env: NodeJS.ProcessEnv;
  readonly rpc: Endpoint;
  /** Undefined for a worker, which has no HTTP API. */
  readonly api: ApiListener | undefined;
  /** An empty `networkInterface` means the interface of the default route. */
  readonly options: Pick<ClusterOptions, "config" | "networkInterface">;
  clusterConfig(): Promise<AgentConfig>;
}

const LOOPBACK = "127.0.0.1";

export function agentProgram(setup: AgentSetup): Program {
  const command = setup.role === "worker" ? "worker" : "agent";
  const { address, listener } = setup.rpc;
  return {
    async prepare() {
      const file = join(setup.folder, "agent.json");
      const config = configOf(setup, await setup.clusterConfig());
      await writeFile(file, `${JSON.stringify(config, null, 2)}\n`, { mode: 0o600 });
      return [...(await steppeCommand()), command, "-config", file];
    },
    env: {
      NODE_COMPILE_CACHE: process.env.NODE_COMPILE_CACHE ?? join(cacheFolder(), "compile"),
      ...LOCAL_CLUSTER_ENV,
      ...setup.env,
    },
    rpc: address,
    ports: listener
      ? [{ listener, portIn: ({ msg, port }) => (msg === "gRPC listens" ? Number(port) : undefined) }]
      : [],
    httpIn: ({ msg, host, port, tls }) =>
      msg === "HTTP listens" ? { host: String(host), port: Number(port), isTls: tls === true } : undefined,
    isReady: ({ msg }) => msg === `${command} started`,
  };
}

/**
 * The HTTP address in the user's configuration, at which the API proxy listens. The port is undefined if it is unset or
 * 0, or is invalid, which the agent will report.
 */
export function configuredHttp({ bind_addr, addresses, ports }: AgentConfig): {
  host: string;
  port: number | undefined;
} {
  const httpOf = (block: unknown): unknown => (block as AgentConfig | undefined)?.http;
  const host = String(httpOf(addresses) ?? bind_addr ?? LOOPBACK).replace(/^\[(.*)\]$/, "$1");
  const port = Number(httpOf(ports));
  return { host, port: Number.isInteger(port) && port > 0 && port < 65_536 ? port : undefined };
}

/** Whether the configuration puts an agent's data outside the directory that the cluster gave it. */
export function movesData({ data_dir, server, client }: AgentConfig): boolean {
  const blocks = [server, client].flat().filter(isBlock);
  return data_dir !== undefined || blocks.some((it) => (it.data_dir ?? it.alloc_dir ?? it.state_dir) !== undefined);
}

function configOf({ id, role, folder, rpc, api, options }: AgentSetup, ofCluster: AgentConfig): AgentConfig {
  const own = options.config?.({ id, role }) ?? {};
  if (/^(warn|err|error|off|silent)$/i.test(String(own.log_level))) {
    throw new Error(
      `${id}: log_level must be info, debug or trace, because the cluster reads the agent's ports from its log`,
    );
  }
  const http = configuredHttp(own);
  if (api !== undefined) checkExposure(id, http.host, own, ofCluster.acl !== undefined);
  const isNamespaced = rpc.listener === undefined;
  // Tasks use loopback, unless the user's configuration binds their agent to another address.
  const { networkInterface = isLoopback(http.host) ? LOOPBACK : "" } = options;
  return mergeConfigs(
    {
      data_dir: join(folder, "data"),
      bind_addr: LOOPBACK,
      log_json: true,
      log_level: process.env.STEPPE_TEST_LOG ?? "info",
      ports: { http: 0, rpc: 0 },
      advertise: { rpc: rpc.address, ...(api && { http: api.url.slice("http://".length) }) },
    },
    role === "server" && { server: { enabled: true, num_schedulers: 0 } },
    // Servers get `network_interface` too, since the user's configuration may make a server run tasks.
    role !== "worker" && { client: { network_interface: networkInterface } },
    role === "client" && { client: { enabled: true } },
    role !== "worker" && isNamespaced && CLIENT_CONFIG,
    ofCluster,
    own,
    // The proxy in front of the agent's HTTP API occupies the port that the user chose, so the agent listens on any
    // free port.
    api !== undefined && api.port === http.port && { ports: { http: 0 } },
    isNamespaced && listenConfig(rpc),
  );
}
