// Why a version of a job has failed or stands still in one region. Adds what only the leader and the nodes know to what
// the state tells. A task's output is read with the caller's token, so it reaches only those who may read its logs.
import { own } from "@steppe/proto/own";
import type { AllocListStub, Deployment, Evaluation, TaskGroup } from "../../gen/bodies.ts";
import type { ApiClient } from "../calls/api-client.ts";
import { readText } from "../transport/http.ts";
import { allocationReasons, pastReasons, SLOW_AFTER_MS } from "./allocation-reasons.ts";
import { briefly } from "./briefly.ts";
import { withNodes } from "./placement.ts";
import { cannotSchedule, checkReason, oneLine, type Reason, withLastLines } from "./reason.ts";
import { currentAllocations, isBareVerdict, type JobState, whyItFailed, whyNotRunning } from "./why-not-running.ts";

/** Every status command asks for the warning, also of a region that hangs. */
const LEADER_TIMEOUT_MS = 2_000;
/** Of each group. Its allocations usually fail for the same reason. */
const ALLOCATIONS_ASKED = 3;
const TAIL_BYTES = 2_048;
const TAIL_LINES = 20;

/** `api` asks the region and namespace of `state`. What the token may not read is left out, so this does not reject. */
export async function diagnose(
  api: ApiClient,
  state: JobState,
  version: number = state.job.Version,
): Promise<Reason[]> {
  if (version !== state.job.Version) return await withOutput(api, await ofEarlierVersion(api, state, version));
  const current = state.job.Stop ? [] : currentAllocations(state);
  const [unscheduled, known, checks] = await Promise.all([
    whyUnscheduled(api, state.evaluations),
    withOutput(api, whyNotRunning(state)),
    Promise.all((state.job.TaskGroups ?? []).filter(hasChecks).map((it) => failingCheck(api, it, current))),
  ]);
  return [...unscheduled(state.evaluations), ...withChecks(known, checks.flat())];
}

/** `diagnose`, and for the present version what the list of nodes adds. The published client has no room for that. */
export async function diagnoseFully(api: ApiClient, state: JobState, version: number): Promise<Reason[]> {
  const reasons = await diagnose(api, state, version);
  return version === state.job.Version ? await withNodes(api, state.job, reasons) : reasons;
}

/** A reason of a job's page. `rolledBack` is the version that it is about, if that is no longer the job's. */
export type JobReason = Reason & { readonly rolledBack?: number };

/** The reasons of the job's present version, and of the one before if `auto_revert` has replaced that. */
export async function diagnoseJob(api: ApiClient, state: JobState): Promise<JobReason[]> {
  const { ID: id, Version, CreateIndex } = state.job;
  const rolledBack = Version - 1;
  const ofRollback = async (): Promise<JobReason[]> => {
    const deployments = await briefly(api, (it) => it.call("GET /v1/job/{id}/deployments", { id }));
    const previous = deployments?.find((it) => it.JobVersion === rolledBack && it.JobCreateIndex === CreateIndex);
    if (!previous?.StatusDescription.includes(" - rolling back to job version ")) return [];
    return (await diagnose(api, state, rolledBack)).map((it) => ({ ...it, rolledBack }));
  };
  return (await Promise.all([diagnoseFully(api, state, Version), Version > 0 ? ofRollback() : []])).flat();
}

/** Why a deployment has failed or stands still. `api` asks its region. Does not reject. */
export async function diagnoseDeployment(api: ApiClient, deployment: Deployment): Promise<Reason[]> {
  const { Namespace: namespace, JobID, JobVersion, JobCreateIndex, Status } = deployment;
  if (Status === "successful") return [];
  const scope = api.with({ namespace });
  const state = await briefly(scope, (it) => readJobState(it, JobID));
  return state?.job.CreateIndex === JobCreateIndex ? await diagnoseFully(scope, state, JobVersion) : [];
}

/** What is or was wrong with one allocation. `api` asks its region. Does not reject. */
export async function diagnoseAllocation(
  api: ApiClient,
  { ID: prefix, Namespace: namespace }: Pick<AllocListStub, "ID" | "Namespace">,
): Promise<Reason[]> {
  const scope = api.with({ namespace });
  const [allocation] = (await briefly(scope, (it) => it.call("GET /v1/allocations", { query: { prefix } }))) ?? [];
  if (allocation === undefined) return [];
  const { ClientStatus, DesiredStatus } = allocation;
  const [known, checks] = await Promise.all([
    withOutput(scope, DesiredStatus === "run" ? allocationReasons(allocation) : pastReasons(allocation)),
    ClientStatus === "running" ? failingCheckOf(scope, allocation) : [],
  ]);
  return withChecks(known, checks);
}

export async function readJobState(api: ApiClient, id: string): Promise<JobState> {
  const [job, allocations, evaluations] = await Promise.all([
    api.call("GET /v1/job/{id}", { id }),
    api.call("GET /v1/job/{id}/allocations", { id }),
    api.call("GET /v1/job/{id}/evaluations", { id }),
  ]);
  return { job, allocations, evaluations };
}

/** Why the region cannot schedule, and what to do. Undefined if no problem is known, as with Nomad, which lacks the route. */
export async function schedulingWarning(api: ApiClient): Promise<string | undefined> {
  const status = await briefly(api, (it) => it.call("GET /v1/status/scheduling"), LEADER_TIMEOUT_MS);
  return status && cannotSchedule(status);
}

/** Asks the leader once for all these evaluations. The function that it returns gives the reason for those of one job. */
export async function whyUnscheduled(
  api: ApiClient,
  all: readonly Evaluation[],
): Promise<(evaluations: readonly Evaluation[]) => Reason[]> {
  if (!all.some(({ Status }) => Status === "pending")) return () => [];
  const [warning, reply] = await Promise.all([
    schedulingWarning(api),
    briefly(api, (it) => it.reply("GET /v1/status/leader"), LEADER_TIMEOUT_MS),
  ]);
  // The times of an evaluation are compared with the agent's clock, because the caller's may be off.
  const nowMs = Date.parse(String(reply?.headers.date)) || 0;
  const dueMs = ({ WaitUntil }: Evaluation): number => Date.parse(WaitUntil) || 0;
  const isReady = (it: Evaluation): boolean => it.Status === "pending" && dueMs(it) <= nowMs;
  const isSlow = (it: Evaluation): boolean => nowMs - Math.max(Number(it.CreateTime) / 1e6, dueMs(it)) > SLOW_AFTER_MS;
  return (evaluations) => {
    const waiting = evaluations.find((it) => isReady(it) && (warning !== undefined || isSlow(it)));
    if (waiting === undefined) return [];
    const text = oneLine(warning ?? `evaluation ${waiting.ID.slice(0, 8)} is waiting for a worker`);
    return [{ kind: "unscheduled", text, group: "", task: "" }];
  };
}

async function ofEarlierVersion(api: ApiClient, state: JobState, number: number): Promise<Reason[]> {
  const { job, allocations } = state;
  const versions = (await briefly(api, (it) => it.call("GET /v1/job/{id}/versions", { id: job.ID })))?.Versions ?? [];
  const [version, next] = [number, number + 1].map((wanted) => versions.find(({ Version }) => Version === wanted));
  // Of a version that is forgotten, only its own allocations tell.
  const failed = version ?? { ...job, Version: number };
  const known = whyItFailed(state, failed, (version && next) ?? job);
  // Nomad keeps the results of checks only until the allocation has stopped.
  const lingering = allocations.filter((it) => it.JobVersion === number && !it.DeploymentStatus?.Healthy);
  const groups = (failed.TaskGroups ?? []).filter(hasChecks);
  return withChecks(known, (await Promise.all(groups.map((it) => failingCheck(api, it, lingering)))).flat());
}

function hasChecks(group: TaskGroup): boolean {
  return [group, ...(group.Tasks ?? [])].some(({ Services }) => Services?.some(({ Checks }) => Checks?.length));
}

/** Asks the nodes of the group's allocations that are most likely to fail a check. */
async function failingCheck(api: ApiClient, { Name }: TaskGroup, all: readonly AllocListStub[]): Promise<Reason[]> {
  const health = ({ DeploymentStatus }: AllocListStub): number => Number(DeploymentStatus?.Healthy ?? 0.5);
  const asked = all
    .filter((it) => it.TaskGroup === Name && it.ClientStatus === "running")
    .sort((a, b) => health(a) - health(b) || b.CreateIndex - a.CreateIndex)
    .slice(0, ALLOCATIONS_ASKED);
  return (await Promise.all(asked.map((it) => failingCheckOf(api, it)))).flat().slice(0, 1);
}

/** The first check of a running allocation that fails now, if it counts toward health. */
async function failingCheckOf(api: ApiClient, allocation: AllocListStub): Promise<Reason[]> {
  const results = await briefly(api, (it) => it.call("GET /v1/client/allocation/{id}/checks", { id: allocation.ID }));
  const failure = Object.values(results ?? {}).find((it) => it.Status === "failure" && it.Mode === "healthiness");
  if (failure === undefined) return [];
  const { Task = "", Check: name, Service: service, StatusCode: status = 0, Output: output } = failure;
  return [checkReason(allocation, Task, { name, service, status, output })];
}

/** A check's present answer replaces a bare verdict, and the answer that was recorded. */
function withChecks(known: readonly Reason[], checks: readonly Reason[]): Reason[] {
  const isReplaced = (it: Reason): boolean =>
    checks.some(
      ({ group, task }) => group === it.group && (isBareVerdict(it) || (it.kind === "unhealthy" && task === it.task)),
    );
  return [...known.filter((it) => !isReplaced(it)), ...checks];
}

/** Adds the last lines of each task that has exited, which are often the only explanation. */
async function withOutput(api: ApiClient, reasons: readonly Reason[]): Promise<Reason[]> {
  const explained = reasons.map(async (reason) => {
    const { kind, task, allocation } = reason;
    const state = own(allocation?.TaskStates ?? {}, task);
    // The last lines of a task that runs again are those of its next attempt.
    const events = state?.State === "running" ? [] : state?.Events;
    const hasExited = kind !== "unhealthy" && kind !== "waiting" && events?.some(({ Type }) => Type === "Terminated");
    if (allocation === undefined || !hasExited) return reason;
    for (const type of ["stderr", "stdout"] as const) {
      const lines = await lastLines(api, allocation.ID, task, type);
      if (lines === undefined) break;
      if (lines.length > 0) return withLastLines(reason, type, lines);
    }
    return reason;
  });
  return await Promise.all(explained);
}

function lastLines(api: ApiClient, id: string, task: string, type: "stderr" | "stdout"): Promise<string[] | undefined> {
  return briefly(api, async (it) => {
    const query = { task, type, origin: "end", offset: TAIL_BYTES, plain: true } as const;
    const text = await readText(await it.stream("GET /v1/client/fs/logs/{id}", { id, query }));
    const lines = text.split(/\r?\n/).filter((line) => line.trim() !== "");
    // The first line of a longer log lacks its beginning.
    const isCut = lines.length > 1 && new TextEncoder().encode(text).length >= TAIL_BYTES;
    return lines.slice(Number(isCut)).slice(-TAIL_LINES);
  });
}
