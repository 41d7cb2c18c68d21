// Sequences of changes to a job. test/nomad-parity/sequences compares such sequences with Nomad.
import { mockBatchJob, mockJob, mockNode, mockSystemJob } from "@steppe/model/internal";
import {
  DeregisterJob,
  DispatchJob,
  FailDeployment,
  type Job,
  RegisterJob,
  ReschedulePolicy,
  RevertJob,
  ScaleJob,
  type UpdateStrategy,
} from "@steppe/proto";
import { decodeSnapshot, encodeSnapshot, type State, tableDigests } from "@steppe/state";
import { describe, expect, test } from "vitest";
import { World } from "../testing/world.ts";

function region(logVersion?: number) {
  const world = new World(1, logVersion);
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
    // That release placed a group of count 0 like one of count 1.
    const evaluation = world.register(withCount(job, 0));
    const group = world.state.jobs.get("default", job.ID)?.job.TaskGroups[0] ?? expect.unreachable();
    group.Count = 1;
    world.process(evaluation);
    group.Count = 0;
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

describe("a service whose reschedule attempts are spent", () => {
  function spent(failures: number) {
    const [world, job] = [region(), withCount(mockJob(), 2)];
    for (const group of job.TaskGroups) group.ReschedulePolicy = ReschedulePolicy.create({ Attempts: 0 });
    run(world, job);
    world.rollOut(job);
    for (const allocation of world.live(job).slice(0, failures)) world.report(allocation, "failed");
    world.settle();
    return { world, job };
  }

  test("runs again after a stop and a start", () => {
    const { world, job } = spent(2);
    expect(run(world, job)).toBe(0);
    world.process(world.deregister(job));
    expect(run(world, job)).toBe(2);
  });

  test("runs again after a scaling to 0 and back", () => {
    const { world, job } = spent(2);
    for (const count of [0, 2]) scale(world, job, count);
    expect(world.live(job)).toHaveLength(2);
  });

  test("ends an update in place when the other allocations are healthy", () => {
    const { world, job } = spent(1);
    run(world, { ...job, Priority: 60 });
    world.rollOut(job);
    expect(world.deployment(job)).toMatchObject({ JobVersion: 1, Status: "successful" });
    expect(world.live(job)).toHaveLength(1);
  });

  test("begins no deployment that has nothing to wait for", () => {
    const { world, job } = spent(2);
    run(world, { ...job, Priority: 60 });
    expect(world.deployment(job).JobVersion).toBe(0);
    expect(stored(world, job).Status).toBe("dead");
  });
});

describe("a rollback", () => {
  function deployed() {
    const [world, job] = [region(), withCount(mockJob(), 2)];
    for (const group of job.TaskGroups) group.Update = { ...(group.Update as UpdateStrategy), AutoRevert: true };
    run(world, job);
    world.rollOut(job);
    const failUpdate = () => {
      run(world, { ...job, Meta: { release: "2" } });
      world.run({ $case: "FailDeployment", value: FailDeployment.create({ DeploymentID: world.deployment(job).ID }) });
      return stored(world, job);
    };
    return { world, job, failUpdate };
  }

  test("returns to a scaled count, although a scaling to 0 has no deployment", () => {
    const { world, job, failUpdate } = deployed();
    scale(world, job, 0);
    expect(failUpdate()).toMatchObject({ Version: 3, Stable: true, TaskGroups: [{ Count: 0 }] });
  });

  test("never stops the job", () => {
    const { world, job, failUpdate } = deployed();
    world.process(world.deregister(job));
    world.run({
      $case: "SetJobStability",
      value: { Namespace: "default", JobID: job.ID, JobVersion: 1, Stable: true },
    });
    expect(failUpdate()).toMatchObject({ Version: 3, Stop: false, Meta: job.Meta });
  });
});

test("a deployment without canaries can be promoted, as in Nomad", () => {
  const [world, job] = [region(), mockJob()];
  run(world, job);
  expect(world.promote(job).Refusal).toBeUndefined();
  expect(world.deployment(job)).toMatchObject({ Status: "running", TaskGroups: { web: { Promoted: true } } });
});

describe("the children of a purged job whose ID is used again", () => {
  const parent = mockBatchJob({ ParameterizedJob: { Payload: "optional", MetaRequired: [], MetaOptional: [] } });
  const counts = (state: State) => state.jobs.get("default", parent.ID)?.summary.Children;
  const purge = (world: World, JobID: string) =>
    world.run({ $case: "DeregisterJob", value: DeregisterJob.create({ Namespace: "default", JobID, Purge: true }) });

  function dispatch(world: World) {
    const value = DispatchJob.create({ Namespace: "default", JobID: parent.ID, IdempotencyToken: "once" });
    const { JobID } = world.run({ $case: "DispatchJob", value });
    world.settle();
    return JobID;
  }

  function reused(Version?: number) {
    const world = region(Version);
    const register = () => world.run({ $case: "RegisterJob", value: RegisterJob.create({ Job: parent }) });
    register();
    const child = dispatch(world);
    purge(world, parent.ID);
    register();
    return { world, child };
  }

  test("keep their idempotency tokens, also on a restored replica", () => {
    const { world, child } = reused();
    expect(dispatch(world)).toBe(child);
    const restored = decodeSnapshot(Buffer.concat([...encodeSnapshot(world.state)]));
    expect([...(restored.jobs.get("default", parent.ID)?.children ?? [])]).toEqual([`default/${child}`]);
  });

  test("are counted by the new job, and as dead once they are purged", () => {
    const { world, child } = reused();
    expect(counts(world.state)).toEqual({ Pending: 0, Running: 1, Dead: 0 });
    purge(world, child);
    expect(counts(world.state)).toEqual({ Pending: 0, Running: 0, Dead: 1 });
  });

  test("are unknown to the new job at log version 17, and counted from the upgrade on", () => {
    const { world, child } = reused(17);
    expect(dispatch(world)).not.toBe(child);
    world.raiseLogVersion();
    expect(counts(world.state)).toEqual({ Pending: 0, Running: 2, Dead: 0 });
  });
});

test("after a promotion, an update and the successor of a failure take different names", () => {
  const [world, job] = [region(), withCount(mockJob(), 3)];
  for (const group of job.TaskGroups) {
    group.ReschedulePolicy = ReschedulePolicy.create({ Attempts: 0 });
    group.Update = { ...(group.Update as UpdateStrategy), Canary: 1, MaxParallel: 3 };
  }
  run(world, job);
  world.rollOut(job);
  for (const allocation of world.live(job)) if (allocation.NameIndex < 2) world.report(allocation, "failed");
  run(world, { ...job, Meta: { release: "2" } });
  world.heal(job);
  world.promote(job);
  world.rollOut(job);
  expect(world.names(job)).toEqual(["web[0]", "web[1]", "web[2]"]);
});
