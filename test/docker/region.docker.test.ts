// The gate's share of deploy/compose.yaml: one region with TLS and tokens. scenarios.docker.test.ts has all three.
import { expect, test } from "vitest";
import { call, eventually, type Json } from "../kit/api.ts";
import { mockTaskJob } from "../kit/jobs.ts";
import { AS_MANAGEMENT, DockerCluster } from "./cluster.ts";
import { buildImages, findEngine } from "./engine.ts";

test("a region in containers refuses strangers, runs a job, and runs it again after kill -9 of all containers", async () => {
  process.env.DOCKER_HOST = findEngine();
  buildImages("dev", true);
  await using cluster = await DockerCluster.up({ acl: true, shape: "usual", regions: ["us"], clocks: false });
  const url = async (path: string) => `${await cluster.url("us-server-1")}/v1/${path}`;
  const runs = (id: string) =>
    eventually(`${id} runs`, 120_000, async () => {
      const { body } = await call<Json[]>("GET", await url(`job/${id}/allocations`), undefined, AS_MANAGEMENT);
      expect(body.filter(({ ClientStatus }) => ClientStatus === "running")).toHaveLength(1);
    });
  const run = async (id: string) => {
    expect(await call("PUT", await url("jobs"), { Job: mockTaskJob(id) }, AS_MANAGEMENT)).toMatchObject({
      status: 200,
    });
    await runs(id);
  };

  expect(await call("GET", await url("jobs"))).toMatchObject({ status: 403 });
  await run("before");

  await cluster.compose("kill", ...cluster.all("us"));
  await cluster.compose("start", ...cluster.all("us"));
  await cluster.ready();

  await run("after");
  await runs("before");
});
