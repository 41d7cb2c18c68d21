// Garbage collection by a real leader, with real workers and agents. Catches: a configured threshold that is
// ignored, a collection that deletes running work, and allocations that never end.
import { Cluster } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { call, type Json, watchUntil } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";

const EAGER = {
  job_gc_interval: "500ms",
  job_gc_threshold: "1s",
  eval_gc_threshold: "1s",
  batch_eval_gc_threshold: "1s",
  deployment_gc_threshold: "1s",
};

test("ended jobs are collected with their allocations and evaluations, and a running job is kept", async () => {
  await using cluster = await Cluster.start({
    regions: [{ name: "us", servers: 1, workers: 1, clients: 1 }],
    natsNodes: 0,
    config: ({ role }) => (role === "server" ? { server: EAGER } : {}),
  });
  const region = cluster.region("us");
  const http = region.servers[0]?.http ?? "";
  await call("PUT", `${http}/v1/jobs`, { Job: mockTaskJob("runs") });
  const running = (list: Json[]) => list.length === 1 && list[0].ClientStatus === "running";
  const { body } = await watchUntil<Json[]>(`${http}/v1/job/runs/allocations`, running);
  for (let n = 0; n < 5; n++) {
    const job = mockTaskJob(`ends-${n}`, { type: "batch", config: { run_for: "10ms" } });
    expect((await call("PUT", `${http}/v1/jobs`, { Job: job })).status).toBe(200);
  }
  await eventually("what ended is gone", async () => {
    const [jobs, allocations] = await Promise.all(
      ["jobs", "allocations"].map(async (list) => (await call<Json[]>("GET", `${http}/v1/${list}`)).body),
    );
    expect(jobs?.map(({ ID }) => ID)).toEqual(["runs"]);
    expect(allocations?.map(({ ID }) => ID)).toEqual([body[0].ID]);
    const evaluations = (await call<Json[]>("GET", `${http}/v1/evaluations`)).body;
    expect(evaluations.filter(({ JobID }) => JobID !== "runs")).toEqual([]);
  });
  expect((await call("GET", `${http}/v1/allocation/${body[0].ID}`)).body.ClientStatus).toBe("running");
});

const NODE = "us/client-1";
const TYPES = ["batch", "service", "sysbatch", "system"];

function startRegion(server: Record<string, string>): Promise<Cluster> {
  return Cluster.start({
    regions: [{ name: "us", servers: 1, clients: 1 }],
    natsNodes: 0,
    config: ({ role }) => (role === "server" ? { server } : {}),
  });
}

async function registerAll(http: string): Promise<void> {
  for (const type of TYPES) await call("PUT", `${http}/v1/jobs`, { Job: mockTaskJob(type, { type }) });
}

async function stopAll(http: string): Promise<void> {
  for (const type of TYPES) await call("DELETE", `${http}/v1/job/${type}`);
}

/** Waits until each job's allocation has the desired and the client status, as in `stop/lost`. */
function allAre(http: string, statuses: string): Promise<void> {
  return eventually(`all allocations are ${statuses}`, async () => {
    const { body } = await call<Json[]>("GET", `${http}/v1/allocations`);
    const found = body.map((it) => `${it.JobID} ${it.DesiredStatus}/${it.ClientStatus}`);
    expect(found.sort()).toEqual(TYPES.map((type) => `${type} ${statuses}`));
  });
}

function allAreCollected(http: string): Promise<void> {
  return eventually("everything is collected", async () => {
    await call("PUT", `${http}/v1/system/gc`);
    for (const list of ["jobs", "allocations", "evaluations", "deployments"])
      expect((await call("GET", `${http}/v1/${list}`)).body, list).toEqual([]);
  });
}

test("allocations that are stopped before their node has seen them are complete, and are collected", async () => {
  await using cluster = await startRegion({ heartbeat_grace: "1h" });
  const { http } = cluster.region("us");
  await cluster.kill(NODE);
  await registerAll(http);
  await allAre(http, "run/pending");
  await stopAll(http);
  await allAre(http, "stop/pending");

  await cluster.restart(NODE);
  await allAre(http, "stop/complete");
  await allAreCollected(http);
});

test("allocations that are stopped after their node has died are lost, and are collected", async () => {
  await using cluster = await startRegion({ min_heartbeat_ttl: "1s", heartbeat_grace: "6s" });
  const { http } = cluster.region("us");
  await registerAll(http);
  await allAre(http, "run/running");

  await cluster.kill(NODE);
  await stopAll(http);
  await allAre(http, "stop/lost");
  const { body: summary } = await call("GET", `${http}/v1/job/service/summary`);
  expect(summary.Summary.group).toMatchObject({ Running: 0, Lost: 1 });
  await allAreCollected(http);
  expect((await call("GET", `${http}/v1/nodes`)).body).toEqual([]);
});

test("a restart of its node agent does not change an ended allocation, which would postpone its collection", async () => {
  await using cluster = await startRegion({ heartbeat_grace: "1h" });
  const { http } = cluster.region("us");
  await registerAll(http);
  await allAre(http, "run/running");
  await stopAll(http);
  await allAre(http, "stop/complete");
  const ended = async () =>
    (await call<Json[]>("GET", `${http}/v1/allocations`)).body.filter((it) => it.JobID !== "later");
  const before = await ended();

  await cluster.restart(NODE);
  // A node agent reports in order.
  await call("PUT", `${http}/v1/jobs`, { Job: mockTaskJob("later") });
  await watchUntil(`${http}/v1/job/later/allocations`, ([it]) => it?.ClientStatus === "running");
  expect(await ended()).toEqual(before);
});
