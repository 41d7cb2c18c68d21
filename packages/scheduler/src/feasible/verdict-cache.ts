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

/** Of each cache, for the texts of specifications. Besides, an entry takes about 20 bytes for each node. */
const CACHE_BYTES_MAX = 4 * 2 ** 20;
/** At most so many entries fit. */
const ENTRIES_MAX = 64;
/** Nodes that come and go leave their attributes' values in an entry. Beyond this many, it is made anew. */
const STALE_VALUES_MAX = 1_000;

/**
 * Verdicts by what they depend on, so that jobs that ask alike share them. A worker keeps one and hands it to every
 * pass; without it a pass judges every node again. Least recently used go first.
 */
export class VerdictCache {
  /** For as long as a pass lasts. */
  readonly scratch: Scratch = new Scratch();
  /** For as long as some groups of it are placed. */
  readonly groupScratch: Scratch = new Scratch();
  readonly #kept: BoundedCache<Verdicts> = createCache();
  readonly #affinities: BoundedCache<NodeFacts> = createCache();
  readonly #spreadValues: BoundedCache<SpreadValues> = createCache();

  /** Up to date for these nodes. */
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

/** An entry holds the texts of its key about twice more, in its checks and their reasons. */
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
