// Job files on a real agent.

import { eventually } from "@steppe/runtime/internal";
import { call, type Json, watchUntil } from "./api.ts";

/** Registers a job file, and returns its allocation once that has the status. Throws its events if it fails instead. */
export async function runJob(http: string, JobHCL: string, status = "running"): Promise<Json> {
  const parsed = await call("PUT", `${http}/v1/jobs/parse`, { JobHCL });
  const {
    status: code,
    text,
    body,
  } = parsed.status === 200 ? await call("PUT", `${http}/v1/jobs`, { Job: parsed.body }) : parsed;
  if (code !== 200) throw new Error(text);
  const isThere = (it: Json) => it.CreateIndex > body.JobModifyIndex && [status, "failed"].includes(it.ClientStatus);
  const all = await watchUntil<Json[]>(`${http}/v1/job/${parsed.body.ID}/allocations`, (it) => it.some(isThere));
  const { body: allocation } = await call("GET", `${http}/v1/allocation/${all.body.find(isThere).ID}`);
  if (allocation.ClientStatus === status) return allocation;
  const events = Object.values<Json>(allocation.TaskStates).flatMap(({ Events }) =>
    Events.map((it: Json) => it.DisplayMessage),
  );
  throw new Error([...events, await logOf(http, allocation, "", "stderr")].join("\n"));
}

/** The output of the task "main", once it contains `marker`. */
export function logOf(http: string, { ID }: Json, marker: string, type = "stdout"): Promise<string> {
  return eventually(`the task has printed ${JSON.stringify(marker)}`, async () => {
    const { text } = await call("GET", `${http}/v1/client/fs/logs/${ID}?task=main&type=${type}&plain=true`);
    if (!text.includes(marker)) throw new Error(text);
    return text;
  });
}

/** The number of an allocation's first port. */
export const portOf = ({ AllocatedResources }: Json): number => AllocatedResources.Shared.Ports[0].Value;

/** Stops a job, and waits until its tasks have ended. */
export async function stopJob(http: string, id: string): Promise<void> {
  await call("DELETE", `${http}/v1/job/${id}`);
  const isLive = ({ ClientStatus }: Json) => ClientStatus === "pending" || ClientStatus === "running";
  await watchUntil<Json[]>(`${http}/v1/job/${id}/allocations`, (all) => !all.some(isLive));
}
