// The process groups that a node agent has started, read from the records that the group leaders keep
// (packages/node-agent/src/drivers/group-record.ts). Needs no process table.
//
// Each group leader holds a named pipe open in the agent's directory. The open pipe proves that the leader is alive, so
// its PID has not been reused.
import { existsSync } from "node:fs";
import { join } from "node:path";
import { isHeldOpen, namesIn } from "../host/files.ts";

export interface ProcessGroup {
  /** The leader's PID. */
  readonly id: number;
  readonly allocation: string;
  /** Undefined for a process that writes a task's output to log files, and for a singleton's watchdog. */
  readonly task: string | undefined;
  /** Whether the group is a watchdog, which kills a singleton's tasks when its lease expires. */
  readonly isWatchdog: boolean;
}

/**
 * The name of the symlink, beside a data directory, to the FUSE mount (the lossy disk) over that directory. The group
 * leaders' FIFOs must be checked through the mount, because they do not look open in the real directory.
 */
export const MOUNTED_DATA = "mounted";

const SUPERVISOR = ".supervisor";
const RECORD = /^(?:(.+)\.\d+\.exit\.)?(\d+)\.fifo$/s;
const WRITER_DIR = /\.(writer|spool)$/;

/** Lists only the groups whose leader is alive, so that no group ID can be a reused PID. */
export function liveGroups(realDir: string): ProcessGroup[] {
  const mounted = join(realDir, "../..", MOUNTED_DATA, "alloc");
  const allocDir = existsSync(mounted) ? mounted : realDir;
  const current = namesIn(join(allocDir, SUPERVISOR));
  // 0.1.0 kept the records inside the allocation's directory, and `cluster down` must end its tasks too. Containers can
  // forge records there, so they count only for an allocation that has none in the current location.
  const former = namesIn(allocDir).filter((name) => !current.includes(name));
  return [
    ...current.flatMap((allocation) => groupsIn(join(allocDir, SUPERVISOR, allocation), allocation)),
    ...former.flatMap((allocation) => groupsIn(join(allocDir, allocation, SUPERVISOR), allocation)),
  ];
}

function groupsIn(dir: string, allocation: string): ProcessGroup[] {
  return namesIn(dir).flatMap((name) => {
    if (WRITER_DIR.test(name)) return groupsIn(join(dir, name), allocation);
    const [, task, id] = RECORD.exec(name) ?? [];
    const isWatchdog = task === undefined && !WRITER_DIR.test(dir);
    // Exclude IDs 0 and 1, for which kill(2) would signal the caller's own group, or every process.
    return Number(id) > 1 && isHeldOpen(join(dir, name)) ? [{ id: Number(id), allocation, task, isWatchdog }] : [];
  });
}
