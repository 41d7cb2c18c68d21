// A cluster's parts and its shape, each from the other.
import { type ClusterProcess, DEFAULT_REGIONS, type Operation, processesTargeted, type Role } from "@steppe/cluster";
import { FIELDS } from "../schema/fields.ts";
import type { ClusterShape } from "../schema/scenario.ts";

export interface Layout {
  readonly shape: ClusterShape;
  readonly parts: readonly Pick<ClusterProcess, "id" | "region" | "role" | "state">[];
}

export function regionNames({ parts }: Pick<Layout, "parts">): string[] {
  return [...new Set(parts.map(({ region }) => region))];
}

/** Throws if the operation names an unknown part, or none that it applies to. */
export function targetsOf(operation: Operation, { parts }: Pick<Layout, "parts">): Layout["parts"] {
  return processesTargeted(parts, operation);
}

/** Where regions differ, the largest counts, so that a replay has every part that a step may name. */
export function countParts(parts: Layout["parts"]): ClusterShape {
  const regions = regionNames({ parts });
  const most = (role: Role): number =>
    Math.max(...regions.map((region) => parts.filter((it) => it.region === region && it.role === role).length));
  return {
    regions,
    servers: most("server"),
    workers: most("worker"),
    clients: most("client"),
    natsNodes: most("nats"),
  };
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
  const parts = regions.flatMap((region) =>
    counts.flatMap(([role, length]) =>
      Array.from({ length }, (_, n) => ({ id: `${region}/${role}-${n + 1}`, region, role, state: "running" as const })),
    ),
  );
  return { shape, parts };
}

/** How a cluster differs from what a scenario asks for: `servers is 2, not 3`. */
export function shapeDifferences(wanted: ClusterShape, actual: ClusterShape): string[] {
  return Object.entries(FIELDS.cluster).flatMap(([name, [property]]) => {
    const [want, have = false] = [wanted, actual].map((shape) => shape[property as keyof ClusterShape]);
    const isAny = want === undefined || (property === "httpPort" && want === 0);
    return isAny || String(want) === String(have) ? [] : `${name} is ${have === false ? "not set" : have}, not ${want}`;
  });
}
