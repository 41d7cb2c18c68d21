// What clients see when another region is lost.
import { Cluster } from "@steppe/cluster";
import { DEADLINE_MS, until } from "@steppe/runtime/internal";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { call } from "../support/api.ts";
import { jobWriter } from "../support/writers.ts";

let cluster: Cluster;

beforeAll(async () => {
  cluster = await Cluster.start({ regions: [{ name: "us", servers: 1 }, "eu"], clients: 0 });
});

afterAll(() => cluster?.close());

async function losesRegion(fault: "kill" | "pause"): Promise<void> {
  const { http } = cluster.region("us");
  const jobsOfEu = () => call("GET", `${http}/v1/jobs?region=eu`);
  await cluster.ready();
  await until("us reaches eu", async () => (await jobsOfEu()).status === 200);
  await using writer = jobWriter("steady", [http], { timeoutMs: DEADLINE_MS });
  await writer.more(20);

  await Promise.all(cluster.region("eu").servers.map((server) => server[fault]()));

  await until("us refuses requests for eu", async () => (await jobsOfEu()).text === "No path to region");
  await writer.more(20);
  expect(writer.failedAttempts.length).toBe(0);
}

describe("requests for a region are refused, and no write fails in the other (2 regions)", () => {
  test("when its servers are paused", async () => {
    await losesRegion("pause");
    await Promise.all(cluster.region("eu").servers.map((server) => server.resume()));
  });

  test("when its servers are killed", () => losesRegion("kill"));
});
