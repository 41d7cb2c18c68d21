// Atomic file writes: a file has either its old content or its new content. Servers use `replaceFile` of the log
// package instead, which does not block, and runs on the simulator's disks.
//
// `write-file-atomic` 8.0 ignores a short write: given 100,000 bytes for a disk of 64 KiB, its `sync` replaced the file
// with 61,440 bytes, and reported success.
import { closeSync, fsyncSync, mkdirSync, openSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";

export interface WriteOptions {
  /** Syncs to disk, so that the write survives a power loss and not only a crash of this process. */
  readonly sync?: boolean;
  /** Default: 0o600. */
  readonly mode?: number;
  /** Creates the directory if it is missing. */
  readonly mkdir?: boolean;
}

/** Goes through `PATH.new`. Throws if the write fails, as on a full disk. The file then keeps its old content. */
export function writeAtomic(path: string, content: string, options: WriteOptions = {}): void {
  if (options.mkdir) mkdirSync(dirname(path), { recursive: true });
  const temporary = `${path}.new`;
  try {
    writeFileSync(temporary, content, { mode: options.mode ?? 0o600, flush: options.sync ?? false });
    renameSync(temporary, path);
    if (options.sync === true) syncFolder(dirname(path));
  } catch (error) {
    rmSync(temporary, { force: true });
    throw error;
  }
}

function syncFolder(path: string): void {
  const folder = openSync(path, "r");
  try {
    fsyncSync(folder);
  } finally {
    closeSync(folder);
  }
}
