// Monitors a write that registers a version of a job: `job run`, `job start` and `job revert`. Its evaluation does not
// give the result, which may lie in other regions, or in a deployment that has failed before.
import { type Deployment, deployResult, ignoreApiError, ignoreStatus, type Job } from "@steppe/api-client";
import { commandText } from "@steppe/model/text";
import { deployVerdict } from "../output/job-regions.ts";
import type { Api } from "./connection.ts";
import { regionsOfJob } from "./job-regions.ts";
import { head, monitorDeployment, monitorRegions, reportEvaluation } from "./monitor.ts";
import { isSingleton, monitorRegistration } from "./singleton.ts";

export interface Deploy {
  readonly job: Pick<Job, "ID"> & Partial<Pick<Job, "Meta" | "Stop">>;
  /** From the write's response. Periodic and parameterized jobs have no evaluation. */
  readonly EvalID: string;
  readonly JobModifyIndex: number;
  /** The write goes to all regions of a multiregion job. */
  readonly isGlobal: boolean;
}

/** Resolves with the command's exit code. `api` asks the region that took the write. */
export async function monitorDeploy(api: Api, deploy: Deploy, verbose: boolean): Promise<number> {
  const { job, EvalID, JobModifyIndex, isGlobal } = deploy;
  const id = job.ID;
  const fresh = api.with({ stale: false });
  const stored = isGlobal && EvalID !== "" ? await fresh.call("GET /v1/job/{id}", { id }) : undefined;
  const origin = stored && { region: stored.Region, jobModifyIndex: JobModifyIndex };
  if (isSingleton(job) && !job.Stop) {
    const code = await monitorRegistration(api, job, verbose);
    // The holder can be healthy on an earlier version.
    const regions = code === 0 && isGlobal ? await regionsOfJob(fresh, id) : undefined;
    const result = regions && deployResult(regions, origin);
    if (!result || !["failed", "superseded"].includes(result.outcome)) return code;
    head(deployVerdict(regions, result));
    return 1;
  }
  const evaluation =
    EvalID === "" ? { DeploymentID: "", CreateIndex: 0 } : await reportEvaluation(api, EvalID, verbose);
  if (evaluation === undefined) return 2;
  const deployment = evaluation.DeploymentID
    ? await fresh.call("GET /v1/deployment/{id}", { id: evaluation.DeploymentID })
    : await failedBefore(fresh, deploy);
  if (deployment && !(isGlobal && deployment.IsMultiregion)) {
    const code = await monitorDeployment(api, deployment, verbose);
    const hasFailedBefore = deployment.Status === "failed" && deployment.ModifyIndex < evaluation.CreateIndex;
    if (hasFailedBefore) await explainFailedBefore(api, deployment);
    if (code !== 0 || !isGlobal) return code;
  }
  if (!isGlobal) return 0;
  // Nomad lacks the route, and a token that only submits periodic jobs need not read them.
  const regions = await fresh
    .call("GET /v1/job/{id}/regions", { id, region: "" })
    .catch(ignoreStatus(404))
    .catch(ignoreStatus(403));
  if (regions === undefined) return deployment?.IsMultiregion ? await monitorDeployment(api, deployment, verbose) : 0;
  const deploymentId = deployment?.IsMultiregion ? deployment.ID : undefined;
  return await monitorRegions(api, regions, origin && { ...origin, deploymentId }, verbose);
}

/** The failed deployment of the version that an unchanged job left in place. The scheduler does not repeat it. */
async function failedBefore(api: Api, { job, EvalID, JobModifyIndex }: Deploy): Promise<Deployment | undefined> {
  const latest = EvalID === "" ? undefined : await api.call("GET /v1/job/{id}/deployment", { id: job.ID });
  return latest?.Status === "failed" && latest.JobSpecModifyIndex === JobModifyIndex ? latest : undefined;
}

async function explainFailedBefore(api: Api, { JobID: id, JobVersion, Namespace }: Deployment): Promise<void> {
  const history = await api.call("GET /v1/job/{id}/versions", { id }).catch(ignoreApiError);
  const stable = history?.Versions.find((it) => it.Stable && !it.Stop && it.Version < JobVersion);
  const scope = { region: api.connection.region, namespace: Namespace };
  const revert = stable ? `, or run \`${commandText("job revert", scope, id, stable.Version)}\`` : "";
  head(`Version ${JobVersion} has failed, and an unchanged job is not deployed again: change the job${revert}`);
}
