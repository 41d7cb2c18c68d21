import type { Constraint, Job } from "@steppe/proto";
import type { NodeColumns } from "@steppe/state";
import type { Scratch } from "../scratch.ts";
import { isDistinct } from "./constraint.ts";
import { DistinctProperty } from "./distinct-property.ts";

/** Restricts where a job's allocations run relative to each other. `add` and `remove` track the growing plan. */
export interface DistinctRule {
  readonly reason: string;
  /** The task group that the rule applies to. Empty if the rule applies to the whole job. */
  readonly group: string;
  /** True if the rule is known to allow every node. False means that `allows` must be asked for each node. */
  readonly allowsAll: boolean;
  /** Whether the rule allows one more allocation on the node. */
  allows(slot: number): boolean;
  add(slot: number): void;
  remove(slot: number): void;
}

/** A set of rules that must all hold. `add` and `remove` ignore slot -1, which stands for a missing node. */
export class DistinctRules {
  readonly #rules: readonly DistinctRule[];

  constructor(rules: readonly DistinctRule[]) {
    this.#rules = rules;
  }

  get isEmpty(): boolean {
    return this.#rules.length === 0;
  }

  /** Returns a new set that also contains `rule`. */
  and(rule: DistinctRule): DistinctRules {
    return new DistinctRules([...this.#rules, rule]);
  }

  get allowsAll(): boolean {
    return this.#rules.every((rule) => rule.allowsAll);
  }

  add(slot: number): void {
    if (slot < 0) return;
    for (const rule of this.#rules) rule.add(slot);
  }

  remove(slot: number): void {
    if (slot < 0) return;
    for (const rule of this.#rules) rule.remove(slot);
  }

  allows(slot: number): boolean {
    return this.forbidding(slot) === undefined;
  }

  forbidding(slot: number): DistinctRule | undefined {
    const rules = this.#rules;
    for (let i = 0; i < rules.length; i++) if (!(rules[i] as DistinctRule).allows(slot)) return rules[i];
    return undefined;
  }
}

/** The distinct_hosts and distinct_property constraints of a job and of its groups. */
export class JobDistinct {
  readonly #job: Job;
  readonly #nodes: NodeColumns;
  readonly #scratch: Scratch;
  readonly #rules: readonly DistinctRule[];

  constructor(job: Job, nodes: NodeColumns, scratch: Scratch) {
    this.#job = job;
    this.#nodes = nodes;
    this.#scratch = scratch;
    this.#rules = this.#create();
  }

  /** The rules that apply to a group. Job-level rules, and their counts, are shared by all groups. */
  of(group: string): DistinctRules {
    return new DistinctRules(this.#rules.filter((rule) => binds(rule, group)));
  }

  /** Counts an allocation in every rule that applies to its group. */
  add(group: string, slot: number): void {
    if (slot < 0) return;
    for (const rule of this.#rules) if (binds(rule, group)) rule.add(slot);
  }

  /** Like `of`, but returns fresh rules whose counts start at zero. */
  fork(group: string): DistinctRules {
    return new DistinctRules(this.#create().filter((rule) => binds(rule, group)));
  }

  #create(): DistinctRule[] {
    const make = (constraints: readonly Constraint[], group: string) =>
      constraints.filter(isDistinct).flatMap((constraint) => createRule(constraint, group, this.#nodes, this.#scratch));
    return [
      ...make(this.#job.Constraints, ""),
      ...this.#job.TaskGroups.flatMap((group) => make(group.Constraints, group.Name)),
    ];
  }
}

/** `RTarget` values that disable distinct_hosts. Any other value enables it, even a value that is not a boolean. */
const FALSE: ReadonlySet<string> = new Set(["false", "False", "FALSE", "f", "F", "0"]);

const binds = (rule: DistinctRule, group: string): boolean => rule.group === "" || rule.group === group;

function createRule(constraint: Constraint, group: string, nodes: NodeColumns, scratch: Scratch): DistinctRule[] {
  if (constraint.Operand === "distinct_property") return [new DistinctProperty(constraint, group, nodes)];
  return FALSE.has(constraint.RTarget) ? [] : [new DistinctHosts(group, scratch.ints(nodes.length))];
}

/** Allows at most one allocation per node. */
class DistinctHosts implements DistinctRule {
  readonly reason = "distinct_hosts";
  readonly group: string;
  /** Number of allocations, by slot. */
  readonly #counts: Int32Array;
  #total = 0;

  /** `counts` must hold a zero for each slot, and must not be shared. */
  constructor(group: string, counts: Int32Array) {
    this.group = group;
    this.#counts = counts;
  }

  get allowsAll(): boolean {
    return this.#total === 0;
  }

  allows(slot: number): boolean {
    return (this.#counts[slot] as number) === 0;
  }

  add(slot: number): void {
    this.#counts[slot] = (this.#counts[slot] as number) + 1;
    this.#total += 1;
  }

  remove(slot: number): void {
    this.#counts[slot] = (this.#counts[slot] as number) - 1;
    this.#total -= 1;
  }
}
