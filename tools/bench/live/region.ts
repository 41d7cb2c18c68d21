// A region of real processes to measure. They reach each other directly: the cluster's own links would cost this process
// CPU, and requests time.
import { type AgentConfig, Cluster, type ClusterProcess, type Region } from "@steppe/cluster";
import type { LocalProcess } from "@steppe/cluster/internal";

/** The log it lies on: SQLite in the server, or JetStream on three NATS nodes. */
export type Log = "embedded" | "R3";

export type Server = LocalProcess & { readonly pid: number };

export interface Live extends AsyncDisposable {
  readonly cluster: Cluster;
  readonly region: Region;
  readonly server: Server;
}

export interface LiveOptions {
  readonly environment?: NodeJS.ProcessEnv;
  /** Worker processes beside the server, which then leaves scheduling to them. */
  readonly workers?: number;
}

export async function regionOn(log: Log, options: LiveOptions = {}): Promise<Live> {
  const { environment = {}, workers = 0 } = options;
  const cluster = await startCluster(environment, { num_schedulers: workers === 0 ? 1 : 0 });
  const region = await addRegion(cluster, "bench", log, workers);
  return { cluster, region, server: firstServer(region), [Symbol.asyncDispose]: () => cluster.close() };
}

/** Without regions as yet. */
async function startCluster(environment: NodeJS.ProcessEnv, server: AgentConfig): Promise<Cluster> {
  const cluster: Cluster = await Cluster.start({
    regions: [],
    logFolder: false,
    env: () => environment,
    config({ id, role }) {
      const nats = cluster.region(id.split("/", 1)[0] as string).nats.map((node) => `nats://${ownAddress(node)}`);
      return {
        advertise: { rpc: "127.0.0.1" },
        ...(role === "server" && { server }),
        ...(nats.length > 0 && { nats: { servers: nats } }),
      };
    },
  });
  return cluster;
}

async function addRegion(cluster: Cluster, name: string, log: Log, workers: number): Promise<Region> {
  if (log === "embedded") return await cluster.addRegion({ name, clients: 0, natsNodes: 0 });
  // Where NATS listens is known once it does.
  const region = await cluster.addRegion({ name, servers: 0, clients: 0, natsNodes: 3 });
  await cluster.add(name, "server");
  for (let n = 0; n < workers; n++) await cluster.add(name, "worker");
  await cluster.ready();
  return region;
}

export function firstServer({ name, servers }: Region): Server {
  const [server] = servers;
  if (server?.pid === undefined) throw new Error(`region ${name} has no server`);
  return server as Server;
}

export function pidsOf(parts: readonly ClusterProcess[]): number[] {
  return parts.flatMap(({ pid }) => pid ?? []);
}

const ownAddress = (part: ClusterProcess): string => (part as LocalProcess).ownAddress;
