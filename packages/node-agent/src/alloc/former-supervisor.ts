// Migrates the supervisor directory, which 0.1.0 kept inside the allocation's directory.
//
// A container may have mounted it, so nothing in it is trusted, neither process IDs nor subdirectories. Only files whose
// content a task controls anyway are moved, and the old shells, which would follow a symlink as root, are prevented from
// writing. The tasks of those shells are then restarted (see drivers/supervised-process.ts).
import { spawnSync } from "node:child_process";
import { existsSync, lstatSync, mkdirSync, readdirSync, readFileSync, renameSync, type Stats } from "node:fs";
import { dirname, join } from "node:path";
import type { Logger } from "@steppe/model";
import { removeFilesSync } from "@steppe/runtime/remove-tree";
import { unlessMissing } from "@steppe/runtime/unless-missing";
import { FORMER_SUPERVISOR } from "../drivers/driver.ts";
import { signalGroup, signalProcess } from "../drivers/process-table.ts";
import { Pinned } from "../inside-dir.ts";
import type { AllocationDir } from "./directory.ts";

const WRITER_DIR = /\.(writer|spool)$/;
/** The size limit for migrated files. Log spool segments are the largest legitimate ones. */
const FILE_BYTES_MAX = 2 ** 20;

/** Call this before the allocation's tasks are recovered. */
export function adoptFormerSupervisor({ root, supervisor }: AllocationDir, logger: Logger): void {
  if (existsSync(supervisor)) return;
  try {
    mkdirSync(dirname(supervisor), { recursive: true, mode: 0o700 });
    using former = unlessMissing(() => new Pinned(join(root, FORMER_SUPERVISOR)));
    if (former === undefined) mkdirSync(supervisor, { mode: 0o700 });
    else {
      stopShells(former.path);
      moveData(former, supervisor);
    }
  } catch (err) {
    logger.error({ err }, "failed to take over the files of the release that started this allocation");
  }
}

/**
 * Kills the old log writers, which are replaced later. Supervising shells only get SIGSTOP, so that their tasks can still
 * be found and shut down in order. Both are recognized by their arguments: an imitator harms only itself.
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
