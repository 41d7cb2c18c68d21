// Submits the scenario's jobs, and finds out why one is not up yet.
import { type AllocListStub, type Evaluation, type Job, type Route, type Routes, readText } from "@steppe/api-client";
import { OPERATIONS, until } from "@steppe/cluster";
import { apiAt } from "@steppe/cluster/api";
import { inContext, messageOf } from "../errors.ts";
import { isSingleton, type JobSpec, namespaceOf, regionsOf } from "../schema/job.ts";
import { callServer, onAnyServer, readRegion, runningServers } from "../target/api.ts";
import type { ChaosTarget, TargetProcess } from "../target/target.ts";
import type { RunContext } from "./context.ts";
import { stopLeftovers } from "./leftovers.ts";

const WRITE_TIMEOUT_MS = 60_000;
const EVENTS_SHOWN = 4;
const OUTPUT_BYTES = 300;
const OUTPUT_TIMEOUT_MS = 1_000;

/** Changes nothing unless all jobs are valid. */
export async function submitJobs(context: RunContext): Promise<void> {
  const forEachJob = async (stage: typeof register): Promise<void> => {
    for (const job of context.plan.jobs) {
      context.signal.throwIfAborted();
      await inContext({}, `job ${job.ID}`, () => stage(context, job, regionsOf(job, context.regions)));
    }
  };
  await forEachJob(validate);
  await stopLeftovers(context);
  await forEachJob(createNamespace);
  await forEachJob(register);
}

async function validate({ target }: RunContext, job: JobSpec, regions: string[]): Promise<void> {
  const server = serverOf(target, regions);
  const { ValidationErrors } = await callServer(target, server, "PUT /v1/validate/job", writeOf(job));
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

async function register({ target, log, note, signal }: RunContext, job: JobSpec, regions: string[]): Promise<void> {
  log(`Running job ${job.ID} in ${regions.join(", ")}`);
  const submit = () => callServer(target, serverOf(target, regions), "PUT /v1/jobs", writeOf(job));
  // A new cluster rejects a singleton until each voter has raised its log version.
  const { Warnings } = isSingleton(job)
    ? await until("it is accepted", submit, { signal, pauseMs: 500 }).catch((error: Error) =>
        Promise.reject(error.cause ?? error),
      )
    : await submit();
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

export interface Problem {
  /** If it persists, a `minor` one is accepted, a `pending` one is waited for, and a `fatal` one ends the run. */
  readonly severity: "minor" | "pending" | "fatal";
  readonly text: string;
  readonly job?: JobSpec;
  readonly region?: string;
}

type Read = <R extends Route>(route: R) => Promise<Routes[R]>;

/**
 * Undefined when all of the job's allocations in that region are running, with their services registered. After faults,
 * the servers' list may be out of date: pass the IDs that really run as `live`. Those count in any version of the job.
 */
export async function jobProblem(
  target: ChaosTarget,
  job: JobSpec,
  region: string,
  live?: ReadonlySet<string>,
): Promise<Problem | undefined> {
  const read: Read = (route) => readRegion(target, region, route, { id: job.ID, namespace: namespaceOf(job) });
  const found = await inspect(read, live, (stub) => errorOutput(target, region, stub)).catch(
    (error): Problem => ({
      severity: runningServers(target, region).length > 0 ? "pending" : "minor",
      text: messageOf(error),
    }),
  );
  return found && { ...found, job, region, text: `job ${job.ID} in ${region}: ${found.text}` };
}

/** Like `jobProblem`, with the tasks that really run. */
export async function liveJobProblem(
  { target, inventory }: RunContext,
  job: JobSpec,
  region: string,
): Promise<Problem | undefined> {
  await inventory.refresh([region]);
  return await jobProblem(target, job, region, new Set((await inventory.running(region)).map(({ id }) => id)));
}

async function inspect(
  read: Read,
  live: ReadonlySet<string> | undefined,
  outputOf: (allocation: AllocListStub) => Promise<string[]>,
): Promise<Problem | undefined> {
  const [job, all] = await Promise.all([read("GET /v1/job/{id}"), read("GET /v1/job/{id}/allocations")]);
  if (job.Periodic || job.ParameterizedJob || job.Stop) return undefined;
  const current = all.filter(
    (it) => (live || it.JobVersion === job.Version) && it.DesiredStatus === "run" && !it.NextAllocation,
  );
  const withStatus = (status: string): AllocListStub[] => current.filter((it) => it.ClientStatus === status);
  const running = withStatus("running").filter((it) => !live || (live.has(it.ID) && !isRestarting(it)));
  const pending = [...withStatus("pending"), ...withStatus("running").filter((it) => !running.includes(it))];
  const failed = withStatus("failed");
  const up = running.length + (job.Type.endsWith("batch") ? withStatus("complete").length : 0);
  const count = (job.TaskGroups ?? []).reduce((sum, { Count }) => sum + (Count ?? 1), 0);
  const placed = live ? new Set(current.map((it) => `${it.NodeName} ${it.TaskGroup}`)).size : up + pending.length;
  const wanted = job.Type.startsWith("sys") ? Math.max(placed, 1) : count;
  if (up >= wanted) return await unregistered(read, job, running);
  const unplaced = placementFailures(await read("GET /v1/job/{id}/evaluations"));
  const isStuck = pending.length === 0 && unplaced.length + failed.length > 0 && failed.every(hasFailedPermanently);
  const down = failed.concat(pending);
  // The allocations of a job usually fail for one reason.
  const output = down[0] === undefined ? [] : await outputOf(down[0]);
  const reasons = new Set([...unplaced, ...down.flatMap(taskEvents), ...output]);
  const text = [`${up} of ${wanted} allocations are running`, ...reasons].join("\n    ");
  if (!isStuck) return { severity: "pending", text };
  return { severity: up === 0 ? "fatal" : "minor", text };
}

async function unregistered(read: Read, job: Job, running: readonly AllocListStub[]): Promise<Problem | undefined> {
  const serving = (job.TaskGroups ?? [])
    .filter((group) =>
      [group, ...(group.Tasks ?? [])].some(({ Services }) => Services?.some(({ Provider }) => Provider === "nomad")),
    )
    .map(({ Name }) => Name);
  const registered = (await read("GET /v1/job/{id}/services")).map(({ AllocID }) => AllocID);
  const missing = running.find(({ ID, TaskGroup }) => serving.includes(TaskGroup) && !registered.includes(ID));
  return missing && { severity: "minor", text: `${missing.Name} has registered no service` };
}

/** An allocation is listed as running as long as any one of its tasks runs. */
function isRestarting({ TaskStates }: AllocListStub): boolean {
  return Object.values(TaskStates ?? {}).some(({ State, Restarts }) => State === "pending" && Restarts > 0);
}

/** Services are rescheduled forever, so an allocation also counts if it never started or is itself a replacement. */
function hasFailedPermanently({ FollowupEvalID, RescheduleTracker, TaskStates }: AllocListStub): boolean {
  const hasStarted = Object.values(TaskStates ?? {}).some(({ Events }) =>
    Events?.some(({ Type }) => Type === "Started"),
  );
  return !FollowupEvalID || !hasStarted || Boolean(RescheduleTracker?.Events?.length);
}

function taskEvents({ TaskStates }: AllocListStub): string[] {
  return Object.entries(TaskStates ?? {}).flatMap(([task, { Events }]) =>
    (Events ?? []).slice(-EVENTS_SHOWN).map(({ Type, DisplayMessage }) => `task ${task}: ${Type}: ${DisplayMessage}`),
  );
}

/** The end of the standard error of each task that has exited with an error, which often is the only explanation. */
async function errorOutput(target: ChaosTarget, region: string, allocation: AllocListStub): Promise<string[]> {
  const tails = Object.entries(allocation.TaskStates ?? {})
    .filter(([, { Events }]) => Events?.some(({ Type, ExitCode }) => Type === "Terminated" && ExitCode !== 0))
    .map(async ([task]) => {
      const query = { task, type: "stderr", origin: "end", offset: OUTPUT_BYTES, plain: true };
      const options = { id: allocation.ID, namespace: allocation.Namespace, query };
      const read = async ({ directHttp }: TargetProcess): Promise<string> =>
        readText(
          await apiAt(directHttp, target.token, OUTPUT_TIMEOUT_MS).stream("GET /v1/client/fs/logs/{id}", options),
        );
      const text = await onAnyServer(target, region, read).catch(() => "");
      // A task that restarts says the same each time, and the first line may be cut off.
      const lines = text.split("\n").flatMap((line) => line.trim() || []);
      const distinct = lines.filter((line, n) => !lines.slice(n + 1).some((later) => later.endsWith(line)));
      return distinct.length === 0 ? [] : `task ${task}: standard error ends with: ${distinct.join(" ")}`;
    });
  return (await Promise.all(tails)).flat();
}

function placementFailures(evaluations: readonly Evaluation[]): string[] {
  const [latest] = evaluations
    .filter(({ Status }) => Status === "complete")
    .sort((a, b) => b.ModifyIndex - a.ModifyIndex);
  const blocked = evaluations.filter(({ Status }) => Status === "blocked").map(({ ID }) => ID);
  const failed = evaluations.find(({ BlockedEval }) => blocked.includes(BlockedEval)) ?? latest;
  return Object.entries(failed?.FailedTGAllocs ?? {}).map(([group, { ConstraintFiltered, DimensionExhausted }]) => {
    const reasons = [
      ...Object.keys(ConstraintFiltered ?? {}).map((it) => `nodes are excluded by "${it}"`),
      ...Object.keys(DimensionExhausted ?? {}).map((it) => `"${it}" is exhausted`),
    ];
    return `group ${group} cannot be placed: ${reasons.join(", ") || "no node is ready in its datacenters and node pool"}`;
  });
}
