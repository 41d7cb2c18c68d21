// Finds data that remains in a state after all its jobs and nodes are gone. Every collection reachable from the state
// must be empty unless it is listed here, so a new table or index is checked by default.
import type { State } from "@steppe/state";

/** The collections that may keep their contents, by their path in the state. */
const NOT_OF_JOBS_OR_NODES = new Set([
  // Objects that only an operator deletes.
  "acl",
  "autopilotConfiguration",
  "namespaces",
  "nodePools",
  "regions",
  "rootKeys",
  "schedulerConfiguration",
  "variables",
  // Kept until the node is admitted again.
  "purgedNodes",
  // Recent entries and requests, limited by age or number.
  "digests",
  "longOutcomes",
  "outcomes",
  "queuedWrites",
  // Records of the last three log rebuilds.
  "rebuildSources",
  // The indexes at which each table last changed.
  "indexes",
  // Columns of the node table, with one position for each node. Later nodes reuse the positions.
  "nodes.cores",
  "nodes.ids",
  "nodes.revisions",
]);

/** Tables that keep a tombstone for each multiregion job, so that no old registration or lease comes back. */
const TOMBSTONES = new Set(["registrations", "singletons", "votes"]);

const USE = ["usedCpu", "usedMemory", "usedDisk", "portsHeld"] as const;

export function leftovers(state: State): string[] {
  const tables = Object.entries(state).filter(([name]) => !TOMBSTONES.has(name));
  return [...tables.flatMap(([name, table]) => filled(name, table)), ...beyondTombstones(state)];
}

/** Must be called while the nodes still exist, because purging a node resets its usage counters. */
export function resourcesInUse({ nodes }: State): string[] {
  return [...nodes.slotOf].flatMap(([id, slot]) =>
    USE.filter((column) => nodes[column][slot] !== 0).map((it) => `node ${id} has ${it} ${nodes[it][slot]}`),
  );
}

function filled(path: string, value: unknown): string[] {
  if (NOT_OF_JOBS_OR_NODES.has(path) || ArrayBuffer.isView(value)) return [];
  if (value instanceof Map || value instanceof Set) {
    const keys = [...value.keys()].slice(0, 3).filter((key) => typeof key === "string");
    return value.size === 0 ? [] : [`${path} has ${value.size}: ${keys.join(", ")}`];
  }
  if (Array.isArray(value))
    return value.flatMap((item, n) => {
      const isContainer = item === undefined || item instanceof Set || Array.isArray(item);
      return isContainer ? filled(`${path}[${n}]`, item) : [`${path}[${n}] is set`];
    });
  if (typeof value !== "object" || value === null) return [];
  return Object.entries(value).flatMap(([name, field]) => filled(`${path}.${name}`, field));
}

function beyondTombstones({ registrations, singletons }: State): string[] {
  const withJobs = [...registrations].filter(([, { Write, Earlier }]) => Write?.Job || Earlier.length > 0);
  const held = [...singletons].filter(([, { Status }]) => Status !== "ended");
  return [
    ...withJobs.map(([key]) => `the registration of ${key} still has its job`),
    ...held.map(([key, { Status }]) => `the lease of ${key} is ${Status}`),
  ];
}
