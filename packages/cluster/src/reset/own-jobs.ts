// The jobs that a test has created in somebody else's cluster. A job counts only if it is known to have been absent.
import { ApiError } from "@steppe/api-client";
import { type JobSpec, namespaceOf, regionsOf } from "../jobs/spec.ts";
import { onEach } from "../process.ts";
import { until } from "../until.ts";
import { type AnyRegion, apiOf, killTasks, purgeJob } from "./contents.ts";

interface Host {
  readonly regions: readonly AnyRegion[];
  liveAllocations(region: string): Promise<string[]>;
}

interface OwnJob {
  readonly region: AnyRegion;
  readonly id: string;
  readonly namespace: string;
}

/** @internal */
export class OwnJobs {
  readonly #cluster: Host;
  #jobs: OwnJob[] = [];

  constructor(cluster: Host) {
    this.#cluster = cluster;
  }

  /** Call this before the job is registered. */
  async add(job: JobSpec): Promise<void> {
    const { regions } = this.#cluster;
    const names = regionsOf(
      job,
      regions.map(({ name }) => name),
    );
    const copies = regions
      .filter(({ name }) => names.includes(name))
      .map((region) => ({ region, id: job.ID, namespace: namespaceOf(job) }));
    if ((await Promise.all(copies.map(isAbsent))).every(Boolean)) this.#jobs.push(...copies);
  }

  forget(): void {
    this.#jobs = [];
  }

  /** Purges them with their children, and waits until their tasks have ended. */
  purge(): Promise<void> {
    return onEach(this.#jobs.splice(0), async ({ region, id, namespace }) => {
      const allocations = new Set<string>();
      const isGone = async (): Promise<boolean> => {
        const api = apiOf(region).with({ namespace });
        const listed = await api.call("GET /v1/jobs", { query: { prefix: id } });
        const jobs = listed.filter(({ ID, ParentID }) => ID === id || ParentID === id);
        await onEach(jobs, async ({ ID }) => {
          const own = await api.call("GET /v1/job/{id}/allocations", { id: ID });
          for (const it of own) allocations.add(it.ID);
          await Promise.allSettled(own.map((it) => killTasks(api, it)));
          await purgeJob(api, ID, namespace);
        });
        const live = await this.#cluster.liveAllocations(region.name);
        return jobs.length === 0 && !live.some((it) => allocations.has(it));
      };
      await until(`job ${id} is purged in ${region.name}`, isGone, { pauseMs: 20 });
    });
  }
}

function isAbsent({ region, id, namespace }: OwnJob): Promise<boolean> {
  return apiOf(region)
    .call("GET /v1/job/{id}", { id, namespace })
    .then(
      () => false,
      (error) => error instanceof ApiError && error.status === 404,
    );
}
