// A singleton is up when it runs in the region that holds its lease, whichever that is.

import { type JobSpec, namespaceOf } from "@steppe/cluster";
import { leaseObstacle, readRegion } from "@steppe/cluster/jobs";
import { messageOf } from "@steppe/model/text";
import type { Problem, RunContext } from "./context.ts";
import { liveJobProblem } from "./jobs.ts";

/** Counts only tasks that really run, because the next fault may be aimed at them. */
export async function singletonProblem(context: RunContext, job: JobSpec): Promise<Problem | undefined> {
  const pending = (text: string): Problem => ({ severity: "pending", job, text: `job ${job.ID}: ${text}` });
  const options = { id: job.ID, namespace: namespaceOf(job) };
  const results = await Promise.allSettled(
    context.regions.map((region) => readRegion(context.target, region, "GET /v1/job/{id}/regions", options)),
  );
  const views = results.flatMap((it) => (it.status === "fulfilled" ? it.value : []));
  // A region that is cut off sees no holder.
  const view = views.find(({ Singleton }) => Singleton?.Status === "held") ?? views[0];
  if (view === undefined) return pending(messageOf(results.find((it) => it.status === "rejected")?.reason));
  const obstacle = leaseObstacle(view);
  return obstacle === undefined ? await liveJobProblem(context, job, view.Singleton?.Holder ?? "") : pending(obstacle);
}
