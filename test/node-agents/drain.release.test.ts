// Drains, cut-off nodes and planned jobs, with real agents.
import { Cluster, type Region } from "@steppe/cluster";
import { expect, test } from "vitest";
import { call, type Json, watchUntil } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";

/** The grace outlasts a stall of a busy machine. */
const FAST_HEARTBEATS = { min_heartbeat_ttl: "1s", heartbeat_grace: "6s", failover_heartbeat_ttl: "20s" };
/** Healthy after a moment, so that a drain goes on. */
const QUICK = { Update: { MinHealthyTime: 100e6 }, Migrate: { MinHealthyTime: 100e6 } };

const runningOn = (list: Json[], node: string) =>
  list.filter((it) => it.NodeID === node && it.DesiredStatus === "run" && it.ClientStatus === "running").length;

async function twoNodes(cluster: Cluster) {
  const region = await cluster.addRegion({ name: "us", servers: 1, workers: 1, clients: 1 });
  const http = region.servers[0]?.http ?? "";
  const nodes = await watchUntil<Json[]>(`${http}/v1/nodes`, (list) => list.length === 1);
  return { region, http, first: nodes.body[0].ID as string };
}

async function secondNode(cluster: Cluster, region: Region, http: string) {
  await cluster.add(region.name, "client");
  await watchUntil<Json[]>(`${http}/v1/nodes`, (list) => list.length === 2);
}

test("a drain without a deadline moves a service to the other node, and completes", async () => {
  await using cluster = await Cluster.start({ regions: [], natsNodes: 0 });
  const { region, http, first } = await twoNodes(cluster);
  const url = `${http}/v1/job/mover`;
  const spec = mockTaskJob("mover", { count: 3, group: QUICK });
  const dry = await call("PUT", `${url}/plan`, { Job: spec, Diff: true });
  expect(dry.body).toMatchObject({
    Annotations: { DesiredTGUpdates: { group: { Place: 3 } } },
    JobModifyIndex: 0,
    FailedTGAllocs: null,
    Diff: { Type: "Added", TaskGroups: [{ Updates: { create: 3 } }] },
  });
  expect((await call("GET", url)).status).toBe(404);
  await call("PUT", url, { Job: spec });
  await watchUntil<Json[]>(`${url}/allocations`, (list) => runningOn(list, first) === 3);
  await secondNode(cluster, region, http);

  const drained = await call("PUT", `${http}/v1/node/${first}/drain`, {
    DrainSpec: { Deadline: 0 },
    Meta: { why: "x" },
  });
  expect(drained.body).toMatchObject({ EvalIDs: null, NodeModifyIndex: drained.index });
  const moved = (list: Json[]) =>
    runningOn(list, first) === 0 && list.filter((it) => it.DesiredStatus === "run").length === 3;
  await watchUntil<Json[]>(`${url}/allocations`, moved);
  const node = await watchUntil<Json>(`${http}/v1/node/${first}`, (it) => it.Drain === false);
  expect(node.body).toMatchObject({
    SchedulingEligibility: "ineligible",
    DrainStrategy: null,
    LastDrain: { Status: "complete", Meta: { why: "x" } },
  });
  const eligible = await call("PUT", `${http}/v1/node/${first}/eligibility`, { Eligibility: "eligible" });
  expect(eligible.status).toBe(200);
  expect((await call("PUT", `${http}/v1/node/${first}/evaluate`)).body.EvalIDs).toBeNull();
});

test("a drain stops a batch task at its deadline without replacing it, and the evaluation says why", async () => {
  await using cluster = await Cluster.start({ regions: [], natsNodes: 0 });
  const { region, http, first } = await twoNodes(cluster);
  const url = `${http}/v1/job/worker`;
  await call("PUT", url, { Job: mockTaskJob("worker", { type: "batch" }) });
  await watchUntil<Json[]>(`${url}/allocations`, (list) => runningOn(list, first) === 1);
  await secondNode(cluster, region, http);
  const began = performance.now();
  await call("PUT", `${http}/v1/node/${first}/drain`, { DrainSpec: { Deadline: 6e9 } });
  const ended = (list: Json[]) => list.every((it) => it.DesiredStatus === "stop" && it.ClientStatus === "complete");
  const { body: allocations } = await watchUntil<Json[]>(`${url}/allocations`, ended);
  expect(performance.now() - began).toBeGreaterThan(5_000);
  expect(allocations).toHaveLength(1);
  await watchUntil<Json>(`${http}/v1/node/${first}`, (it) => it.LastDrain?.Status === "complete");
  const { body: evaluations } = await call<Json[]>("GET", `${url}/evaluations`);
  expect(evaluations.map((it) => it.StatusDescription).join()).toContain("a node drain stopped unfinished allocations");
});

test("a frozen node's allocation becomes unknown, and is kept when the node returns", async () => {
  await using cluster = await Cluster.start({
    regions: [],
    natsNodes: 0,
    config: ({ role }) => (role === "server" ? { server: FAST_HEARTBEATS } : {}),
  });
  const { region, http, first } = await twoNodes(cluster);
  const url = `${http}/v1/job/survivor`;
  const Disconnect = { LostAfter: 3_600e9, Replace: true, Reconcile: "keep_original" };
  await call("PUT", url, { Job: mockTaskJob("survivor", { group: { Disconnect } }) });
  await watchUntil<Json[]>(`${url}/allocations`, (list) => runningOn(list, first) === 1);
  await secondNode(cluster, region, http);
  const agent = region.clients[0];
  agent?.pause();
  const replaced = (list: Json[]) =>
    list.some((it) => it.ClientStatus === "unknown") && list.some((it) => it.ClientStatus === "running");
  await watchUntil<Json[]>(`${url}/allocations`, replaced);
  expect((await call("GET", `${http}/v1/node/${first}`)).body.Status).toBe("disconnected");
  agent?.resume();
  const kept = (list: Json[]) =>
    runningOn(list, first) === 1 && list.filter((it) => it.DesiredStatus === "run").length === 1;
  await watchUntil<Json[]>(`${url}/allocations`, kept);
  const { body } = await call<Json[]>("GET", `${url}/evaluations`);
  expect(body.map((it) => it.TriggeredBy)).toContain("reconnect");
});
