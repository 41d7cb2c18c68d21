import { Job } from "@steppe/proto";
import { describe, expect, it } from "vitest";
import { canonicalizeJob } from "../canonicalize/job.ts";
import { fromJson, toJson } from "../json/json.ts";
import { mockJob } from "../testing/fixtures.ts";
import { groupUpdate, specChanged } from "./diff.ts";

type Group = Job["TaskGroups"][number];
type Task = Group["Tasks"][number];
type Change = (job: Job, group: Group, task: Task) => unknown;

const base = (): Job =>
  mockJob({
    ParameterizedJob: { Payload: "optional" },
    TaskGroups: [
      {
        Name: "web",
        Count: 2,
        Networks: [{ DynamicPorts: [{ Label: "http" }] }],
        Services: [{ Name: "s", PortLabel: "http" }],
        Scaling: { Max: 5 },
        Tasks: [
          { Name: "web", Driver: "exec", Config: { a: { b: [1] } }, Templates: [{ EmbeddedTmpl: "x", DestPath: "y" }] },
        ],
      },
    ],
  });

function changed(change: Change): Job {
  const job = base();
  const group = job.TaskGroups[0] as Group;
  change(job, group, group.Tasks[0] as Task);
  return job;
}

function moveMetaInwards(job: Job, group: Group): void {
  group.Meta = job.Meta;
  job.Meta = {};
}

function updateOf(change: Change): string {
  const [a, b] = [base(), changed(change)];
  return groupUpdate(a.TaskGroups[0] as Group, b.TaskGroups[0] as Group, a, b);
}

describe("specChanged", () => {
  it.each<[string, Change]>([
    ["nothing", () => undefined],
    ["status", (job) => (job.Status = "dead")],
    [
      "indexes",
      (job) => Object.assign(job, { CreateIndex: 7, ModifyIndex: 8, JobModifyIndex: 9, Version: 3, SubmitTime: 5 }),
    ],
    ["stable", (job) => (job.Stable = true)],
    ["version tag", (job) => (job.VersionTag = { Name: "a", Description: "", TaggedTime: 0 })],
    ["tokens that are never stored", (job) => (job.VaultToken = "s")],
    ["id of a scaling policy", (_, group) => ((group.Scaling as { ID: string }).ID = "x")],
    ["order of keys", (job) => (job.Meta = { ...job.Meta })],
  ])("ignores a change of: %s", (_, change) => {
    expect(specChanged(base(), changed(change))).toBe(false);
  });

  it.each<[string, Change]>([
    ["stop", (job) => (job.Stop = true)],
    ["count", (_, group) => (group.Count = 3)],
    ["meta", (job) => (job.Meta = { other: "x" })],
    ["deep in the config", (_, __, task) => (task.Config = { a: { b: [2] } })],
    ["payload", (job) => (job.Payload = new Uint8Array([1]))],
    ["an added group", (job, group) => job.TaskGroups.push(group)],
    ["a removed block", (_, group) => (group.Update = undefined)],
  ])("detects a change of: %s", (_, change) => {
    expect(specChanged(base(), changed(change))).toBe(true);
  });

  it("treats an empty free-form object like an absent one", () => {
    const config = (Config: object | undefined): Job => changed((_, __, task) => Object.assign(task, { Config }));
    expect(specChanged(config({}), config(undefined))).toBe(false);
  });

  it("finds no change after a JSON or protobuf round trip", () => {
    const job = base();
    const again = fromJson<Job>("Job", JSON.parse(toJson("Job", job)));
    canonicalizeJob(again, { region: "global" });
    expect(specChanged(job, again)).toBe(false);
    expect(specChanged(job, Job.decode(Job.encode(job).finish()))).toBe(false);
  });
});

describe("groupUpdate", () => {
  it.each<[string, Change]>([
    ["count", (_, group) => (group.Count = 3)],
    ["constraints", (job) => (job.Constraints = [])],
    ["update block", (_, group) => ((group.Update as { Canary: number }).Canary = 1)],
    ["restart policy", (_, group) => ((group.RestartPolicy as { Attempts: number }).Attempts = 9)],
    ["kill timeout", (_, __, task) => (task.KillTimeout = 7e9)],
    ["log sizes", (_, __, task) => ((task.LogConfig as { MaxFiles: number }).MaxFiles = 2)],
    ["ordinary services", (_, group) => (group.Services = [])],
    ["priority", (job) => (job.Priority = 70)],
    ["a placed port's value", (_, group) => ((group.Networks[0]?.DynamicPorts[0] as { Value: number }).Value = 23000)],
    ["affinities", (job) => (job.Affinities = [{ LTarget: "a", RTarget: "b", Operand: "=", Weight: 5 }])],
    ["spreads", (job) => (job.Spreads = [{ Attribute: "a", Weight: 5, SpreadTarget: [] }])],
    [
      "a task's affinities",
      (_, __, task) => task.Affinities.push({ LTarget: "a", RTarget: "b", Operand: "=", Weight: 5 }),
    ],
    ["meta moved to another level", moveMetaInwards],
  ])("updates in place for a change of: %s", (_, change) => {
    expect(updateOf(change)).toBe("in-place");
  });

  it.each<[string, Change]>([
    ["an added task", (_, group, task) => group.Tasks.push({ ...task, Name: "b" })],
    ["another task name", (_, __, task) => (task.Name = "b")],
    ["disk", (_, group) => ((group.EphemeralDisk as { SizeMB: number }).SizeMB = 999)],
    ["network mode", (_, group) => ((group.Networks[0] as { Mode: string }).Mode = "bridge")],
    ["a port's label", (_, group) => ((group.Networks[0]?.DynamicPorts[0] as { Label: string }).Label = "x")],
    [
      "volumes",
      (_, group) =>
        (group.Volumes = {
          v: {
            Name: "v",
            Type: "host",
            Source: "s",
            ReadOnly: false,
            Sticky: false,
            AccessMode: "",
            AttachmentMode: "",
            MountOptions: undefined,
            PerAlloc: false,
          },
        }),
    ],
    ["driver", (_, __, task) => (task.Driver = "docker")],
    ["user", (_, __, task) => (task.User = "x")],
    ["config", (_, __, task) => (task.Config = {})],
    ["env", (_, __, task) => (task.Env = { A: "b" })],
    ["templates", (_, __, task) => (task.Templates = [])],
    [
      "artifacts",
      (_, __, task) =>
        task.Artifacts.push({
          GetterSource: "x",
          GetterOptions: {},
          GetterHeaders: {},
          GetterInsecure: false,
          Chown: false,
        }),
    ],
    ["meta of the job", (job) => (job.Meta = { owner: "other" })],
    ["cpu", (_, __, task) => ((task.Resources as { CPU: number }).CPU = 999)],
    ["memory", (_, __, task) => ((task.Resources as { MemoryMB: number }).MemoryMB = 999)],
    [
      "identities",
      (_, __, task) =>
        (task.Identity = {
          Name: "default",
          Audience: ["a"],
          ChangeMode: "",
          ChangeSignal: "",
          Env: false,
          File: false,
          Filepath: "",
          ServiceName: "",
          TTL: 0,
          ExtraClaims: [],
        }),
    ],
    ["logs disabled", (_, __, task) => ((task.LogConfig as { Disabled: boolean }).Disabled = true)],
  ])("updates destructively for a change of: %s", (_, change) => {
    expect(updateOf(change)).toBe("destructive");
  });

  it("needs no update for the same specification at another version", () => {
    expect(updateOf((job) => (job.Version = 9))).toBe("none");
  });
});

// Catches a scan of all tasks for each task, which would block other requests during a plan.
it("compares two groups of 1,000 tasks in linear time", () => {
  let looks = 0;
  const group = (last: string): Group => {
    const { TaskGroups } = base();
    const [only] = TaskGroups as [Group];
    const tasks = Array.from({ length: 1_000 }, (_, i) => {
      const task = { ...(only.Tasks[0] as Task), Env: { V: i === 999 ? last : "" } };
      const Name = () => {
        looks += 1;
        return `t${i}`;
      };
      return Object.defineProperty(task, "Name", { get: Name, enumerable: true });
    });
    return { ...only, Tasks: tasks };
  };
  const [a, b] = [group("1"), group("2")];
  const [jobA, jobB] = [a, b].map((it) => ({ ...base(), TaskGroups: [it] })) as [Job, Job];
  expect(groupUpdate(a, b, jobA, jobB)).toBe("destructive");
  expect(looks).toBeLessThan(20_000);
});
