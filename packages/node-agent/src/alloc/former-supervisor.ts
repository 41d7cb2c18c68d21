// Migrates the supervisor directory, which earlier releases kept inside the allocation's directory.
//
// The shells that those releases started are still running, and write to the old path. Usually no task can reach the
// directory, so it is moved out and a symlink redirects the shells. If a container may have mounted it, nothing in it
// is trusted, neither process IDs nor subdirectories. Then only files whose content a task controls anyway are moved,
// and the old shells, which would follow a symlink as root, are prevented from writing.
import { spawnSync } from "node:child_process";
import {
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  type Stats,
  symlinkSync,
} from "node:fs";
import { dirname, join, relative, resolve } from "node:path";
import type { Logger } from "@steppe/model";
import { removeFilesSync } from "@steppe/runtime/remove-tree";
import { unlessMissing } from "@steppe/runtime/unless-missing";
import { entriesBelow } from "../artifacts/place.ts";
import { driverOf, FORMER_SUPERVISOR } from "../drivers/driver.ts";
import { signalGroup, signalProcess } from "../drivers/process-table.ts";
import { taskConfig } from "../drivers/task-config.ts";
import { isInside, Pinned, pinInside } from "../inside-dir.ts";
import { environmentOf, type TaskPlace } from "./task-context.ts";

const WRITER_DIR = /\.(writer|spool)$/;
/** The size limit for migrated files. Log spool segments are the largest legitimate ones. */
const FILE_BYTES_MAX = 2 ** 20;

/** Call this before the allocation's tasks are recovered. */
export function adoptFormerSupervisor(place: TaskPlace, logger: Logger): void {
  const { root, supervisor } = place.dir;
  if (existsSync(supervisor)) return;
  try {
    mkdirSync(dirname(supervisor), { recursive: true, mode: 0o700 });
    using former = unlessMissing(() => new Pinned(join(root, FORMER_SUPERVISOR)));
    if (former === undefined) mkdirSync(supervisor, { mode: 0o700 });
    else if (!mayBeMounted(place, former.path) && isAsWritten(former)) moveWhole(former.path, supervisor);
    else {
      logger.warn({ path: former.path }, "a container may have mounted this directory; replacing its log writers");
      stopShells(former.path);
      moveData(former, supervisor);
    }
  } catch (err) {
    logger.error({ err }, "failed to take over the files of the release that started this allocation");
  }
}

function mayBeMounted(place: TaskPlace, former: string): boolean {
  const root = dirname(former);
  const isOver = (path: string): boolean => path === root || isInside(former, path);
  const leadsOver = (path: string): boolean => {
    try {
      using found = pinInside(root, path);
      return isOver(found.path);
    } catch {
      return false;
    }
  };
  return place.group.Tasks.filter((task) => driverOf(task, place.drivers)?.filesystem === "image").some((task) => {
    const { volumes, mount, mounts } = taskConfig(task, environmentOf(task, place));
    const texts = textsIn([volumes, mount, mounts]);
    return texts.some((text) => {
      const [source = ""] = text.split(":");
      const path = resolve(place.dir.task(task.Name), source);
      // Assume the worst of an unresolved variable: a template may set it, so its value is not known yet.
      return source.includes("${") || isOver(path) || leadsOver(path);
    });
  });
}

function textsIn(value: unknown): string[] {
  if (typeof value === "string") return [value];
  return typeof value === "object" && value !== null ? Object.values(value).flatMap(textsIn) : [];
}

/** Whether the directory is free of planted symlinks. Releases created symlinks only in exec staging directories. */
function isAsWritten(former: Pinned): boolean {
  if (!former.info.isDirectory()) return false;
  const entries = readdirSync(former.handle, { withFileTypes: true });
  const writers = entries.filter((it) => it.isDirectory() && WRITER_DIR.test(it.name));
  const below = writers.flatMap(({ name }) => [...entriesBelow(former.entry(name))]);
  return ![...entries, ...below].some((it) => it.isSymbolicLink());
}

/**
 * Moves the directory and leaves a symlink. That is created first, so a full disk cannot leave the old path missing.
 */
function moveWhole(former: string, supervisor: string): void {
  const link = `${former}.link`;
  removeFilesSync(link);
  symlinkSync(relative(dirname(former), supervisor), link);
  renameSync(former, supervisor);
  renameSync(link, former);
}

/**
 * Kills the old log writers, which are replaced later. Supervising shells get SIGSTOP, so that their tasks' exit
 * statuses stay in the process table. Both are recognized by their arguments: an imitator harms only itself.
 */
function stopShells(former: string): void {
  for (const pid of (existsSync("/proc") ? readdirSync("/proc") : []).filter((name) => /^\d+$/.test(name))) {
    const [, , , role, path = ""] = argumentsOf(pid);
    if (dirname(path) !== former) continue;
    if (role === "steppe-log") signalGroup(Number(pid), "SIGKILL");
    if (role === "steppe-task" && path.endsWith(".exit") && signalProcess(Number(pid), "SIGSTOP")) {
      // The task could resume its shell with SIGCONT, so also prevent the shell from opening files.
      spawnSync("prlimit", ["--pid", pid, "--nofile=0"]);
    }
  }
}

function argumentsOf(pid: string): string[] {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, "utf8").split("\0");
  } catch {
    // The process has exited.
    return [];
  }
}

/**
 * Moves the files into new directories, because a container may hold the old directories open. An interrupted move
 * resumes at the agent's next start.
 */
function moveData(former: Pinned, supervisor: string): void {
  const unfinished = `${supervisor}.new`;
  mkdirSync(unfinished, { recursive: true, mode: 0o700 });
  for (const name of former.info.isDirectory() ? readdirSync(former.handle) : []) {
    if (/\.(output|tmpfs|vault-token)$/.test(name)) take(former, name, unfinished, isSmallFile);
    // An exec task's staging directory has a script that root runs for `alloc exec`. Each task start recreates it.
    if (name.endsWith(".root")) take(former, name, unfinished, (info) => info.isDirectory());
    using writer = WRITER_DIR.test(name) ? unlessMissing(() => former.child(name)) : undefined;
    if (!writer?.info.isDirectory()) continue;
    const to = join(unfinished, name);
    mkdirSync(to, { recursive: true, mode: 0o700 });
    for (const file of readdirSync(writer.handle)) {
      if (/^(spool\.\d+|checkpoint|done)$/.test(file)) take(writer, file, to, isSmallFile);
      if (file === "pipe") take(writer, file, to, (info) => info.isFIFO());
    }
  }
  renameSync(unfinished, supervisor);
}

function isSmallFile(info: Stats): boolean {
  return info.isFile() && info.size <= FILE_BYTES_MAX;
}

/** Moves an entry, and deletes it unless `isExpected`. The check comes after the move, when no task can swap it. */
function take(from: Pinned, name: string, to: string, isExpected: (info: Stats) => boolean): void {
  const path = join(to, name);
  unlessMissing(() => {
    renameSync(from.entry(name), path);
    if (!isExpected(lstatSync(path))) removeFilesSync(path);
  });
}
