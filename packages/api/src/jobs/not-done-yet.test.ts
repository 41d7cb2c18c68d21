import { atOnce } from "@steppe/model";
import { mockJob } from "@steppe/model/internal";
import type { DeepPartial, Job, Task, TaskGroup } from "@steppe/proto";
import { expect, test } from "vitest";
import { notDoneYet, unsupported } from "./not-done-yet.ts";

const has = { consul: true, vault: true };

function jobOf(task: DeepPartial<Task>, group: DeepPartial<TaskGroup> = {}): Job {
  return mockJob({ TaskGroups: [{ Name: "g", ...group, Tasks: [{ Name: "t", Driver: "raw_exec", ...task }] }] });
}

test.each([
  mockJob(),
  jobOf({ Vault: {}, Consul: {}, Services: [{ Name: "s" }], Resources: { NUMA: { Affinity: "none" } } }),
  jobOf({}, { Volumes: { v: { Name: "v", Type: "host", Source: "v", Sticky: true } } }),
])("a job that uses only supported features gets no error and no warning", (job) => {
  expect([...atOnce(unsupported(job, has)), ...atOnce(notDoneYet(job, has))]).toEqual([]);
});

test.each<[string, DeepPartial<Task>, DeepPartial<TaskGroup>?]>([
  ["Connect", {}, { Services: [{ Name: "s", Connect: { SidecarService: {} } }] }],
  ["Connect", { Services: [{ Name: "s", Connect: { Native: true } }] }],
  ["Consul cluster", {}, { Consul: { Cluster: "other" } }],
  ["Consul cluster", { Services: [{ Name: "s", Cluster: "other" }] }],
  ["Consul namespace", {}, { Consul: { Namespace: "team" } }],
  ["Vault cluster", { Vault: { Cluster: "other" } }],
  ["Vault namespace", { Vault: { Namespace: "team" } }],
  ["schedule", { Schedule: { Cron: { Start: "0 0 8 * * *", End: "0 18" } } }],
  ["numa", { Resources: { NUMA: { Affinity: "require" } } }],
])("a job that uses %s is refused", (word, task, group) => {
  expect(atOnce(unsupported(jobOf(task, group), has))).toEqual([
    expect.stringMatching(`${word}.* is not supported \\((group g|task g/t)\\)$`),
  ]);
});

test.each<[string, DeepPartial<Task>, DeepPartial<TaskGroup>?]>([
  ["csi_plugin", { CSIPluginConfig: { ID: "p", Type: "node" } }],
  ["numa", { Resources: { NUMA: { Affinity: "prefer" } } }],
  ["selinux_label", { VolumeMounts: [{ Volume: "v", Destination: "/v", SELinuxLabel: "z" }] }],
  ["hostname", {}, { Networks: [{ Hostname: "h" }] }],
  ["CSI", {}, { Volumes: { v: { Name: "v", Type: "csi", Source: "v" } } }],
])("a job that uses %s gets a warning", (word, task, group) => {
  expect(atOnce(notDoneYet(jobOf(task, group), has))).toEqual([
    expect.stringMatching(`^Not done by this version of Steppe: .*${word}.* \\((group g|task g/t)\\)$`),
  ]);
});

test("a cluster or namespace is accepted where it changes nothing", () => {
  const job = jobOf({ Vault: { Namespace: "team" } }, { Consul: { Namespace: "team" } });
  expect(atOnce(unsupported(job, { ...has, vaultNamespace: "team", consulNamespace: "team" }))).toEqual([]);
  expect(atOnce(unsupported(jobOf({}, { Consul: { Cluster: "other" } }), { ...has, consul: false }))).toEqual([]);
});

test("a region refuses a delivered job only for what its own configuration lacks", () => {
  const job = jobOf({ Vault: {}, Schedule: {} });
  expect(atOnce(unsupported(job, { ...has, vault: false }, { versions: [], isDelivered: true }))).toEqual([
    expect.stringContaining('Vault "default" not enabled'),
  ]);
});

test("without Vault, the tasks that use it share one error, which names the first five", () => {
  const TaskGroups = Array.from({ length: 7 }, (_, i) => ({ Name: `g${i}`, Tasks: [{ Name: "t", Vault: {} }] }));
  expect(atOnce(unsupported(mockJob({ TaskGroups }), { ...has, vault: false }))).toEqual([
    expect.stringMatching(/^Vault "default" not enabled .* \(tasks g0\/t, g1\/t, g2\/t, g3\/t, g4\/t and 2 more\)$/),
  ]);
});
