import { OPERATIONS, until } from "@steppe/cluster";
import { errorIn } from "../errors.ts";
import { type JobSpec, namespaceOf, regionsOf } from "../schema/job.ts";
import { regionNames } from "../target/layout.ts";
import { callServer, readRegion } from "../target/servers.ts";
import { type ChaosTarget, runningServers, type TargetProcess } from "../target/target.ts";
import type { RunContext } from "./context.ts";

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
  const server = serverOf(target, regionsOf(job, regionNames(target)));
  const { ValidationErrors } = await callServer(target, server, "PUT /v1/validate/job", writeOf(job));
  if (ValidationErrors?.length) throw new Error(ValidationErrors.join("\n"));
}

/** A new cluster has only `default`. */
async function createNamespace({ target, tell, signal }: RunContext, job: JobSpec): Promise<void> {
  const Name = namespaceOf(job);
  if (Name === "default") return;
  for (const region of regionsOf(job, regionNames(target))) {
    const exists = async (): Promise<boolean> =>
      (await readRegion(target, region, "GET /v1/namespaces")).some((it) => it.Name === Name);
    if (await exists()) continue;
    tell(`Creating the namespace ${Name} in ${region}`);
    const write = { body: { Name }, timeoutMs: WRITE_TIMEOUT_MS };
    await callServer(target, serverOf(target, [region]), "PUT /v1/namespace", write);
    await until(`${region} has the namespace ${Name}`, exists, { signal });
  }
}

async function register({ target, tell, note }: RunContext, job: JobSpec): Promise<void> {
  tell(`Running job ${job.ID} in ${regionsOf(job, regionNames(target)).join(", ")}`);
  const server = serverOf(target, regionsOf(job, regionNames(target)));
  const { Warnings } = await callServer(target, server, "PUT /v1/jobs", writeOf(job));
  if (Warnings) note(`Job ${job.ID}: ${Warnings.replace(/\s+/g, " ").trim()}`);
}

function writeOf(job: JobSpec) {
  return { namespace: namespaceOf(job), body: { Job: job }, timeoutMs: WRITE_TIMEOUT_MS };
}

/** A server of the first of the regions. */
function serverOf(target: ChaosTarget, [region = ""]: readonly string[]): TargetProcess {
  const [server] = runningServers(target, region);
  if (server === undefined) throw new Error(`no server in ${region} is running`);
  // The ledger records only what passes the API proxy, but a fault there from before the run is not meant for us.
  const isProxyBroken = target.faults.some(({ operation }) => OPERATIONS[operation.kind].scope === "requests");
  return isProxyBroken ? server : { ...server, directHttp: server.http };
}
