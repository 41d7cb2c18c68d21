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
  /** It ends the tasks of a singleton whose lease has run out. */
  readonly isWatchdog: boolean;
}

/** Beside a data directory with a lossy disk: a link to that mount, whose FIFOs are not those of the real directory. */
export const MOUNTED_DATA = "mounted";

const SUPERVISOR = ".supervisor";
const RECORD = /^(?:(.+)\.\d+\.exit\.)?(\d+)\.fifo$/s;
const WRITER_DIR = /\.(writer|spool)$/;

/** Only groups whose leader is alive, so that no ID can be a reused one. */
export function liveGroups(realDir: string): ProcessGroup[] {
  const mounted = join(realDir, "../..", MOUNTED_DATA, "alloc");
  const allocDir = existsSync(mounted) ? mounted : realDir;
  const current = namesIn(join(allocDir, SUPERVISOR));
  // Earlier releases kept the records where a container can forge them, so those count only for their own allocations.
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
    // To kill(2), groups 0 and 1 mean the caller's own and everybody.
    return Number(id) > 1 && isHeldOpen(join(dir, name)) ? [{ id: Number(id), allocation, task, isWatchdog }] : [];
  });
}
