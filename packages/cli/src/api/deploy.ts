// Monitors a write that registers a version of a job: `job run`, `job start` and `job revert`. Its evaluation does not
// give the result, which may lie in other regions, or in a deployment that has failed before.
import { type Deployment, ignoreApiError, ignoreStatus, type Job, STANDSTILL_MS } from "@steppe/api-client";
import { commandText } from "@steppe/model/text";
import { shortId } from "../output/print.ts";
import type { Api } from "./connection.ts";
import { head, monitorChange, monitorDeployment, reportEvaluation } from "./monitor.ts";
import { isSingleton, leasePatienceMs } from "./singleton.ts";

export interface Deploy {
  readonly job: Pick<Job, "ID"> & Partial<Pick<Job, "Meta" | "Stop">>;
  /** From the write's response. Periodic and parameterized jobs have no evaluation. */
  readonly EvalID: string;
  readonly JobModifyIndex: number;
  /** The write goes to all regions of a multiregion job. `api` must then name its region. */
  readonly isGlobal: boolean;
  /** Wait also for a job of one region that has no deployment. Nomad's CLI does not. */
  readonly waits?: boolean;
}

/** Resolves with the command's exit code. `api` asks the region that took the write. */
export async function monitorDeploy(api: Api, deploy: Deploy, verbose: boolean): Promise<number> {
  const { job, EvalID, JobModifyIndex, isGlobal, waits } = deploy;
  const fresh = api.with({ stale: false });
  const change = {
    id: job.ID,
    jobModifyIndex: JobModifyIndex,
    globalFrom: isGlobal ? api.connection.region : undefined,
  };
  // The evaluation of a singleton says nothing if another region holds the lease.
  if (isGlobal && isSingleton(job) && !job.Stop) {
    head(`Monitoring the lease of singleton "${job.ID}"`);
    return await monitorChange(api, change, { verbose, standstillMs: Math.max(STANDSTILL_MS, leasePatienceMs(job)) });
  }
  const evaluation =
    EvalID === "" ? { DeploymentID: "", CreateIndex: 0 } : await reportEvaluation(api, EvalID, verbose);
  if (evaluation === undefined) return 2;
  const { DeploymentID: id } = evaluation;
  if (isGlobal) {
    head(id ? `Monitoring deployment "${shortId(id, verbose)}"` : `Monitoring the regions of job "${job.ID}"`);
    // A token that only submits periodic jobs need not read them.
    return (await monitorChange(api, change, { verbose }).catch(EvalID === "" ? ignoreStatus(403) : undefined)) ?? 0;
  }
  const deployment = id ? await fresh.deployments.get(id) : await failedBefore(fresh, deploy);
  if (deployment === undefined) return waits ? await monitorChange(api, change, { verbose }) : 0;
  const code = await monitorDeployment(api, deployment, verbose);
  const hasFailedBefore = deployment.Status === "failed" && deployment.ModifyIndex < evaluation.CreateIndex;
  if (hasFailedBefore) await explainFailedBefore(api, deployment);
  return code;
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
