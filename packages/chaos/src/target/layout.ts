// A cluster's shape and its processes, each derived from the other.
import { type ClusterProcess, DEFAULT_REGIONS, type Role } from "@steppe/cluster";
import type { ClusterShape } from "../schema/scenario.ts";
import type { ChaosTarget } from "./target.ts";

export interface Layout {
  readonly shape: ClusterShape;
  readonly processes: readonly Pick<ClusterProcess, "id" | "region" | "role" | "state">[];
}

export function regionNames(processes: Layout["processes"]): string[] {
  return [...new Set(processes.map(({ region }) => region))];
}

export function layoutOf({ parts: processes, token, containers }: ChaosTarget): Layout {
  const regions = regionNames(processes);
  // Where regions differ, the largest counts, so that a replay has every process that a step may name.
  const most = (role: Role): number =>
    Math.max(...regions.map((region) => processes.filter((it) => it.region === region && it.role === role).length));
  const counts = { servers: most("server"), workers: most("worker"), clients: most("client"), natsNodes: most("nats") };
  const http = processes.find(({ role }) => role === "server")?.http;
  const settings = { httpPort: http && Number(new URL(http).port), acl: Boolean(token), docker: Boolean(containers) };
  const enabled = Object.entries({ ...settings, ...containers }).filter(([, value]) => value);
  return { processes, shape: { regions, ...counts, ...Object.fromEntries(enabled) } };
}

/** The cluster that `steppe cluster up` would start, so that a scenario can be checked without waiting for it. */
export function expectedLayout(shape: ClusterShape): Layout {
  const { regions = DEFAULT_REGIONS, natsNodes = 1, servers = natsNodes === 0 ? 1 : 2 } = shape;
  const usual = shape.docker && servers === 3 && natsNodes === 3 ? 2 : 1;
  const { workers = shape.docker && natsNodes > 0 ? usual : 0, clients = usual } = shape;
  const counts: [Role, number][] = [
    ["nats", natsNodes],
    ["server", servers],
    ["worker", workers],
    ["client", clients],
  ];
  const processes = regions.flatMap((region) =>
    counts.flatMap(([role, length]) =>
      Array.from({ length }, (_, n) => ({ id: `${region}/${role}-${n + 1}`, region, role, state: "running" as const })),
    ),
  );
  return { shape, processes };
}
