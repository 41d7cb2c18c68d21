// Rotation for a process that an earlier release started: it holds its log file open, and cannot be given a pipe.
//
// The content is copied away, then the file is emptied under the writer (which appends). Bytes written between the
// last read and the truncation are lost; both are synchronous calls in a row, so that is microseconds of output.
import { closeSync, constants, ftruncateSync, openSync, readSync, renameSync, writeSync } from "node:fs";
import { type LogFiles, logNumbers, pinLogDir, removeLogsBefore } from "./log-files.ts";

const CHUNK_BYTES = 1 << 20;

/** Rotates when the newest file has reached the limit; deletes files beyond the number to keep. */
export function copyTruncate(files: LogFiles): void {
  const newest = logNumbers(files).at(-1);
  if (newest === undefined) return;
  using dir = pinLogDir(files);
  using file = dir.child(`${files.name}.${newest}`);
  if (!file.isWritable || file.info.size < files.fileBytesMax) return;
  const source = file.open(constants.O_RDWR);
  try {
    // The writer's open file is renamed to the next number, and its content is moved to a file with the old number.
    renameSync(dir.entry(`${files.name}.${newest}`), dir.entry(`${files.name}.${newest + 1}`));
    moveContent(source, dir.entry(`${files.name}.${newest}`));
  } finally {
    closeSync(source);
  }
  removeLogsBefore(files, newest + 2 - files.filesMax);
}

function moveContent(source: number, to: string): void {
  const target = openSync(to, "wx");
  try {
    const chunk = Buffer.allocUnsafe(CHUNK_BYTES);
    for (let read = readSync(source, chunk); read > 0; read = readSync(source, chunk))
      writeSync(target, chunk, 0, read);
    ftruncateSync(source, 0);
  } finally {
    closeSync(target);
  }
}
