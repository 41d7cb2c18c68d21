// The rules that make one lossy disk slow, full or failing, and their hits: the calls that they delayed or failed.
import type { Disk, DiskCall, DiskRule, RuleHit } from "./disks.ts";
import { type Entry, pathOf } from "./inodes.ts";
import { allocationOf, fileFilter, isOfSteppe, placeOf } from "./ownership.ts";

export interface CountedRule extends Omit<DiskRule, "disks"> {
  /**
   * Counts the calls that match the rule, to enforce its `count`. In shared memory, as each disk has its own thread.
   */
  readonly matches: BigInt64Array;
}

type Rule = CountedRule & { readonly covers: (path: string) => boolean };
type Details = Pick<RuleHit, "syncsWithData">;

export class Impairments {
  readonly #disk: Disk;
  readonly #hits = new Map<string, RuleHit>();
  #rules: readonly Rule[] = [];

  constructor(disk: Disk) {
    this.#disk = disk;
  }

  set(rules: readonly CountedRule[]): void {
    this.#rules = rules.map((it) => ({ ...it, covers: fileFilter(this.#disk, it.files) }));
  }

  /** Returns and clears the hits recorded since the last call. */
  takeHits(): RuleHit[] {
    const hits = [...this.#hits.values()];
    this.#hits.clear();
    return hits;
  }

  /** Whether any rule fails this kind of call. Records no hit. */
  mayFail(call: DiskCall): boolean {
    return this.#rules.some((it) => it.latencyMs === undefined && it.calls.includes(call));
  }

  /** Whether the call must fail. Records a hit for each matching rule, with these `details`. */
  fails(call: DiskCall, entry: Entry | undefined, details: Details = {}): boolean {
    return this.#rules.filter((it) => it.latencyMs === undefined && this.#meets(it, call, entry, details)).length > 0;
  }

  /** Sums the latencies of the matching rules, and records a hit for each. */
  delayMs(call: DiskCall, entry: Entry | undefined): number {
    return this.#rules.reduce(
      (sum, it) => (it.latencyMs && this.#meets(it, call, entry) ? sum + it.latencyMs : sum),
      0,
    );
  }

  #meets(
    { id, calls, covers, matches, count = Infinity }: Rule,
    call: DiskCall,
    entry: Entry | undefined,
    details: Details = {},
  ): boolean {
    if (!calls.includes(call)) return false;
    const [disk, path] = [this.#disk, pathOf(entry)];
    if (!covers(path) || Atomics.add(matches, 0, 1n) >= count) return false;
    const owner = isOfSteppe(disk, path) ? { isOfSteppe: true } : { allocation: allocationOf(disk, path) };
    addHit(this.#hits, { id, ...placeOf(disk, path), ...owner, calls: 1, ...details });
    return true;
  }
}

export function addHit(hits: Map<string, RuleHit>, hit: RuleHit): void {
  const key = [hit.id, hit.machine, hit.allocation, hit.isOfSteppe].join();
  const { calls = 0, syncsWithData = 0 } = hits.get(key) ?? {};
  hits.set(key, {
    ...hit,
    calls: hit.calls + calls,
    ...(hit.syncsWithData !== undefined && { syncsWithData: hit.syncsWithData + syncsWithData }),
  });
}
