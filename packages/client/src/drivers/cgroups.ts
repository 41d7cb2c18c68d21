// Control groups of either version: they limit a task's memory and CPU, and hold all of its processes.
import { existsSync, mkdirSync, readdirSync, readFileSync, rmdirSync, statSync, writeFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import type { Clock } from "@steppe/model";
import { readIfThere } from "../durable-files.ts";
import { DriverError, type TaskContext, type TaskHandle, type TaskResources } from "./driver.ts";
import { groupUsage } from "./group-usage.ts";
import { signalProcess } from "./process-table.ts";

const ROOT = "/sys/fs/cgroup";
export const CGROUP_PARENT = "steppe";
const MIB = 2 ** 20;
/** A process may fork while it is killed, and one that waits for a device may never end. */
const KILL_ROUNDS = 100;
const KILL_PAUSE_MS = 10;
const ABANDONED_AFTER_MS = 24 * 3_600_000;

/** Arguments: the files, `--`, and the rest of the line. */
const JOIN = 'while [ "$1" != -- ]; do echo $$ >"$1" || exit; shift; done; shift; exec "$@"';

type GroupOwner = Pick<TaskContext, "allocId" | "taskName">;

export interface TaskGroups {
  /** Files that a process writes its number to, to be held to the limits. */
  readonly joinFiles: readonly string[];
  /** Lists the processes of the task, and no others. Undefined for shared groups. */
  readonly procsFile?: string | undefined;
  /** Whether the kernel has ended a process that wanted more memory. */
  ranOutOfMemory(): boolean;
  /** Those that end with the task. */
  processes(): number[];
  /** Once all its processes have ended. */
  remove(): void;
}

/** Throws `DriverError` when the agent may not make them. `root`: where the kernel shows them. */
export function taskGroups(context: TaskContext, root = ROOT): TaskGroups {
  const { resources } = context;
  const highest = resources.memoryMaxMb === -1 ? 0 : Math.max(resources.memoryMb, resources.memoryMaxMb);
  try {
    return (isUnified(root) ? unified : separate)(root, nameOf(context), highest, resources);
  } catch (error) {
    const message = `failed to set the task's resource limits with cgroups v${isUnified(root) ? 2 : 1}`;
    throw new DriverError(`${message}: ${(error as Error).message}`, false, { cause: error });
  }
}

/** One without limits; undefined where the agent may not make it. */
export function trackingGroup(context: GroupOwner): TaskGroups | undefined {
  const tree = isUnified() ? ROOT : join(ROOT, "freezer");
  if (process.getuid?.() !== 0 || !existsSync(join(tree, "cgroup.procs"))) return undefined;
  const own = join(tree, CGROUP_PARENT, nameOf(context));
  try {
    mkdirSync(own, { recursive: true });
    return groups([own], join(own, "memory.events"));
  } catch {
    return undefined;
  }
}

/** Groups that the operator made, and others may share: by controller for version 1, or one for version 2. */
export function namedGroups(v1: Readonly<Record<string, string>> = {}, v2 = ""): TaskGroups | undefined {
  const separate = Object.entries(v1).map(([controller, path]) => resolve(ROOT, controller, path));
  const paths = isUnified() ? (v2 === "" ? [] : [resolve(ROOT, v2)]) : separate;
  const joinFiles = paths.map((path) => join(path, "cgroup.procs"));
  return paths.length === 0 ? undefined : { joinFiles, ranOutOfMemory: () => false, processes: () => [], remove() {} };
}

export function inGroups(groups: TaskGroups | undefined, line: readonly string[]): readonly string[] {
  return groups === undefined ? line : ["/bin/sh", "-c", JOIN, "sh", ...groups.joinFiles, "--", ...line];
}

/** The task has ended once its groups are empty: what it leaves behind is killed, daemons too. */
export function heldBy(groups: TaskGroups | undefined, handle: TaskHandle, clock: Clock): TaskHandle {
  if (groups === undefined) return handle;
  const exited = handle.exited.then(async (result) => {
    for (let round = 0; round < KILL_ROUNDS; round++) {
      if (groups.processes().filter((pid) => signalProcess(pid, "SIGKILL")).length === 0) break;
      await clock.after(KILL_PAUSE_MS);
    }
    return groups.ranOutOfMemory() ? { ...result, message: "OOM Killed", oomKilled: true } : result;
  });
  return {
    ...handle,
    exited,
    stop: async (signal, timeoutMs) => void (await Promise.all([handle.stop(signal, timeoutMs), exited])),
    usage: async () => {
      const processes = groups.processes();
      return processes.length === 0 ? handle.usage() : groupUsage(processes);
    },
    discard: () => {
      handle.discard?.();
      groups.remove();
    },
  };
}

/** Those of agents whose data was removed while they did not run. The kernel refuses to remove a group in use. */
export function removeAbandonedGroups(nowMs: number): void {
  for (const tree of ["", "freezer", "memory", "cpu", "cpuset"]) {
    const parent = join(ROOT, tree, CGROUP_PARENT);
    for (const name of existsSync(parent) ? readdirSync(parent) : []) {
      const info = statSync(join(parent, name), { throwIfNoEntry: false });
      if (info?.isDirectory() && nowMs - info.mtimeMs > ABANDONED_AFTER_MS) removeGroup(join(parent, name));
    }
  }
}

const isUnified = (root = ROOT): boolean => existsSync(join(root, "cgroup.controllers"));

const nameOf = ({ allocId, taskName }: GroupOwner): string => `${allocId}.${taskName.replaceAll("/", "_")}`;

/** Version 2: one tree, in which each level hands its controllers down. */
function unified(root: string, name: string, memoryMb: number, { cpuMhz, cores }: TaskResources): TaskGroups {
  const parent = join(root, CGROUP_PARENT);
  const own = join(parent, name);
  mkdirSync(own, { recursive: true });
  const controllers = cores.length > 0 ? "+memory +cpu +cpuset" : "+memory +cpu";
  for (const level of [root, parent]) writeFileSync(join(level, "cgroup.subtree_control"), controllers);
  if (cores.length > 0) writeFileSync(join(own, "cpuset.cpus"), cores.join(","));
  if (memoryMb > 0) {
    writeFileSync(join(own, "memory.max"), String(memoryMb * MIB));
    set(join(own, "memory.swap.max"), "0");
  }
  // As runc does it: shares of 2 to 262144 are weights of 1 to 10000.
  const shares = Math.min(262_144, Math.max(2, cpuMhz));
  writeFileSync(join(own, "cpu.weight"), String(1 + Math.floor(((shares - 2) * 9999) / 262_142)));
  return groups([own], join(own, "memory.events"));
}

/** Version 1: a tree a controller. */
function separate(root: string, name: string, memoryMb: number, { cpuMhz, cores }: TaskResources): TaskGroups {
  const memory = join(root, "memory", CGROUP_PARENT, name);
  const cpu = join(root, "cpu", CGROUP_PARENT, name);
  for (const own of [memory, cpu]) mkdirSync(own, { recursive: true });
  if (memoryMb > 0) {
    writeFileSync(join(memory, "memory.limit_in_bytes"), String(memoryMb * MIB));
    set(join(memory, "memory.memsw.limit_in_bytes"), String(memoryMb * MIB));
  }
  writeFileSync(join(cpu, "cpu.shares"), String(Math.max(2, cpuMhz)));
  const pinned = cores.length > 0 ? [pin(join(root, "cpuset", CGROUP_PARENT), name, cores)] : [];
  return groups([memory, cpu, ...pinned], join(memory, "memory.oom_control"));
}

/** A group of this controller takes no process before it has cores and memory nodes, its parent's first. */
function pin(parent: string, name: string, cores: readonly number[]): string {
  const own = join(parent, name);
  mkdirSync(own, { recursive: true });
  const from = (level: string, file: string) => readFileSync(join(level, file), "utf8");
  for (const file of ["cpuset.cpus", "cpuset.mems"]) writeFileSync(join(parent, file), from(dirname(parent), file));
  writeFileSync(join(own, "cpuset.cpus"), cores.join(","));
  writeFileSync(join(own, "cpuset.mems"), from(parent, "cpuset.mems"));
  return own;
}

/** Kernels without an account of swap do not have the file. */
function set(path: string, value: string): void {
  if (existsSync(path)) writeFileSync(path, value);
}

function groups(own: readonly string[], events: string): TaskGroups {
  const joinFiles = own.map((path) => join(path, "cgroup.procs"));
  return {
    joinFiles,
    procsFile: joinFiles[0],
    ranOutOfMemory: () => /^oom_kill [1-9]/m.test(readIfThere(events) ?? ""),
    // A process of another PID namespace is listed as 0.
    processes: () => (readIfThere(joinFiles[0] ?? "") ?? "").split("\n").map(Number).filter(Boolean),
    remove: () => own.forEach(removeGroup),
  };
}

function removeGroup(path: string): void {
  try {
    rmdirSync(path);
  } catch {
    // A process is still ending: the next start of the task takes the group as it is.
  }
}
