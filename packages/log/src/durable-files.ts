import { copyFile, link, open } from "node:fs/promises";
import { dirname } from "node:path";
import { createMutex, type Mutex } from "@steppe/concurrency";
import type { Files } from "@steppe/model";

/** By file system and path. */
const mutexes = new WeakMap<Files, Map<string, Mutex>>();

/**
 * Replaces the file atomically: a crash leaves either the old or the new content. Calls for one path run in order,
 * because they share a temporary file.
 */
export function replaceFile(files: Files, path: string, bytes: Uint8Array): Promise<void> {
  const byPath = mutexes.get(files) ?? new Map<string, Mutex>();
  const inOrder = byPath.get(path) ?? createMutex();
  mutexes.set(files, byPath.set(path, inOrder));
  return inOrder(() => writeAndRename(files, path, bytes));
}

async function writeAndRename(files: Files, path: string, bytes: Uint8Array): Promise<void> {
  const temporary = `${path}.new`;
  const file = await files.create(temporary);
  try {
    await file.append(bytes);
    await file.sync();
  } finally {
    await file.close();
  }
  await files.rename(temporary, path);
  await files.syncFolder(path.slice(0, path.lastIndexOf("/")));
}

/**
 * Durably hard-links an already synced file, or copies the file if hard links are unsupported. Replacing or removing
 * either path afterwards does not affect the other.
 */
export async function linkOrCopy(from: string, to: string): Promise<void> {
  try {
    await link(from, to);
  } catch {
    await copyFile(from, to);
    await sync(to, "r+");
  }
  await sync(dirname(to), "r");
}

async function sync(path: string, flags: string): Promise<void> {
  await using file = await open(path, flags);
  await file.sync();
}
