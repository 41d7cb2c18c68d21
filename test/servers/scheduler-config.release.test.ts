import { Cluster } from "@steppe/cluster";
import { expect, test } from "vitest";
import { call, type Json, watchUntil } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { Machines } from "../support/machines.ts";

test("each server of a new region applies default_scheduler_config to its first request", async () => {
  await using machines = new Machines();
  const block = "server {\n default_scheduler_config { reject_job_registration = true }\n}";
  const statuses = (await machines.three("global", block)).map(async (machine) => {
    await machine.start();
    return (await call("PUT", `${machine.http}/v1/jobs`, { Job: mockTaskJob("web") })).status;
  });
  expect(await Promise.all(statuses)).toEqual([403, 403, 403]);
});

test("a system job evicts no service if default_scheduler_config forbids it", async () => {
  const server = { default_scheduler_config: { preemption_config: { system_scheduler_enabled: false } } };
  await using cluster = await Cluster.start({
    regions: ["us"],
    servers: 1,
    workers: 0,
    natsNodes: 0,
    config: ({ role }) => (role === "server" ? { server } : {}),
  });
  const api = `${cluster.region("us").http}/v1`;
  const { body: nodes } = await call("GET", `${api}/nodes?resources=true`);
  const cpu = Math.ceil(nodes[0].NodeResources.Cpu.CpuShares * 0.6);
  for (const [type, Priority] of Object.entries({ service: 20, system: 80 })) {
    const { body } = await call("PUT", `${api}/jobs`, { Job: mockTaskJob(type, { type, cpu, job: { Priority } }) });
    await watchUntil(`${api}/evaluation/${body.EvalID}`, ({ Status }) => Status === "complete");
  }
  expect((await call<Json[]>("GET", `${api}/allocations`)).body).toMatchObject([
    { JobID: "service", DesiredStatus: "run" },
  ]);
});
