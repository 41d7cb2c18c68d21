// Restarts or replaces one allocation, and waits until it runs again. Only then is it safe to restart the next.
import type { Allocation, Evaluation, TaskState } from "@steppe/api-client";
import { commandText } from "@steppe/model/text";
import { failuresByGroup } from "../output/placement.ts";
import { shortId } from "../output/print.ts";
import type { Api } from "./connection.ts";

/** An allocation went down and nothing took its place. Restarting more allocations would take them down too. */
export class CapacityLost extends Error {}

/** Restarts those of `tasks` that the allocation has, or every running task if none is named. */
export async function restartInPlace(api: Api, id: string, tasks: readonly string[], AllTasks: boolean): Promise<void> {
  const before = await api.call("GET /v1/allocation/{id}", { id });
  const states = Object.entries(before.TaskStates ?? {});
  const restarted = states.filter(([name, { State }]) =>
    tasks.length === 0 ? State === "running" : tasks.includes(name),
  );
  for (const TaskName of tasks.length === 0 ? [""] : restarted.map(([name]) => name)) {
    await api.call("PUT /v1/client/allocation/{id}/restart", { id, body: { TaskName, AllTasks } });
  }
  for await (const allocation of api.watch("GET /v1/allocation/{id}", { id })) {
    if (isBroken(allocation)) throw new CapacityLost(`its status is "${allocation.ClientStatus}" after the restart`);
    // Compare start times, because a task's state stays "running" until the node reports the restart.
    const isBack = restarted.every(([name, { StartedAt }]) => {
      const now = stateOf(allocation, name);
      return now?.State === "dead" || (now?.State === "running" && now.StartedAt !== StartedAt);
    });
    if (isBack) return;
  }
}

/** Resolves with the replacement's ID once it runs. If the replacement fails, waits for the next replacement. */
export async function reschedule(api: Api, id: string, noShutdownDelay: boolean): Promise<string> {
  await api.call("PUT /v1/allocation/{id}/stop", { id, query: { no_shutdown_delay: noShutdownDelay } });
  let current = id;
  do current = await replacementOf(api, current);
  while (!(await comesUp(api, current)));
  return current;
}

async function replacementOf(api: Api, id: string): Promise<string> {
  const read = () => api.call("GET /v1/allocation/{id}", { id });
  const { JobID, Namespace, TaskGroup } = await read();
  let failures: string[] = [];
  for await (const evaluations of api.watch("GET /v1/job/{id}/evaluations", { id: JobID })) {
    // Read the allocation after the evaluations, so that it reflects every evaluation that has finished.
    const { NextAllocation, FollowupEvalID } = await read();
    if (NextAllocation) return NextAllocation;
    const pending = evaluations.filter(({ Status }) => Status === "pending");
    if (pending.some((it) => !isDelayed(it) || it.ID === FollowupEvalID)) continue;
    const newest = evaluations.toSorted((a, b) => b.ModifyIndex - a.ModifyIndex);
    const failed = newest.find((it) => Object.hasOwn(it.FailedTGAllocs ?? {}, TaskGroup));
    if (failed !== undefined) failures = failuresByGroup(failed);
    break;
  }
  const advice = `see "${commandText("job status", { region: api.connection.region, namespace: Namespace }, JobID)}"`;
  throw new CapacityLost(
    [`no replacement was placed for allocation "${shortId(id)}"; ${advice}`, ...failures].join("\n      "),
  );
}

/** In JSON, `WaitUntil` is a date string, and an unset value is in the year 1. */
function isDelayed({ WaitUntil }: Evaluation): boolean {
  return new Date(WaitUntil).getTime() > 0;
}

/** An allocation counts as running as soon as a prestart task does, so this waits for the main tasks. */
async function comesUp(api: Api, id: string): Promise<boolean> {
  for await (const allocation of api.watch("GET /v1/allocation/{id}", { id })) {
    const { DesiredStatus, Job, TaskGroup } = allocation;
    if (DesiredStatus !== "run" || isBroken(allocation)) break;
    const tasks = Job?.TaskGroups?.find(({ Name }) => Name === TaskGroup)?.Tasks ?? [];
    const main = tasks.filter(({ Lifecycle }) => !Lifecycle?.Hook);
    const haveStarted = main.every(({ Name }) => (stateOf(allocation, Name)?.State ?? "pending") !== "pending");
    if (haveStarted && allocation.ClientStatus !== "pending") return true;
  }
  return false;
}

function stateOf({ TaskStates }: Allocation, task: string): TaskState | undefined {
  return new Map(Object.entries(TaskStates ?? {})).get(task);
}

function isBroken({ ClientStatus }: Allocation): boolean {
  return ["failed", "lost", "unknown"].includes(ClientStatus);
}
