// Cgroups, v1 or v2: they limit a task's memory and CPU, and track all of its processes.
import { existsSync, mkdirSync, readdirSync, readFileSync, rmdirSync, statSync, writeFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import type { Clock } from "@steppe/model";
import { isExhaustion } from "@steppe/runtime/spawn";
import { readIfThere } from "../read-if-there.ts";
import { DriverError, type ExitResult, type TaskContext, type TaskHandle, type TaskResources } from "./driver.ts";
import { groupUsage } from "./group-usage.ts";
import { signalProcess } from "./process-table.ts";

const ROOT = "/sys/fs/cgroup";
export const CGROUP_PARENT = "steppe";
const MIB = 2 ** 20;
/** Killing is repeated because a process may fork meanwhile, and bounded because one stuck in I/O may never exit. */
const KILL_ROUNDS = 100;
/** How long to wait for a descriptor with which to read the cgroup. */
const EXHAUSTED_PAUSE_MS = 1000;
const KILL_PAUSE_MS = 10;
const ABANDONED_AFTER_MS = 24 * 3_600_000;

/** Joins cgroups, then runs a command. Arguments: the `cgroup.procs` files, `--`, and the command line. */
const JOIN = 'while [ "$1" != -- ]; do echo $$ >"$1" || exit; shift; done; shift; exec "$@"';

type CgroupOwner = Pick<TaskContext, "allocId" | "taskName">;

export interface TaskCgroups {
  /** The `cgroup.procs` files. A process joins the cgroups by writing its PID to each. */
  readonly joinFiles: readonly string[];
  /** A file that lists exactly the task's processes. Undefined if the cgroups may be shared with other tasks. */
  readonly procsFile?: string | undefined;
  /** Whether the OOM killer has killed a process in the cgroups. */
  ranOutOfMemory(): boolean;
  /** The PIDs to kill when the task exits. Empty for shared cgroups. */
  processes(): number[];
  /** Call after all the task's processes have exited. */
  remove(): void;
}

/** Creates cgroups with the task's resource limits, below the mount point `root`. Throws `DriverError`. */
export function taskCgroups(context: TaskContext, root = ROOT): TaskCgroups {
  const { resources } = context;
  const highest = resources.memoryMaxMb === -1 ? 0 : Math.max(resources.memoryMb, resources.memoryMaxMb);
  try {
    return (isUnified(root) ? unified : separate)(root, nameOf(context), highest, resources);
  } catch (error) {
    const message = `failed to set the task's resource limits with cgroups v${isUnified(root) ? 2 : 1}`;
    throw new DriverError(`${message}: ${(error as Error).message}`, false, { cause: error });
  }
}

/** Creates a cgroup that only tracks processes and sets no limits. Undefined if the agent cannot create cgroups. */
export function trackingCgroup(context: CgroupOwner): TaskCgroups | undefined {
  const tree = isUnified() ? ROOT : join(ROOT, "freezer");
  if (process.getuid?.() !== 0 || !existsSync(join(tree, "cgroup.procs"))) return undefined;
  const own = join(tree, CGROUP_PARENT, nameOf(context));
  try {
    mkdirSync(own, { recursive: true });
    return cgroups([own], join(own, "memory.events"));
  } catch {
    return undefined;
  }
}

/** The operator's existing cgroups, which tasks may share: a path per controller for v1, or a single path for v2. */
export function namedCgroups(v1: Readonly<Record<string, string>> = {}, v2 = ""): TaskCgroups | undefined {
  const separate = Object.entries(v1).map(([controller, path]) => resolve(ROOT, controller, path));
  const paths = isUnified() ? (v2 === "" ? [] : [resolve(ROOT, v2)]) : separate;
  const joinFiles = paths.map((path) => join(path, "cgroup.procs"));
  return paths.length === 0 ? undefined : { joinFiles, ranOutOfMemory: () => false, processes: () => [], remove() {} };
}

export function inCgroups(cgroups: TaskCgroups | undefined, line: readonly string[]): readonly string[] {
  return cgroups === undefined ? line : ["/bin/sh", "-c", JOIN, "sh", ...cgroups.joinFiles, "--", ...line];
}

/** Wraps a handle so that all processes left in the cgroups, daemons included, are killed before `exited` resolves. */
export function withCgroups(cgroups: TaskCgroups | undefined, handle: TaskHandle, clock: Clock): TaskHandle {
  if (cgroups === undefined) return handle;
  const sweep = async (result: ExitResult): Promise<ExitResult> => {
    for (let round = 0; round < KILL_ROUNDS; round++) {
      if (cgroups.processes().filter((pid) => signalProcess(pid, "SIGKILL")).length === 0) break;
      await clock.after(KILL_PAUSE_MS);
    }
    return cgroups.ranOutOfMemory() ? { ...result, message: "OOM Killed", oomKilled: true } : result;
  };
  const exited = handle.exited.then(async (result) => {
    for (;;) {
      try {
        return await sweep(result);
      } catch (error) {
        if (!isExhaustion(error)) throw error;
        await clock.after(EXHAUSTED_PAUSE_MS);
      }
    }
  });
  return {
    ...handle,
    exited,
    stop: async (signal, timeoutMs) => void (await Promise.all([handle.stop(signal, timeoutMs), exited])),
    usage: async () => {
      const processes = cgroups.processes();
      return processes.length === 0 ? handle.usage() : groupUsage(processes);
    },
    discard: () => {
      handle.discard?.();
      cgroups.remove();
    },
  };
}

/**
 * Removes old cgroups, which are left behind when a stopped agent's data directory is deleted. This is safe because the
 * kernel refuses to remove a cgroup that is in use.
 */
export function removeAbandonedCgroups(nowMs: number): void {
  for (const tree of ["", "freezer", "memory", "cpu", "cpuset"]) {
    const parent = join(ROOT, tree, CGROUP_PARENT);
    for (const name of existsSync(parent) ? readdirSync(parent) : []) {
      const info = statSync(join(parent, name), { throwIfNoEntry: false });
      if (info?.isDirectory() && nowMs - info.mtimeMs > ABANDONED_AFTER_MS) removeCgroup(join(parent, name));
    }
  }
}

const isUnified = (root = ROOT): boolean => existsSync(join(root, "cgroup.controllers"));

const nameOf = ({ allocId, taskName }: CgroupOwner): string => `${allocId}.${taskName.replaceAll("/", "_")}`;

/** Cgroups v2 has a single hierarchy, in which each level must enable the controllers for its children. */
function unified(root: string, name: string, memoryMb: number, { cpuMhz, cores }: TaskResources): TaskCgroups {
  const parent = join(root, CGROUP_PARENT);
  const own = join(parent, name);
  mkdirSync(own, { recursive: true });
  const controllers = cores.length > 0 ? "+memory +cpu +cpuset" : "+memory +cpu";
  for (const level of [root, parent]) writeFileSync(join(level, "cgroup.subtree_control"), controllers);
  if (cores.length > 0) writeFileSync(join(own, "cpuset.cpus"), cores.join(","));
  if (memoryMb > 0) {
    writeFileSync(join(own, "memory.max"), String(memoryMb * MIB));
    writeIfExists(join(own, "memory.swap.max"), "0");
  }
  // As in runc, CPU shares of 2 to 262144 map to weights of 1 to 10000.
  const shares = Math.min(262_144, Math.max(2, cpuMhz));
  writeFileSync(join(own, "cpu.weight"), String(1 + Math.floor(((shares - 2) * 9999) / 262_142)));
  return cgroups([own], join(own, "memory.events"));
}

/** Cgroups v1 has a separate hierarchy for each controller. */
function separate(root: string, name: string, memoryMb: number, { cpuMhz, cores }: TaskResources): TaskCgroups {
  const memory = join(root, "memory", CGROUP_PARENT, name);
  const cpu = join(root, "cpu", CGROUP_PARENT, name);
  for (const own of [memory, cpu]) mkdirSync(own, { recursive: true });
  if (memoryMb > 0) {
    writeFileSync(join(memory, "memory.limit_in_bytes"), String(memoryMb * MIB));
    writeIfExists(join(memory, "memory.memsw.limit_in_bytes"), String(memoryMb * MIB));
  }
  writeFileSync(join(cpu, "cpu.shares"), String(Math.max(2, cpuMhz)));
  const pinned = cores.length > 0 ? [createCpuset(join(root, "cpuset", CGROUP_PARENT), name, cores)] : [];
  return cgroups([memory, cpu, ...pinned], join(memory, "memory.oom_control"));
}

/** A v1 cpuset accepts no process until its CPUs and memory nodes are set, and its parent's must be set first. */
function createCpuset(parent: string, name: string, cores: readonly number[]): string {
  const own = join(parent, name);
  mkdirSync(own, { recursive: true });
  const from = (level: string, file: string) => readFileSync(join(level, file), "utf8");
  for (const file of ["cpuset.cpus", "cpuset.mems"]) writeFileSync(join(parent, file), from(dirname(parent), file));
  writeFileSync(join(own, "cpuset.cpus"), cores.join(","));
  writeFileSync(join(own, "cpuset.mems"), from(parent, "cpuset.mems"));
  return own;
}

/** Kernels without swap accounting lack the files for swap limits. */
function writeIfExists(path: string, value: string): void {
  if (existsSync(path)) writeFileSync(path, value);
}

function cgroups(own: readonly string[], events: string): TaskCgroups {
  const joinFiles = own.map((path) => join(path, "cgroup.procs"));
  return {
    joinFiles,
    procsFile: joinFiles[0],
    ranOutOfMemory: () => /^oom_kill [1-9]/m.test(readIfThere(events) ?? ""),
    // A process of another PID namespace is listed as 0.
    processes: () => (readIfThere(joinFiles[0] ?? "") ?? "").split("\n").map(Number).filter(Boolean),
    remove: () => own.forEach(removeCgroup),
  };
}

function removeCgroup(path: string): void {
  try {
    rmdirSync(path);
  } catch {
    // A process is still exiting. The task's next start reuses the cgroup.
  }
}
