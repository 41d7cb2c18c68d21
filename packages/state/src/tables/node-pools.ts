import { NodePool } from "@steppe/proto";
import { DigestedMap } from "./digested-map.ts";

/** The built-in pool that contains every node. */
const ALL_NODES = "all";
/** The pool of nodes and jobs that name none. */
const DEFAULT_POOL = "default";

/** Node pools by name. Objects are never changed in place. */
export class NodePoolTable {
  readonly byName: DigestedMap<NodePool> = new DigestedMap(
    NodePool,
    BUILT_IN.map((pool) => [pool.Name, pool]),
  );

  get(name: string): NodePool | undefined {
    return this.byName.get(name);
  }

  put(pool: NodePool): void {
    this.byName.set(pool.Name, pool);
  }

  remove(name: string): void {
    this.byName.delete(name);
  }

  /** All pools except the unmodified built-in ones, which snapshots need not store. */
  changed(): NodePool[] {
    return [...this.byName.values()].filter((it) => !BUILT_IN.includes(it));
  }
}

export function isBuiltInPool(name: string): boolean {
  return name === ALL_NODES || name === DEFAULT_POOL;
}

/** The pools that exist before the first log entry. */
const BUILT_IN: readonly NodePool[] = [
  builtIn(ALL_NODES, "Node pool with all nodes in the cluster."),
  builtIn(DEFAULT_POOL, "Default node pool."),
];

function builtIn(Name: string, Description: string): NodePool {
  return Object.freeze({ ...NodePool.create(), Name, Description, CreateIndex: 1, ModifyIndex: 1 });
}
