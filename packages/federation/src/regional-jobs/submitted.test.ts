import { canonicalizeJob, regionalJob } from "@steppe/model";
import { Constraint, Job } from "@steppe/proto";
import { describe, expect, test } from "vitest";
import { groupCounts } from "./counts.ts";
import { inferSubmitted, recoverSubmitted } from "./submitted.ts";

const NEEDS_CONSUL = Constraint.create({ LTarget: "consul", Operand: "is_set" });

function submitted(): Job {
  const us = { Name: "us", Count: 1, Datacenters: ["us-1"], NodePool: "fast", Meta: { db: "us-db", only: "us" } };
  return Job.create({
    ID: "web",
    Meta: { db: "main" },
    Multiregion: { Regions: [us, { Name: "eu", Count: 4 }] },
    TaskGroups: [{ Name: "web", Count: 0, Scaling: { Max: 9 }, Tasks: [{ Name: "task", Config: { image: "1" } }] }],
  });
}

/** The job as stored by a region that has its own defaults. */
function stored(region: string, job = submitted()): Job {
  const regional = regionalJob(job, region) as Job;
  canonicalizeJob(regional, { region, priority: 70, nodePool: `${region}-pool` });
  regional.TaskGroups[0]?.Constraints.push(NEEDS_CONSUL);
  return regional;
}

function recover(region: string, edit: (job: Job) => unknown) {
  const given = { ...stored(region), Version: 3, JobModifyIndex: 9 };
  const read = groupCounts(given);
  edit(given);
  return recoverSubmitted(structuredClone(given), { submitted: submitted(), regional: stored(region), read });
}

describe("a regional job that is sent back", () => {
  test.each(["us", "eu"])("from %s, has none of that region's values or defaults", (region) => {
    const job = recover(region, () => {}).submitted;
    expect(job).toMatchObject({ Priority: 0, NodePool: "", Datacenters: [], Version: 0, JobModifyIndex: 0 });
    expect(job.Meta).toEqual({ db: "main" });
    expect(job.TaskGroups).toMatchObject([{ Count: 0, Constraints: [], Scaling: { Min: undefined } }]);
    for (const name of ["us", "eu"]) expect(stored(name, job)).toEqual(stored(name));
  });

  test("keeps a value added next to a default, and an edited default", () => {
    const linux = Constraint.create({ LTarget: "kernel", RTarget: "linux", Operand: "=" });
    const { submitted: job } = recover("eu", (it) => {
      it.TaskGroups[0]?.Constraints.push(linux);
      Object.assign(it, { Priority: 80, Datacenters: ["*", "edge"], Meta: { db: "next" } });
    });
    expect(job).toMatchObject({ Priority: 80, NodePool: "", Datacenters: ["*", "edge"], Meta: { db: "next" } });
    expect(job.TaskGroups[0]?.Constraints).toEqual([linux]);
  });

  test("moves edits of region-specific values into the region's block", () => {
    const edits = { NodePool: "faster", Datacenters: ["us-2"], Meta: { db: "us-db-2" } };
    const { submitted: job, regionalEdits } = recover("us", (it) => Object.assign(it, edits));
    expect([job.NodePool, job.Datacenters, job.Meta]).toEqual(["", [], { db: "main" }]);
    expect(job.Multiregion?.Regions[0]).toEqual({ Name: "us", Count: 1, ...edits });
    expect(regionalEdits).toHaveLength(4);
  });

  test("falls back on the job's value where an override is removed from the block", () => {
    const { submitted: job } = recover("us", (it) => Object.assign(it.Multiregion?.Regions[0] ?? {}, { Meta: {} }));
    expect(stored("us", job).Meta).toEqual({ db: "main" });
  });

  test("leaves the count of a renamed group to each region", () => {
    const { submitted: job, counts } = recover("eu", (it) => Object.assign(it.TaskGroups[0] ?? {}, { Name: "shop" }));
    expect([job.TaskGroups[0]?.Count, counts]).toEqual([0, []]);
  });
});

describe("a regional job without its registration", () => {
  test("takes what its region overrides from the same version elsewhere", () => {
    const newer = stored("eu", { ...submitted(), Meta: { db: "newer" }, TaskGroups: [] });
    const { submitted: job, unknown } = inferSubmitted(stored("us"), [[newer, stored("eu")]]);
    expect([job.Meta, job.Datacenters, unknown]).toEqual([{ db: "main" }, ["*"], []]);
    expect(job.TaskGroups).toMatchObject([{ Count: 0, Scaling: { Min: undefined } }]);
  });

  test("lists the values that cannot be inferred if no other region responds", () => {
    const scaled = stored("eu");
    expect(inferSubmitted(scaled, [[]]).unknown).toEqual([]);
    Object.assign(scaled.TaskGroups[0] ?? {}, { Count: 5 });
    expect(inferSubmitted(scaled, [[]]).unknown).toEqual(['the count of group "web"']);
    expect(inferSubmitted(stored("us"), [[]]).unknown).toContain('the meta key "db"');
  });
});
