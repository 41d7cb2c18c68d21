import { SECOND } from "@steppe/model";
import { RegisterCopy } from "@steppe/proto";
import { describe, expect, it } from "vitest";
import { FailoverWorld } from "../testing/failover-world.ts";

const stable = (count: number, Canary = 0) => new FailoverWorld(count, { Canary }).submit().finish();
const ids = (world: FailoverWorld) => world.live(world.job).map(({ ID }) => ID);
const groupOf = (world: FailoverWorld) => world.deployment(world.job).TaskGroups.web;

describe("takeover and failback", () => {
  it.each([0, 2])("make no version or deployment and restart nothing, with an own count of %i", (count) => {
    const world = stable(count);
    const before = ids(world);
    expect(world.extra(3).versions).toEqual(Array(count + 3).fill(0));
    expect(ids(world.turnHealthy().extra(0))).toEqual(before);
    expect(world.state.deployments.byId.size).toBe(1);
    expect(world.state.jobs.get("default", world.job.ID)?.job).toMatchObject({ Version: 0, Status: "running" });
    expect(world.allocations(world.job).some(({ NoShutdownDelay }) => NoShutdownDelay)).toBe(false);
  });

  it("stop failed and unhealthy allocations before healthy ones", () => {
    const world = stable(2).extra(2).turnHealthy();
    for (const it of world.live(world.job).slice(0, 2)) world.report(it, it.NameIndex ? "failed" : "pending");
    const wanted = world
      .extra(0)
      .allocations(world.job)
      .filter((it) => it.DesiredStatus === "run");
    expect(wanted.map(({ NameIndex }) => NameIndex)).toEqual([2, 3]);
  });

  it.each(["running", "pending"])("keep a recovered allocation, and not one whose restarted task is %s", (State) => {
    const world = stable(1).extra(1).turnHealthy();
    const [own, extra] = world.live(world.job);
    world.reportRunning(extra ?? expect.unreachable(), { Restarts: 5 });
    world.now += 60 * SECOND;
    world.reportRunning(own ?? expect.unreachable(), { Restarts: 5, State });
    expect(ids(world.extra(0))).toEqual([extra?.ID]);
  });
});

describe("while a new version is unproved", () => {
  describe.each<[string, () => FailoverWorld, number[]]>([
    ["pending", () => stable(2).submit(), [0, 0, 0, 0]],
    ["failed by another region", () => stable(2).submit().fail(), [0, 0, 0, 0]],
    ["running", () => stable(2).submit().takeTurn(), [0, 0, 0, 1]],
    ["paused", () => stable(2).submit().takeTurn().move("running", "paused"), [0, 0, 0, 1]],
    ["failed", () => stable(2).submit().takeTurn().fail(), [0, 0, 0, 0]],
    ["with a canary", () => stable(2, 1).submit().takeTurn().turnHealthy(), [0, 0, 0, 0, 1]],
  ])("%s", (_, begin, versions) => {
    it("extra instances run the proved version", () => {
      expect(begin().extra(2).versions).toEqual(versions);
    });

    it("a drain stops everything, and the proved version starts after the drain", () => {
      const world = begin().extra(-2);
      expect(world.versions).toEqual([]);
      expect(world.extra(0).versions).toEqual([0, 0]);
    });
  });

  it("a standby runs the stable version, and catches up once the other regions are done", () => {
    const world = stable(0, 1).submit().takeTurn().extra(2).turnHealthy();
    expect([world.status, world.versions]).toEqual(["blocked", [0, 0]]);
    expect(world.move("blocked", "successful").versions).toEqual([0, 1]);
    expect(world.deployment(world.job).IsMultiregion).toBe(false);
    expect(world.finish().versions).toEqual([1, 1]);
  });

  it("a standby that takes over before its turn tries canaries", () => {
    expect(stable(0, 1).submit().extra(2).takeTurn().turnHealthy().versions).toEqual([0, 0, 1]);
  });

  it("a first version waits for its turn, except in a takeover", () => {
    const world = new FailoverWorld(2).submit();
    expect(world.versions).toEqual([]);
    expect(world.extra(1).versions).toEqual([0, 0, 0]);
    expect(world.finish().versions).toEqual([0, 0, 0]);
  });

  it.each([
    ["adds to the instances that the raised count has absorbed", 2, 4],
    ["does not start the instances that wait for the rollout", 0, 2],
  ])("a takeover %s", (_, extra, placed) => {
    const world = stable(1).extra(extra).turnHealthy();
    for (const group of world.job.TaskGroups) group.Count = 3;
    expect(world.submit().extra(0).versions).toEqual(Array(placed - 1).fill(0));
    expect(world.extra(1).turnHealthy().extra(1).versions).toEqual(Array(placed).fill(0));
  });

  it("a version from before a stop does not come back", () => {
    const world = stable(2);
    world.process(world.deregister(world.job));
    expect(world.submit().versions).toEqual([]);
  });
});

describe("an update of the groups", () => {
  const latest = (count: number, Canary = 0) => {
    const world = new FailoverWorld(count, { Canary });
    return world.submit().finish();
  };
  const regroup = (world: FailoverWorld, ...names: string[]) => {
    world.job.TaskGroups = names.map((Name) => ({ ...(world.job.TaskGroups[0] ?? expect.unreachable()), Name }));
    return world.submit();
  };
  const groups = (world: FailoverWorld) =>
    world
      .live(world.job)
      .map(({ TaskGroup }) => TaskGroup)
      .sort()
      .join(" ");

  it("renames a group like any update: in the region's turn, one by one, with takeovers on the proved version", () => {
    const world = regroup(latest(2).extra(1).turnHealthy(), "api");
    expect(groups(world)).toBe("web web web");
    expect(groups(world.extra(2).turnHealthy())).toBe("web web web web");
    expect(groups(world.takeTurn())).toBe("api web web web");
    expect(groups(world.finish())).toBe("api api api api");
  });

  it("renames a group although the same update adds another and changes the counts", () => {
    const world = latest(2).extra(1).turnHealthy();
    for (const group of world.job.TaskGroups) group.Count = 3;
    expect(groups(regroup(world, "api", "side"))).toBe("web web web web");
  });

  it("does not start an added group in a takeover, although the same update renames another", () => {
    expect(groups(regroup(latest(2), "api", "side").extra(1))).toBe("web web web");
  });

  it.each([[["web", "side"]], [["api"]]])(
    "is no split if one update renames and another adds, first to %j",
    (first) => {
      const world = regroup(latest(3), ...first);
      regroup(world, "api", "side").fail();
      world.setExtra(world.job, -1);
      world.settle();
      expect(groups(world)).toBe("web web");
    },
  );

  it("returns an added group to the version that another region has proved, when a later update fails", () => {
    const world = regroup(latest(1), "web", "side").prove().submit().takeTurn().fail();
    const running = world.live(world.job).map(({ TaskGroup, Job }) => `${TaskGroup} ${Job.Version}`);
    expect(running.sort()).toEqual(["side 1", "web 0"]);
  });

  it("does not start a group that is added again with the version from before its removal", () => {
    const world = regroup(regroup(latest(1), "web", "side").finish(), "web").finish();
    expect(groups(regroup(world, "web", "side").fail())).toBe("web");
  });

  it("places canaries for a renamed group", () => {
    expect(groups(regroup(latest(2, 1), "api").takeTurn().turnHealthy())).toBe("api web web");
  });

  it("keeps a removed group until the region's turn, and then until the added groups are healthy", () => {
    const world = latest(4);
    for (const group of world.job.TaskGroups) group.Count = 2;
    expect(groups(regroup(world, "a", "b"))).toBe("web web web web");
    expect(groups(world.takeTurn())).toBe("a b b web web");
    expect(groups(world.turnHealthy())).toBe("a a b b");
    expect(groups(regroup(world.finish(), "a"))).toBe("a a b b");
    expect(groups(world.takeTurn())).toBe("a a");
  });
});

describe("proof", () => {
  const updated = (count: number) => {
    const world = new FailoverWorld(count);
    return world.submit().finish().submit();
  };
  const current = ({ state, job }: FailoverWorld) => state.jobs.get("default", job.ID)?.job;

  it("a deployment that a drain has emptied makes no version stable", () => {
    const world = updated(2).takeTurn().extra(-2).move("blocked", "successful");
    expect([world.status, current(world)]).toMatchObject(["successful", { Version: 1, Stable: false, Proved: false }]);
  });

  it("scaling after a failed deployment starts the proved version, not the failed version", () => {
    const world = updated(2).fail().scale(3);
    expect([world.status, world.versions]).toEqual(["pending", [0, 0, 0]]);
  });

  it("allocations of an abandoned version return to the proved version, however many versions follow", () => {
    const world = updated(2).takeTurn();
    expect(world.versions).toEqual([0, 1]);
    for (let n = 0; n < 8; n++) world.submit();
    expect(world.extra(1).versions).toEqual([0, 0, 0]);
  });
});

describe("a deployment", () => {
  it("that has completed here has proved its version", () => {
    const world = stable(1).submit().takeTurn().turnHealthy().extra(1);
    expect([world.status, world.versions]).toEqual(["blocked", [1, 1]]);
  });

  it("adjusts its desired total to the extra count", () => {
    const world = stable(2).submit().takeTurn();
    expect([3, 1, -1, -2].map((extra) => groupOf(world.extra(extra))?.DesiredTotal)).toEqual([5, 3, 1, 0]);
  });

  it.each([
    ["keeps its progress deadline at a new count while it is behind", false, 0],
    ["gets a new progress deadline at a new count if all that it placed is healthy", true, SECOND],
  ])("%s", (_, isHealthy, later) => {
    const world = stable(2, 1);
    world.submit().takeTurn();
    if (isHealthy) world.turnHealthy();
    const RequireProgressBy = (groupOf(world)?.RequireProgressBy ?? 0) + later;
    world.now += SECOND;
    expect(groupOf(world.extra(1))).toMatchObject({ DesiredTotal: 3, RequireProgressBy });
  });

  it("that only changes a spread wants no canaries at a new count", () => {
    const world = new FailoverWorld(2, { Canary: 1 });
    const { Job } = world.submit().finish().live(world.job)[0] ?? expect.unreachable();
    const spread = { ...Job, Stable: false, Spreads: [{ Attribute: "a", Weight: 5, SpreadTarget: [] }] };
    const value = RegisterCopy.create({ Register: { Job: spread }, Rollout: world.state.index, First: true });
    world.run({ $case: "RegisterCopy", value });
    world.settle();
    world.setExtra(world.job, 1);
    expect(groupOf(world)).toMatchObject({ DesiredTotal: 2, DesiredCanaries: 0 });
  });

  it("does not wait for extra instances that have no room", () => {
    const world = stable(2).extra(1_000).turnHealthy();
    const placed = world.versions.length;
    expect(placed).toBeLessThan(1_000);
    for (const { Update } of world.job.TaskGroups) Object.assign(Update ?? {}, { MaxParallel: 10 });
    expect(world.submit().finish().versions).toEqual(Array(placed).fill(1));
    expect(groupOf(world)?.DesiredTotal).toBe(placed);
  });

  it("is not completed by a plan from before the takeover", () => {
    const world = stable(1).submit().takeTurn();
    for (const it of world.live(world.job)) world.report(it, "running", {}, true);
    const plan = world.plan(world.evaluate(world.job));
    world.setExtra(world.job, 1);
    expect(world.apply(plan).Refusal).toBeDefined();
    world.settle();
    expect(world.status).toBe("running");
  });
});
