import type { AssignedAllocation, Job, NodeAllocations } from "@steppe/proto";
import { isTerminal } from "../alloc/client-status.ts";

/** Caches the job versions received on the allocation stream, which allocations refer to by ID and version. */
export class JobCache {
  readonly #jobs = new Map<string, Job>();

  /** Adds a message's jobs. A full message evicts only unused jobs, as the jobs it needs may have arrived earlier. */
  take({ Jobs, Full, Allocations }: NodeAllocations): void {
    for (const job of Jobs) this.#jobs.set(key(job.Namespace, job.ID, job.Version), job);
    if (!Full) return;
    const live = Allocations.filter((it) => !isTerminal(it.ClientStatus));
    const needed = new Set(live.map((it) => key(it.Namespace, it.JobID, it.JobVersion)));
    for (const known of this.#jobs.keys()) if (!needed.has(known)) this.#jobs.delete(known);
  }

  find({ Namespace, JobID, JobVersion }: AssignedAllocation): Job | undefined {
    return this.#jobs.get(key(Namespace, JobID, JobVersion));
  }
}

function key(namespace: string, id: string, version: number): string {
  return `${namespace}\0${id}\0${version}`;
}
