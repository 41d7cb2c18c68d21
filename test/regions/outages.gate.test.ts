// What clients see when a server or another region is lost. How long they wait is measured by `npm run chaos:measure`.
import { Cluster, type Part, type Region } from "@steppe/cluster";
import { until } from "@steppe/runtime/internal";
import { describe, expect, test } from "vitest";
import { call } from "../support/api.ts";
import { evaluationWriter, jobWriter } from "../support/writers.ts";

/** Longer than these tests wait, so what goes on after a fault has not waited for one of these to expire. */
const NO_EXPIRY = { lease_ttl: "2m", eval_nack_timeout: "2m" };
const config = ({ role }: { role: string }) => (role === "server" ? { server: NO_EXPIRY } : {});

async function leaderOf(region: Region): Promise<Part> {
  const id = await until("a server leads", () => region.leader());
  return region.servers.find((server) => server.id === id) as Part;
}

test("kill -9 of a follower, then of the leader: a client that retries elsewhere waits for no election (3 servers)", {
  tags: ["slow"],
}, async () => {
  await using cluster = await Cluster.start({ regions: ["us"], servers: 3, clients: 0, config });
  const region = cluster.region("us");
  const leader = await leaderOf(region);
  const [follower, survivor] = region.servers.filter((server) => server !== leader) as [Part, Part];
  for (const victim of [follower, leader]) {
    await using writer = jobWriter("steady", [victim.http, survivor.http], { timeoutMs: 30_000 });
    await writer.more(20);
    await victim.kill();
    await writer.more(20);
    expect(writer.failedAttempts.length).toBe(1);
  }
});

test("a worker, then the leader, stop gracefully: evaluations wait for no timeout (2 servers, 2 workers)", {
  tags: ["slow"],
}, async () => {
  await using cluster = await Cluster.start({ regions: ["us"], servers: 2, workers: 2, clients: 0, config });
  const region = cluster.region("us");
  const leader = await leaderOf(region);
  const survivor = region.servers.find((server) => server !== leader) as Part;
  await using prober = evaluationWriter("probe", [survivor.http]);
  await prober.more(10);
  for (const leaving of [region.workers[0], leader]) {
    await leaving?.stop();
    await prober.more(10);
  }
  expect(await region.leader()).toBe(survivor.id);
});

async function losesRegion(fault: "kill" | "pause"): Promise<void> {
  await using cluster = await Cluster.start({ regions: [{ name: "us", servers: 1 }, "eu"], clients: 0 });
  const { http } = cluster.region("us");
  const jobsOfEu = () => call("GET", `${http}/v1/jobs?region=eu`);
  await until("us reaches eu", async () => (await jobsOfEu()).status === 200);
  await using writer = jobWriter("steady", [http], { timeoutMs: 30_000 });
  await writer.more(20);

  await Promise.all(cluster.region("eu").servers.map((server) => server[fault]()));

  await until("us refuses requests for eu", async () => (await jobsOfEu()).text === "No path to region");
  await writer.more(20);
  expect(writer.failedAttempts.length).toBe(0);
}

describe("requests for a region are refused, and no write fails in the other (2 regions)", () => {
  test("when its servers are paused", () => losesRegion("pause"));
  test("when its servers are killed", { tags: ["slow"] }, () => losesRegion("kill"));
});
