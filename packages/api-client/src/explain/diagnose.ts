// Why a version of a job has failed or stands still in one region. Adds what only the leader and the nodes know to what
// the state tells. A task's output is read with the caller's token, so it reaches only those who may read its logs.
import type { AllocListStub, TaskGroup } from "../../gen/bodies.ts";
import type { ApiClient } from "../calls/api-client.ts";
import { readText } from "../transport/http.ts";
import { SLOW_AFTER_MS } from "./allocation-reasons.ts";
import { cannotSchedule, checkReason, type Reason, withLastLines } from "./reason.ts";
import { currentAllocations, isBareVerdict, type JobState, whyItFailed, whyNotRunning } from "./why-not-running.ts";

/** A detail is not worth a long wait for a node that hangs. */
const DETAIL_TIMEOUT_MS = 5_000;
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
    whyUnscheduled(api, state),
    withOutput(api, whyNotRunning(state)),
    Promise.all((state.job.TaskGroups ?? []).filter(hasChecks).map((it) => failingCheck(api, it, current))),
  ]);
  return [...unscheduled, ...withChecks(known, checks.flat())];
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
  const status = await briefly(api, (it) => it.call("GET /v1/status/scheduling"));
  return status && cannotSchedule(status);
}

async function whyUnscheduled(api: ApiClient, { evaluations }: JobState): Promise<Reason[]> {
  const pending = evaluations.filter((it) => it.Status === "pending" && !(Date.parse(it.WaitUntil) > Date.now()));
  if (pending.length === 0) return [];
  const slow = pending.find(
    (it) => Date.now() - Math.max(Number(it.CreateTime) / 1e6, Date.parse(it.WaitUntil) || 0) > SLOW_AFTER_MS,
  );
  const text = (await schedulingWarning(api)) ?? (slow && `evaluation ${slow.ID.slice(0, 8)} is waiting for a worker`);
  return text === undefined ? [] : [{ kind: "unscheduled", text, group: "", task: "" }];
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
export async function failingCheckOf(api: ApiClient, allocation: AllocListStub): Promise<Reason[]> {
  const results = await briefly(api, (it) => it.call("GET /v1/client/allocation/{id}/checks", { id: allocation.ID }));
  const failure = Object.values(results ?? {}).find((it) => it.Status === "failure" && it.Mode === "healthiness");
  if (failure === undefined) return [];
  const { Task = "", Check: name, Service: service, StatusCode: status = 0, Output: output } = failure;
  return [checkReason(allocation, Task, { name, service, status, output })];
}

/** A check's present answer replaces a bare verdict, and the answer that was recorded. */
export function withChecks(known: readonly Reason[], checks: readonly Reason[]): Reason[] {
  const isReplaced = (it: Reason): boolean =>
    checks.some(
      ({ group, task }) => group === it.group && (isBareVerdict(it) || (it.kind === "unhealthy" && task === it.task)),
    );
  return [...known.filter((it) => !isReplaced(it)), ...checks];
}

/** Adds the last lines of each task that has exited, which are often the only explanation. */
export async function withOutput(api: ApiClient, reasons: readonly Reason[]): Promise<Reason[]> {
  const explained = reasons.map(async (reason) => {
    const { kind, task, allocation } = reason;
    const events = Object.entries(allocation?.TaskStates ?? {}).find(([name]) => name === task)?.[1].Events;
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

/** Undefined if the read fails or takes long. */
function briefly<T>(api: ApiClient, read: (api: ApiClient) => Promise<T>): Promise<T | undefined> {
  const signals = [AbortSignal.timeout(DETAIL_TIMEOUT_MS), api.connection.signal ?? []].flat();
  return read(api.with({ signal: AbortSignal.any(signals) })).catch(() => undefined);
}
