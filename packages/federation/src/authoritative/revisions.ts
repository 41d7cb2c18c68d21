// The history of the objects that all regions share (ACL objects, namespaces and node pools), as a version vector. A
// replicating region uses it to detect whether the authoritative region is ahead, or has lost writes by being rebuilt,
// restored or replaced.
//
// 1. Every write to these objects gets the next revision number, stored under the ID of the server run (one process,
//    from start to exit) that made it.
// 2. The state can regress only across a restart, which generates a new ID: no pair of ID and number is used twice.
// 3. Revisions are replicated with the objects, so a region that becomes the authoritative one continues the history.
import type { Random } from "@steppe/model";
import { AclNames, AclObjects, type AclRevision, ChangeAcl } from "@steppe/proto";
import type { Writer } from "@steppe/server";
import type { StateView } from "@steppe/state";

/**
 * How many revisions are kept. There is one for each server process that has written an object that all regions share.
 * A region that misses more than this many pauses its replication, although no write was lost.
 */
const REVISIONS_MAX = 1_000;
const NAMESPACE_AND_POOL_COMMANDS: readonly string[] = [
  "UpsertNamespaces",
  "DeleteNamespaces",
  "UpsertNodePools",
  "DeleteNodePools",
];

export function newestFirst({ revisions }: StateView["acl"]): AclRevision[] {
  return [...revisions.values()].sort((a, b) => b.Number - a.Number);
}

/**
 * Whether the ACL objects of another region (`there`) reflect every write to replicated objects that the local region
 * (`here`) has seen.
 */
export function descendsFrom(there: AclObjects, here: StateView["acl"]): boolean {
  const [newest] = newestFirst(here);
  if (newest !== undefined) return there.Revisions.some((it) => it.ID === newest.ID && it.Number >= newest.Number);
  // If the local region has no revisions, go by tokens: a region that has lost its data has none of the accessor IDs
  // replicated earlier.
  const hasGlobalTokens = [...here.tokens.values()].some(({ Global }) => Global);
  return !hasGlobalTokens || there.Tokens.some(({ AccessorID }) => here.tokens.has(AccessorID));
}

/** Adds the next revision to the change, and prunes revisions beyond `REVISIONS_MAX`. */
export function withRevision(change: ChangeAcl, author: Omit<AclRevision, "Number">, view: StateView): ChangeAcl {
  const { Put = AclObjects.create(), Remove = AclNames.create() } = change;
  const oldest = newestFirst(view.acl).slice(REVISIONS_MAX);
  return {
    ...change,
    Put: { ...Put, Revisions: [{ ...author, Number: 0 }] },
    Remove: { ...Remove, Revisions: oldest.map(({ ID }) => ID) },
  };
}

/**
 * Wraps the authoritative region's writer, so that every write to an object that all regions share records a revision.
 */
export function recordingRevisions(writer: Writer, view: StateView, region: string, random: Random): Writer {
  const author = { ID: random.id(), Region: region };
  const recorded = (change: ChangeAcl) => ({ $case: "ChangeAcl", value: withRevision(change, author, view) }) as const;
  return {
    wallNs: () => writer.wallNs(),
    async write(options, call, kind) {
      if (NAMESPACE_AND_POOL_COMMANDS.includes(kind.$case))
        await writer.write(undefined, call, recorded(ChangeAcl.create()));
      const isRecorded = kind.$case === "ChangeAcl" && isShared(kind.value, view);
      return await writer.write(options, call, isRecorded ? recorded(kind.value) : kind);
    },
  };
}

/** Whether the change affects objects that all regions share: anything but local tokens and one-time tokens. */
export function isShared(change: Pick<ChangeAcl, "Put" | "Remove">, { acl }: StateView): boolean {
  const { Tokens: written, OneTimeTokens: _made, ...objects } = change.Put ?? AclObjects.create();
  const { Tokens: removed, OneTimeTokens: _used, ...names } = change.Remove ?? AclNames.create();
  const hasOthers = [...Object.values(objects), ...Object.values(names)].some((list) => list.length > 0);
  return hasOthers || written.some((it) => it.Global) || removed.some((it) => acl.tokens.get(it)?.Global);
}
