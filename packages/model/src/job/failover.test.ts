import { type Job, MultiregionRegion, TaskGroup } from "@steppe/proto";
import { expect, test } from "vitest";
import { mockJob } from "../internal.ts";
import { failoverPolicyOf, failoverProblems } from "./failover.ts";
import { regionalJob } from "./multiregion.ts";

const Regions = ["us", "eu"].map((Name) => MultiregionRegion.create({ Name, Count: 2 }));
const after = { steppe_failover_after: "10s" };
const jobWith = (Meta: Job["Meta"], fields: Partial<Job> = {}) =>
  mockJob({ Multiregion: { Strategy: undefined, Regions }, Meta, ...fields });

test("a failover policy gets its defaults, and a standby's regional job has count 0", () => {
  const job = jobWith({ ...after, steppe_failover_standby: "eu" });
  expect(failoverProblems(job)).toEqual([]);
  expect(failoverPolicyOf(job)).toEqual({
    afterMs: 10_000,
    failbackMs: 30_000,
    standbys: ["eu"],
    movesUnhealthy: false,
  });
  expect(["us", "eu"].map((it) => regionalJob(job, it)?.TaskGroups[0]?.Count)).toEqual([job.TaskGroups[0]?.Count, 0]);
});

test("unrelated meta keys are ignored", () => {
  const job = jobWith({ failover_after: "soon", steppe_team: "web" });
  expect([failoverProblems(job), failoverPolicyOf(job)]).toEqual([[], undefined]);
});

test.each<[Job["Meta"], Partial<Job>, string]>([
  [{ steppe_failover_after: "10" }, {}, 'must be a duration of at least 1s, such as "10s", not "10"'],
  [{ steppe_failover_after: "-5s" }, {}, "must be a duration"],
  [{ ...after, steppe_failback_after: "" }, {}, "steppe_failback_after must be a duration"],
  [{ steppe_failover_aftr: "10s" }, {}, 'Unknown meta key "steppe_failover_aftr"'],
  [{ "STEPPE-FAILOVER-AFTER": "10s" }, {}, "Unknown meta key"],
  [{ steppe_failback_after: "10s" }, {}, "requires steppe_failover_after"],
  [{ ...after, steppe_failover_standby: "ap" }, {}, 'names "ap"'],
  [{ ...after, steppe_failover_standby: "us, eu" }, {}, "leaves no region"],
  [{ ...after, steppe_failover_unhealthy: "yes" }, {}, 'must be "true" or "false", not "yes"'],
  [after, { Type: "batch" }, "is for service jobs"],
  [after, { Multiregion: undefined }, "requires a multiregion block"],
  [
    {},
    { TaskGroups: [TaskGroup.create({ Name: "web", Meta: after })] },
    `belongs in the job's meta, not in group "web"`,
  ],
])("%o is refused", (meta, fields, reason) => {
  expect(failoverProblems(jobWith(meta, fields))).toEqual([expect.stringContaining(reason)]);
});
