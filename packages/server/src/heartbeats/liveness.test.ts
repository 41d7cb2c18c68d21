import { TestCluster } from "@steppe/leader/internal";
import { mockNode } from "@steppe/model/internal";
import { expect, test } from "vitest";
import { HeartbeatCollector } from "./collector.ts";
import { watchHeartbeats } from "./liveness.ts";

/** Gives a heartbeat timeout of 3 s: twice the minimum TTL, plus the grace time. */
const TIMING = { ttlMinMs: 1_000, graceMs: 1_000, failoverMs: 300_000, perSecondMax: 50 };
const idOf = (n: number) => mockNode({}, n).ID;

async function regionOf(nodeCount: number) {
  const cluster = new TestCluster();
  const { clock } = cluster.region;
  await cluster.nodes(nodeCount);
  const collector = new HeartbeatCollector(cluster.client, new AbortController().signal);
  const start = async (name: string) => {
    const stopping = new AbortController();
    const server = { isCutOff: false, changes: 0, stop: () => stopping.abort() };
    const { bus, view } = cluster.region.member(name);
    const needs = { bus, clock, view, isCutOff: () => server.isCutOff, onChange: () => server.changes++ };
    const starting = watchHeartbeats(needs, TIMING, stopping.signal);
    await clock.advance(10);
    const nodes = await starting;
    const statusOf = (id: string) => (nodes.isHeard(id) ? "heard" : nodes.isSilent(id) ? "silent" : "neither");
    const statuses = () => Array.from(view.nodes.ids, statusOf).join(" ");
    return Object.assign(server, { nodes, statuses });
  };
  const beat = async (seconds: number, ...nodes: number[]) => {
    for (let second = 0; second < seconds; second++) {
      collector.heard(nodes.map(idOf));
      await clock.advance(1_000);
    }
  };
  return { cluster, collector, clock, start, beat };
}

test("after a start, a node is neither heard nor silent until it sends a heartbeat or its time is up", async () => {
  const { start, beat } = await regionOf(2);
  const server = await start("a");
  expect(server.statuses()).toBe("neither neither");
  await beat(2, 0);
  expect(server.statuses()).toBe("heard neither");
  await beat(10, 0);
  expect([server.statuses(), server.changes]).toEqual(["heard silent", 2]);
  await beat(4, 1);
  expect(server.statuses()).toBe("silent heard");
});

test("a rolling restart of the servers preserves node liveness, and extends no timeout", async () => {
  const { start, beat } = await regionOf(3);
  const first = await start("a");
  await beat(4, 0, 1);
  const second = await start("b");
  first.stop();
  expect(second.statuses()).toBe("heard heard silent");
  await beat(1, 0);
  const third = await start("c");
  second.stop();
  expect(third.statuses()).toBe("heard heard silent");
  await beat(2, 0);
  expect(third.statuses()).toBe("heard silent silent");
});

test("a server that starts learns of more nodes than fit in one message", async () => {
  const { start, collector, clock } = await regionOf(0);
  await start("a");
  const ids = Array.from({ length: 20_001 }, (_, n) => `node-${n}`);
  collector.heard(ids);
  await clock.advance(300);
  const { nodes } = await start("b");
  expect(ids.filter((id) => !nodes.isHeard(id))).toEqual([]);
});

test("while a server is cut off, no node falls silent, and a silent one stays so", async () => {
  const { start, beat } = await regionOf(2);
  const server = await start("a");
  await beat(4, 0);
  server.isCutOff = true;
  await beat(60);
  server.isCutOff = false;
  await beat(1);
  expect(server.statuses()).toBe("neither silent");
  await beat(2);
  expect(server.statuses()).toBe("silent silent");
});

test("a node that registers later gets a full heartbeat timeout", async () => {
  const { cluster, start, beat } = await regionOf(0);
  const server = await start("a");
  await beat(10);
  await cluster.nodes(1);
  await beat(2);
  expect(server.statuses()).toBe("neither");
});
