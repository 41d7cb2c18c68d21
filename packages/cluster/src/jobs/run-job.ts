// `cluster.run`: submits a job, and waits until it is healthy.
import { fileURLToPath } from "node:url";
import { inspect } from "node:util";
import type { JobInput, JobRegisterRequest } from "@steppe/api-client/public";
import { formatDuration } from "../duration.ts";
import { isBlock } from "../topology/agent-config.ts";
import { type Obstacle, watchObstacles } from "./health.ts";
import { rejectUnknownOptions } from "./known-options.ts";
import { readJob } from "./read-job.ts";
import { driversOf, type JobSpec, namespaceOf, regionsOf } from "./spec.ts";
import { createNamespace, registerJob, validateJob } from "./submit.ts";
import type { JobTarget } from "./target.ts";

const TIMEOUT_MS = 120_000;
/**
 * How long a job must stay healthy. Without a deployment, nothing else detects a task that exits right after starting.
 */
const STABLE_MS = 1_000;
/**
 * How long a failure must persist before `run` rejects. A failed allocation looks final until the servers decide on its
 * replacement.
 */
const PATIENCE_MS = 3_000;

/** A job in the format of the HTTP API, alone or as the `Job` of a registration. */
export type JobObject = Widened<JobInput & JobRegisterRequest>;

/** @internal A job in a variable without a type has any strings where `JobInput` has enums. */
type Widened<T> = T extends string ? string : T extends object ? { readonly [K in keyof T]?: Widened<T[K]> } : T;

/** Options of `cluster.run`. */
export interface RunJobOptions {
  /** Values for the file's variables, as with `-var`. They may also be numbers, booleans, arrays and objects. */
  readonly vars?: Readonly<Record<string, unknown>> | undefined;
  /** Paths of variable files, as with `-var-file`. */
  readonly varFiles?: readonly string[] | undefined;
  /** Where to run a job without a `multiregion` block. Default: the job's own `region`, or else the cluster's first. */
  readonly region?: string | undefined;
  /** How long to wait once the job is registered. Default: 2 minutes. */
  readonly timeoutMs?: number | undefined;
  /** Stops waiting, and rejects with the signal's reason. The job stays registered. */
  readonly signal?: AbortSignal | undefined;
}

/** A job that `cluster.run` has seen healthy. */
export interface RunJobResult {
  readonly id: string;
  readonly namespace: string;
  /** The regions that it was submitted to. */
  readonly regions: readonly string[];
  /** The warnings that the servers returned for the registration. Empty if there are none. */
  readonly warnings: string;
}

/** A call of `run` that is still waiting. */
export interface JobWait {
  /** Why the job is not healthy yet, as of the last poll. */
  status: string;
}

interface Host extends JobTarget {
  readonly regions: readonly { readonly name: string }[];
  readonly containers: { readonly dockerJobs?: boolean | undefined } | undefined;
  readonly network: object | undefined;
  readonly hasEnded: boolean;
  readonly jobWaits: Set<JobWait>;
  region(name: string): unknown;
  refresh(): Promise<void>;
}

export async function runJob(
  cluster: Host,
  source: string | URL | object,
  options: RunJobOptions,
): Promise<RunJobResult> {
  rejectUnknownOptions(options, ["vars", "varFiles", "region", "timeoutMs", "signal"]);
  const { timeoutMs = TIMEOUT_MS, signal, vars = {}, varFiles = [] } = options;
  if (!source || !["string", "object"].includes(typeof source))
    throw new Error(`the job must be a path, a URL or an object, got ${inspect(source)}`);
  if (!isBlock(vars)) throw new Error(`vars must be an object, got ${inspect(vars)}`);
  if (!Array.isArray(varFiles)) throw new Error(`varFiles must be an array of paths, got ${inspect(varFiles)}`);
  if (typeof timeoutMs !== "number" || !(timeoutMs > 0))
    throw new Error(`timeoutMs must be a number above 0, got ${inspect(timeoutMs)}`);
  const isUrl = source instanceof URL || (typeof source === "string" && source.startsWith("file://"));
  const job = await readJob(isUrl ? fileURLToPath(source) : source, options);
  const regions = regionsOf(
    job,
    cluster.regions.map(({ name }) => name),
  );
  const submitter = { target: cluster, signal };
  const submit = async () => {
    if (cluster.hasEnded) throw new Error("the cluster is closed");
    for (const region of regions) cluster.region(region);
    requireDocker(cluster, job);
    await cluster.refresh();
    await validateJob(submitter, job, regions);
    await createNamespace(submitter, job, regions);
    signal?.throwIfAborted();
    return await registerJob(submitter, job, regions);
  };
  const registration = await submit().catch((cause: Error) => {
    signal?.throwIfAborted();
    throw new Error(`cannot run job ${job.ID}: ${cause.message}`, { cause });
  });
  await untilHealthy(cluster, job, watchObstacles(cluster, job, registration), timeoutMs, signal);
  return { id: job.ID, namespace: namespaceOf(job), regions, warnings: registration.warnings };
}

/** Rejects a docker job that the cluster cannot run. The scheduler would only report that no node has the driver. */
function requireDocker({ containers, network }: Host, job: JobSpec): void {
  if (network === undefined || containers?.dockerJobs || !driversOf(job).includes("docker")) return;
  const unless = containers === undefined ? ", or a Cluster without network and latency" : "";
  throw new Error(`the docker driver requires a ContainerCluster with the option dockerJobs${unless}`);
}

async function untilHealthy(
  cluster: Host,
  job: JobSpec,
  looks: AsyncIterable<Obstacle[]>,
  timeoutMs: number,
  signal: AbortSignal | undefined,
): Promise<void> {
  const begun = performance.now();
  const stableMs = job.Type?.endsWith("batch") ? 0 : STABLE_MS;
  /**
   * The last known reasons why the job is unhealthy, by region. The API stops showing them while a crash-looping task
   * runs, and after a rollback.
   */
  const lastReasons = new Map<string, readonly string[]>();
  let phase = { state: "", since: begun };
  const wait: JobWait = { status: `job ${job.ID} is not healthy yet` };
  cluster.jobWaits.add(wait);
  try {
    for await (const obstacles of looks) {
      signal?.throwIfAborted();
      if (cluster.hasEnded) throw new Error(`the cluster was closed before job ${job.ID} was healthy`);
      const now = performance.now();
      const state = obstacles.length === 0 ? "healthy" : obstacles.some((it) => it.isFinal) ? "failed" : "pending";
      if (state !== phase.state) phase = { state, since: now };
      if (state === "healthy" && now - phase.since >= stableMs) return;
      if (state === "failed" && now - phase.since >= PATIENCE_MS)
        throw new Error(`job ${job.ID} has failed:${listed(obstacles, lastReasons)}`);
      if (state !== "healthy" && now - begun >= timeoutMs)
        throw new Error(
          `job ${job.ID} is not healthy after ${formatDuration(timeoutMs)}:${listed(obstacles, lastReasons)}`,
        );
      for (const { region, reasons } of obstacles) if (reasons?.length) lastReasons.set(region, reasons);
      wait.status = `job ${job.ID} is not healthy yet${obstacles.length > 0 ? ":" : ""}${listed(obstacles, lastReasons)}`;
    }
  } finally {
    cluster.jobWaits.delete(wait);
  }
}

function listed(obstacles: readonly Obstacle[], lastReasons: ReadonlyMap<string, readonly string[]>): string {
  const lines = obstacles.flatMap(({ region, text, reasons }) => {
    const shown = reasons?.length ? reasons : (lastReasons.get(region) ?? []).map((it) => `earlier: ${it}`);
    return [`in ${region}: ${text}`, ...shown.map((it) => `  ${it}`)];
  });
  return lines.map((line) => `\n  ${line}`).join("");
}
