import type { JobDiff, Job as JobJson, ObjectDiff } from "@steppe/api-client";
import { atOnce, canonicalizeJob, diffJobs, fromJson } from "@steppe/model";
import { expect, test } from "vitest";
import { valueText, withoutDefaults } from "./diff-values.ts";

const ALWAYS = ["job.Region=us", "group.Count=1", "task.Driver=exec"];

/** What the plan of a new job shows beyond `ALWAYS`. The defaults are the servers' own, so a changed one shows here. */
function shown(job: object, group: object = {}, task: object = {}): string[] {
  const given = {
    ID: "web",
    ...job,
    TaskGroups: [{ Name: "g", ...group, Tasks: [{ Name: "t", Driver: "exec", ...task }] }],
  };
  const full = fromJson<Parameters<typeof canonicalizeJob>[0]>("Job", given, "Job");
  canonicalizeJob(full, { region: "us" });
  const diff = withoutDefaults(atOnce(diffJobs(undefined, full)) as JobDiff, given as unknown as JobJson);
  const [first] = diff.TaskGroups ?? [];
  const all = [...linesOf("job", diff), ...linesOf("group", first), ...linesOf("task", first?.Tasks?.[0])];
  expect(all).toEqual(expect.arrayContaining(ALWAYS));
  return all.filter((it) => !ALWAYS.includes(it));
}

function linesOf(name: string, block: Pick<ObjectDiff, "Fields" | "Objects"> | undefined): string[] {
  const lines = [
    ...(block?.Fields ?? []).map(({ Name, New }) => `${name}.${Name}=${valueText(name, Name, New)}`),
    ...(block?.Objects ?? []).flatMap((it) => linesOf(it.Name, it)),
  ];
  return lines.length > 0 ? lines : [name];
}

test.each(["service", "batch", "system", "sysbatch"])("a bare %s job shows no defaults", (Type) => {
  expect(shown({ Type })).toEqual(Type === "service" ? [] : [`job.Type=${Type}`]);
});

test("the blocks that the user wrote stay, without their defaults", () => {
  const group = { Networks: [{}], Services: [{ Name: "api", Provider: "nomad" }] };
  expect(shown({}, group, { Templates: [{ DestPath: "a" }] })).toEqual([
    "Network",
    "Service.Name=api",
    "Service.Provider=nomad",
    "Template.DestPath=a",
  ]);
});

test("values other than the default stay, even zero and the default of another job type", () => {
  const group = {
    Update: { MaxParallel: 0, MinHealthyTime: 1.5e9 },
    ReschedulePolicy: { Unlimited: false, Attempts: 1 },
  };
  expect(shown({}, group)).toEqual([
    "ReschedulePolicy.Attempts=1",
    "ReschedulePolicy.Unlimited=false",
    "Update.MaxParallel=0",
    "Update.MinHealthyTime=1.5s",
  ]);
});

test("a default stays where it overrides something, or is part of a list", () => {
  const restarts = shown({}, { RestartPolicy: { Attempts: 5 } }, { RestartPolicy: { Attempts: 2 } });
  expect(restarts).toEqual(expect.arrayContaining(["RestartPolicy.Attempts=5", "RestartPolicy.Attempts=2"]));
  expect(shown({ Priority: 50, NodePool: "default" })).toEqual(["job.NodePool=default", "job.Priority=50"]);
  expect(shown({ Datacenters: ["*", "a"] })).toEqual(["Datacenters.Datacenters=*", "Datacenters.Datacenters=a"]);
});

test("only durations are shown as durations", () => {
  const task = { KillTimeout: 9e10, Config: { Timeout: 30, Leader: false }, Env: { TTL: "60" } };
  expect(shown({}, {}, task)).toEqual([
    "task.Env[TTL]=60",
    "task.KillTimeout=1m30s",
    "Config.Leader=false",
    "Config.Timeout=30",
  ]);
  expect([valueText("Wait", "Max", "4000000000"), valueText("Scaling", "Max", "4")]).toEqual(["4s", "4"]);
});
