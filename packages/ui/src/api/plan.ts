import { ApiError, type JobPlanResponse, type ParsedJob } from "@steppe/api-client";
import { api } from "./request.ts";

interface RegionalPlan {
  readonly region: string;
  /** An error if the region could not plan the job. */
  readonly plan: JobPlanResponse | Error;
}

export interface Plans {
  /** The region to send the job to: the chosen one if it made a plan, otherwise the first that did. */
  readonly region: string;
  readonly plan: JobPlanResponse;
  /** Of all the regions that the job goes to. */
  readonly all: readonly RegionalPlan[];
}

/** A plan is of one region, so a multiregion job is planned in each that it names. Rejects if none makes a plan. */
export async function planEverywhere(job: ParsedJob, chosen: string): Promise<Plans> {
  const regions = job.Multiregion?.Regions?.length ? job.Multiregion.Regions.map(({ Name }) => Name) : [chosen];
  const all = await Promise.all(regions.map(async (region) => ({ region, plan: await planIn(region, job) })));
  const preferred = all.toSorted((a, b) => Number(b.region === chosen) - Number(a.region === chosen));
  for (const { region, plan } of preferred) if (!(plan instanceof Error)) return { region, plan, all };
  throw preferred[0]?.plan;
}

async function planIn(region: string, job: ParsedJob): Promise<JobPlanResponse | Error> {
  const options = { region, id: job.ID, namespace: job.Namespace ?? "", body: { Job: job, Diff: true } };
  try {
    const plan = await api.call("PUT /v1/job/{id}/plan", options);
    // The servers then answer with the plan of another region, and only this warning tells.
    const isSubstitute = plan.Warnings.includes(`region "${region}" cannot be reached, so this is the plan of`);
    return isSubstitute ? new Error("The region is unreachable.") : plan;
  } catch (error) {
    if (error instanceof ApiError) return error;
    throw error;
  }
}
