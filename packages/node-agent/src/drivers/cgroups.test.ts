// Plain directories stand in for /sys/fs/cgroup, to check which files are written under cgroups v1 and v2.
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { contextOf } from "../testing/fixtures.ts";
import { taskCgroups } from "./cgroups.ts";

let root: string;
const context = contextOf("/none", { resources: { cpuMhz: 1024, cores: [], memoryMb: 64, memoryMaxMb: 128 } });

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "steppe-cgroups-"));
});
afterEach(() => rmSync(root, { recursive: true }));

function written(): Record<string, string> {
  const files = readdirSync(root, { recursive: true, withFileTypes: true }).filter((it) => it.isFile());
  const paths = files.map((it) => join(it.parentPath, it.name));
  return Object.fromEntries(paths.map((path) => [path.slice(root.length + 1), readFileSync(path, "utf8")]));
}

test("cgroups v2: limits are set in one cgroup, with the controllers enabled at each level", () => {
  writeFileSync(join(root, "cgroup.controllers"), "cpu memory");
  mkdirSync(join(root, "steppe/a.t"), { recursive: true });
  writeFileSync(join(root, "steppe/a.t/memory.swap.max"), "max");
  const groups = taskCgroups(context, root);
  expect(written()).toEqual({
    "cgroup.controllers": "cpu memory",
    "cgroup.subtree_control": "+memory +cpu",
    "steppe/cgroup.subtree_control": "+memory +cpu",
    "steppe/a.t/memory.max": String(128 * 2 ** 20),
    "steppe/a.t/memory.swap.max": "0",
    "steppe/a.t/cpu.weight": "39",
  });
  expect(groups.joinFiles).toEqual([join(root, "steppe/a.t/cgroup.procs")]);
  const events = (kills: number) =>
    writeFileSync(join(root, "steppe/a.t/memory.events"), `low 0\nmax 3\noom 1\noom_kill ${kills}\n`);
  events(0);
  expect(groups.ranOutOfMemory()).toBe(false);
  events(1);
  expect(groups.ranOutOfMemory()).toBe(true);
});

test("cgroups v1 and v2: a task with reserved cores is pinned to them", () => {
  const pinned = { ...context, resources: { cpuMhz: 4000, cores: [1, 3], memoryMb: 64, memoryMaxMb: 0 } };
  mkdirSync(join(root, "cpuset"));
  for (const [file, text] of Object.entries({ cpus: "0-3\n", mems: "0\n" }))
    writeFileSync(join(root, `cpuset/cpuset.${file}`), text);
  expect(taskCgroups(pinned, root).joinFiles).toContain(join(root, "cpuset/steppe/a.t/cgroup.procs"));
  expect(written()).toMatchObject({
    "cpuset/steppe/cpuset.cpus": "0-3\n",
    "cpuset/steppe/a.t/cpuset.cpus": "1,3",
    "cpuset/steppe/a.t/cpuset.mems": "0\n",
  });
  writeFileSync(join(root, "cgroup.controllers"), "cpu cpuset memory");
  taskCgroups(pinned, root);
  expect(written()).toMatchObject({
    "steppe/cgroup.subtree_control": "+memory +cpu +cpuset",
    "steppe/a.t/cpuset.cpus": "1,3",
  });
});

test("cgroups v1: each controller has its own cgroup", () => {
  const groups = taskCgroups(context, root);
  expect(written()).toEqual({
    "memory/steppe/a.t/memory.limit_in_bytes": String(128 * 2 ** 20),
    "cpu/steppe/a.t/cpu.shares": "1024",
  });
  expect(groups.joinFiles).toEqual(["memory", "cpu"].map((name) => join(root, name, "steppe/a.t/cgroup.procs")));
});
