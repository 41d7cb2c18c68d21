import { OPERATIONS, until } from "@steppe/cluster";
import { inContext } from "../errors.ts";
import { type JobSpec, namespaceOf, regionsOf } from "../schema/job.ts";
import { callServer, readRegion, runningServers } from "../target/api.ts";
import type { ChaosTarget, TargetProcess } from "../target/target.ts";
import type { RunContext } from "./context.ts";

const WRITE_TIMEOUT_MS = 60_000;

/** Registers no job unless all are valid. */
export async function submitJobs(context: RunContext): Promise<void> {
  for (const stage of [validate, createNamespace, register]) {
    for (const job of context.plan.jobs) {
      context.signal.throwIfAborted();
      await inContext({}, `job ${job.ID}`, () => stage(context, job, regionsOf(job, context.regions)));
    }
  }
}

async function validate({ target }: RunContext, job: JobSpec, regions: string[]): Promise<void> {
  const { ValidationErrors } = await callServer(
    target,
    serverOf(target, regions),
    "PUT /v1/validate/job",
    writeOf(job),
  );
  if (ValidationErrors?.length) throw new Error(ValidationErrors.join("\n"));
}

/** A new cluster has only `default`. */
async function createNamespace({ target, log, signal }: RunContext, job: JobSpec, regions: string[]): Promise<void> {
  const Name = namespaceOf(job);
  if (Name === "default") return;
  for (const region of regions) {
    const exists = async (): Promise<boolean> =>
      (await readRegion(target, region, "GET /v1/namespaces")).some((it) => it.Name === Name);
    if (await exists()) continue;
    log(`Creating the namespace ${Name} in ${region}`);
    const write = { body: { Name }, timeoutMs: WRITE_TIMEOUT_MS };
    await callServer(target, serverOf(target, [region]), "PUT /v1/namespace", write);
    await until(`${region} has the namespace ${Name}`, exists, { signal });
  }
}

async function register({ target, log, note }: RunContext, job: JobSpec, regions: string[]): Promise<void> {
  log(`Running job ${job.ID} in ${regions.join(", ")}`);
  const { Warnings } = await callServer(target, serverOf(target, regions), "PUT /v1/jobs", writeOf(job));
  if (Warnings) note(`Job ${job.ID}: ${Warnings.replace(/\s+/g, " ").trim()}`);
}

function writeOf(job: JobSpec) {
  return { namespace: namespaceOf(job), body: { Job: job }, timeoutMs: WRITE_TIMEOUT_MS };
}

/** A server of the first of the regions. */
function serverOf(target: ChaosTarget, [region = ""]: readonly string[]): TargetProcess {
  const [server] = runningServers(target, region);
  if (server === undefined) throw new Error(`no server in ${region} is running`);
  // Go through the API proxy so that the ledger records the write, unless an earlier API fault would hit it there.
  const isProxyBroken = target.faults.some(({ operation }) => OPERATIONS[operation.kind].scope === "requests");
  return isProxyBroken ? server : { ...server, directHttp: server.http };
}
