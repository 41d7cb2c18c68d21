import type {
  AclObjects,
  Command,
  Deployment,
  Evaluation,
  Job,
  JobFailover,
  Node,
  NodePool,
  RegionRecord,
  ServiceRegistration,
  SingletonLease,
  Variable,
} from "@steppe/proto";
import type { AllocationState } from "./tables/allocations.ts";

export const TABLES = [
  "jobs",
  "summaries",
  "evaluations",
  "allocations",
  "nodes",
  "deployments",
  "operator",
  "namespaces",
  "node-pools",
  "variables",
  "services",
  "acl",
  "root-keys",
  "queued-writes",
  "failover",
] as const;

export type TableName = (typeof TABLES)[number];

/** Identifies a job in maps and watch keys. Namespaces have no slash, so no two jobs share a key. */
export type JobKey = string;

/** A command looks up its job in many tables, and V8 copies and hashes each new string before its first lookup. */
let last = { namespace: "", jobId: "", key: "/" };

export function jobKey(namespace: string, jobId: string): JobKey {
  if (jobId !== last.jobId || namespace !== last.namespace) last = { namespace, jobId, key: `${namespace}/${jobId}` };
  return last.key;
}

export function splitJobKey(key: JobKey): [namespace: string, jobId: string] {
  const slash = key.indexOf("/");
  return [key.slice(0, slash), key.slice(slash + 1)];
}

export type CommandName = NonNullable<Command["Kind"]>["$case"];

/** A job's key, the ID of an evaluation, a deployment or a node, or an allocation. */
type Written = string | object;

/** A row before and after an entry; undefined where there is none. */
export interface Change<Row> {
  readonly before: Row | undefined;
  readonly after: Row | undefined;
}

/**
 * The changes made by one entry. They wake blocking queries, node streams and leader duties. Objects have their values
 * after the entry; the `removed…` collections hold the last values of deleted objects.
 */
export class Changes {
  readonly index: number;
  readonly tables: Set<TableName> = new Set();
  readonly jobs: Set<JobKey> = new Set();
  /** The last value of each deleted job. Its key is in `jobs` too. */
  readonly removedJobs: Map<JobKey, Job> = new Map();
  readonly summaries: Set<JobKey> = new Set();
  /** The services whose registrations changed, by `serviceKey`. */
  readonly services: Set<string> = new Set();
  /** The services with an instance that started or stopped passing its checks. */
  readonly serviceChecks: Set<string> = new Set();
  /** Added and updated service registrations, by ID. */
  readonly registrations: Map<string, ServiceRegistration> = new Map();
  /** Deleted service registrations, by ID. */
  readonly removedRegistrations: Map<string, ServiceRegistration> = new Map();
  /** Jobs with a new scaling event. */
  readonly jobScaling: Set<JobKey> = new Set();
  readonly jobAllocations: Set<JobKey> = new Set();
  readonly jobEvaluations: Set<JobKey> = new Set();
  readonly evaluations: Map<string, Evaluation> = new Map();
  readonly jobDeployments: Set<JobKey> = new Set();
  readonly deployments: Map<string, Deployment> = new Map();
  readonly allocations: Set<AllocationState> = new Set();
  readonly removedAllocations: AllocationState[] = [];
  readonly nodes: Set<string> = new Set();
  /** The last value of each deleted node. Its ID is in `nodes` too. */
  readonly removedNodes: Map<string, Node> = new Map();
  /** The last value of each deleted evaluation. Its ID is not in `evaluations`. */
  readonly removedEvaluations: Map<string, Evaluation> = new Map();
  /** Written and deleted variables, by `variableKey`. */
  readonly variables: Set<string> = new Set();
  /** The last value of each deleted variable. Its key is in `variables` too. */
  readonly removedVariables: Map<string, Variable> = new Map();
  /** Written and deleted ACL objects, in command order. */
  readonly acl: { readonly objects: AclObjects; readonly isRemoved: boolean }[] = [];
  readonly namespaces: Set<string> = new Set();
  readonly nodePools: Set<string> = new Set();
  /** The last value of each deleted node pool. Its name is in `nodePools` too. */
  readonly removedNodePools: Map<string, NodePool> = new Map();
  /** The nodes on which the server changed an allocation. Their agents must be notified. */
  readonly nodeAllocations: Set<string> = new Set();
  /** Computed classes of nodes that gained free capacity, became usable, changed their offer or were removed. */
  readonly freedClasses: Set<string> = new Set();
  readonly regions: Map<string, Change<RegionRecord>> = new Map();
  readonly failovers: Map<JobKey, Change<JobFailover>> = new Map();
  /** The singletons for which this region cast or renewed a vote. */
  readonly votes: Set<JobKey> = new Set();
  readonly singletons: Map<JobKey, Change<SingletonLease>> = new Map();
  lease = false;
  schedulerConfiguration = false;
  readonly #causes: Map<Written, readonly CommandName[]> = new Map();
  /** The command being applied, as a list that all its objects share. */
  #cause: readonly CommandName[] = [];

  constructor(index: number) {
    this.index = index;
  }

  /** Attributes the writes that follow to this command. */
  begin({ Kind }: Command): void {
    this.#cause = Kind === undefined ? [] : [Kind.$case];
  }

  attribute(written: Written): void {
    const earlier = this.#causes.get(written);
    if (earlier === undefined) this.#causes.set(written, this.#cause);
    else if (earlier.at(-1) !== this.#cause[0]) this.#causes.set(written, [...earlier, ...this.#cause]);
  }

  /** The kinds of commands that wrote the object, in order. */
  causesOf(written: Written): readonly CommandName[] {
    return this.#causes.get(written) ?? [];
  }
}

/** Identifies a variable in maps and watch keys. */
export function variableKey(namespace: string, path: string): string {
  return `${namespace}/${path}`;
}
