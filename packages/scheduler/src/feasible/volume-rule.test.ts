import { mockJob, mockNode } from "@steppe/model/internal";
import { type DeepPartial, VolumeRequest } from "@steppe/proto";
import { expect, test } from "vitest";
import { World } from "../testing/world.ts";

const ALONE = "single-node-single-writer";

/** Each node has a dynamic volume "data" of the namespace "default". */
function worldOf(nodes: number): World {
  const world = new World();
  const RequestedCapabilities = [ALONE, "single-node-writer"].map((AccessMode) => ({
    AccessMode,
    AttachmentMode: "file-system",
  }));
  const nodeOf = (_: unknown, n: number) => {
    const volume = { ID: `v${n}`, Name: "data" };
    return mockNode(
      { HostVolumes: { data: volume }, DynamicVolumes: [{ ...volume, Namespace: "default", RequestedCapabilities }] },
      n,
    );
  };
  world.addNodes(...Array.from({ length: nodes }, nodeOf));
  return world;
}

function jobOf(ID: string, Count: number, request: DeepPartial<VolumeRequest> = {}) {
  const job = mockJob({ ID });
  const Volumes = { data: VolumeRequest.create({ Type: "host", Source: "data", ...request }) };
  return { ...job, TaskGroups: job.TaskGroups.map((group) => ({ ...group, Count, Volumes })) };
}

test("a single-writer volume allows one allocation across all jobs", () => {
  const world = worldOf(2);
  const [first, second] = [jobOf("first", 3, { AccessMode: ALONE }), jobOf("second", 1, { AccessMode: ALONE })];
  for (const job of [first, second]) world.process(world.register(job));
  expect(new Set(world.live(first).map(({ NodeID }) => NodeID)).size).toBe(2);
  expect([world.live(first).length, world.live(second).length]).toEqual([2, 0]);
});

test("a later evaluation adds no second writer, but an update can replace the writer", () => {
  const world = worldOf(1);
  const job = jobOf("web", 2, { AccessMode: ALONE });
  world.process(world.register(job));
  expect(world.plan(world.evaluate(job)).Placements).toEqual([]);
  const [before] = world.live(job);
  world.process(world.register({ ...jobOf("web", 1, { AccessMode: ALONE }), Meta: { version: "2" } }));
  expect(world.live(job).map(({ ID }) => ID === before?.ID)).toEqual([false]);
});

test("if two plans claim one single-writer volume, only the first places its allocation", () => {
  const world = worldOf(1);
  const jobs = ["first", "second"].map((id) => jobOf(id, 1, { AccessMode: ALONE }));
  const plans = jobs.map((job) => world.register(job)).map((evaluation) => world.plan(evaluation));
  expect(plans.map(({ Placements }) => Placements.length)).toEqual([1, 1]);
  for (const plan of plans) world.apply(plan);
  expect(jobs.map((job) => world.live(job).length)).toEqual([1, 0]);
});

test("a request for an access mode that the volume lacks is not placed", () => {
  const world = worldOf(1);
  const { Result } = world.process(world.register(jobOf("web", 1, { AccessMode: "single-node-multi-writer" })));
  expect(Result?.QueuedAllocations).toEqual({ web: 1 });
});

test.each([true, false])("an allocation waits for its down node only if its volume is sticky (%s)", (Sticky) => {
  const world = worldOf(2);
  const job = jobOf("web", 1, { Sticky });
  world.process(world.register(job));
  const home = world.live(job)[0]?.NodeID ?? "";
  world.setStatus(home, "down");
  world.process(world.evaluate(job));
  expect(world.live(job)).toHaveLength(Sticky ? 0 : 1);
  world.setStatus(home, "ready");
  world.process(world.evaluate(job));
  expect(world.live(job).map(({ NodeID }) => NodeID === home)).toEqual([Sticky]);
});
