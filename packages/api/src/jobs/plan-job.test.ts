import { atOnce } from "@steppe/model";
import { mockBatchJob, mockJob, mockNode } from "@steppe/model/internal";
import { type DeepPartial, type Job, PreemptionConfig, RegisterJob, SchedulerConfiguration } from "@steppe/proto";
import { World } from "@steppe/scheduler/internal";
import { describe, expect, it } from "vitest";
import { planJob } from "./plan-job.ts";

/** A job with `count` allocations, two of which fit on a node of 3,900 MHz. */
function jobOf(id: string, Priority: number, count: number): Job {
  const job = mockJob({ ID: id, Name: id, Priority });
  for (const group of job.TaskGroups) {
    group.Count = count;
    for (const { Resources } of group.Tasks) Object.assign(Resources ?? {}, { CPU: 1_900, MemoryMB: 64 });
  }
  return job;
}

/** One node, filled by a job of low priority. */
function crowded(ServiceSchedulerEnabled: boolean): World {
  const world = new World();
  world.addNodes(mockNode());
  world.process(world.register(jobOf("low", 20, 2)));
  const Config = {
    ...SchedulerConfiguration.create(),
    PreemptionConfig: PreemptionConfig.create({ ServiceSchedulerEnabled }),
  };
  world.run({ $case: "SetSchedulerConfiguration", value: { Config, CheckIndex: false, ModifyIndex: 0 } });
  return world;
}

const plan = (world: World, job: Job) =>
  atOnce(planJob(job, { view: world.state, random: world.random, now: world.now })).response;

describe("job plan", () => {
  it("lists the allocations that it would preempt, without stopping them", () => {
    const world = crowded(true);
    const { index } = world.state;
    const planned = plan(world, jobOf("urgent", 70, 1));
    const [victim, ...rest] = planned.Annotations?.PreemptedAllocs ?? [];
    expect(rest).toEqual([]);
    expect(victim).toMatchObject({ JobID: "low", TaskGroup: "web", DesiredStatus: "run" });
    expect(world.state.allocations.get(victim?.ID ?? "")?.DesiredStatus).toBe("run");
    expect(planned.Annotations?.DesiredTGUpdates.web).toMatchObject({ Place: 1, Preemptions: 1 });
    expect([planned.FailedTGAllocs, world.state.index]).toEqual([{}, index]);
  });

  it.each<[string, DeepPartial<Job>]>([
    ["periodic", { Periodic: { Enabled: true, Spec: "@daily", SpecType: "cron" } }],
    ["parameterized", { ParameterizedJob: { Payload: "optional" } }],
  ])("shows the placements or failures of one launch of a %s job", (_, fields) => {
    const world = new World();
    const template = mockBatchJob({ ID: "template", ...fields });
    expect(plan(world, template).FailedTGAllocs.work?.NodesEvaluated).toBe(0);
    world.addNodes(mockNode());
    world.run({ $case: "RegisterJob", value: { ...RegisterJob.create(), Job: template } });
    const changed = plan(world, {
      ...template,
      Priority: 60,
      TaskGroups: template.TaskGroups.map((it) => ({ ...it, Count: 1 })),
    });
    expect(changed.Annotations?.DesiredTGUpdates.work).toMatchObject({ Place: 1 });
    expect(changed.FailedTGAllocs).toEqual({});
  });

  it("reports the exhausted resource, and no preemptions, if preemption is disabled", () => {
    const world = crowded(false);
    const planned = plan(world, jobOf("urgent", 70, 1));
    expect(planned.Annotations?.PreemptedAllocs).toEqual([]);
    expect(planned.FailedTGAllocs.web?.DimensionExhausted).toEqual({ cpu: 1 });
  });
});
