// A spool holds one attached stream of a container, exactly as the engine sent it. A log writer fills the spool even
// while no agent runs. The agent strips the frame headers, which a shell cannot do, and deletes the copied segments.
import { type FSWatcher, watch } from "node:fs";
import { setImmediate } from "node:timers/promises";
import { pause } from "@steppe/concurrency";
import { type LogFiles, logNumbers, readRange, removeLogsBefore } from "../output/log-files.ts";
import type { LogWriter } from "../output/log-writer.ts";
import { HEADER_BYTES } from "./frames.ts";
import type { OutputSource } from "./output.ts";
import type { CheckpointedLog, SpoolCursor } from "./output-checkpoint.ts";

const SEGMENT_BYTES = 2 ** 20;
/** Engines send at most 32 KiB in a frame. */
const FRAME_BYTES_MAX = 2 ** 20;
/** Polling catches events that the file watcher misses, such as the death of the writer. */
const POLL_MS = 500;
/** A delay that batches a busy container's lines into one copy. */
const BATCH_MS = 20;

/** The spool retains twice as much as the log, which leaves room for the headers if payloads have 8 bytes or more. */
export function spoolFiles(writer: LogWriter, log: LogFiles): LogFiles {
  const filesMax = Math.ceil((2 * log.filesMax * log.fileBytesMax) / SEGMENT_BYTES) + 1;
  return { dir: writer.dir, name: "spool", filesMax, fileBytesMax: SEGMENT_BYTES };
}

/** Resolves when the writer has ended and all that it wrote is in the log, or the signal aborts. */
export async function copySpool(
  source: OutputSource,
  { writer, spool }: { readonly writer: LogWriter; readonly spool: LogFiles },
  log: CheckpointedLog,
  signal: AbortSignal,
): Promise<void> {
  let changed = new AbortController();
  const wake = () => changed.abort();
  const watcher = tryToWatch(spool.dir, wake);
  signal.addEventListener("abort", wake);
  try {
    while (!signal.aborted) {
      changed = new AbortController();
      // Checked before reading: if the writer has already exited, the reads below see all its output.
      const isLast = !writer.isWriting;
      while (!signal.aborted && copyNext(source, spool, log)) await setImmediate();
      if (isLast) return;
      await pause(source.clock, BATCH_MS, signal);
      await pause(source.clock, POLL_MS, changed.signal);
    }
  } finally {
    signal.removeEventListener("abort", wake);
    watcher?.close();
  }
}

/** Copies up to one segment to the log. Returns whether the cursor advanced. */
function copyNext({ tty, logger, container }: OutputSource, spool: LogFiles, log: CheckpointedLog): boolean {
  const { offset, frameLeft } = log.cursor as SpoolCursor;
  const number = Math.floor(offset / SEGMENT_BYTES);
  let bytes = readRange(spool, number, offset % SEGMENT_BYTES, SEGMENT_BYTES);
  if (bytes.length < HEADER_BYTES && offset + bytes.length === (number + 1) * SEGMENT_BYTES) {
    bytes = Buffer.concat([bytes, readRange(spool, number + 1, 0, HEADER_BYTES)]);
  }
  const { chunks, used, left } = tty ? { chunks: [bytes], used: bytes.length, left: 0 } : unframe(bytes, frameLeft);
  if (used > 0) {
    log.append(chunks, { kind: "spool", offset: offset + used, frameLeft: left });
    removeLogsBefore(spool, number);
    return true;
  }
  const oldest = logNumbers(spool)[0] ?? 0;
  if (oldest <= number) return false;
  logger.warn({ container }, "container wrote more than its logs retain; skipping the oldest output");
  log.append([], { kind: "spool", offset: oldest * SEGMENT_BYTES, frameLeft: 0 });
  return true;
}

/** Strips frame headers. Leaves an incomplete header unconsumed, and skips to the next header after a spool gap. */
function unframe(bytes: Buffer, frameLeft: number): { chunks: Buffer[]; used: number; left: number } {
  const chunks: Buffer[] = [];
  let [used, left] = [0, frameLeft];
  while (bytes.length - used >= (left > 0 ? 1 : HEADER_BYTES)) {
    if (left > 0) {
      const chunk = bytes.subarray(used, used + left);
      chunks.push(chunk);
      used += chunk.length;
      left -= chunk.length;
      continue;
    }
    const [stream, length] = [bytes.readUInt32LE(used), bytes.readUInt32BE(used + 4)];
    const isHeader = (stream === 1 || stream === 2) && length <= FRAME_BYTES_MAX;
    used += isHeader ? HEADER_BYTES : 1;
    left = isHeader ? length : 0;
  }
  return { chunks, used, left };
}

function tryToWatch(dir: string, changed: () => void): FSWatcher | undefined {
  try {
    return watch(dir, { persistent: false }, changed).on("error", changed);
  } catch {
    // The system has run out of file watches. Polling is slower, but loses nothing.
    return undefined;
  }
}
