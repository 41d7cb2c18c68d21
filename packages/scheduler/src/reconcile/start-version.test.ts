// Multiregion jobs without failover, while their newest version is not the one that runs.
import { SECOND } from "@steppe/model";
import { mockJob, mockNode, mockSystemJob } from "@steppe/model/internal";
import type { UpdateStrategy } from "@steppe/proto";
import { describe, expect, it } from "vitest";
import { FailoverWorld } from "../testing/failover-world.ts";

function stable(update: Partial<UpdateStrategy> = {}, job = mockJob()) {
  const world = new FailoverWorld(job.Type === "system" ? 1 : 2, { MaxParallel: 1, ...update }, 1, job);
  world.meta = {};
  return world.submit().finish();
}

function misspell(world: FailoverWorld) {
  world.job.Constraints = [{ LTarget: `\${attr.kernel.name}`, Operand: "=", RTarget: "linxu" }];
  return world.submit().takeTurn();
}

function enlarge(world: FailoverWorld) {
  for (const { Resources } of world.job.TaskGroups[0]?.Tasks ?? []) Object.assign(Resources ?? {}, { MemoryMB: 1e6 });
  return world.submit().takeTurn();
}

const first = (world: FailoverWorld) => world.live(world.job)[0] ?? expect.unreachable();
const groupOf = (world: FailoverWorld) => world.deployment(world.job).TaskGroups.web;
const current = ({ state, job }: FailoverWorld) => state.jobs.get("default", job.ID)?.job;

describe.each<[string, () => FailoverWorld]>([
  ["a rejected canary", () => stable({ Canary: 1 }).submit().takeTurn().turnHealthy().fail()],
  ["a failed deployment", () => stable().submit().takeTurn().fail()],
  ["a misspelt constraint", () => misspell(stable())],
  ["an update that needs too much memory", () => enlarge(stable())],
])("after %s", (_, begin) => {
  it.each<[string, (world: FailoverWorld) => void]>([
    ["is lost", (world) => world.setStatus(first(world).NodeID, "down")],
    ["migrates", (world) => world.migrate(first(world))],
    ["fails", (world) => world.report(first(world), "failed")],
  ])("an allocation that %s is replaced with the proved version", (_, fault) => {
    const world = begin();
    const before = first(world);
    fault(world);
    world.now += 10 * SECOND;
    world.settle();
    expect(world.versions).toEqual([0, 0]);
    expect(world.live(world.job)).not.toContain(before);
  });
});

describe("the progress deadline", () => {
  it.each([misspell, enlarge])("starts when an update fits no node, and ends with the turn (%#)", (update) => {
    const world = update(stable());
    expect(groupOf(world)?.RequireProgressBy).toBeGreaterThan(world.now);
    expect(groupOf(world.move("running", "pending"))?.RequireProgressBy).toBe(0);
  });

  it("does not start for a first version that waits for a node", () => {
    const world = new FailoverWorld(2);
    expect(groupOf(enlarge(world))?.RequireProgressBy).toBe(0);
  });

  it("starts again for the replacement of a canary that awaited promotion", () => {
    const world = stable({ Canary: 1 }).submit().takeTurn().turnHealthy();
    world.now += 3600 * SECOND;
    world.migrate(...world.live(world.job).filter(({ isCanary }) => isCanary));
    world.settle();
    expect(groupOf(world)?.RequireProgressBy).toBeGreaterThan(world.now);
  });
});

describe("a scaling", () => {
  it("before the region's turn starts the proved version, and keeps the deployment", () => {
    const world = stable().submit();
    const { ID } = world.deployment(world.job);
    expect(world.scale(3).versions).toEqual([0, 0, 0]);
    expect(world.deployment(world.job)).toMatchObject({ ID, Status: "pending", JobVersion: 2 });
    expect(world.finish().versions).toEqual([2, 2, 2]);
  });

  it("after the region's turn starts the new version", () => {
    const world = stable().submit().takeTurn().turnHealthy().turnHealthy().scale(3);
    expect([world.status, world.versions]).toEqual(["blocked", [1, 1, 2]]);
    expect(world.finish().versions).toEqual([2, 2, 2]);
  });

  it("during the region's turn is rejected, as in Nomad", () => {
    expect(() => stable().submit().takeTurn().scale(3)).toThrow("job scaling blocked due to active deployment");
  });

  it("outlasts a rollback", () => {
    const world = stable({ AutoRevert: true });
    const { Meta } = current(world) ?? {};
    expect(current(world.submit().scale(5).fail())).toMatchObject({ Meta, TaskGroups: [{ Count: 5 }] });
  });
});

describe("a system job", () => {
  const system = () => stable({}, mockSystemJob());

  it.each<[string, () => FailoverWorld]>([
    ["waits for its turn", () => system().submit()],
    ["fits no node", () => misspell(system())],
    [
      "has failed",
      () => {
        const world = system().submit().takeTurn();
        for (const it of world.live(world.job).filter(({ Job }) => Job.Version === 1))
          world.report(it, "running", {}, false);
        return world.fail();
      },
    ],
  ])("whose update %s runs the proved version, also on a new node", (_, begin) => {
    const world = begin();
    world.addNodes(mockNode({}, 9));
    world.process(world.evaluate(world.job));
    expect(world.versions).toEqual([0, 0, 0, 0, 0]);
  });

  it("does not restart a failed task of the proved version in a loop", () => {
    const world = system().submit();
    const failed = first(world);
    world.report(failed, "failed");
    world.settle();
    expect(world.live(world.job).map(({ NodeID }) => NodeID)).not.toContain(failed.NodeID);
  });

  it("leaves a region that its update excludes once the rollout has succeeded", () => {
    expect(misspell(system()).finish().versions).toEqual([]);
  });
});
