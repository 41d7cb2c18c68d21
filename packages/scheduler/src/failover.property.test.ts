import { SECOND } from "@steppe/model";
import { runs } from "@steppe/runtime/internal";
import fc from "fast-check";
import { expect, test } from "vitest";
import { FailoverWorld } from "./testing/failover-world.ts";
import { violations } from "./testing/invariants.ts";

const RUNS = runs(100);

const EVENTS = {
  // More versions would push the stable one out of the job's history.
  submit: (world) => world.deployment(world.job).JobVersion < 4 && world.submit(),
  turn: (world) => world.takeTurn(),
  healthy: (world) => world.turnHealthy(),
  promote: (world) => world.promote(world.job),
  pause: (world) => world.move("running", "paused"),
  resume: (world) => world.move("paused", "running"),
  succeed: (world) => world.succeed(),
  fail: (world) => world.fail(),
  crash: (world) => {
    const newest = world.live(world.job).at(-1);
    if (newest === undefined || world.status === "failed") return;
    world.report(newest, "failed", {}, false);
    world.mayReplace(newest);
    world.settle();
    world.now += 6 * SECOND;
  },
} satisfies Record<string, (world: FailoverWorld) => unknown>;

const event = fc.constantFrom(...(Object.keys(EVENTS) as (keyof typeof EVENTS)[]));
const history = fc.record({
  seed: fc.nat(),
  own: fc.nat(3),
  update: fc.record({ MaxParallel: fc.integer({ min: 1, max: 3 }), Canary: fc.nat(2) }),
  /** A number is the new wanted count. */
  steps: fc.array(fc.oneof(fc.nat(6), event, event), { maxLength: 30, size: "max" }),
});

test("when counts change during a rollout, the wanted count always runs and ends on the newest version", () => {
  fc.assert(
    fc.property(history, ({ seed, own, update, steps }) => {
      const world = new FailoverWorld(own, update, seed).submit().finish().submit();
      let wanted = own;
      for (const step of steps) {
        if (typeof step === "number") {
          wanted = step;
          changeCount(world, wanted - own);
        } else EVENTS[step](world);
        world.settle();
        expect(violations(world.state)).toEqual([]);
        expect(world.live(world.job).filter(({ isCanary }) => !isCanary)).toHaveLength(wanted);
        // A stopped allocation keeps its room until its node reports its end.
        for (const it of world.allocations(world.job))
          if (it.terminal && !it.clientTerminal) world.report(it, "complete");
      }
      if (world.status === "failed") world.submit();
      expect(world.finish().versions).toEqual(Array(wanted).fill(world.deployment(world.job).JobVersion));
    }),
    { numRuns: RUNS },
  );
});

/**
 * Changes the count. Outside a running deployment, the change must only add or only stop allocations, and must not
 * start a version that was never healthy or stable.
 */
function changeCount(world: FailoverWorld, extra: number): void {
  const [before, { ID, Status }] = [world.live(world.job), world.deployment(world.job)];
  const after = world.extra(extra).live(world.job);
  expect(world.deployment(world.job).ID).toBe(ID);
  if (Status === "running") return;
  const added = after.filter((it) => !before.includes(it));
  expect(added).toHaveLength(Math.max(0, after.length - before.length));
  for (const { Job } of added) {
    expect(Job.Stable || before.some((it) => it.Job.Version === Job.Version && it.isHealthy)).toBe(true);
  }
}
