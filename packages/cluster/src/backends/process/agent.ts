// Servers, workers and node agents: how each is configured and started.
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { cacheFolder } from "@steppe/runtime/user-folders";
import type { ApiListener } from "../../api-proxy/api-proxy.ts";
import type { ProxyListener } from "../../links/proxy.ts";
import type { Role } from "../../process.ts";
import { type AgentConfig, isBlock, overlaid } from "../../topology/agent-config.ts";
import { configuredHttp, usualInterface } from "./http-address.ts";
import type { HttpTarget, ProcessOptions } from "./local-process.ts";
import type { LogLine } from "./log-line.ts";

export interface AgentPlace {
  /** `eu/server-1`. */
  readonly id: string;
  readonly region: string;
  readonly role: Exclude<Role, "nats">;
  readonly folder: string;
  /** The proxy in front of its HTTP API; a worker has none. */
  readonly api: ApiListener | undefined;
  readonly door: ProxyListener;
}

/** What an agent is told of others, as it is when the agent starts. */
export interface AgentContext {
  /** `host:port` of the region's NATS nodes; none: the embedded log. */
  readonly nats: readonly string[];
  /** `host:port` of the servers to join: those of all regions for a server, its own region's for others. */
  readonly servers: readonly string[];
  /** Workers inside of each server. */
  readonly schedulers: number;
  readonly controls: string | undefined;
  /** As in `ClusterOptions`. Empty: the interface of the default route. */
  readonly networkInterface: string | undefined;
  /** Laid over the rest. */
  readonly more: AgentConfig;
}

export function agentPart(
  [command = "", ...first]: readonly string[],
  place: AgentPlace,
  context: () => AgentContext,
  env: NodeJS.ProcessEnv,
): ProcessOptions {
  const { id, region, role, folder, door, api } = place;
  const file = join(folder, "agent.json");
  const started = role === "worker" ? "worker started" : "agent started";
  return {
    id,
    region,
    role,
    folder,
    env: { NODE_COMPILE_CACHE: join(cacheFolder(), "compile"), ...env },
    command,
    async args() {
      await writeFile(file, `${JSON.stringify(configOf(place, context()), null, 2)}\n`, { mode: 0o600 });
      return [...first, role === "worker" ? "worker" : "agent", "-config", file];
    },
    isReady: ({ msg }) => msg === started,
    openings: [{ door, portOf: rpcPort }],
    api: api && { door: api, targetOf: httpTarget },
  };
}

function rpcPort({ msg, port }: LogLine): number | undefined {
  return msg === "gRPC listens" ? Number(port) : undefined;
}

function httpTarget({ msg, host, port, tls }: LogLine): HttpTarget | undefined {
  return msg === "HTTP listens" ? { host: String(host), port: Number(port), isTls: tls === true } : undefined;
}

function configOf(place: AgentPlace, context: AgentContext): AgentConfig {
  const { nats, servers, schedulers, controls, more, networkInterface = usualInterface(more) } = context;
  const { id, region, role, folder, api, door } = place;
  if (/^(warn|err|error|off|silent)$/i.test(String(more.log_level))) {
    throw new Error(
      `${id}: log_level must be info, debug or trace, because the cluster reads the agent's ports from its log`,
    );
  }
  const common = {
    name: id.replace("/", "-"),
    region,
    data_dir: join(folder, "data"),
    bind_addr: "127.0.0.1",
    log_json: true,
    log_level: process.env.STEPPE_TEST_LOG ?? "info",
    ports: { http: 0, rpc: 0 },
    advertise: { rpc: door.address, ...(api && { http: api.url.slice("http://".length) }) },
    // All who ask are at one address.
    limits: { http_max_conns_per_client: 0 },
    ...(controls !== undefined && { ui: { controls } }),
  };
  const log =
    role === "client" || nats.length === 0
      ? {}
      : { nats: { servers: nats.map((address) => `nats://${address}`), replicas: nats.length } };
  // For servers too, since `more` may have one run tasks.
  const client = { network_interface: networkInterface };
  const roles = {
    server: { server: { enabled: true, num_schedulers: schedulers, join: servers }, client },
    client: { client: { ...client, enabled: true, servers } },
    worker: {},
  };
  const config = overlaid({ ...common, ...log, ...roles[role] }, more);
  // The proxy has the HTTP port that the user chose.
  return api && api.port === configuredHttp(more).port ? overlaid(config, { ports: { http: 0 } }) : config;
}

/** Access control in which all regions replicate from one, with the management token. */
export function aclConfig(token: string, authoritativeRegion: string): AgentConfig {
  return { acl: { enabled: true, replication_token: token }, server: { authoritative_region: authoritativeRegion } };
}

/** Whether it puts an agent's data outside the part's folder. */
export function movesData({ data_dir, server, client }: AgentConfig): boolean {
  const blocks = [server, client].flat().filter(isBlock);
  return data_dir !== undefined || blocks.some((it) => (it.data_dir ?? it.alloc_dir ?? it.state_dir) !== undefined);
}
