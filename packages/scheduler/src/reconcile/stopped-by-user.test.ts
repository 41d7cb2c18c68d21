import { SECOND } from "@steppe/model";
import { mockBatchJob, mockNode } from "@steppe/model/internal";
import { ReschedulePolicy } from "@steppe/proto";
import { expect, test } from "vitest";
import { World } from "../testing/world.ts";

test("a batch allocation that is stopped with reschedule is replaced after its delay, and not by other evaluations", () => {
  const world = new World();
  world.addNodes(mockNode());
  const job = mockBatchJob();
  const policy = { Attempts: 1, Interval: 3600 * SECOND, Delay: 60 * SECOND, DelayFunction: "constant" };
  for (const group of job.TaskGroups)
    Object.assign(group, { Count: 1, ReschedulePolicy: ReschedulePolicy.create(policy) });
  world.register(job);
  world.settle();
  const AllocID = world.live(job)[0]?.ID ?? "";
  world.run({ $case: "StopAllocation", value: { AllocID, NoShutdownDelay: false, Reschedule: true } });
  world.settle();
  world.evaluate(job);
  world.settle();
  expect(world.live(job)).toEqual([]);
  world.now += 60 * SECOND;
  world.settle();
  expect(world.live(job).map((it) => it.PreviousAllocation)).toEqual([AllocID]);
});
