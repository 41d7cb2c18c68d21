import { Cluster } from "@steppe/cluster";
import { expect, test } from "vitest";
import { call, type Json, watchUntil } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";

test("a job of higher priority evicts a running task, which returns when there is room again", async () => {
  await using cluster = await Cluster.start({ regions: ["us"], servers: 1, workers: 0, clients: 1, natsNodes: 0 });
  const api = `${cluster.region("us").servers[0]?.http}/v1`;
  const { body: nodes } = await call("GET", `${api}/nodes?resources=true`);
  const cpu = Math.ceil(nodes[0].NodeResources.Cpu.CpuShares * 0.6);
  const config = { command: "/bin/sleep", args: ["3600"] };
  const untilRunning = async (id: string) => {
    const isRunning = ({ ClientStatus, DesiredStatus }: Json) => ClientStatus === "running" && DesiredStatus === "run";
    const { body } = await watchUntil<Json[]>(`${api}/job/${id}/allocations`, (all) => all.some(isRunning));
    return body.find(isRunning).ID;
  };
  const run = async (id: string, Priority: number) => {
    await call("PUT", `${api}/jobs`, { Job: mockTaskJob(id, { driver: "raw_exec", config, cpu, job: { Priority } }) });
    return await untilRunning(id);
  };
  await call("PUT", `${api}/operator/scheduler/configuration`, { PreemptionConfig: { ServiceSchedulerEnabled: true } });

  const low = await run("low", 20);
  const high = await run("high", 80);

  const { body } = await watchUntil(`${api}/allocation/${low}`, ({ TaskStates }) => TaskStates.task.State === "dead");
  expect(body).toMatchObject({ DesiredStatus: "evict", PreemptedByAllocation: high });
  await call("DELETE", `${api}/job/high`);
  expect(await untilRunning("low")).not.toBe(low);
});
