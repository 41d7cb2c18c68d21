// A NATS node that is cut off from the others of its cluster, and not from its clients, goes on answering: as the log's leader at first.
// Catches: default reads that believe it, and a server that stays with it though others are in its list.
import { jetstreamManager } from "@nats-io/jetstream";
import { Cluster, type Region } from "@steppe/cluster";
import { connectNats } from "@steppe/log/nats";
import { silentLogger } from "@steppe/model";
import { eventually } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { call, type Json } from "../support/api.ts";

/** NATS runs on real time, and the node believes for up to 20 s that it leads. */
const CUT_MS = 45_000;

test("leader's NATS node cut off under writes, its server gives no stale default read and serves again (1 region, 2 servers)", async () => {
  await using cluster = await Cluster.start({
    regions: [],
    // The first server is told of one node only; it hears of the others from that.
    config: ({ id }) => {
      const told = nodes(cluster.region("us")).filter((_, n) => (id === "us/server-1" ? n === 0 : n > 0));
      return { nats: { servers: told } };
    },
  });
  const region = await cluster.addRegion({ name: "us", servers: 2, clients: 0, natsNodes: 3 });
  const [first = "", second = ""] = region.servers.map(({ http }) => http);
  await leadBy(region, 0);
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
  const isCut = () => performance.now() - cutAt < CUT_MS;
  let written = 0;
  const writing = (async () => {
    while (isCut()) await write(++written);
  })();
  const reads: { readonly status: number; readonly isStale: boolean }[] = [];
  while (isCut()) {
    const before = acknowledged;
    const { status, body } = await call<Json>("GET", variable(first));
    reads.push({ status, isStale: status === 200 && body.ModifyIndex < before });
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
  await writing;

  expect(reads.filter(({ isStale }) => isStale)).toEqual([]);
  expect(written).toBeGreaterThan(10);
  // The cut still holds, so the server has moved to another NATS node.
  expect(reads.at(-1)?.status).toBe(200);
});

function nodes({ nats }: Region): string[] {
  return nats.map(({ rpc }) => `nats://${rpc}`);
}

/** Makes that NATS node the leader of the region's log. */
async function leadBy(region: Region, node: number): Promise<void> {
  const connection = await connectNats({ servers: nodes(region), name: "test", logger: silentLogger });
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
