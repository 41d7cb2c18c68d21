import { closeSync, ftruncateSync, openSync, readFileSync, writeSync } from "node:fs";

/**
 * Replaces the content of a user's file. It writes in place, so that links, owner and permissions stay, and without
 * truncating first, so that the old content can be put back when the disk is full.
 */
export function rewriteFile(path: string, text: string): void {
  const file = openSync(path, "r+");
  try {
    const before = readFileSync(file);
    try {
      overwrite(file, Buffer.from(text));
    } catch (error) {
      overwrite(file, before);
      throw error;
    }
  } finally {
    closeSync(file);
  }
}

function overwrite(file: number, bytes: Buffer): void {
  for (let at = 0; at < bytes.length; ) at += writeSync(file, bytes, at, bytes.length - at, at);
  ftruncateSync(file, bytes.length);
}
