// Replicates namespaces and node pools when access control is on. Policies refer to them, so they too are written in
// the authoritative region.
//
// 1. A shared object is recognised by its `Hash`, which covers its content and the name of the region that was
//    authoritative when it was written or replicated.
// 2. An object that a region had before replication began stays local. Replication never deletes it, and replaces it
//    only once that name is written again in the authoritative region.
// 3. An object that was deleted in the authoritative region stays in another region for as long as it is in use there.

import { createHash } from "node:crypto";
import { type AclRevision, type AclSharedResponse, type Command, Namespace, NodePool } from "@steppe/proto";
import type { ServerSettings } from "@steppe/server";
import type { StateView } from "@steppe/state";
import type { Codec } from "../remote-call.ts";

type NamespaceOrPool = Namespace | NodePool;

/** This region's namespaces or node pools, to compare with those of the authoritative region. */
class SharedTable<T extends NamespaceOrPool> {
  readonly #codec: Codec<T>;
  readonly #here: ReadonlyMap<string, T>;
  readonly #authoritative: string;
  readonly #formerRegions: () => ReadonlySet<string>;

  constructor(
    codec: Codec<T>,
    here: ReadonlyMap<string, T>,
    authoritative: string,
    formerRegions: () => ReadonlySet<string>,
  ) {
    this.#codec = codec;
    this.#here = here;
    this.#authoritative = authoritative;
    this.#formerRegions = formerRegions;
  }

  asShared(object: T, region: string = this.#authoritative): T {
    const content = this.#codec.encode({ ...object, Hash: new Uint8Array(0), CreateIndex: 0, ModifyIndex: 0 }).finish();
    return { ...object, Hash: createHash("sha256").update(`${region}\0`).update(content).digest() };
  }

  isOwn(name: string): boolean {
    const object = this.#here.get(name);
    return object !== undefined && !this.#isShared(object);
  }

  toPut(there: readonly T[]): T[] {
    return there
      .filter((it) => this.#isShared(it) || !this.isOwn(it.Name))
      .map((it) => this.asShared(it))
      .filter((it) => !haveSameHash(it, this.#here.get(it.Name)));
  }

  toRemove(there: readonly T[]): string[] {
    const names = new Set(there.map(({ Name }) => Name));
    return [...this.#here.keys()].filter((name) => !names.has(name) && !this.isOwn(name));
  }

  #isShared(object: T): boolean {
    const isOf = (region: string) => haveSameHash(object, this.asShared(object, region));
    return isOf(this.#authoritative) || [...this.#formerRegions()].some(isOf);
  }
}

export function haveSameHash<T extends { readonly Hash: Uint8Array }>(one: T, other: T | undefined): boolean {
  return other !== undefined && Buffer.compare(one.Hash, other.Hash) === 0;
}

interface SharedTables {
  readonly namespaces: SharedTable<Namespace>;
  readonly pools: SharedTable<NodePool>;
}

export function sharedTables({ view, config }: { view: StateView; config: ServerSettings }): SharedTables {
  return tablesOf(view, config.acl.authoritativeRegion);
}

function tablesOf(view: StateView, authoritative: string, incoming: readonly AclRevision[] = []): SharedTables {
  const former = () => new Set([...view.acl.revisions.values(), ...incoming].map(({ Region }) => Region));
  return {
    namespaces: new SharedTable<Namespace>(Namespace, view.namespaces.byName, authoritative, former),
    pools: new SharedTable<NodePool>(NodePool, view.nodePools.byName, authoritative, former),
  };
}

/** Commands that bring this region up to date. Each deletion is a separate command, since it may be rejected. */
export function* namespaceAndPoolCommands(
  view: StateView,
  there: AclSharedResponse,
  regions: { readonly own: string; readonly authoritative: string },
): Generator<NonNullable<Command["Kind"]>> {
  const { namespaces, pools } = tablesOf(view, regions.authoritative, there.Objects?.Revisions);
  const NodePools = pools.toPut(there.NodePools);
  if (NodePools.length > 0) yield { $case: "UpsertNodePools", value: { NodePools, OnlyNew: false } };
  const Namespaces = namespaces.toPut(there.Namespaces);
  if (Namespaces.length > 0) yield { $case: "UpsertNamespaces", value: { Namespaces } };
  for (const name of namespaces.toRemove(there.Namespaces)) {
    yield { $case: "DeleteNamespaces", value: { Names: [name], Region: regions.own } };
  }
  for (const name of pools.toRemove(there.NodePools)) {
    yield { $case: "DeleteNodePools", value: { Names: [name], Region: regions.own } };
  }
}
