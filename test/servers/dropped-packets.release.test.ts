// Steppe's own replicated region under real packet drops. Unlike `cut`, whose proxy resets connections when it is undone,
// these leave each connection waiting for TCP's next retransmission, which comes later the longer the partition lasted.
import { readFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { Cluster, request } from "@steppe/cluster/testing";
import { eventually, until } from "@steppe/runtime/internal";
import { afterAll, beforeAll, beforeEach, expect, test } from "vitest";
import type { Json } from "../support/api.ts";
import { natsLogin } from "../support/nats-login.ts";

/** By then, TCP's retransmissions are 26 s apart. */
const PARTITION_MS = 30_000;
const MACHINES = [1, 2, 3];
let cluster: Cluster;
let writing: { stop(): Promise<unknown> };

beforeAll(async () => {
  cluster = await Cluster.start({
    regions: [
      { name: "us", servers: 3, natsNodes: 3 },
      { name: "eu", natsNodes: 0, clients: 0 },
    ],
    network: true,
  });
  writing = cluster.ledger.startWriting();
});

afterAll(() => cluster?.close());

// A server accepts writes before its NATS node has caught up. To cut off another node then would leave one current replica.
beforeEach(async () => {
  await cluster.heal();
  await eventually("the log's followers are current", async () => {
    expect((await streamInfo()).cluster.replicas).toMatchObject([{ current: true }, { current: true }]);
  });
});

/** NATS is only reachable through a tunnel, which its client library cannot use. */
async function streamInfo(): Promise<Json> {
  const { hostname, port } = new URL(`nats://${cluster.region("us").nats[0]?.rpc}`);
  const socket = await cluster.connect(hostname, Number(port));
  using _ = { [Symbol.dispose]: () => void socket.destroy() };
  socket.write(`CONNECT ${JSON.stringify(natsLogin(cluster))}\r\n`);
  socket.write("SUB reply 1\r\nPUB $JS.API.STREAM.INFO.STEPPE_us reply 0\r\n\r\n");
  for await (const line of createInterface({ input: socket, signal: AbortSignal.timeout(2_000) }))
    if (line.startsWith("{")) return JSON.parse(line);
  throw new Error("the log has no leader");
}

async function acceptsWrites(server: string, query = ""): Promise<boolean> {
  const url = `${cluster.process(server).http}/v1/var/probe${query}`;
  return (await request("PUT", url, { Items: { a: "b" } }, { timeoutMs: 1_000 })).status === 200;
}

const recovers = (server: string, query?: string) =>
  until(`${server} accepts writes${query ?? ""}`, () => acceptsWrites(server, query));

test.each(MACHINES)("with NATS node and server %d partitioned, the other two go on", async (lost) => {
  await cluster.partition(`us/nats-${lost}`);
  await cluster.partition(`us/server-${lost}`);

  await Promise.all(MACHINES.filter((n) => n !== lost).map((n) => recovers(`us/server-${n}`)));
  await expect(acceptsWrites(`us/server-${lost}`).catch(() => false)).resolves.toBe(false);
  await cluster.heal();
  await recovers(`us/server-${lost}`);
});

test("after all packets were dropped for 30 s, writes, forwarding and scheduling resume without waiting for TCP", async () => {
  const { processes, servers } = cluster.region("us");
  const losses = () =>
    servers.map(({ logFile }) => readFileSync(logFile, "utf8").split("lost the connection to NATS").length);
  const before = losses();
  for (const { id } of processes) await cluster.partition(id);
  await sleep(PARTITION_MS);
  await until("each server has given up its connection", () => losses().every((count, n) => count > (before[n] ?? 0)));
  await cluster.heal();

  const node = () => cluster.region("us").request<{ Status: string }[]>("GET", "/v1/nodes");
  await Promise.all([
    ...MACHINES.map((n) => recovers(`us/server-${n}`)),
    recovers("us/server-1", "?region=eu"),
    recovers("eu/server-1", "?region=us"),
    until("the node is ready", async () => (await node()).body[0]?.Status === "ready"),
  ]);
  await writing.stop();
  const summary = await cluster.ledger.check();
  expect(summary).toMatchObject({ lost: 0, doubled: 0, unchecked: 0 });
  expect(summary.acknowledged).toBeGreaterThan(0);
});
