// Registers a job and follows it to its result. The evaluation does not give that result, which lies in a deployment, in
// other regions, or in the allocations of a job that has no deployment.
import type { Evaluation, JobInput, JobRegions, JobRegisterRequest } from "../../gen/bodies.ts";
import type { ApiClient } from "../calls/api-client.ts";
import { ApiError, ignoreStatus } from "../transport/errors.ts";
import type { Settings } from "../transport/options.ts";
import { sleep } from "../transport/sleep.ts";
import {
  type DeployOrigin,
  type DeployResult,
  deployResult,
  type RegionProgress,
  regionalResult,
} from "./deploy-result.ts";
import { RECHECK_MS, watchRegion } from "./watch-region.ts";

export interface DeployOptions extends Settings {
  /** The other fields of the registration, such as `EnforceIndex` and `PreserveCounts`. */
  readonly register?: Omit<JobRegisterRequest, "Job"> | undefined;
  /** Called whenever a region's state or counts change. */
  readonly onProgress?: ((progress: RegionProgress) => void) | undefined;
}

export interface FinishedDeploy extends Pick<DeployResult, "regions" | "causes"> {
  /**
   * - `successful`: in all regions; for a singleton, in the region that holds its lease
   * - `failed`: in some region, or the job was stopped or reverted there
   * - `superseded`: by a later registration
   * - `incomplete`: nothing has failed, but some region lacks capacity or is unreachable; the servers keep trying
   */
  readonly outcome: Exclude<DeployResult["outcome"], "deploying" | "waiting">;
  /** The warnings of the registration; empty if there are none. */
  readonly warnings: string;
}

export async function deploy(client: ApiClient, job: JobInput, options: DeployOptions = {}): Promise<FinishedDeploy> {
  const { register, onProgress, ...settings } = options;
  // As in the CLI, the job's own region and namespace take precedence over the client's.
  const region = settings.region ?? (job.Region && job.Region !== "global" ? job.Region : client.connection.region);
  const namespace = settings.namespace ?? (job.Namespace || client.connection.namespace);
  const given = Object.fromEntries(Object.entries(settings).filter(([, value]) => value !== undefined));
  const headers = { ...client.connection.headers, ...settings.headers };
  const target = client.with({ ...given, headers, region, namespace, stale: false });
  const registered = await target.jobs.register.reply({ ...register, Job: job });
  const { EvalID, JobModifyIndex, Warnings: warnings } = registered.body;
  const api = target.with({ region: registered.region || region || job.Region || undefined });

  const reported = new Map<string, string>();
  for await (const { outcome, regions, causes } of follow(api, job.ID ?? "", EvalID, JobModifyIndex)) {
    // After a later registration, the regions report on that one.
    for (const it of outcome === "superseded" ? [] : regions) {
      if (reported.get(it.region) !== `${it.state} ${it.detail}`) onProgress?.(it);
      reported.set(it.region, `${it.state} ${it.detail}`);
    }
    if (outcome !== "deploying" && outcome !== "waiting") return { outcome, regions, causes, warnings };
  }
  throw new Error(`the deploy of job "${job.ID}" has no result`);
}

async function* follow(api: ApiClient, id: string, evalId: string, registeredAt: number): AsyncGenerator<DeployResult> {
  // Periodic and parameterized jobs have no evaluation.
  for (let next = evalId; next; ) next = (await endedEvaluation(api, next)).NextEval ?? "";
  const { Region: region, Multiregion, JobModifyIndex } = await api.jobs.get(id);
  // Nomad lacks this route.
  const regions = Multiregion && (await api.jobs.regions(id, { region: "" }).catch(ignoreStatus(404)));
  // For an unchanged job, Nomad responds with its `ModifyIndex`, which is higher once the job has become stable.
  const origin = { region, jobModifyIndex: Math.min(registeredAt, JobModifyIndex) };
  if (regions) {
    for await (const [, result] of watchDeploy(api, regions, origin)) yield result;
    return;
  }
  for await (const { deployments, readState } of watchRegion(api, id)) {
    const deployment = deployments.find(({ JobSpecModifyIndex }) => JobSpecModifyIndex === origin.jobModifyIndex);
    yield regionalResult(await readState(), deployment, origin);
  }
}

/** Waits until the evaluation has ended. */
export async function endedEvaluation(api: ApiClient, id: string): Promise<Evaluation> {
  for await (const evaluation of api.watch("GET /v1/evaluation/{id}", { id })) {
    if (["complete", "failed", "canceled"].includes(evaluation.Status)) return evaluation;
  }
  throw new Error(`evaluation ${id} no longer exists`);
}

/**
 * Yields a multiregion job's status at each change, up to the one that ends its deploy. Starts from `job`. While the
 * agent's region cannot respond, as during an election, all regions count as unreadable.
 */
export async function* watchDeploy(
  api: ApiClient,
  job: JobRegions,
  origin: DeployOrigin | undefined,
): AsyncGenerator<readonly [JobRegions, DeployResult]> {
  // The agent's own region, because the one that the call names may be lost.
  const read = { namespace: job.Namespace, region: "", stale: false };
  let [latest, index, deployedAt] = [job, 0, performance.now()];
  for (;;) {
    const result = deployResult(latest, origin, performance.now() - deployedAt);
    yield [latest, result];
    if (result.isOver) return;
    try {
      ({ body: latest, index } = await api.jobs.regions.reply(job.ID, {
        ...read,
        query: { index, wait: `${RECHECK_MS}ms` },
      }));
    } catch (error) {
      if (error instanceof ApiError && error.status === 404) throw new ApiError(404, `job "${job.ID}" was purged`);
      if (!(error instanceof ApiError && error.status >= 500)) throw error;
      const unreadable = { Contact: "unreadable", ContactDescription: error.message } as const;
      latest = { ...latest, Regions: (latest.Regions ?? []).map((it) => ({ ...it, ...unreadable })) };
      index = 0;
      await sleep(RECHECK_MS, api.connection.signal);
    }
    if (result.outcome === "deploying") deployedAt = performance.now();
  }
}
