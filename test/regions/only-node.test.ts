// The product end to end with nothing but Node: real servers on their embedded logs, gRPC, node agents and tasks.
import { Cluster } from "@steppe/cluster";
import { until } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { type Json, watchUntil } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";

test("a job sent through us runs in eu; us works while eu is dead, and eu returns with the job (2 regions)", async () => {
  await using cluster = await Cluster.start({ regions: ["us", "eu"] });
  const us = cluster.region("us");
  const outputIn = async (region: string) => {
    const config = { command: "/bin/sh", args: ["-c", "echo hello from $NOMAD_REGION"] };
    const Job = mockTaskJob("hello", { type: "batch", driver: "raw_exec", config });
    expect(await us.request("PUT", `/v1/jobs?region=${region}`, { Job })).toMatchObject({ status: 200 });
    const isComplete = ([allocation]: Json[]) => allocation?.ClientStatus === "complete";
    const { body } = await watchUntil(`${us.http}/v1/job/hello/allocations?region=${region}`, isComplete);
    const logs = `/v1/client/fs/logs/${body[0].ID}?task=task&type=stdout&plain=true&region=${region}`;
    return (await us.request("GET", logs)).text;
  };
  const jobInEu = () => us.request("GET", "/v1/job/hello?region=eu");

  expect(await outputIn("eu")).toBe("hello from eu\n");
  expect((await us.request("GET", "/v1/job/hello")).status).toBe(404);

  await cluster.kill("eu/server-1");
  expect(await jobInEu()).toMatchObject({ status: 500, text: "No path to region" });
  expect(await outputIn("us")).toBe("hello from us\n");

  await cluster.restart("eu/server-1");
  await until("us reaches eu again", async () => (await jobInEu()).status === 200);
  expect((await jobInEu()).body).toMatchObject({ Region: "eu", Version: 0 });
});
