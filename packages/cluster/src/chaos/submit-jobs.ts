import { OPERATIONS } from "../operations.ts";
import { until } from "../until.ts";
import type { RunContext } from "./context.ts";
import { errorIn } from "./errors.ts";
import { type JobSpec, namespaceOf, regionsOf } from "./job-spec.ts";
import { regionNames } from "./layout.ts";
import { type ChaosTarget, callServer, readRegion, runningServers } from "./target.ts";

const WRITE_TIMEOUT_MS = 60_000;

/** Registers no job unless all are valid. */
export async function submitJobs(context: RunContext): Promise<void> {
  for (const stage of [validate, createNamespace, register]) {
    for (const job of context.plan.jobs) {
      context.signal.throwIfAborted();
      await stage(context, job).catch((error) => Promise.reject(errorIn({}, `job ${job.ID}`, error)));
    }
  }
}

async function validate({ target }: RunContext, job: JobSpec): Promise<void> {
  const { ValidationErrors } = await write<{ ValidationErrors?: string[] | null }>(target, job, "/v1/validate/job");
  if (ValidationErrors?.length) throw new Error(ValidationErrors.join("\n"));
}

/** A new cluster has only `default`. */
async function createNamespace({ target, tell, signal }: RunContext, job: JobSpec): Promise<void> {
  const Name = namespaceOf(job);
  if (Name === "default") return;
  for (const region of regionsOf(job, regionNames(target))) {
    const exists = async (): Promise<boolean> =>
      (await readRegion<{ Name: string }[]>(target, region, "/v1/namespaces")).some((it) => it.Name === Name);
    if (await exists()) continue;
    tell(`Creating the namespace ${Name} in ${region}`);
    await put(target, region, "/v1/namespace", { Name });
    await until(`${region} has the namespace ${Name}`, exists, { signal });
  }
}

async function register({ target, tell, note }: RunContext, job: JobSpec): Promise<void> {
  tell(`Running job ${job.ID} in ${regionsOf(job, regionNames(target)).join(", ")}`);
  const { Warnings } = await write<{ Warnings?: string }>(target, job, "/v1/jobs");
  if (Warnings) note(`Job ${job.ID}: ${Warnings.replace(/\s+/g, " ").trim()}`);
}

function write<Body>(target: ChaosTarget, job: JobSpec, path: string): Promise<Body> {
  const [region = ""] = regionsOf(job, regionNames(target));
  return put(target, region, `${path}?namespace=${encodeURIComponent(namespaceOf(job))}`, { Job: job });
}

async function put<Body>(target: ChaosTarget, region: string, path: string, body: object): Promise<Body> {
  const [server] = runningServers(target, region);
  if (server === undefined) throw new Error(`no server of ${region} is running`);
  // The ledger records only what passes the API proxy, but a fault there from before the run is not meant for us.
  const isProxyBroken = target.faults.some(({ operation }) => OPERATIONS[operation.kind].requests !== undefined);
  const via = isProxyBroken ? server : { ...server, directHttp: server.http };
  return await callServer(target, via, path, { body, timeoutMs: WRITE_TIMEOUT_MS });
}
