import { mockNode, mockSystemJob } from "@steppe/model/internal";
import type { Job } from "@steppe/proto";
import { describe, expect, it } from "vitest";
import { violations } from "../testing/invariants.ts";
import { World } from "../testing/world.ts";

/** A system job whose first version is rolled out, on five nodes by default. */
function begin(update: Partial<NonNullable<Job["Update"]>> = {}, nodes = 5): { world: World; job: Job } {
  const world = new World();
  world.addNodes(...Array.from({ length: nodes }, (_, i) => mockNode({}, i)));
  const job = mockSystemJob();
  for (const group of job.TaskGroups) Object.assign(group.Update ?? {}, { MaxParallel: 2, Canary: 0, ...update });
  world.process(world.register(job));
  return { world, job };
}

function rolledOut(update: Partial<NonNullable<Job["Update"]>> = {}): { world: World; job: Job } {
  const begun = begin(update);
  begun.world.rollOut(begun.job);
  return begun;
}

const changed = (job: Job): Job => ({ ...job, Meta: { changed: "yes" } });
const versions = (world: World, job: Job) =>
  world
    .live(job)
    .map(({ Job }) => Job.Version)
    .sort();
const state = (world: World, job: Job) => world.deployment(job).TaskGroups.web;

describe("a system job's deployment", () => {
  it("the first version starts on all nodes at once, and becomes stable when all are healthy", () => {
    const { world, job } = begin({ Canary: 50 });
    expect(versions(world, job)).toEqual([0, 0, 0, 0, 0]);
    expect(state(world, job)).toMatchObject({ DesiredTotal: 5, DesiredCanaries: 0, PlacedAllocs: 5 });
    expect(world.deployment(job).Status).toBe("running");
    world.heal(job);
    expect(world.deployment(job).Status).toBe("successful");
    expect(world.state.jobs.get(job.Namespace, job.ID)?.job.Stable).toBe(true);
  });

  it("an update takes MaxParallel nodes at a time, and waits for them to be healthy", () => {
    const { world, job } = rolledOut();
    world.process(world.register(changed(job)));
    expect(versions(world, job)).toEqual([0, 0, 0, 1, 1]);
    world.process(world.evaluate(job));
    expect(versions(world, job)).toEqual([0, 0, 0, 1, 1]);
    world.heal(job);
    expect(versions(world, job)).toEqual([0, 1, 1, 1, 1]);
    world.rollOut(job);
    expect(versions(world, job)).toEqual([1, 1, 1, 1, 1]);
    expect(world.deployment(job)).toMatchObject({ Status: "successful", JobVersion: 1 });
  });

  it("canaries run on a percentage of the nodes, rounded up, and the rest wait for promotion", () => {
    const { world, job } = rolledOut({ Canary: 50, MaxParallel: 5 });
    const plan = world.process(world.register(changed(job)));
    expect(versions(world, job)).toEqual([0, 0, 1, 1, 1]);
    expect(state(world, job)).toMatchObject({ DesiredCanaries: 3, DesiredTotal: 5, Promoted: false });
    expect(state(world, job)?.PlacedCanaries).toHaveLength(3);
    expect(plan.Placements[0]?.Canaries).toEqual([0, 1, 2]);
    expect(violations(world.state)).toEqual([]);
    world.heal(job);
    expect(versions(world, job)).toEqual([0, 0, 1, 1, 1]);
    expect(world.promote(job).Refusal).toBeUndefined();
    world.settle();
    expect(versions(world, job)).toEqual([1, 1, 1, 1, 1]);
    world.rollOut(job);
    expect(world.deployment(job).Status).toBe("successful");
  });

  it("there are at most MaxParallel canaries, as in Nomad", () => {
    const { world, job } = rolledOut({ Canary: 60, MaxParallel: 2 });
    world.process(world.register(changed(job)));
    world.heal(job);
    expect(versions(world, job)).toEqual([0, 0, 0, 1, 1]);
    expect(world.promote(job).Refusal).toBeUndefined();
  });

  it("an unhealthy allocation halts further updates", () => {
    const { world, job } = rolledOut();
    world.process(world.register(changed(job)));
    const [first] = world.live(job).filter(({ Job }) => Job.Version === 1);
    if (first !== undefined) world.report(first, "running", {}, false);
    world.process(world.evaluate(job));
    expect(versions(world, job)).toEqual([0, 0, 0, 1, 1]);
  });

  it("a rollback returns all nodes to the stable version", () => {
    const { world, job } = rolledOut({ AutoRevert: true });
    world.process(world.register(changed(job)));
    const DeploymentID = world.deployment(job).ID;
    world.run({
      $case: "FailDeployment",
      value: { Term: 0, DeploymentID, StatusDescription: "Failed due to unhealthy allocations", Rollback: true },
    });
    world.settle();
    expect(world.deployment(job).JobVersion).toBe(2);
    world.rollOut(job);
    // The allocations that the failed version never reached were updated in place.
    expect(versions(world, job)).toEqual([2, 2, 2, 2, 2]);
    expect(world.live(job).every(({ Job }) => Job.Meta.changed === undefined)).toBe(true);
  });

  it("while paused, new nodes get an allocation, but no node is updated until the deployment resumes", () => {
    const { world, job } = rolledOut();
    world.process(world.register(changed(job)));
    const DeploymentID = world.deployment(job).ID;
    world.run({ $case: "PauseDeployment", value: { DeploymentID, Pause: true } });
    world.addNodes(mockNode({}, 9));
    world.settle();
    world.heal(job);
    expect(versions(world, job)).toEqual([0, 0, 0, 1, 1, 1]);
    world.run({ $case: "PauseDeployment", value: { DeploymentID, Pause: false } });
    world.settle();
    expect(versions(world, job)).toEqual([0, 1, 1, 1, 1, 1]);
    world.rollOut(job);
    expect(world.deployment(job).Status).toBe("successful");
  });

  it("completes without a node that goes down meanwhile", () => {
    const { world, job } = rolledOut();
    world.process(world.register(changed(job)));
    world.setStatus(mockNode({}, 4).ID, "down");
    world.settle();
    world.rollOut(job);
    expect(versions(world, job)).toEqual([1, 1, 1, 1]);
    expect(world.deployment(job).Status).toBe("successful");
  });

  it("MaxParallel 0 updates all nodes at once, without a deployment", () => {
    const { world, job } = begin({ MaxParallel: 0 });
    world.process(world.register(changed(job)));
    expect(versions(world, job)).toEqual([1, 1, 1, 1, 1]);
    expect(world.state.deployments.latest(job.Namespace, job.ID)).toBeUndefined();
  });
});
