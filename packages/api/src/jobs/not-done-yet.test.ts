import { atOnce } from "@steppe/model";
import { mockJob } from "@steppe/model/internal";
import type { DeepPartial, Task, TaskGroup } from "@steppe/proto";
import { expect, test } from "vitest";
import { notDoneYet } from "./not-done-yet.ts";

const has = { consul: false, vault: false };

function warnings(task: DeepPartial<Task>, group: DeepPartial<TaskGroup> = {}): string[] {
  const job = mockJob({ TaskGroups: [{ Name: "g", ...group, Tasks: [{ Name: "t", Driver: "raw_exec", ...task }] }] });
  return atOnce(notDoneYet(job, has));
}

test("a job that uses only supported features gets no warning", () => {
  expect(atOnce(notDoneYet(mockJob(), has))).toEqual([]);
  expect(warnings({ Config: { command: "date", args: [] }, Services: [{ Name: "s", Provider: "nomad" }] })).toEqual([]);
  expect(warnings({}, { Disconnect: { StopOnClientAfter: 60e9 } })).toEqual([]);
});

test.each<[string, DeepPartial<Task>, DeepPartial<TaskGroup>?]>([
  ["consul", { Services: [{ Name: "s" }] }],
  ["consul", {}, { Services: [{ Name: "s" }] }],
  ["connect", {}, { Services: [{ Name: "s", Connect: { Native: true } }] }],
  ["vault", { Vault: {} }],
  ["csi_plugin", { CSIPluginConfig: { ID: "p", Type: "node" } }],
  ["schedule", { Schedule: { Cron: { Start: "0 0 8 * * *", End: "0 18" } } }],
  ["selinux_label", { VolumeMounts: [{ Volume: "v", Destination: "/v", SELinuxLabel: "z" }] }],
  ["numa", { Resources: { NUMA: { Affinity: "require" } } }],
  ["sticky volume", {}, { Volumes: { v: { Name: "v", Type: "host", Source: "v", Sticky: true } } }],
  ["hostname", {}, { Networks: [{ Hostname: "h" }] }],
  ["CSI", {}, { Volumes: { v: { Name: "v", Type: "csi", Source: "v" } } }],
])("a job that uses %s gets a warning", (word, task, group) => {
  expect(warnings(task, group)).toContainEqual(
    expect.stringMatching(`^Not done by this version of Steppe: .*${word}.* \\((group g|task g/t)\\)$`),
  );
});

test("tasks that use the same unsupported feature share one warning, which names the first five", () => {
  const TaskGroups = Array.from({ length: 7 }, (_, i) => ({ Name: `g${i}`, Tasks: [{ Name: "t", Vault: {} }] }));
  expect(atOnce(notDoneYet(mockJob({ TaskGroups }), has))).toEqual([
    expect.stringMatching(/ \(tasks g0\/t, g1\/t, g2\/t, g3\/t, g4\/t and 2 more\)$/),
  ]);
});
