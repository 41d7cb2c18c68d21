import { type Job, MultiregionRegion, ParameterizedJobConfig, PeriodicConfig, TaskGroup } from "@steppe/proto";
import { expect, test } from "vitest";
import { mockJob } from "../internal.ts";
import { failoverPolicyOf, failoverProblems } from "./failover.ts";
import { singletonPolicyOf } from "./singleton.ts";

const block = (...names: string[]) => ({
  Multiregion: { Strategy: undefined, Regions: names.map((Name) => MultiregionRegion.create({ Name })) },
});
const jobWith = (meta: Job["Meta"], fields: Partial<Job> = {}) =>
  mockJob({ ...block("us", "eu", "ap"), Meta: { steppe_singleton: "true", ...meta }, ...fields });
const periodic = { Type: "batch", Periodic: PeriodicConfig.create() };

test("a singleton's regions vote unless it names its voters, and it has no ordinary failover policy", () => {
  const witnessed = jobWith(
    { steppe_failover_after: "15s", steppe_failover_voters: "us, sa,eu,us" },
    block("us", "eu"),
  );
  expect(singletonPolicyOf(jobWith({}))).toMatchObject({ ttl: 30e9, voters: ["ap", "eu", "us"] });
  expect(singletonPolicyOf(witnessed)).toMatchObject({ ttl: 15e9, voters: ["eu", "sa", "us"] });
  expect(failoverPolicyOf(witnessed)).toBeUndefined();
  expect([jobWith({}), witnessed, jobWith({}, periodic)].flatMap(failoverProblems)).toEqual([]);
});

test("steppe_singleton set to false is valid on any job, and has no effect", () => {
  const job = jobWith({ steppe_singleton: "false" }, { Multiregion: undefined, Type: "batch" });
  expect([failoverProblems(job), singletonPolicyOf(job)]).toEqual([[], undefined]);
});

test.each<[string, Job["Meta"], Partial<Job>?]>([
  ['must be "true" or "false", not "yes"', { steppe_singleton: "yes" }],
  ['Meta key "steppe_singletons" does not apply', { steppe_singletons: "true" }],
  ['Meta key "steppe_failback_after" does not apply', { steppe_failback_after: "1m" }],
  ["at least 15s, so that its lease outlasts an election", { steppe_failover_after: "14s" }],
  ['not "soon"', { steppe_failover_after: "soon" }],
  ["requires a multiregion block", {}, { Multiregion: undefined }],
  ["at least 3 voting regions, and has 2", {}, block("us", "eu")],
  ['must include region "ap"', { steppe_failover_voters: "us,eu,sa" }],
  ['requires steppe_singleton = "true"', { steppe_singleton: "false", steppe_failover_voters: "us,eu,ap" }],
  ["service jobs and periodic batch jobs", {}, { Type: "batch" }],
  ["not parameterized", {}, { ...periodic, ParameterizedJob: ParameterizedJobConfig.create() }],
  ["cannot run canaries", {}, { TaskGroups: [TaskGroup.create({ Name: "db", Update: { Canary: 1 } })] }],
])("an invalid singleton is rejected: %s", (reason, meta, fields) => {
  expect(failoverProblems(jobWith(meta, fields))).toEqual([expect.stringContaining(reason)]);
});
