// Namespaces and node pools ("places") under access control. Policies name them, so they are written where policies are,
// in the authoritative region, and copied from there.
//
// 1. A shared place is known by its `Hash`, which covers its content and the name of the region that was
//    authoritative when it was written or copied.
// 2. What a region had before stays its own: no copy replaces it until that name is written again, and none removes it.
// 3. A copy that is in use outlives its original until it is empty.

import { createHash } from "node:crypto";
import { type AclRevision, type AclSharedResponse, type Command, Namespace, NodePool } from "@steppe/proto";
import type { ServerSettings } from "@steppe/server";
import type { StateView } from "@steppe/state";
import type { Codec } from "../remote-call.ts";

type Place = Namespace | NodePool;

/** The namespaces or the node pools of this region, seen against those of the authoritative one. */
class Places<T extends Place> {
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

  asShared(place: T, region: string = this.#authoritative): T {
    const content = this.#codec.encode({ ...place, Hash: new Uint8Array(0), CreateIndex: 0, ModifyIndex: 0 }).finish();
    return { ...place, Hash: createHash("sha256").update(`${region}\0`).update(content).digest() };
  }

  isOwn(name: string): boolean {
    const place = this.#here.get(name);
    return place !== undefined && !this.#isShared(place);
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

  #isShared(place: T): boolean {
    const isOf = (region: string) => haveSameHash(place, this.asShared(place, region));
    return isOf(this.#authoritative) || [...this.#formerRegions()].some(isOf);
  }
}

export function haveSameHash<T extends { readonly Hash: Uint8Array }>(one: T, other: T | undefined): boolean {
  return other !== undefined && Buffer.compare(one.Hash, other.Hash) === 0;
}

interface SharedPlaces {
  readonly namespaces: Places<Namespace>;
  readonly pools: Places<NodePool>;
}

export function sharedPlaces({ view, config }: { view: StateView; config: ServerSettings }): SharedPlaces {
  return placesOf(view, config.acl.authoritativeRegion);
}

function placesOf(view: StateView, authoritative: string, incoming: readonly AclRevision[] = []): SharedPlaces {
  const former = () => new Set([...view.acl.revisions.values(), ...incoming].map(({ Region }) => Region));
  return {
    namespaces: new Places<Namespace>(Namespace, view.namespaces.byName, authoritative, former),
    pools: new Places<NodePool>(NodePool, view.nodePools.byName, authoritative, former),
  };
}

/** Commands that make the copies here what they are there. Each removal is one of its own, as it may be refused. */
export function* placeCommands(
  view: StateView,
  there: AclSharedResponse,
  regions: { readonly own: string; readonly authoritative: string },
): Generator<NonNullable<Command["Kind"]>> {
  const { namespaces, pools } = placesOf(view, regions.authoritative, there.Objects?.Revisions);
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
