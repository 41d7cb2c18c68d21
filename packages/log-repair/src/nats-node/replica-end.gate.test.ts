// The formats are private to NATS, so the files come from the nats-server that is in use.
import { globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type NatsCluster, type NatsServer, startNatsCluster } from "@steppe/log/internal";
import { connectNats } from "@steppe/log/nats";
import { silentLogger } from "@steppe/model";
import { DEADLINE_MS, eventually } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { replicaEnd, UNKNOWN_END } from "./replica-end.ts";

const streamOf = ({ storeDir }: NatsServer) => join(storeDir, "jetstream/$G/streams/log");
const raftLogOf = ({ storeDir }: NatsServer) => globSync(join(storeDir, "jetstream/$SYS/_js_/S-*"))[0] ?? "";

/** Creates a stream of three replicas, and writes to it. */
async function write(cluster: NatsCluster, messages: readonly string[]) {
  const connect = ({ url }: NatsServer) => connectNats({ servers: [url], name: "test", logger: silentLogger });
  const first = await connect(cluster.servers[0] as NatsServer);
  const name = await eventually("the stream has a leader", async () => {
    const config = JSON.stringify({ name: "log", num_replicas: 3 });
    const { leader } = (await first.request("$JS.API.STREAM.CREATE.log", config)).json<{
      cluster: { leader: string };
    }>().cluster;
    expect(leader).toBeTruthy();
    return leader;
  }).finally(() => first.close());
  const leader = cluster.servers[Number(name.at(-1)) - 1] as NatsServer;
  const connection = await connect(leader);
  for (const [n, message] of messages.entries()) {
    const reply = await connection.request("log", message, { timeout: DEADLINE_MS });
    expect(reply.json()).toMatchObject({ seq: n + 1 });
  }
  return { name, leader, connection, [Symbol.asyncDispose]: () => connection.close() };
}

test.for([
  ["a plain message", "x"],
  ["a compressed message", "x".repeat(60_000)],
])("the Raft logs of a majority end with the last acknowledged write: %s", async ([, last = ""]) => {
  await using cluster = await startNatsCluster(3);
  await using written = await write(cluster, ["1", "2", last]);
  await Promise.all(cluster.servers.map((it) => it.kill()));
  const noStream = join(written.leader.storeDir, "none");
  mkdirSync(join(noStream, "msgs"), { recursive: true });
  const ends = await Promise.all(cluster.servers.map((it) => replicaEnd(noStream, raftLogOf(it))));
  expect(ends.sort().slice(1)).toEqual([3, 3]);
});

test("a snapshot counts while the stream lacks its messages", async () => {
  await using cluster = await startNatsCluster(3);
  await using written = await write(cluster, Array(130).fill("x"));
  // An orderly stop saves a snapshot.
  await written.leader.stop();
  const [stream, raftLog] = [streamOf(written.leader), raftLogOf(written.leader)];
  for (const block of globSync([join(stream, "msgs/*.blk"), join(raftLog, "msgs/*.blk")])) rmSync(block);
  expect(await replicaEnd(stream, raftLog)).toBe(130);
});

test("a leader's last proposals count unless it has shut down, and damage matters only at the end", async () => {
  await using cluster = await startNatsCluster(3);
  await using written = await write(cluster, ["1", "2", "3"]);
  const { leader, name, connection } = written;
  const end = (shutDown?: string) => replicaEnd(streamOf(leader), raftLogOf(leader), shutDown);
  await Promise.all(cluster.servers.filter((it) => it !== leader).map((it) => it.kill()));
  connection.publish("log", "never committed");
  await eventually(async () => expect(await end()).toBe(4));
  await leader.stop();
  expect([await end(), await end("another node"), await end(name)]).toEqual([4, 4, 3]);

  const path = join(streamOf(leader), "msgs/1.blk");
  const block = readFileSync(path);
  const flip = (at: number) => writeFileSync(path, block.with(at, block.readUInt8(at) ^ 0x10));
  flip(0);
  expect(await end(name)).toBe(3);
  flip(block.length - 1);
  expect(await end(name)).toBe(UNKNOWN_END);
});
