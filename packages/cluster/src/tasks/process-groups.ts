// The process groups that a node agent has started, read from the records that their leaders keep
// (packages/client/src/drivers/group-record.ts). Needs no process table.
//
// Each leader holds a named pipe open in the agent's directory. The open pipe proves that its PID has not been reused.
import { existsSync } from "node:fs";
import { join } from "node:path";
import { isHeldOpen, namesIn } from "../host/files.ts";

export interface ProcessGroup {
  /** The leader's PID. */
  readonly id: number;
  readonly allocation: string;
  /** Undefined for a log writer, and for a singleton's watchdog. */
  readonly task: string | undefined;
  /** Whether the group is a watchdog, which kills a singleton's tasks when its lease expires. */
  readonly isWatchdog: boolean;
}

/**
 * The symlink, beside a data directory, to its lossy disk's mount. A FIFO opened through the mount does not look open
 * in the real directory.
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
  // Containers can forge records where earlier releases kept them, so use those only if an allocation has no others.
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
