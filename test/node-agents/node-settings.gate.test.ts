// Options of a node agent that restrict it or change what runs on it. Catches: one that is read, and has no effect.
import { Cluster } from "@steppe/cluster";
import { expect, test } from "vitest";
import { call, type Json, watchUntil } from "../support/api.ts";
import { exec } from "../support/exec.ts";
import { mockTaskJob } from "../support/jobs.ts";

const RESTRICTED = {
  leave_on_terminate: true,
  client: { disable_remote_exec: true, reserved: { cores: "0" }, drain_on_shutdown: { deadline: "1m" } },
};
const QUICK = { Update: { MinHealthyTime: 100e6 }, Migrate: { MinHealthyTime: 100e6 } };

test("a node denies exec, keeps tasks off its reserved cores, and is drained before its agent exits", async () => {
  const config = ({ id }: { id: string }) => (id === "us/client-1" ? RESTRICTED : {});
  await using cluster = await Cluster.start({ regions: [], natsNodes: 0, config });
  const region = await cluster.addRegion({ name: "us", servers: 1, clients: 1 });
  const http = region.servers[0]?.http ?? "";
  const allocations = `${http}/v1/job/web/allocations`;
  const command = { command: "/bin/sh", args: ["-c", "grep Cpus_allowed_list /proc/self/status; exec sleep 600"] };
  const task = { Driver: "raw_exec", Config: command };
  await call("PUT", `${http}/v1/job/web`, { Job: mockTaskJob("web", { count: 1, group: QUICK, task }) });
  const [first] = (await watchUntil<Json[]>(allocations, ([it]) => it?.DeploymentStatus?.Healthy === true)).body;

  const output = await call("GET", `${http}/v1/client/fs/cat/${first.ID}?path=alloc/logs/task.stdout.0`);
  expect(output.body).toMatch(/^Cpus_allowed_list:\s+1(-\d+)?\n$/);
  const denied = await exec(http, { region: "us", alloc: first.ID, command: ["/bin/true"] });
  expect(denied).toMatchObject({ exitCode: undefined, reason: expect.stringContaining("disable_remote_exec") });

  await cluster.add("us", "client");
  await watchUntil<Json[]>(`${http}/v1/nodes`, (list) => list.length === 2);
  await region.clients[0]?.stop();

  expect((await call("GET", `${http}/v1/allocation/${first.ID}`)).body).toMatchObject({
    DesiredStatus: "stop",
    ClientStatus: "complete",
  });
  expect((await call("GET", `${http}/v1/node/${first.NodeID}`)).body).toMatchObject({
    SchedulingEligibility: "ineligible",
    LastDrain: { Meta: { message: "shutting down" } },
  });
  await watchUntil<Json[]>(allocations, (list) => list.some((it) => it.ClientStatus === "running"));
});
