// The API writes that submit a job to a cluster. The `regions` parameters are the regions that the job runs in.
import type { JobInput } from "@steppe/api-client";
import { OPERATIONS } from "../faults/operations.ts";
import { secretsOfJob } from "../logs/secret-values.ts";
import { until } from "../until.ts";
import { callServer, readRegion, runningServers } from "./servers.ts";
import { isSingleton, type JobSpec, namespaceOf } from "./spec.ts";
import type { JobTarget, TargetProcess } from "./target.ts";

const WRITE_TIMEOUT_MS = 60_000;

export interface Submitter {
  readonly target: JobTarget;
  readonly signal: AbortSignal | undefined;
  /** Prints a line of progress. */
  readonly log?: (text: string) => void;
}

export interface Registration {
  /** The region that received the registration. */
  readonly region: string;
  /** The job's `JobModifyIndex` in that region. */
  readonly index: number;
  readonly warnings: string;
}

/** A namespace that is missing is no error, because `createNamespace` follows. */
export async function validateJob({ target }: Submitter, job: JobSpec, regions: readonly string[]): Promise<void> {
  const server = serverOf(target, regions);
  const placed = (await hasNamespace(target, server.region, namespaceOf(job))) ? job : { ...job, Namespace: "default" };
  const { ValidationErrors } = await callServer(target, server, "PUT /v1/validate/job", writeOf(placed));
  if (ValidationErrors?.length) throw new Error(ValidationErrors.join("\n"));
}

/** Creates the job's namespace in each region that lacks it. A new cluster has only `default`. */
export async function createNamespace(submitter: Submitter, job: JobSpec, regions: readonly string[]): Promise<void> {
  const { target, log, signal } = submitter;
  const Name = namespaceOf(job);
  for (const region of regions) {
    const exists = (): Promise<boolean> => hasNamespace(target, region, Name);
    if (await exists()) continue;
    log?.(`Creating the namespace ${Name} in ${region}`);
    const write = { body: { Name }, timeoutMs: WRITE_TIMEOUT_MS };
    await callServer(target, serverOf(target, [region]), "PUT /v1/namespace", write);
    await until(`${region} has the namespace ${Name}`, exists, { signal });
  }
}

export async function registerJob(
  { target, log, signal }: Submitter,
  job: JobSpec,
  regions: readonly string[],
): Promise<Registration> {
  log?.(`Running job ${job.ID} in ${regions.join(", ")}`);
  target.keptLogs?.hide(secretsOfJob(job));
  const submit = async (): Promise<Registration> => {
    const server = serverOf(target, regions);
    const { JobModifyIndex, Warnings } = await callServer(target, server, "PUT /v1/jobs", writeOf(job));
    return { region: server.region, index: JobModifyIndex, warnings: Warnings };
  };
  if (!isSingleton(job)) return await submit();
  // Retry: a singleton is rejected until each region that votes on its lease responds.
  return await until("it is accepted", submit, { signal, pauseMs: 500 }).catch((error: Error) =>
    Promise.reject(error.cause ?? error),
  );
}

async function hasNamespace(target: JobTarget, region: string, name: string): Promise<boolean> {
  return name === "default" || (await readRegion(target, region, "GET /v1/namespaces")).some((it) => it.Name === name);
}

function writeOf(job: JobSpec): { namespace: string; body: { Job: JobInput }; timeoutMs: number } {
  return { namespace: namespaceOf(job), body: { Job: job as JobInput }, timeoutMs: WRITE_TIMEOUT_MS };
}

/** Picks a running server from the first region that has one. */
function serverOf(target: JobTarget, regions: readonly string[]): TargetProcess {
  const [server] = regions.flatMap((region) => runningServers(target, region));
  if (server === undefined) throw new Error(`no server in ${regions.join(" or ")} is running`);
  // Go through the API proxy, which records acknowledged writes in the ledger so that their loss is detected. Bypass
  // the proxy while a fault that it injects could break the request.
  const isProxyBroken = target.faults.some(({ operation }) => OPERATIONS[operation.kind].scope === "requests");
  return isProxyBroken ? server : { ...server, directHttp: server.http };
}
