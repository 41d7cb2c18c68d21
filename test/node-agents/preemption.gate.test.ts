import { expect, onTestFinished, test } from "vitest";
import { call, type Json, watchUntil } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { startAgent } from "../support/steppe.ts";

test("a job of higher priority evicts a running task, which returns when there is room again", async () => {
  const agent = await startAgent("-dev");
  onTestFinished(() => agent.process.stop());
  const api = `${agent.http}/v1`;
  const { body: nodes } = await watchUntil(`${api}/nodes?resources=true`, (all) => all.length > 0);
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
