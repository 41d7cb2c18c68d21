// A server that is cut from NATS while its HTTP and gRPC ports still answer: the fault that looks like health.
import { Cluster } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { call, type Json, watchUntil } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { NO_READ_REPLICAS } from "../support/no-read-replicas.ts";

const FAST_HEARTBEATS = { min_heartbeat_ttl: "8s", heartbeat_grace: "10s", failover_heartbeat_ttl: "12s" };
/** A node agent that did not switch servers is down by then: after its TTL (up to twice the minimum) plus the grace. */
const CUT_MS = 30_000;

test("when a server is cut off from NATS, its node agent and forwarded requests move to another (2 regions)", async () => {
  await using cluster = await Cluster.start({
    // The region starts with one server, so that the node agent connects to that server.
    regions: [{ name: "us", servers: 1, workers: 1, clients: 1 }],
    config: ({ role }) => (role === "server" ? { ...NO_READ_REPLICAS, server: FAST_HEARTBEATS } : {}),
  });
  const [first] = cluster.region("us").servers;
  const [client] = cluster.region("us").clients;
  const second = await cluster.add("us", "server");
  const eu = await cluster.addRegion({ name: "eu", servers: 1, clients: 0 });
  await eventually("eu knows us", async () => {
    const { status, text } = await call("GET", `${eu.servers[0]?.http}/v1/jobs?region=us`);
    if (status !== 200) throw new Error(text);
  });
  // A node agent learns of new servers from the response to its next heartbeat.
  await eventually(async () => expect((await call("GET", `${client?.http}/v1/agent/servers`)).body).toHaveLength(2));
  await call("PUT", `${second.http}/v1/job/steady`, { Job: mockTaskJob("steady") });
  const running = (list: Json[]) => list.length === 1 && list[0].ClientStatus === "running";
  await watchUntil<Json[]>(`${second.http}/v1/job/steady/allocations`, running);

  cluster.cut("us/server-1", { from: "us/nats-1" });
  const cutAt = performance.now();
  const forwarded: number[] = [];
  for (let n = 0; n < 5 || performance.now() - cutAt < CUT_MS; n++) {
    const url = `${eu.servers[0]?.http}/v1/job/job-${n}?region=us`;
    forwarded.push((await call("PUT", url, { Job: mockTaskJob(`job-${n}`, { count: 0 }) })).status);
  }

  // Only a request that reached the first server before it noticed the cut may fail.
  expect(forwarded.filter((status) => status !== 200).length).toBeLessThanOrEqual(1);
  expect(forwarded.at(-1)).toBe(200);
  const nodes = await call<Json[]>("GET", `${second.http}/v1/nodes`);
  expect(nodes.body.map((node) => node.Status)).toEqual(["ready"]);
  const { body } = await call<Json[]>("GET", `${second.http}/v1/job/steady/allocations`);
  expect(body.map((it) => it.ClientStatus)).toEqual(["running"]);

  const refused = await call("GET", `${first?.http}/v1/jobs`);
  expect([refused.status, refused.text]).toEqual([503, "No cluster leader"]);
  expect((await call("GET", `${first?.http}/v1/jobs?stale`)).status).toBe(200);

  cluster.heal();
  await eventually("the first takes requests again", async () => {
    const { status, text } = await call("GET", `${first?.http}/v1/job/job-${forwarded.length - 1}?consistent`);
    if (status !== 200) throw new Error(text);
  });
});
