// Plans which processes a cluster has. The only planner: the process and Docker backends and the chaos runner use it.
import type { Role } from "../process.ts";
import { type ClusterOptions, DEFAULT_REGIONS, type RegionOptions } from "./options.ts";

export interface ProcessPlan {
  /** Such as `eu/server-1`. */
  readonly id: string;
  readonly region: string;
  readonly role: Role;
  /** The HTTP API port that the user chose; 0 for any free port. */
  readonly httpPort: number;
  /** The preferred gRPC port; absent for any free port. */
  readonly rpcPort?: number;
}

export interface RegionPlan<P extends ProcessPlan = ProcessPlan> {
  readonly name: string;
  /** Whether the region's servers run the schedulers, because it has no workers. */
  readonly schedules: boolean;
  readonly processes: readonly P[];
}

export interface Topology {
  readonly regions: readonly RegionPlan[];
  /** How the topology differs from the requested one. */
  readonly warnings: readonly string[];
}

export interface Platform {
  /** Whether the cluster runs in containers, where the default counts follow `deploy/compose.yaml`. */
  readonly docker?: boolean | undefined;
  /** Why there is no nats-server; undefined if there is one. */
  readonly withoutNats?: string | undefined;
}

type Request = Pick<ClusterOptions, "regions" | "servers" | "workers" | "clients" | "natsNodes">;

/** Throws if an HTTP port is out of range or given twice. */
export function planTopology(options: Request, platform: Platform = {}): Topology {
  const requested = requestedRegions(options);
  const regions = requested.map((region) => planRegion(region, platform));
  checkPorts(regions.flatMap(({ processes }) => processes));
  return { regions, warnings: requested.flatMap((region) => warningFor(region, platform) ?? []) };
}

/** Returns each region's options, with the cluster-wide counts as defaults. */
export function requestedRegions({ regions = DEFAULT_REGIONS, ...shared }: Request): RegionOptions[] {
  return regions.map((it) => {
    const region: RegionOptions = typeof it === "string" ? { name: it } : it;
    const { servers = shared.servers, workers = shared.workers } = region;
    const { clients = shared.clients, natsNodes = shared.natsNodes } = region;
    return { ...region, servers, workers, clients, natsNodes };
  });
}

export function regionOf<P extends ProcessPlan>(name: string, processes: readonly P[]): RegionPlan<P> {
  return { name, schedules: !processes.some(({ role }) => role === "worker"), processes };
}

function planRegion(options: RegionOptions, { docker, withoutNats }: Platform): RegionPlan {
  const { name, servers = 2, natsNodes = 1, httpPort = 0, rpcPort = 0 } = options;
  const usual = docker && servers === 3 && natsNodes === 3 ? 2 : 1;
  const { workers = docker ? usual : 0, clients = usual } = options;
  // Without NATS the log is a local file that only one process can open, so the region has one server and no workers.
  const counts: Record<Role, number> =
    withoutNats === undefined && natsNodes > 0
      ? { nats: natsNodes, server: servers, worker: workers, client: clients }
      : { nats: 0, server: 1, worker: 0, client: clients };
  const processes = (["nats", "server", "worker", "client"] as const).flatMap((role) =>
    Array.from({ length: counts[role] }, (_, n) => ({
      id: `${name}/${role}-${n + 1}`,
      region: name,
      role,
      httpPort: role === "server" && httpPort > 0 ? httpPort + 10 * n : 0,
      ...(role === "server" && rpcPort > 0 && { rpcPort: rpcPort + 10 * n }),
    })),
  );
  return regionOf(name, processes);
}

function warningFor({ servers = 1, workers = 0, natsNodes }: RegionOptions, platform: Platform): string | undefined {
  const reason = natsNodes === 0 ? "" : platform.withoutNats;
  if (reason === undefined) return undefined;
  const ignored = [
    ...(servers === 1 ? [] : [`servers (${servers})`]),
    ...(workers === 0 ? [] : [`workers (${workers})`]),
    ...(natsNodes ? [`NATS nodes (${natsNodes})`] : []),
  ].join(" and ");
  const details = `${ignored && `The requested number of ${ignored} is ignored.`} ${reason}`.trim();
  return details ? `Without NATS a region has one server, on its embedded log, and no workers. ${details}` : undefined;
}

function checkPorts(processes: readonly ProcessPlan[]): void {
  const users = new Map<number, string>();
  for (const { id, httpPort } of processes.filter((it) => it.httpPort > 0)) {
    if (httpPort > 65_535) throw new Error(`${id} would get HTTP port ${httpPort}, above 65535: choose a lower one`);
    if (users.has(httpPort)) throw new Error(`${users.get(httpPort)} and ${id} would share HTTP port ${httpPort}`);
    users.set(httpPort, id);
  }
}
