// Writes about one job.
import type { JobName } from "../address.ts";
import type { Allocation, Job } from "./contract.ts";
import { ask, get, part, put } from "./request.ts";

/** The text that a version was made from, with the variables given then. */
export interface Submission {
  readonly Source: string;
  readonly Format: string;
  readonly Variables: string;
  readonly VariableFlags: Readonly<Record<string, string>> | null;
}

export function targetOf({ region, namespace }: JobName) {
  return { region, query: { namespace } };
}

export function pathOf({ id }: JobName, rest = ""): string {
  return `job/${part(id)}${rest}`;
}

/** Undefined where only the job itself is known. */
export async function submissionOf(
  name: JobName,
  version: number,
  signal?: AbortSignal,
): Promise<Submission | undefined> {
  const { region, namespace } = name;
  const options = { region, query: { namespace, version }, signal };
  return await get<Submission>(pathOf(name, "/submission"), options).catch(() => undefined);
}

/** As it was, with the source and the variables that were given. */
export async function startAgain(name: JobName, job: Job): Promise<void> {
  const Submission = await submissionOf(name, job.Version);
  await put("jobs", { Job: { ...job, Stop: false }, ...(Submission && { Submission }) }, targetOf(name));
}

export function stop(name: JobName, purge: boolean): Promise<unknown> {
  const { region, namespace } = name;
  return get(pathOf(name), { method: "DELETE", region, query: { namespace, purge } });
}

/** Resolves once the allocation's tasks run again. The request alone returns as soon as they have stopped. */
export async function restartAllocation({ region, namespace }: JobName, id: string): Promise<void> {
  const read = (index: number) => ask<Allocation>(`allocation/${id}`, { region, query: { namespace, index } });
  let now = await read(0);
  const running = Object.entries(now.body.TaskStates ?? {}).filter(([, { State }]) => State === "running");
  const starts = new Map(running.map(([task, { StartedAt }]) => [task, StartedAt]));
  const isRestarting = ({ TaskStates }: Allocation) =>
    Object.entries(TaskStates ?? {}).some(([task, it]) => it.State !== "dead" && it.StartedAt === starts.get(task));
  await put(`client/allocation/${id}/restart`, { AllTasks: true }, { region });
  while (isRestarting(now.body)) {
    now = await read(now.index);
    if (["failed", "lost", "unknown"].includes(now.body.ClientStatus)) {
      throw new Error(`Allocation ${id} is ${now.body.ClientStatus} after its restart, so no more are restarted.`);
    }
  }
}

export function scale(name: JobName, group: string, count: number): Promise<unknown> {
  const body = { Count: count, Target: { Group: group }, Message: "scaled on the web page" };
  return put(pathOf(name, "/scale"), body, targetOf(name));
}

export function revert(name: JobName, version: number): Promise<unknown> {
  return put(pathOf(name, "/revert"), { JobID: name.id, JobVersion: version }, targetOf(name));
}

export function dispatch(name: JobName, meta: Readonly<Record<string, string>>, payload: string): Promise<unknown> {
  const bytes = String.fromCharCode(...new TextEncoder().encode(payload));
  const Meta = Object.fromEntries(Object.entries(meta).filter(([, value]) => value !== ""));
  const body = { Meta, ...(payload !== "" && { Payload: btoa(bytes) }) };
  return put(pathOf(name, "/dispatch"), body, targetOf(name));
}
