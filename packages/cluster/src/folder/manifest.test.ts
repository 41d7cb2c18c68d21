import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { ContainerCluster } from "../backends/docker/container-cluster.ts";
import { Project } from "../backends/docker/project.ts";
import { Cluster } from "../backends/process/cluster.ts";
import { NoCluster, startDaemon, takeDown } from "../index.ts";
import { claimFolder, releaseFolder, reserveEntry } from "./manifest.ts";

let dir: string;
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), "steppe-folder-"));
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

const tree = () => readdirSync(dir, { recursive: true }).sort();
/** The `cluster.json` of a dead daemon. Nothing can listen on port 0. */
const HOLDER = JSON.stringify({ pid: 2 ** 30, url: "http://127.0.0.1:0" });

function put(files: Readonly<Record<string, string>>): void {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(dir, name)), { recursive: true });
    writeFileSync(join(dir, name), text);
  }
}

test.each<Record<string, string>>([
  { ".git/HEAD": "ref", "main.ts": "" },
  { ".hidden": "" },
  { "cluster.json": '{"name":"mine"}' },
  { "cluster.json": "not JSON" },
  { "cluster.json": HOLDER, log: "", "compose.json": "{}", "certificates/ca.pem": "" },
  { "us/server-1/agent.json": '{"name":"us-server-1"}' },
])("a directory with %j is refused and left unchanged", async (files) => {
  put(files);
  const before = tree();
  await expect(startDaemon(dir, [])).rejects.toThrow("is not empty");
  await expect(Cluster.start({ folder: dir })).rejects.toThrow("is not empty");
  await expect(ContainerCluster.start({ folder: dir, regions: ["us"] })).rejects.toThrow("is not empty");
  await expect(takeDown(dir)).rejects.toThrow(NoCluster);
  expect(tree()).toEqual(before);
});

test("the directory itself is removed only if Steppe created it", () => {
  for (const folder of [dir, join(dir, "new")]) {
    claimFolder(folder);
    mkdirSync(reserveEntry(folder, "us/server-1"), { recursive: true });
    releaseFolder(folder);
    expect(tree()).toEqual([]);
  }
});

test("files that the user adds are neither taken over nor removed", () => {
  claimFolder(dir);
  reserveEntry(dir, "us/server-1");
  put({ "us/server-1/log": "", "us/notes": "", log: "" });
  expect(() => reserveEntry(dir, "log")).toThrow("was not created by Steppe");
  releaseFolder(dir);
  expect(tree()).toEqual(["log", "us", "us/notes"]);
});

test("an entry cannot escape the directory through .. or a symbolic link", () => {
  const folder = join(dir, "cluster");
  put({ "mine/server-1/file": "" });
  claimFolder(folder);
  expect(() => reserveEntry(folder, "../mine/server-1")).toThrow("is not a path inside");
  reserveEntry(folder, "us/server-1");
  symlinkSync(join(dir, "mine"), join(folder, "us"));
  symlinkSync(join(dir, "mine"), reserveEntry(folder, "certificates"));
  releaseFolder(folder);
  expect(existsSync(join(dir, "mine/server-1/file"))).toBe(true);
});

test("a second cluster cannot claim a running cluster's directory", async () => {
  claimFolder(dir);
  await expect(Cluster.start({ folder: dir })).rejects.toThrow("is in use");
  await expect(startDaemon(dir, [])).rejects.toThrow("is in use");
  await expect(takeDown(dir)).rejects.toThrow(NoCluster);
});

test("deleting a cluster of a release without manifests keeps the user's files", async () => {
  const config = { name: "us-server-1", data_dir: join(dir, "us/server-1/data"), ports: { rpc: 0 } };
  const processes = { "us/server-1/agent.json": JSON.stringify(config), "us/nats-1/log": "" };
  const compose = { services: { "us-server-1": { environment: { STEPPE_LOCAL_CONFIG: "{}" } } } };
  const containers = { "compose.json": JSON.stringify(compose), "certificates/a/ca.pem": "", "us-nats-1.log": "" };
  const remove = vi.spyOn(Project.prototype, "remove").mockResolvedValue();
  onTestFinished(() => remove.mockRestore());
  for (const files of [processes, containers]) {
    put({ "cluster.json": HOLDER, log: "", notes: "", ...files });
    expect(await takeDown(dir)).toEqual(["notes"]);
  }
  expect(remove).toHaveBeenCalledOnce();

  // If removing the containers fails, the directory is kept for another attempt.
  put({ "cluster.json": HOLDER, ...containers });
  remove.mockRejectedValueOnce(new Error("the engine is down"));
  await expect(takeDown(dir)).rejects.toThrow("the engine is down");
  expect(await takeDown(dir)).toEqual(["notes"]);
  expect(remove).toHaveBeenCalledTimes(3);
});

test("a later release's directory is refused and left unchanged", async () => {
  put({ ".steppe-cluster": JSON.stringify({ version: 2, entries: ["log"] }), log: "" });
  await expect(takeDown(dir)).rejects.toThrow("has format version 2");
  await expect(startDaemon(dir, [])).rejects.toThrow("has format version 2");
  expect(tree()).toEqual([".steppe-cluster", "log"]);
});
