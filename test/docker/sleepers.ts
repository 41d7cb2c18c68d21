// Containers that do nothing, run by a real agent, for tests and benchmarks.
import { execFileSync } from "node:child_process";
import { until } from "@steppe/runtime/internal";
import { call, type Json, watchUntil } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";

export const IMAGE = "steppe-test/agent:1";
/** PID 1 of a container ignores SIGTERM unless it installs a handler. */
export const SLEEP = ["sh", "-c", "trap exit TERM; sleep 100000 & wait"];

export const docker = (...args: readonly string[]): string => execFileSync("docker", args, { encoding: "utf8" }).trim();

/** IDs of the running containers of Steppe's agents. */
export const containers = (): string[] =>
  docker("ps", "-q", "--filter", "label=steppe.node_id").split("\n").filter(Boolean).sort();
export const startsOf = (ids: readonly string[]): string[] =>
  docker("inspect", "-f", "{{.State.StartedAt}}", ...ids).split("\n");

/** Checks every task, because an allocation is `running` as soon as one of its tasks is. */
const runs = ({ ClientStatus, TaskStates }: Json): boolean =>
  ClientStatus === "running" && Object.values<Json>(TaskStates).every(({ State }) => State === "running");
export const allRunning =
  (count: number) =>
  (list: Json[]): boolean =>
    list.length === count && list.every(runs);

export function sleeping(id: string, count: number): object {
  const [command, ...args] = SLEEP;
  return mockTaskJob(id, { driver: "docker", count, config: { image: IMAGE, command, args } });
}

/** Resolves with the allocations once all run. */
export async function runSleepers(http: string, id: string, count: number): Promise<Json[]> {
  await call("PUT", `${http}/v1/jobs`, { Job: sleeping(id, count) });
  return (await watchUntil(`${http}/v1/job/${id}/allocations`, allRunning(count))).body;
}

/** Only an agent that has reattached a task knows its resource usage. */
export async function areReattached(http: string, allocations: readonly Json[]): Promise<boolean> {
  const hasUsage = async ({ ID }: Json) =>
    (await call("GET", `${http}/v1/client/allocation/${ID}/stats`)).status === 200;
  return (await Promise.all(allocations.map(hasUsage))).every(Boolean);
}

export async function purgeJobs(http: string): Promise<void> {
  for (const { ID } of (await call("GET", `${http}/v1/jobs`)).body)
    await call("DELETE", `${http}/v1/job/${ID}?purge=true`);
  await until("the containers are gone", () => containers().length === 0);
}
