// Sequences of changes to a job. test/nomad-parity/sequences compares such sequences with Nomad.
import { mockJob, mockNode, mockSystemJob } from "@steppe/model/internal";
import { type Job, RevertJob, ScaleJob } from "@steppe/proto";
import { decodeSnapshot, encodeSnapshot, tableDigests } from "@steppe/state";
import { describe, expect, test } from "vitest";
import { World } from "../testing/world.ts";

function region(Version?: number) {
  const world = new World();
  if (Version === undefined) world.raiseLogVersion();
  else world.run({ $case: "RaiseLogVersion", value: { Version } });
  world.addNodes(mockNode({}, 0), mockNode({}, 1));
  return world;
}

const withCount = (job: Job, Count: number) => ({ ...job, TaskGroups: job.TaskGroups.map((it) => ({ ...it, Count })) });
const stored = (world: World, job: Job) => world.state.jobs.get(job.Namespace, job.ID)?.job as Job;

function run(world: World, job: Job) {
  world.register(job);
  world.settle();
  return world.live(job).length;
}

function scale(world: World, { Namespace, ID: JobID }: Job, Count: number) {
  const { Refusal } = world.run({
    $case: "ScaleJob",
    value: ScaleJob.create({ Namespace, JobID, Group: "web", Count }),
  });
  world.settle();
  return Refusal?.Message;
}

function revert(world: World, { Namespace, ID: JobID }: Job, JobVersion: number) {
  world.run({ $case: "RevertJob", value: RevertJob.create({ Namespace, JobID, JobVersion }) });
  world.settle();
}

describe("`Stop` in a submitted job", () => {
  const job = withCount(mockJob(), 2);

  test("stops the job, and cancels its deployment", () => {
    const world = region();
    run(world, job);
    expect(run(world, { ...job, Stop: true })).toBe(0);
    expect(stored(world, job)).toMatchObject({ Stop: true, Status: "dead", Version: 1 });
    expect(world.deployment(job).StatusDescription).toBe("Cancelled because job is stopped");
  });

  test("keeps a new or an edited job stopped, and makes no version if nothing changed", () => {
    const world = region();
    expect(run(world, { ...job, Stop: true })).toBe(0);
    expect(run(world, { ...job, Stop: true, Meta: { owner: "ops" } })).toBe(0);
    run(world, stored(world, job));
    expect(stored(world, job)).toMatchObject({ Status: "dead", Version: 1 });
  });

  test("ends the wait of a job that fits no node", () => {
    const [world, unplaceable] = [region(), { ...job, Datacenters: ["nowhere"] }];
    run(world, unplaceable);
    run(world, { ...unplaceable, Stop: true });
    expect(stored(world, job).Status).toBe("dead");
  });

  test("comes back with a revert", () => {
    const world = region();
    for (const Stop of [false, true, false]) run(world, { ...job, Stop });
    revert(world, job, 1);
    expect(world.live(job)).toEqual([]);
  });

  test("stays through a scaling, whose count the next start uses", () => {
    const world = region();
    run(world, { ...job, Stop: true });
    expect(scale(world, job, 1)).toBeUndefined();
    expect(world.live(job)).toEqual([]);
    expect(run(world, { ...stored(world, job), Stop: false })).toBe(1);
  });

  test("is ignored at log version 17", () => {
    expect(run(region(17), { ...job, Stop: true })).toBe(2);
  });
});

describe.each(["system", "sysbatch"])("a %s job with count 0", (Type) => {
  const job = mockSystemJob({ Type });

  test("runs nothing until it is scaled to 1, and stops when it is scaled back", () => {
    const world = region();
    expect(run(world, withCount(job, 0))).toBe(0);
    scale(world, job, 1);
    expect(world.live(job)).toHaveLength(2);
    if (Type === "system") world.rollOut(job);
    scale(world, job, 0);
    expect(world.live(job)).toEqual([]);
  });

  test("that an earlier release stored keeps running, on every replica", () => {
    const world = region(17);
    expect(run(world, withCount(job, 0))).toBe(2);
    const before = world.live(job);
    world.raiseLogVersion();
    world.process(world.evaluate(job));
    expect(world.live(job)).toEqual(before);
    expect(before.map((it) => it.Job.TaskGroups[0]?.Count)).toEqual([1, 1]);
    const restored = decodeSnapshot(Buffer.concat([...encodeSnapshot(world.state)]));
    expect(tableDigests(restored)).toEqual(tableDigests(world.state));
    expect(run(world, withCount(job, 0))).toBe(0);
  });
});
