// The leader of each process group that outlives the agent keeps two empty files open, named after its PID:
//
// - `PID.fifo` as descriptor 8, which the task does not inherit. While the FIFO has a reader, the PID is not a reused
//   one. This holds on systems without /proc too.
// - `PID.mark` as descriptor 9, which tasks of a local cluster inherit. It identifies a daemon that left the group.
//
// `steppe cluster` reads them to crash or freeze a node with its tasks (packages/cluster/src/tasks).
import { closeSync, constants, existsSync, openSync, rmSync } from "node:fs";

/** A shell command that opens both files. The shell expands `prefix`. A failure, as on a full disk, is not fatal. */
export function recordGroupScript(prefix: string): string {
  const path = `${prefix}$$`;
  return `command -p mkfifo "${path}.fifo" 2>/dev/null && command exec 8<>"${path}.fifo" 9>>"${path}.mark"`;
}

/** `record` is the path of both files without the extension. Returns false if the leader has not created them. */
export function hasLeaderExited(record: string): boolean {
  // The mark is created after the FIFO is opened.
  if (!existsSync(`${record}.mark`)) return false;
  try {
    closeSync(openSync(`${record}.fifo`, constants.O_WRONLY | constants.O_NONBLOCK));
    return false;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "ENXIO";
  }
}

export function removeGroupRecord(record: string): void {
  try {
    for (const extension of ["mark", "fifo"]) rmSync(`${record}.${extension}`, { force: true });
  } catch {
    // The files will be removed with the rest of the allocation.
  }
}
