// A singleton is up when it runs in the region that holds its lease, whichever that is.
import type { JobRegions } from "@steppe/api-client";
import { messageOf } from "../errors.ts";
import { type JobSpec, namespaceOf } from "../schema/job.ts";
import { readRegion } from "../target/api.ts";
import type { RunContext } from "./context.ts";
import { liveJobProblem, type Problem } from "./jobs.ts";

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
  const obstacle = obstacleOf(view);
  return obstacle === undefined ? await liveJobProblem(context, job, view.Singleton?.Holder ?? "") : pending(obstacle);
}

function obstacleOf({ Singleton, Regions }: JobRegions): string | undefined {
  if (Singleton?.Status !== "held")
    return `no region holds its lease: ${Singleton?.Reason ?? "it is no singleton yet"}`;
  // Such a region could not take over.
  const lacking = Regions?.find(({ Contact, Job }) => Contact === "reachable" && !Job);
  return lacking && `${lacking.Region} does not have it`;
}
