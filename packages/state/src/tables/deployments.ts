import { isActiveDeployment } from "@steppe/model";
import type { Deployment } from "@steppe/proto";
import { type JobKey, jobKey } from "../changes.ts";
import type { AllocationState } from "./allocations.ts";
import { type Indexed, LazyIndexes } from "./lazy-indexes.ts";

/** A deployment with its allocations. `deployment` is never changed in place: a change replaces it. */
export class DeploymentEntry {
  deployment: Deployment;
  #allocations: Set<AllocationState> = NONE;
  /**
   * The index of the last decision on the deployment (pause, promotion, end); 0 if none. Plans made before it are
   * stale. Changes of the health counts do not advance it.
   */
  decidedIndex = 0;

  constructor(deployment: Deployment) {
    this.deployment = deployment;
  }

  /** The allocations that the deployment placed or updated in place, including terminal ones. */
  get allocations(): ReadonlySet<AllocationState> {
    return this.#allocations;
  }

  add(allocation: AllocationState): void {
    if (this.#allocations === NONE) this.#allocations = new Set();
    this.#allocations.add(allocation);
  }

  /** Returns false if the allocation is not in this deployment. */
  delete(allocation: AllocationState): boolean {
    return this.#allocations.delete(allocation);
  }

  get active(): boolean {
    return isActiveDeployment(this.deployment);
  }
}

/** The empty set shared by deployments without allocations. Never added to. */
const NONE: Set<AllocationState> = new Set();

export interface JobDeployments {
  /** Oldest first. */
  readonly entries: Set<DeploymentEntry>;
  /** The index of the last change to any of the job's deployments. */
  index: number;
}

/** Deployments by id and by job. */
export class DeploymentTable {
  readonly byId: Map<string, DeploymentEntry> = new Map();
  readonly byJob: Map<JobKey, JobDeployments> = new Map();
  /** An index may depend on an entry's `deployment`, and on nothing else of it. */
  readonly #indexes = new LazyIndexes(this.byId);
  readonly indexed: Indexed<DeploymentEntry>["indexed"] = (kind) => this.#indexes.of(kind);

  get(id: string): DeploymentEntry | undefined {
    return this.byId.get(id);
  }

  ofJob(namespace: string, jobId: string): JobDeployments | undefined {
    return this.byJob.get(jobKey(namespace, jobId));
  }

  latest(namespace: string, jobId: string): DeploymentEntry | undefined {
    return [...(this.ofJob(namespace, jobId)?.entries ?? [])].at(-1);
  }

  put(deployment: Deployment): DeploymentEntry {
    const ofJob = this.#ofJob(jobKey(deployment.Namespace, deployment.JobID));
    ofJob.index = Math.max(ofJob.index, deployment.ModifyIndex);
    let entry = this.byId.get(deployment.ID);
    this.#indexes.replace(entry, undefined);
    if (entry === undefined) {
      entry = new DeploymentEntry(deployment);
      this.byId.set(deployment.ID, entry);
      ofJob.entries.add(entry);
    }
    entry.deployment = deployment;
    this.#indexes.replace(undefined, entry);
    return entry;
  }

  remove(entry: DeploymentEntry): void {
    const { ID, Namespace, JobID } = entry.deployment;
    if (this.byId.delete(ID)) this.#indexes.replace(entry, undefined);
    const key = jobKey(Namespace, JobID);
    const ofJob = this.byJob.get(key);
    ofJob?.entries.delete(entry);
    if (ofJob?.entries.size === 0) this.byJob.delete(key);
  }

  #ofJob(key: JobKey): JobDeployments {
    let ofJob = this.byJob.get(key);
    if (ofJob === undefined) {
      ofJob = { entries: new Set(), index: 0 };
      this.byJob.set(key, ofJob);
    }
    return ofJob;
  }
}
