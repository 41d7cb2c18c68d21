// No request ends a server whose state is at the heap guard's limit. Catches: a route that builds a second state, or a
// copy of a large part of it, without streaming it or asking the guard.
import { Cluster, type ClusterProcess } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { largeJob } from "../support/jobs.ts";
import { CONFIG, FullServer, MANY, NO_MEMORY, SMALL_HEAP } from "./full-heap.ts";

test("with the state at the guard's limit, every route is called, and the server lives", async () => {
  const config = () => ({ ...CONFIG, acl: { enabled: true } });
  await using cluster = await Cluster.start({ ...SMALL_HEAP, regions: ["us"], natsNodes: 1, config });
  const server = new FullServer(cluster.region("us").servers[0] as ClusterProcess);
  await server.populate(cluster);
  await server.fill();
  // The event buffer starts after the snapshot.
  const body = await server.backup();
  await server.restart();
  await server.fill();
  const { pid } = server.part;
  const refusal = { status: 500, text: expect.stringMatching(NO_MEMORY) };

  const replay = { method: "GET", path: `/v1/event/stream?index=${server.oldIndex}` };
  for (let n = 0; n < 3; n++) expect(await server.send(replay)).toEqual({ ...refusal, status: 400 });
  // The cache of their JSON must not become a second copy of the jobs.
  for (const id of server.fillers) await server.send({ method: "GET", path: `/v1/job/${id}` });
  await server.readEveryRoute();
  await server.callEveryMethod("read");
  const Job = { ...MANY, ID: "planned" };
  await Promise.all([1, 2].map(() => server.send({ method: "PUT", path: "/v1/job/planned/plan", body: { Job } })));

  // An operator can still look, and free memory.
  expect(await server.ok("GET", "/v1/allocations?per_page=100")).toHaveLength(100);
  expect(await server.send({ method: "PUT", path: "/v1/operator/snapshot", body })).toEqual(refusal);
  await server.writeEveryRoute();
  await server.callEveryMethod("write");
  // One log entry stops a large part of the allocations, and a subscriber gets an event for each.
  const subscriber = new AbortController();
  await server.send({ method: "GET", path: "/v1/event/stream?index=now&topic=Allocation" }, subscriber.signal);
  await server.ok("DELETE", "/v1/job/many");
  await server.reaches("many", { Running: 0 });
  subscriber.abort();
  for (const id of ["many", ...server.fillers]) await server.ok("DELETE", `/v1/job/${id}?purge=true`);
  await server.ok("PUT", "/v1/system/gc");
  await eventually(() => server.ok("PUT", "/v1/jobs", { Job: largeJob("again") }));
  expect(server.part).toMatchObject({ pid, state: "running" });
});
