import { mockJob, mockNode } from "@steppe/model/internal";
import type { Job, Plan } from "@steppe/proto";
import { expect, test } from "vitest";
import { schedule } from "./schedule.ts";
import { World } from "./testing/world.ts";
import { Underway } from "./underway.ts";

function jobOf(ID: string, Count: number): Job {
  const job = mockJob({ ID });
  return { ...job, TaskGroups: job.TaskGroups.map((it) => ({ ...it, Count, Networks: [], Services: [] })) };
}

function world() {
  const world = new World();
  // The node has capacity for seven allocations.
  world.addNodes(mockNode({}, 0));
  const underway = new Underway(world.state);
  const plan = (job: Job) =>
    schedule(world.state, world.register(job), { now: world.now, random: world.random, underway });
  return { world, underway, plan };
}

const placed = ({ Placements }: Plan) => Placements.reduce((sum, { NameIndexes }) => sum + NameIndexes.length, 0);

test("an in-flight plan reserves its resources until its outcome is known", () => {
  const { underway, plan } = world();
  const first = plan(jobOf("first", 5));
  underway.add(first);
  expect([placed(first), placed(plan(jobOf("second", 5)))]).toEqual([5, 2]);
  underway.remove(first);
  expect(placed(plan(jobOf("third", 5)))).toBe(5);
});

test("an in-flight plan without placements reserves nothing", () => {
  const { underway, plan } = world();
  underway.add(plan(jobOf("none", 0)));
  expect(underway.isEmpty).toBe(true);
});

test("an in-flight plan for a removed node reserves nothing on other nodes", () => {
  const { world: it, underway, plan } = world();
  underway.add(plan(jobOf("first", 5)));
  it.run({ $case: "DeregisterNodes", value: { NodeIDs: [mockNode({}, 0).ID] } });
  it.addNodes(mockNode({}, 1));
  expect(placed(plan(jobOf("second", 7)))).toBe(7);
});
