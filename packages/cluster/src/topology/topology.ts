// Which parts a region of processes gets, and where that differs from what was asked for.
import { type NatsBinary, natsClusterWarning } from "@steppe/runtime/nats-binary";
import type { Role } from "../process.ts";
import type { RegionOptions } from "./options.ts";

export interface PartPlan {
  readonly id: string;
  readonly role: Role;
  /** Default: any free port. */
  readonly httpPort?: number | undefined;
  readonly doors?: readonly { readonly port: number }[];
}

export interface RegionPlan<P extends PartPlan = PartPlan> {
  readonly name: string;
  readonly schedules: boolean;
  readonly parts: readonly P[];
}

export function planRegion(options: RegionOptions, hasNats: boolean): RegionPlan {
  const { name, servers = 2, workers = 0, clients = 1, natsNodes = 1, httpPort = 0 } = options;
  // Only one process can keep an embedded log, so it has to schedule too.
  const counts =
    hasNats && natsNodes > 0
      ? { nats: natsNodes, server: servers, worker: workers, client: clients }
      : { nats: 0, server: 1, worker: 0, client: clients };
  const parts = (["nats", "server", "worker", "client"] as const).flatMap((role) =>
    Array.from({ length: counts[role] }, (_, n) => ({
      id: `${name}/${role}-${n + 1}`,
      role,
      httpPort: role === "server" && httpPort > 0 ? httpPort + 10 * n : undefined,
    })),
  );
  return { name, schedules: counts.worker === 0, parts };
}

/** `nats` is undefined where no region needs it. */
export function shapeWarning(options: RegionOptions, nats: NatsBinary | undefined): string | undefined {
  const { servers = 1, workers = 0, natsNodes } = options;
  if (natsNodes !== 0 && nats?.path !== undefined) return natsNodes === 3 ? natsClusterWarning(nats) : undefined;
  const dropped = [
    ...(servers === 1 ? [] : [`servers (${servers})`]),
    ...(workers === 0 ? [] : [`workers (${workers})`]),
    ...(natsNodes ? [`NATS nodes (${natsNodes})`] : []),
  ];
  const ignored = dropped.length === 0 ? [] : [`The requested number of ${dropped.join(" and ")} is ignored.`];
  const reason = natsNodes !== 0 && nats !== undefined && nats.path === undefined ? [nats.reason] : [];
  if (ignored.length + reason.length === 0) return undefined;
  return ["Without NATS a region has one server, on its embedded log, and no workers.", ...ignored, ...reason].join(
    " ",
  );
}

/** The HTTP ports that the plans fix. Throws when one is out of range or given twice. */
export function fixedPorts(regions: readonly Pick<RegionPlan, "parts">[]): number[] {
  const users = new Map<number, string>();
  for (const { id, httpPort } of regions.flatMap(({ parts }) => parts)) {
    if (!httpPort) continue;
    if (httpPort > 65_535) throw new Error(`${id} would get HTTP port ${httpPort}, above 65535: choose a lower one`);
    if (users.has(httpPort)) throw new Error(`${users.get(httpPort)} and ${id} would share HTTP port ${httpPort}`);
    users.set(httpPort, id);
  }
  return [...users.keys()];
}
