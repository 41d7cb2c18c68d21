// After a crash the newest records are only in SQLite's write-ahead log. Without that file SQLite opens the older state
// and reports nothing, so an empty marker file says when there has to be one.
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

/** Call it when the database has been opened, and after each write. */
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

/** The database is about to be closed. */
export function releaseWal(path: string): void {
  if (!marked.delete(path)) return;
  if (marked.size === 0) process.off("exit", releaseAll);
  try {
    rmSync(markerOf(path));
  } catch {
    // A disk that keeps the marker keeps the write-ahead log too.
  }
}

/** Opening failed, perhaps after SQLite had merged the write-ahead log. */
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
