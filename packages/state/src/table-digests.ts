// The rolling digest covers the writes that a replica has applied, but a snapshot carries that digest over even if it
// has lost rows. The table digests cover the data that a replica holds now.
import { AutopilotConfiguration, Lease, SchedulerConfiguration } from "@steppe/proto";
import type { State } from "./state.ts";
import { DigestedMap, digestOf } from "./tables/digested-map.ts";

type Field = { [Name in keyof State]: State[Name] extends (...args: never[]) => unknown ? never : Name }[keyof State];
/** A new field of `State` does not compile until it has a digest, or is listed here as holding none of the region's data. */
type Table = Exclude<Field, "digest" | "digests" | "rebuildSources" | "taskForms" | "healths" | "texts" | "parts">;

/**
 * One digest per table. For tables on the scheduler's hot path it is the row count: hashing each write would slow
 * placement, and the rolling digest covers their changes. The values are stored and compared between releases, so a new
 * table must give 0 while empty.
 */
export function tableDigests(state: State): Record<Table, number> {
  const { acl, indexes, lease } = state;
  const aclTables = Object.values(acl).filter((it) => it instanceof DigestedMap);
  return {
    index: state.index >>> 0,
    time: state.time >>> 0,
    timeStep: (state.timeStep?.Index ?? 0) >>> 0,
    logVersion: state.logVersion,
    lease: lease === undefined ? 0 : digestOf(Lease, lease),
    schedulerConfiguration: digestOf(SchedulerConfiguration, state.schedulerConfiguration),
    autopilotConfiguration: digestOf(AutopilotConfiguration, state.autopilotConfiguration),
    indexes: sum([...indexes.last.values(), ...indexes.deleted.values()]),
    namespaces: state.namespaces.byName.digest,
    nodePools: state.nodePools.byName.digest,
    variables: sum([state.variables.byKey.digest, state.variables.versions.digest]),
    rootKeys: state.rootKeys.byId.digest,
    acl: sum([acl.bootstrapIndex, ...aclTables.map((it) => it.digest)]),
    owed: state.owed.byJob.digest,
    queuedWrites: state.queuedWrites.digest,
    registrations: state.registrations.digest,
    regions: state.regions.digest,
    failovers: state.failovers.digest,
    votes: state.votes.digest,
    singletons: state.singletons.digest,
    purgedNodes: state.purgedNodes.digest,
    jobs: state.jobs.byKey.size,
    evaluations: state.evaluations.byId.size,
    allocations: state.allocations.byId.size,
    deployments: state.deployments.byId.size,
    nodes: state.nodes.size,
    services: state.services.byId.size,
    outcomes: state.outcomes.size,
    longOutcomes: state.longOutcomes.size,
    pieces: [...state.pieces.entries()].length,
  };
}

/** Mixes the table digests into the rolling digest, which replicas compare. */
export function foldTableDigests(state: State): void {
  for (const [table, value] of Object.entries(tableDigests(state))) {
    if (value === 0) continue;
    state.digest.text(table);
    state.digest.word(value);
  }
}

/** The tables whose digests differ from those recorded in a snapshot. */
export function differingTables(state: State, written: Readonly<Record<string, number>>): string[] {
  const [own, theirs] = [new Map(Object.entries(tableDigests(state))), new Map(Object.entries(written))];
  const tables = new Set([...own.keys(), ...theirs.keys()]);
  return [...tables].filter((table) => (own.get(table) ?? 0) !== (theirs.get(table) ?? 0));
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => (total + value) >>> 0, 0);
}
