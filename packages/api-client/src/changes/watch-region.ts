// Follows the deploy of a job in one region. The client, the CLI and `cluster.run` each judge what this loop sees.
import type { Deployment } from "../../gen/bodies.ts";
import type { ApiClient } from "../calls/api-client.ts";
import type { JobState } from "../explain/why-not-running.ts";

/** How often a deploy that stands still is looked at again. */
export const RECHECK_MS = 2_000;

export interface RegionDeploy {
  /** Those of all the job's versions, newest first. */
  readonly deployments: readonly Deployment[];
  /** Reads what explains the deployments, or gives the result without one. A large job has many allocations. */
  readState(): Promise<JobState>;
}

export function hasEnded({ Status }: Deployment): boolean {
  return ["successful", "failed", "cancelled"].includes(Status);
}

/**
 * Yields at once, and then whenever a deployment changes, and at the latest after `recheckMs`. While no deployment is
 * under way, a caller that reads the state is woken by the allocations instead. Ends only if a read fails.
 */
export async function* watchRegion(
  api: Pick<ApiClient, "reply">,
  id: string,
  recheckMs: number = RECHECK_MS,
): AsyncGenerator<RegionDeploy, never> {
  // An index of 0 would not block.
  const after = (index: number) => ({ id, query: { index: Math.max(index, 1), wait: `${recheckMs}ms` } });
  let reply = await api.reply("GET /v1/job/{id}/deployments", { id });
  for (;;) {
    const deployments = reply.body.toSorted((a, b) => b.CreateIndex - a.CreateIndex);
    let allocationsIndex: number | undefined;
    const readState = async (): Promise<JobState> => {
      // Each object is read before those that explain it, so that no explanation is missing.
      const evaluations = await api.reply("GET /v1/job/{id}/evaluations", { id });
      const allocations = await api.reply("GET /v1/job/{id}/allocations", { id });
      const job = await api.reply("GET /v1/job/{id}", { id });
      allocationsIndex = allocations.index;
      return { job: job.body, evaluations: evaluations.body, allocations: allocations.body };
    };
    yield { deployments, readState };
    if (allocationsIndex !== undefined && deployments.every(hasEnded)) {
      await api.reply("GET /v1/job/{id}/allocations", after(allocationsIndex));
      reply = await api.reply("GET /v1/job/{id}/deployments", { id });
    } else reply = await api.reply("GET /v1/job/{id}/deployments", after(reply.index));
  }
}
