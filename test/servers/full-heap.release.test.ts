// The cases of a full heap that `full-heap.gate.test.ts` leaves out: the embedded log, other regions, and restores.
import { Cluster, type ClusterProcess } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { FullServer, NO_MEMORY, SMALL_HEAP } from "./full-heap.ts";

test("full servers survive each other's lists, and an empty server with the same limit restores a backup", async () => {
  let body: Buffer;
  {
    await using cluster = await Cluster.start({ ...SMALL_HEAP, regions: ["us", "eu"], natsNodes: 0 });
    const [us, eu] = ["us", "eu"].map((name) => new FullServer(cluster.region(name).servers[0] as ClusterProcess));
    if (us === undefined || eu === undefined) throw new Error("a region is missing");
    await us.populate(cluster);
    await Promise.all([us.fill(), eu.fill()]);
    const refusal = { status: 500, text: expect.stringMatching(NO_MEMORY) };
    expect(await eu.send({ method: "GET", path: "/v1/allocations?region=us" })).toEqual(refusal);
    await eventually(async () => expect(await eu.ok("GET", "/v1/allocations?region=us&per_page=50")).toHaveLength(50));
    await us.readEveryRoute();
    body = await us.backup();
    expect([us.part.state, eu.part.state]).toEqual(["running", "running"]);
  }
  await using cluster = await Cluster.start({ ...SMALL_HEAP, regions: ["us"], natsNodes: 0 });
  const empty = new FullServer(cluster.region("us").servers[0] as ClusterProcess);
  const { pid } = empty.part;
  expect(await empty.send({ method: "PUT", path: "/v1/operator/snapshot", body })).toMatchObject({ status: 200 });
  await eventually(() => empty.ok("GET", "/v1/job/many"));
  expect(empty.part).toMatchObject({ pid, state: "running" });
});
