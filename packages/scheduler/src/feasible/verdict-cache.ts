import { type BoundedCache, boundedCache, heapBytes } from "@steppe/model";
import type { Job, TaskGroup } from "@steppe/proto";
import type { NodeColumns } from "@steppe/state";
import { affinitiesOf, affinityFacts, NodeAffinity } from "../rank/affinity.ts";
import type { NodeFacts } from "../rank/node-facts.ts";
import { SpreadValues } from "../rank/spread-values.ts";
import { Scratch } from "../scratch.ts";
import { constraintsOf, isDistinct } from "./constraint.ts";
import { driversOf } from "./driver.ts";
import { describeNeeds } from "./group-checks.ts";
import { Verdicts } from "./verdicts.ts";

/** Each cache's budget for the strings of job specifications. An entry also takes about 20 bytes per node. */
const CACHE_BYTES_MAX = 4 * 2 ** 20;
/** Maximum number of entries in each cache. */
const ENTRIES_MAX = 64;
/** Removed nodes leave attribute values in an entry. It is rebuilt once it has this many more values than nodes. */
const STALE_VALUES_MAX = 1_000;

/**
 * An LRU cache of feasibility verdicts, keyed by their inputs, so that jobs with the same requirements share them. A
 * worker passes the same cache to every pass. Without it, each pass checks every node again.
 */
export class VerdictCache {
  /** Buffers that stay valid for one scheduling pass. */
  readonly scratch: Scratch = new Scratch();
  /** Buffers that stay valid while one batch of groups is placed. See `Pass.beginGroups`. */
  readonly groupScratch: Scratch = new Scratch();
  readonly #kept: BoundedCache<Verdicts> = createCache();
  readonly #affinities: BoundedCache<NodeFacts> = createCache();
  readonly #spreadValues: BoundedCache<SpreadValues> = createCache();

  /** The group's verdicts, refreshed for `nodes`. */
  of(job: Job, group: TaskGroup, nodes: NodeColumns): Verdicts {
    const verdicts = recall(this.#kept, signature(job, group), nodes, () => new Verdicts(job, group));
    verdicts.refresh(nodes);
    return verdicts;
  }

  /** Undefined when the group has no affinities. */
  affinity(job: Job, group: TaskGroup, nodes: NodeColumns): NodeAffinity | undefined {
    const affinities = affinitiesOf(job, group);
    if (affinities.length === 0) return undefined;
    const key = JSON.stringify(affinities.map((it) => [it.LTarget, it.Operand, it.RTarget, it.Weight]));
    const facts = recall(this.#affinities, key, nodes, () => affinityFacts(affinities));
    facts.refresh(nodes);
    return new NodeAffinity(facts);
  }

  spreadValues(attribute: string, nodes: NodeColumns): SpreadValues {
    return recall(this.#spreadValues, attribute, nodes, () => new SpreadValues(attribute));
  }
}

/** An entry's size is estimated at twice its key's, because its checks and their reasons repeat the key's strings. */
function createCache<T extends object>(): BoundedCache<T> {
  return boundedCache(CACHE_BYTES_MAX, (_, key) => Math.max(2 * heapBytes(key), CACHE_BYTES_MAX / ENTRIES_MAX));
}

function recall<T extends Verdicts | NodeFacts | SpreadValues>(
  cache: BoundedCache<T>,
  key: string,
  nodes: NodeColumns,
  make: () => T,
): T {
  const known = cache.get(key);
  const isStale = known !== undefined && "valueCount" in known && known.valueCount > nodes.length + STALE_VALUES_MAX;
  if (known !== undefined && !isStale) return known;
  const made = make();
  cache.set(key, made);
  return made;
}

function signature(job: Job, group: TaskGroup): string {
  const constraints = constraintsOf(job, group)
    .filter((it) => !isDistinct(it))
    .map(({ LTarget, Operand, RTarget }) => [LTarget, Operand, RTarget]);
  return JSON.stringify([job.NodePool, job.Datacenters, driversOf(group), constraints, describeNeeds(group, job)]);
}
