// Runs in a user's project, where build.release.test.ts expects four of these tests to fail.
import { readdirSync } from "node:fs";
import { tmpdir } from "node:os";
import { Cluster } from "steppe/testing";
import { clusterTest } from "steppe/vitest";
import { expect } from "vitest";

const test = clusterTest(Cluster, { regions: ["us"], natsNodes: 0, logFolder: "logs" });
const task = { Name: "greet", Driver: "raw_exec", Config: { command: "/bin/echo", args: ["hello"] } };

test("passes", ({ cluster }) => expect(cluster.regions).toHaveLength(1));

test("fails", async ({ cluster }) => {
  await cluster.run({ ID: "greet", Type: "batch", TaskGroups: [{ Name: "greet", Tasks: [task] }] });
  expect(cluster.regions).toHaveLength(2);
});

test("times out while a job waits", { timeout: 30_000 }, async ({ cluster }) => {
  const Templates = [{ DestPath: "local/key", EmbeddedTmpl: '{{ with nomadVar "nomad/jobs/wait" }}{{ end }}' }];
  await cluster.run({ ID: "wait", TaskGroups: [{ Name: "wait", Tasks: [{ ...task, Templates }] }] });
});

test("times out while the cluster starts", { timeout: 100 }, ({ cluster }) => expect(cluster.regions).toHaveLength(1));

const shared = clusterTest(Cluster, { regions: ["us"], natsNodes: 0, logFolder: "shared-logs" }, { scope: "file" });
const folders: string[] = [];

shared("passes on a shared cluster", ({ cluster }) => void folders.push(cluster.folder));

shared("fails on the same cluster", ({ cluster }) => expect(folders).not.toContain(cluster.folder));

test("leaves no cluster behind", async () => {
  await expect.poll(() => readdirSync(tmpdir()).filter((it) => it.startsWith("steppe-cluster-"))).toEqual([]);
});

shared("gets a new cluster after a failure", ({ cluster }) => expect(folders).not.toContain(cluster.folder));
