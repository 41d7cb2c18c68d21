// What clients see when a server is lost.
import { Cluster, type ClusterProcess, type Region } from "@steppe/cluster";
import { DEADLINE_MS, until } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { evaluationWriter, jobWriter } from "../support/writers.ts";

/** Longer than these tests wait, so progress after a fault cannot be due to the expiry of either timeout. */
const NO_EXPIRY = { lease_ttl: "2m", eval_nack_timeout: "2m" };
const config = ({ role }: { role: string }) => (role === "server" ? { server: NO_EXPIRY } : {});

async function leaderOf(region: Region): Promise<ClusterProcess> {
  const id = await until("a server leads", () => region.leader());
  return region.servers.find((server) => server.id === id) as ClusterProcess;
}

test("kill -9 of a follower, then of the leader: a client that retries elsewhere waits for no election (3 servers)", async () => {
  await using cluster = await Cluster.start({ regions: ["us"], servers: 3, clients: 0, config });
  const region = cluster.region("us");
  const leader = await leaderOf(region);
  const [follower, survivor] = region.servers.filter((server) => server !== leader) as [ClusterProcess, ClusterProcess];
  for (const victim of [follower, leader]) {
    await using writer = jobWriter("steady", [victim.http, survivor.http], { timeoutMs: DEADLINE_MS });
    await writer.more(20);
    await victim.kill();
    await writer.more(20);
    expect(writer.failedAttempts.length).toBe(1);
  }
});

test("a worker, then the leader, stop gracefully: evaluations wait for no timeout (2 servers, 2 workers)", async () => {
  await using cluster = await Cluster.start({ regions: ["us"], servers: 2, workers: 2, clients: 0, config });
  const region = cluster.region("us");
  const leader = await leaderOf(region);
  const survivor = region.servers.find((server) => server !== leader) as ClusterProcess;
  await using prober = evaluationWriter("probe", [survivor.http]);
  await prober.more(10);
  for (const leaving of [region.workers[0], leader]) {
    await leaving?.stop();
    await prober.more(10);
  }
  expect(await region.leader()).toBe(survivor.id);
});
