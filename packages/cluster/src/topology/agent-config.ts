// The agent configuration that joins the processes into one cluster. Each backend adds its own addresses and paths.
import { isLoopback } from "@steppe/model/address";
import type { ClusterProcess, Role } from "../process.ts";
import type { AgentConfig } from "./options.ts";
import type { ProcessPlan } from "./topology.ts";

/** The cluster at the moment that an agent starts. */
export interface Peers {
  readonly processes: readonly Pick<ClusterProcess, "region" | "role" | "rpc">[];
  /** Whether the servers of the agent's region run the schedulers. */
  readonly schedules: boolean;
  /** The management token; undefined without access control. */
  readonly token: string | undefined;
  readonly controls: string | undefined;
  readonly lossyDisks?: boolean | undefined;
  readonly logLevel?: string | undefined;
}

/**
 * Tells an agent's Docker driver that it is in a local cluster, where, for example, images are built locally.
 */
export const LOCAL_CLUSTER_ENV = { STEPPE_LOCAL_CLUSTER: "1" } as const;

/** As with `-dev`, jobs may run any program, in the environment of the user who started the cluster. */
const CLIENT_OPTIONS = {
  "driver.raw_exec.enable": "true",
  "driver.mock_driver.enable": "true",
  "env.allowlist": "*",
  "secret.env.allowlist": "*",
};

export function clusterConfig({ id, region, role }: ProcessPlan, peers: Peers): AgentConfig {
  const { processes, schedules, token, controls, lossyDisks = false, logLevel } = peers;
  const addresses = (of: Role, within?: string): string[] =>
    processes.filter((it) => it.role === of && it.region === (within ?? it.region)).map(({ rpc }) => rpc);
  const nats = addresses("nats", region);
  return mergeConfigs(
    { name: id.replace("/", "-"), region },
    logLevel !== undefined && { log_level: logLevel },
    role !== "client" && nats.length > 0 && { nats: { servers: nats, replicas: nats.length } },
    // Disable the per-client connection limit, because all clients arrive from the API proxy's address.
    role !== "worker" && { limits: { http_max_conns_per_client: 0 } },
    // Servers get the client options too, since they may be made to run tasks.
    role !== "worker" && { client: { options: CLIENT_OPTIONS } },
    role !== "worker" && controls !== undefined && { ui: { controls } },
    role === "server" && { server: { join: addresses("server"), ...(schedules && { num_schedulers: 1 }) } },
    // Disk faults can damage the log in NATS. `bootstrap_expect` says how many servers must take part in rebuilding
    // the log from their own disks, so that they need no operator.
    role === "server" && lossyDisks && { server: { bootstrap_expect: addresses("server", region).length } },
    role === "client" && { client: { servers: addresses("server", region) } },
    token !== undefined && { acl: { enabled: true } },
    // Tasks can read their node's configuration, so only servers get the token.
    token !== undefined &&
      role === "server" && {
        acl: { replication_token: token },
        server: { authoritative_region: processes[0]?.region },
      },
  );
}

/** Throws if the API proxy would open an agent to the network. The agent cannot tell: it may listen elsewhere. */
export function checkExposure(id: string, host: string, own: AgentConfig, isSecured: boolean): void {
  if (isLoopback(host) || isSecured || String(own.insecure) === "true") return;
  throw new Error(
    `${id}: ${host} is not a loopback address. Start the cluster with access control, or set insecure: true in its config to give anyone who reaches it full control`,
  );
}

/** Restricts the ACL bootstrap to this token. Otherwise any user of the machine could bootstrap first. */
export function bootstrapConfig(token: string | undefined): AgentConfig {
  return token === undefined ? {} : { acl: { bootstrap_secret: token } };
}

/** Blocks are merged, and any other option is replaced by the last layer that has it. */
export function mergeConfigs(...layers: readonly (AgentConfig | false)[]): AgentConfig {
  const options = new Map<string, unknown>();
  for (const [name, value] of layers.flatMap((layer) => Object.entries(layer))) {
    const below = options.get(name);
    options.set(name, isBlock(below) && isBlock(value) ? mergeConfigs(below, value) : value);
  }
  return Object.fromEntries(options);
}

export function isBlock(value: unknown): value is AgentConfig {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}
