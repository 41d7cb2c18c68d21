// The output of a task as one text, over all the files that it was rotated into.
import { type FileHandle, open, stat } from "node:fs/promises";
import { type Clock, pause } from "@steppe/model";
import { type LogName, logNumbers, logPath, PLAIN_FILE } from "../drivers/output/log-files.ts";
import type { LogSource } from "../runner/task-requests.ts";
import type { StreamOptions } from "./files.ts";
import { type Frame, FrameWriter } from "./frames.ts";

const CHUNK_BYTES = 64 * 1024;
const POLL_MS = 200;

export async function* streamLogs(
  source: LogSource,
  options: StreamOptions,
  clock: Clock,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array, void> {
  yield* new FrameWriter(clock, options.plain).write(follow(source, options, clock, signal), signal);
}

async function* follow(
  source: LogSource,
  { offset, fromEnd, follow: goesOn }: StreamOptions,
  clock: Clock,
  signal: AbortSignal,
): AsyncGenerator<Frame, void> {
  const log = { dir: source.logsDir, name: `${source.task}.${source.stream}` };
  let { number, at } = await placeOf(log, offset, fromEnd);
  // Stays open between polls: a rotation may delete the file before its last bytes are read.
  let file: FileHandle | undefined;
  try {
    while (!signal.aborted) {
      // Asked before the files are read: what is written after that is read, too.
      const ended = source.ended();
      for (const n of [number, ...logNumbers(log).filter((it) => it > number)]) {
        if (n > number) {
          await file?.close();
          [file, number, at] = [undefined, n, 0];
        }
        file = await reopen(logPath(log, n), file);
        for await (const Data of file === undefined ? [] : chunksFrom(file, at, signal)) {
          yield { File: `alloc/logs/${log.name}.${n}`, Offset: at, Data, FileEvent: "" };
          at += Data.length;
        }
      }
      if (!goesOn || ended) return;
      await pause(clock, POLL_MS, signal);
    }
  } finally {
    await file?.close();
  }
}

/** Prefers the file that has the name now, since copy-and-truncate rotation puts a copy there. */
async function reopen(path: string, held: FileHandle | undefined): Promise<FileHandle | undefined> {
  const named = await open(path, PLAIN_FILE).catch((error: NodeJS.ErrnoException) => {
    if (error.code === "ENOENT" || error.code === "ELOOP") return undefined;
    throw error;
  });
  if (named !== undefined) await held?.close();
  return named ?? held;
}

/** Where to begin: the file and the place in it. */
async function placeOf(log: LogName, offset: number, fromEnd: boolean): Promise<{ number: number; at: number }> {
  const numbers = logNumbers(log);
  // As in Nomad, whose `alloc logs -f` asks so: the newest file, whole.
  if (fromEnd && offset === 0) return { number: numbers.at(-1) ?? 0, at: 0 };
  const sizes = await Promise.all(
    numbers.map(async (n) => (await stat(logPath(log, n)).catch(() => undefined))?.size ?? 0),
  );
  const total = sizes.reduce((sum, size) => sum + size, 0);
  let left = fromEnd ? Math.max(0, total - offset) : offset;
  for (const [i, number] of numbers.entries()) {
    const size = sizes[i] as number;
    if (left < size || i === numbers.length - 1) return { number, at: Math.min(left, size) };
    left -= size;
  }
  return { number: 0, at: 0 };
}

async function* chunksFrom(file: FileHandle, from: number, signal: AbortSignal): AsyncGenerator<Buffer, void> {
  for (let at = from; !signal.aborted; ) {
    const { buffer, bytesRead } = await file.read(Buffer.allocUnsafe(CHUNK_BYTES), 0, CHUNK_BYTES, at);
    if (bytesRead === 0) return;
    yield buffer.subarray(0, bytesRead);
    at += bytesRead;
  }
}
