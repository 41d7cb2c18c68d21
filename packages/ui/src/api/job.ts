// Writes about one job.

import { type Allocation, ignoreStatus, type JobSubmission } from "@steppe/api-client";
import type { JobName } from "../address.ts";
import { mapOf, type Pairs } from "../pairs.ts";
import { readBody } from "./read.ts";
import { api } from "./request.ts";

/** Undefined where only the job itself is known. */
export async function submissionOf(
  name: JobName,
  version: number,
  signal?: AbortSignal,
): Promise<JobSubmission | undefined> {
  return await readBody("GET /v1/job/{id}/submission", { ...name, query: { version }, signal }).catch(
    ignoreStatus(404),
  );
}

/**
 * As it was, with the source and the variables that were given. After a global stop this starts all regions, so a
 * region that is started next has nothing left to do.
 */
export async function startAgain(name: JobName): Promise<void> {
  const job = await api.call("GET /v1/job/{id}", name);
  if (!job.Stop) return;
  const Submission = await submissionOf(name, job.Version);
  const body = { Job: { ...job, Stop: false }, Submission, EnforceIndex: true, JobModifyIndex: job.JobModifyIndex };
  await api.call("PUT /v1/jobs", { ...name, body });
}

export function stop(name: JobName, query: { readonly purge?: boolean; readonly global?: boolean }): Promise<unknown> {
  return api.call("DELETE /v1/job/{id}", { ...name, query });
}

/** One after the other, so that not all are away at once. */
export async function restartAll(name: JobName): Promise<void> {
  const allocations = await api.call("GET /v1/job/{id}/allocations", name);
  const running = allocations.filter((it) => it.ClientStatus === "running" && it.DesiredStatus === "run");
  for (const [done, { ID, NodeName }] of running.entries()) {
    await restartAllocation(name, ID).catch((cause: Error) => {
      const where = `allocation ${ID.slice(0, 8)} on ${NodeName}`;
      throw new Error(`Restarted ${done} of ${running.length}, and stopped at ${where}: ${cause.message}`, { cause });
    });
  }
}

/** Resolves once the allocation's tasks run again. The request alone returns as soon as they have stopped. */
async function restartAllocation({ region, namespace }: JobName, id: string): Promise<void> {
  const read = (index: number) => api.reply("GET /v1/allocation/{id}", { id, region, query: { namespace, index } });
  let now = await read(0);
  const running = Object.entries(now.body.TaskStates ?? {}).filter(([, { State }]) => State === "running");
  const starts = new Map(running.map(([task, { StartedAt }]) => [task, StartedAt]));
  const isRestarting = ({ TaskStates }: Allocation) =>
    Object.entries(TaskStates ?? {}).some(([task, it]) => it.State !== "dead" && it.StartedAt === starts.get(task));
  await api.call("PUT /v1/client/allocation/{id}/restart", { id, region, body: { AllTasks: true } });
  while (isRestarting(now.body)) {
    now = await read(now.index);
    if (["failed", "lost", "unknown"].includes(now.body.ClientStatus)) {
      throw new Error(`it is ${now.body.ClientStatus} after its restart`);
    }
  }
}

export function scale(name: JobName, group: string, count: number): Promise<unknown> {
  const body = { Count: count, Target: { Group: group }, Message: "scaled from the web UI" };
  return api.call("PUT /v1/job/{id}/scale", { ...name, body });
}

export function revert(name: JobName, version: number, Global = false): Promise<unknown> {
  return api.call("PUT /v1/job/{id}/revert", { ...name, body: { JobID: name.id, JobVersion: version, Global } });
}

/** Through the page's own region, since the job's may be unreachable. An empty `To` means the next region. */
export function handOver({ namespace, id }: JobName, To: string): Promise<unknown> {
  return api.call("PUT /v1/job/{id}/handover", { namespace, id, body: { To } });
}

/** Resolves with the child's ID. */
export async function dispatch(name: JobName, meta: Pairs, payload: string): Promise<string> {
  const bytes = Array.from(new TextEncoder().encode(payload), (it) => String.fromCharCode(it));
  const body = { Meta: mapOf(meta.filter(([, value]) => value !== "")), Payload: btoa(bytes.join("")) };
  return (await api.call("PUT /v1/job/{id}/dispatch", { ...name, body })).DispatchedJobID;
}

/** Resolves with the child's ID. */
export async function launchNow(name: JobName): Promise<string> {
  const { EvalID: id } = await api.call("PUT /v1/job/{id}/periodic/force", name);
  return (await api.call("GET /v1/evaluation/{id}", { ...name, id })).JobID;
}
