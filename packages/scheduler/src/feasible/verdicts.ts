import { matchesGlob, setOwn } from "@steppe/model";
import type { Job, Node, TaskGroup } from "@steppe/proto";
import type { NodeColumns } from "@steppe/state";
import type { Check } from "./check.ts";
import { constraintCheck, constraintsOf, isDistinct } from "./constraint.ts";
import { enabledDriverCheck } from "./driver.ts";
import { groupChecks } from "./group-checks.ts";
import { Sifted } from "./sifted.ts";

/** Verdict codes. The code `FILTERED + i` means that the node failed check number `i`. */
export const FEASIBLE = 0;
export const OTHER_POOL = 1;
export const OTHER_DATACENTER = 2;
export const FILTERED = 3;

/**
 * The feasibility of every node for a task group, regardless of what runs on the node. A verdict is cached across
 * evaluations until the node's revision changes. Checks marked `byClass` run once for each computed class.
 */
export class Verdicts {
  /** Verdict code by slot. Valid only for slots that hold a node. */
  codes: Uint16Array = new Uint16Array(0);
  /** By slot: the node's indexes into `datacenters` and `nodeClasses`, used to count nodes for the metrics. */
  datacenterOf: Uint16Array = new Uint16Array(0);
  nodeClassOf: Uint16Array = new Uint16Array(0);
  readonly datacenters: Names = new Names();
  readonly nodeClasses: Names = new Names();
  /** The reason for each filter code, indexed by `code - FILTERED`. */
  readonly reasons: readonly string[];
  /** Whether any constraint reads a unique node attribute, which the computed class does not cover. */
  readonly escapesClass: boolean;
  readonly #job: Pick<Job, "Datacenters" | "NodePool">;
  readonly #byClass: readonly (readonly [Check, number])[];
  readonly #byNode: readonly (readonly [Check, number])[];
  readonly #classCodes: Map<string, number> = new Map();
  readonly #judged: (object | undefined)[] = [];
  /** The revision of the node columns at the last `refresh`. */
  #revision: object | undefined = undefined;
  #sifted: Sifted | undefined = undefined;

  constructor(job: Job, group: TaskGroup) {
    const constraints = constraintsOf(job, group)
      .filter((it) => !isDistinct(it))
      .map(constraintCheck);
    const checks = [...constraints, ...groupChecks(group, job), enabledDriverCheck(group)];
    const numbered = checks.map((check, i) => [check, FILTERED + i] as const);
    this.reasons = checks.map(({ reason }) => reason);
    this.escapesClass = constraints.some(({ byClass }) => !byClass);
    this.#job = { Datacenters: job.Datacenters, NodePool: job.NodePool };
    this.#byClass = numbered.filter(([check]) => check.byClass);
    this.#byNode = numbered.filter(([check]) => !check.byClass);
  }

  /** How many computed classes were seen, including those whose nodes are gone. */
  get valueCount(): number {
    return this.#classCodes.size;
  }

  /** Computes the verdicts of new and changed nodes. */
  refresh(nodes: NodeColumns): void {
    if (this.#revision === nodes.revision) return;
    this.#revision = nodes.revision;
    this.#sifted = undefined;
    this.#grow(nodes.length);
    const judged = this.#judged;
    for (let slot = 0; slot < nodes.length; slot++) {
      const node = nodes.nodes[slot];
      if (node === undefined || judged[slot] === nodes.revisions[slot]) continue;
      judged[slot] = nodes.revisions[slot];
      this.codes[slot] = this.#judge(node, nodes.className(slot));
      this.datacenterOf[slot] = this.datacenters.number(node.Datacenter);
      this.nodeClassOf[slot] = this.nodeClasses.number(node.NodeClass);
    }
  }

  /** Whether an allocation may stay on the node. The last check concerns only new allocations. */
  allowsStaying(slot: number): boolean {
    return this.codes[slot] === FEASIBLE || this.codes[slot] === FILTERED + this.reasons.length - 1;
  }

  /** Collects the feasible nodes and the filter counts. Call `refresh` with the same nodes first. */
  sift(nodes: NodeColumns): Sifted {
    this.#sifted ??= new Sifted(nodes, this);
    return this.#sifted;
  }

  /** For each computed class that has a node: whether the class passes the class-level checks. */
  classEligibility(nodes: NodeColumns): Record<string, boolean> {
    const eligibility: Record<string, boolean> = {};
    for (let slot = 0; slot < nodes.length; slot++) {
      if (nodes.nodes[slot] === undefined) continue;
      const name = nodes.className(slot);
      if (!Object.hasOwn(eligibility, name)) setOwn(eligibility, name, this.#classCodes.get(name) === FEASIBLE);
    }
    return eligibility;
  }

  #judge(node: Node, className: string): number {
    let code = this.#classCodes.get(className);
    if (code === undefined) {
      code = this.#judgeClass(node);
      this.#classCodes.set(className, code);
    }
    return code === FEASIBLE ? firstFailing(this.#byNode, node) : code;
  }

  /** Pool and datacenter are part of the computed class. */
  #judgeClass(node: Node): number {
    if (!inPool(this.#job.NodePool, node.NodePool)) return OTHER_POOL;
    const { Datacenters } = this.#job;
    if (Datacenters.length > 0 && !Datacenters.some((pattern) => matchesGlob(pattern, node.Datacenter)))
      return OTHER_DATACENTER;
    return firstFailing(this.#byClass, node);
  }

  #grow(length: number): void {
    if (length <= this.codes.length) return;
    this.codes = wider(this.codes, length);
    this.datacenterOf = wider(this.datacenterOf, length);
    this.nodeClassOf = wider(this.nodeClassOf, length);
  }
}

function firstFailing(checks: readonly (readonly [Check, number])[], node: Node): number {
  for (const [check, code] of checks) {
    if (!check.accepts(node)) return code;
  }
  return FEASIBLE;
}

function wider(column: Uint16Array, length: number): Uint16Array {
  const result = new Uint16Array(Math.max(64, 2 * column.length, length));
  result.set(column);
  return result;
}

/** Interns strings, numbering them in order of first appearance. */
class Names {
  readonly texts: string[] = [];
  readonly #numbers: Map<string, number> = new Map();

  number(text: string): number {
    let number = this.#numbers.get(text);
    if (number === undefined) {
      number = this.texts.push(text) - 1;
      this.#numbers.set(text, number);
    }
    return number;
  }
}

/** The pool that every node belongs to besides its own. */
const ALL = "all";

/** Whether a node's pool matches a job's pool. An empty name means the default pool. */
function inPool(jobPool: string, nodePool: string): boolean {
  return jobPool === ALL || (jobPool || "default") === (nodePool || "default");
}
