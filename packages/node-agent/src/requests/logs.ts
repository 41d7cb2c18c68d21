// Streams a task's stdout or stderr across its rotated log files.
import { closeSync } from "node:fs";
import { pause } from "@steppe/concurrency";
import type { Clock } from "@steppe/model";
import type { LogSource } from "../alloc/task-requests.ts";
import { type LogName, logNumbers, pinLog } from "../drivers/output/log-files.ts";
import { readChunks, type StreamOptions } from "./files.ts";
import { type Frame, FrameWriter } from "./frames.ts";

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
  let { number, at } = placeOf(log, offset, fromEnd);
  // Stays open between polls: a rotation may delete the file before its last bytes are read.
  let file: number | undefined;
  try {
    while (!signal.aborted) {
      // Check for the task's end before reading, so that the final pass cannot miss its last output.
      const ended = source.ended();
      for (const n of [number, ...logNumbers(log).filter((it) => it > number)]) {
        if (n > number) {
          if (file !== undefined) closeSync(file);
          [file, number, at] = [undefined, n, 0];
        }
        file = reopen(log, n, file);
        for await (const Data of file === undefined ? [] : readChunks(file, at, Number.POSITIVE_INFINITY, signal)) {
          yield { File: `alloc/logs/${log.name}.${n}`, Offset: at, Data, FileEvent: "" };
          at += Data.length;
        }
      }
      if (!goesOn || ended) return;
      await pause(clock, POLL_MS, signal);
    }
  } finally {
    if (file !== undefined) closeSync(file);
  }
}

/** Prefers the file now at the path to the descriptor `held`, since copy-and-truncate rotation puts a copy there. */
function reopen(log: LogName, number: number, held: number | undefined): number | undefined {
  using file = pinLog(log, number);
  const named = file?.open();
  if (named !== undefined && held !== undefined) closeSync(held);
  return named ?? held;
}

/** Converts an offset in the whole log to a file number and a position in that file. */
function placeOf(log: LogName, offset: number, fromEnd: boolean): { number: number; at: number } {
  const numbers = logNumbers(log);
  // As in Nomad, offset 0 from the end means the whole newest file. Nomad's `alloc logs -f` requests this.
  if (fromEnd && offset === 0) return { number: numbers.at(-1) ?? 0, at: 0 };
  const sizes = numbers.map((n) => {
    using file = pinLog(log, n);
    return file?.info.size ?? 0;
  });
  const total = sizes.reduce((sum, size) => sum + size, 0);
  let left = fromEnd ? Math.max(0, total - offset) : offset;
  for (const [i, number] of numbers.entries()) {
    const size = sizes[i] as number;
    if (left < size || i === numbers.length - 1) return { number, at: Math.min(left, size) };
    left -= size;
  }
  return { number: 0, at: 0 };
}
