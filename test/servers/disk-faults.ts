// What happens to the disk of a server that runs its own NATS.
import { execFileSync } from "node:child_process";
import { closeSync, globSync, mkdirSync, openSync, readSync, rmSync, statSync, writeSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import type { Machine } from "../support/machines.ts";

export const LOG_BLOCKS = "nats/jetstream/*/streams/STEPPE_global*/msgs/*.blk";

/** Gives a machine that has not started yet a file system of its own, which needs root. */
export function mountDisk({ dataDir }: Machine, cleanup: AsyncDisposableStack): void {
  mkdirSync(dataDir);
  execFileSync("mount", ["-t", "tmpfs", "-o", "size=96m", "tmpfs", dataDir]);
  cleanup.defer(() => void execFileSync("umount", ["-l", dataDir]));
}

/** Fills a mounted disk until only `freeBytes` are left. */
export function fillDisk({ dataDir }: Machine, freeBytes = 0): void {
  const file = openSync(join(dataDir, "filler"), "a");
  const chunk = Buffer.alloc(1024 * 1024);
  expect(() => {
    for (;;) writeSync(file, chunk);
  }).toThrow("ENOSPC");
  closeSync(file);
  execFileSync("truncate", ["-s", `-${freeBytes}`, join(dataDir, "filler")]);
}

export function freeDisk({ dataDir }: Machine): void {
  rmSync(join(dataDir, "filler"), { force: true });
}

/** The files below `<data_dir>/server` that match and are not empty, sorted. */
export function filesOf({ dataDir }: Machine, pattern: string): string[] {
  const isWritten = (path: string) => {
    const stats = statSync(path, { throwIfNoEntry: false });
    return stats?.isFile() && stats.size > 0;
  };
  return globSync(pattern, { cwd: join(dataDir, "server") })
    .map((name) => join(dataDir, "server", name))
    .filter(isWritten)
    .sort();
}

/** `where`: a fraction of the file's size, or an offset. */
export function flipBit(path: string | undefined, where: number | { byte: number } = 0.5): void {
  if (path === undefined) throw new Error("there is no such file to damage");
  const file = openSync(path, "r+");
  const position = typeof where === "number" ? Math.floor(statSync(path).size * where) : where.byte;
  const byte = Buffer.alloc(1);
  readSync(file, byte, 0, 1, position);
  writeSync(file, Buffer.of(byte.readUInt8() ^ 0x10), 0, 1, position);
  closeSync(file);
}
