// Allocations as the operating system or the engine sees them. Servers go on listing those of a crashed node, and say
// nothing about a region whose tasks have outlived them.
import { isOfJob } from "../schema/job.ts";
import { readRegion } from "./servers.ts";
import type { ChaosTarget } from "./target.ts";

export class LiveAllocations {
  readonly #target: ChaosTarget;
  /** By allocation ID. Only servers know an allocation's job, so it is kept for when they are down. */
  readonly #jobs = new Map<string, string>();

  constructor(target: ChaosTarget) {
    this.#target = target;
  }

  /** Of those with a running task. Rejects rather than leave any out. */
  async count(region: string, job: string | undefined): Promise<number> {
    const ids = await this.#target.liveAllocations(region);
    if (job === undefined) return ids.length;
    if (ids.some((id) => !this.#jobs.has(id))) await this.learnJobs(region);
    return ids.filter((id) => isOfJob(this.#jobOf(id, region), job)).length;
  }

  async learnJobs(region: string): Promise<void> {
    const query = { namespace: "*", task_states: false, stale: true };
    const listed = await readRegion(this.#target, region, "GET /v1/allocations", { query }).catch(() => []);
    for (const { ID, JobID } of listed) this.#jobs.set(ID, JobID);
  }

  #jobOf(id: string, region: string): string {
    const job = this.#jobs.get(id);
    if (job === undefined)
      throw new Error(`cannot find the job of allocation ${id.slice(0, 8)}: no server in ${region} lists it`);
    return job;
  }
}
