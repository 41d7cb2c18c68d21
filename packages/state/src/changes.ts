import type {
  AclObjects,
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

export function jobKey(namespace: string, jobId: string): JobKey {
  return `${namespace}/${jobId}`;
}

export function splitJobKey(key: JobKey): [namespace: string, jobId: string] {
  const slash = key.indexOf("/");
  return [key.slice(0, slash), key.slice(slash + 1)];
}

/** A row before and after an entry; undefined where there is none. */
export interface Change<Row> {
  readonly before: Row | undefined;
  readonly after: Row | undefined;
}

/**
 * What one entry changed: what blocking queries, node streams and leader duties are woken by.
 * Objects are as the entry left them.
 */
export class Changes {
  readonly index: number;
  readonly tables: Set<TableName> = new Set();
  readonly jobs: Set<JobKey> = new Set();
  /** Those of `jobs` that are gone, as they were. */
  readonly removedJobs: Map<JobKey, Job> = new Map();
  readonly summaries: Set<JobKey> = new Set();
  /** By namespace and name. */
  readonly services: Set<string> = new Set();
  /** The services of which an instance began or ceased to pass its checks. */
  readonly serviceChecks: Set<string> = new Set();
  /** By ID, those that came or changed. */
  readonly registrations: Map<string, ServiceRegistration> = new Map();
  /** By ID, as they were. */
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
  /** Those of `nodes` that are gone, as they were. */
  readonly removedNodes: Map<string, Node> = new Map();
  /** As they were; not in `evaluations`. */
  readonly removedEvaluations: Map<string, Evaluation> = new Map();
  /** Keys of `variableKey`. */
  readonly variables: Set<string> = new Set();
  /** Those of `variables` that are gone, as they were. */
  readonly removedVariables: Map<string, Variable> = new Map();
  /** In the order of the commands; what is gone, as it was. */
  readonly acl: { readonly objects: AclObjects; readonly isRemoved: boolean }[] = [];
  readonly namespaces: Set<string> = new Set();
  readonly nodePools: Set<string> = new Set();
  /** Those of `nodePools` that are gone, as they were. */
  readonly removedNodePools: Map<string, NodePool> = new Map();
  /** Nodes for which the server changed an allocation: what their agents must hear. */
  readonly nodeAllocations: Set<string> = new Set();
  /** Computed classes of nodes that gained free capacity or became usable. */
  readonly freedClasses: Set<string> = new Set();
  readonly regions: Map<string, Change<RegionRecord>> = new Map();
  readonly failovers: Map<JobKey, Change<JobFailover>> = new Map();
  /** Renewed ones too. */
  readonly votes: Set<JobKey> = new Set();
  readonly singletons: Map<JobKey, Change<SingletonLease>> = new Map();
  lease = false;
  logVersion = false;
  schedulerConfiguration = false;

  constructor(index: number) {
    this.index = index;
  }
}

/** Identifies a variable in maps and watch keys. */
export function variableKey(namespace: string, path: string): string {
  return `${namespace}/${path}`;
}
