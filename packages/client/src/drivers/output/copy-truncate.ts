// Rotation for a process that an earlier release started: it holds its log file open, and cannot be given a pipe.
//
// The content is copied away, then the file is emptied under the writer (which appends). Bytes written between the
// last read and the truncation are lost; both are synchronous calls in a row, so that is microseconds of output.
import { closeSync, constants, ftruncateSync, lstatSync, openSync, readSync, renameSync, writeSync } from "node:fs";
import { type LogFiles, logNumbers, logPath, PLAIN_FILE, removeLogsBefore } from "./log-files.ts";

const CHUNK_BYTES = 1 << 20;

/** Rotates when the newest file has reached the limit; deletes files beyond the number to keep. */
export function copyTruncate(files: LogFiles): void {
  const newest = logNumbers(files).at(-1);
  if (newest === undefined) return;
  const info = lstatSync(logPath(files, newest));
  if (!info.isFile() || info.size < files.fileBytesMax) return;
  // The writer's file moves on to the next number; its content so far stays under the old one.
  renameSync(logPath(files, newest), logPath(files, newest + 1));
  moveContent(logPath(files, newest + 1), logPath(files, newest));
  removeLogsBefore(files, newest + 2 - files.filesMax);
}

function moveContent(from: string, to: string): void {
  const source = openSync(from, constants.O_RDWR | PLAIN_FILE);
  const target = openSync(to, "wx");
  try {
    const chunk = Buffer.allocUnsafe(CHUNK_BYTES);
    for (let read = readSync(source, chunk); read > 0; read = readSync(source, chunk))
      writeSync(target, chunk, 0, read);
    ftruncateSync(source, 0);
  } finally {
    closeSync(source);
    closeSync(target);
  }
}
