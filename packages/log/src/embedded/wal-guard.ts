// After a crash, the newest records exist only in SQLite's write-ahead log. If that file is lost, SQLite silently opens
// the older state. An empty marker file therefore records that a write-ahead log must exist.
import { existsSync, rmSync, statSync, writeFileSync } from "node:fs";

/** A write-ahead log of this size has no frame. */
const WAL_HEADER_BYTES = 32;

const marked = new Set<string>();

/** Throws when the database at `path` was not closed and its write-ahead log is gone. Call it before opening. */
export function refuseLostWal(path: string): void {
  const marker = markerOf(path);
  if (!existsSync(marker) || hasWal(path)) return;
  throw new Error(
    `the log at ${path} is damaged: it was not closed cleanly, and ${path}-wal, which holds its newest entries, is missing or empty. ` +
      `Restore that file, or delete ${marker} to start without those entries`,
  );
}

/** Creates the marker once a write-ahead log exists. Call after opening the database, and after each write. */
export function expectWal(path: string): void {
  if (marked.has(path) || !hasWal(path)) return;
  try {
    writeFileSync(markerOf(path), "", { mode: 0o600 });
  } catch {
    // A full disk must not stop the log; the next write tries again.
    return;
  }
  // An exiting process closes its databases, which merges and removes their write-ahead logs.
  if (marked.size === 0) process.on("exit", releaseAll);
  marked.add(path);
}

/** Removes the marker. Call just before closing the database. */
export function releaseWal(path: string): void {
  if (!marked.delete(path)) return;
  if (marked.size === 0) process.off("exit", releaseAll);
  try {
    rmSync(markerOf(path));
  } catch {
    // If the disk cannot delete the marker, it cannot delete the write-ahead log either.
  }
}

/** Removes a stale marker after a failed open, during which SQLite may have merged the write-ahead log. */
export function forgetMergedWal(path: string): void {
  if (existsSync(markerOf(path)) && !hasWal(path)) rmSync(markerOf(path));
}

function hasWal(path: string): boolean {
  return (statSync(`${path}-wal`, { throwIfNoEntry: false })?.size ?? 0) > WAL_HEADER_BYTES;
}

function releaseAll(): void {
  for (const path of marked) releaseWal(path);
}

function markerOf(path: string): string {
  return `${path}.open`;
}
