// A NATS node that is cut off from its cluster but not from its clients keeps responding, at first as the log's leader.
// Catches: default reads that trust this node, and a server that stays connected although it knows other nodes.
import { setTimeout as sleep } from "node:timers/promises";
import { jetstreamManager } from "@nats-io/jetstream";
import { Cluster, type Region } from "@steppe/cluster";
import { connectNats } from "@steppe/log/nats";
import { silentLogger } from "@steppe/model";
import { eventually, until } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { call, type Json } from "../support/api.ts";
import { natsLogin } from "../support/nats-login.ts";

/** Longer than the 20 s for which the node believes that it leads. */
const BELIEVES_MS = 30_000;

test("a server on a partitioned NATS leader serves no stale default read, and recovers (1 region, 2 servers)", async () => {
  await using cluster = await Cluster.start({
    regions: [],
    // The first server is configured with one NATS node only, and discovers the others through that node.
    config: ({ id }) => {
      const told = nodes(cluster.region("us")).filter((_, n) => (id === "us/server-1" ? n === 0 : n > 0));
      return { nats: { servers: told } };
    },
  });
  const region = await cluster.addRegion({ name: "us", servers: 2, clients: 0, natsNodes: 3 });
  const [first = "", second = ""] = region.servers.map(({ http }) => http);
  await leadBy(cluster, region, 0);
  const variable = (server: string) => `${server}/v1/var/counter`;
  let acknowledged = 0;
  const write = async (n: number) => {
    const { status, body } = await call("PUT", variable(second), { Path: "counter", Items: { n: String(n) } });
    if (status === 200) acknowledged = Math.max(acknowledged, body.ModifyIndex);
  };
  await eventually("writes are taken", async () => {
    await write(0);
    expect((await call("GET", variable(first))).status).toBe(200);
  });

  for (const other of ["us/nats-2", "us/nats-3"]) cluster.cut("us/nats-1", { from: other });
  const cutAt = performance.now();
  let isOver = false;
  let written = 0;
  const writing = (async () => {
    while (!isOver) await write(++written);
  })();
  const stale: number[] = [];
  const isServed = async () => {
    const before = acknowledged;
    const { status, body } = await call<Json>("GET", variable(first));
    if (status === 200 && body.ModifyIndex < before) stale.push(body.ModifyIndex);
    return status === 200;
  };
  try {
    for (; performance.now() - cutAt < BELIEVES_MS; await sleep(20)) await isServed();
    // The cut still holds, so the server has to move to another NATS node.
    await until("the server serves again", async () => (await isServed()) && written > 10);
  } finally {
    isOver = true;
    await writing;
  }

  expect(stale).toEqual([]);
});

function nodes({ nats }: Region): string[] {
  return nats.map(({ rpc }) => `nats://${rpc}`);
}

/** Makes that NATS node the leader of the region's log. */
async function leadBy(cluster: Cluster, region: Region, node: number): Promise<void> {
  const connection = await connectNats({
    servers: nodes(region),
    ...natsLogin(cluster),
    name: "test",
    logger: silentLogger,
  });
  try {
    const manager = await jetstreamManager(connection);
    const wanted = region.nats[node]?.name;
    await eventually(`${wanted} leads`, async () => {
      const { cluster } = await manager.streams.info("STEPPE_us");
      if (cluster?.leader === wanted) return;
      await connection.request("$JS.API.STREAM.LEADER.STEPDOWN.STEPPE_us", "", { timeout: 5000 });
      throw new Error(`${cluster?.leader} leads`);
    });
  } finally {
    await connection.close();
  }
}
