// Copies one stream from the engine's own log. This is the fallback for a container that has no attached log writer.
//
// Timestamps do not identify records: the chunks of a long line share one, Podman gives whole seconds, and clocks step
// back. So a cursor is a timestamp and a count, and records are skipped only at the start of a response.
import type { LogStream } from "../output/log-files.ts";
import { FrameReader } from "./frames.ts";
import type { OutputSource } from "./output.ts";
import type { CheckpointedLog, EngineCursor } from "./output-checkpoint.ts";

const STAMP = /^(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)(?:\.(\d{1,9}))?(Z|[+-]\d\d:\d\d) ?/;
const STAMP_BYTES_MAX = 36;
const RECORD_BYTES_MAX = 2 ** 20;

export interface EngineLogRequest {
  readonly stream: LogStream;
  readonly follow: boolean;
  /** Whether a record is already in the log files, although it comes after the cursor. */
  readonly isRepeat: (timeNs: bigint, data: Buffer) => boolean;
}

/** Resolves at the end of the engine's reply. */
export async function copyEngineLog(
  { engine, container, tty }: OutputSource,
  { stream, follow, isRepeat }: EngineLogRequest,
  log: CheckpointedLog,
  signal: AbortSignal,
): Promise<void> {
  const from = log.cursor as EngineCursor;
  const fromNs = BigInt(from.timeNs);
  // A second early: engines differ in whether `since` includes its own instant.
  const since = Math.max(0, Number(fromNs / 1_000_000_000n) - 1);
  const query = { follow, [stream]: true, timestamps: true, since };
  const reply = await engine.stream("GET", `/containers/${container}/logs`, { query, signal });
  let [timeNs, count, isNew] = [0n, 0, false];
  for await (const records of tty ? terminalRecords(reply) : framedRecords(reply, stream)) {
    signal.throwIfAborted();
    const chunks: Buffer[] = [];
    for (const record of records) {
      const stamp = readStamp(record) ?? { timeNs, length: 0 };
      const data = record.subarray(stamp.length);
      count = stamp.timeNs === timeNs ? count + 1 : 1;
      timeNs = stamp.timeNs;
      isNew ||= (timeNs > fromNs || (timeNs === fromNs && count > from.count)) && !isRepeat(timeNs, data);
      if (isNew) chunks.push(data);
    }
    if (isNew) log.append(chunks, { kind: "engine", timeNs: String(timeNs), count });
  }
}

/** Parses the RFC 3339 timestamp at the start of a record. `length` includes the space after it. */
export function readStamp(record: Buffer): { timeNs: bigint; length: number } | undefined {
  const [stamp, seconds, fraction = "", zone] = STAMP.exec(record.toString("latin1", 0, STAMP_BYTES_MAX)) ?? [];
  const ms = Date.parse(`${seconds}${zone}`);
  if (stamp === undefined || Number.isNaN(ms)) return undefined;
  return { timeNs: BigInt(ms) * 1_000_000n + BigInt(fraction.padEnd(9, "0")), length: stamp.length };
}

async function* framedRecords(reply: AsyncIterable<Buffer>, stream: LogStream): AsyncGenerator<Buffer[]> {
  const frames = new FrameReader();
  for await (const chunk of reply) yield frames.read(chunk).flatMap((it) => (it.stream === stream ? [it.data] : []));
}

/** A terminal's output has no frames. */
async function* terminalRecords(reply: AsyncIterable<Buffer>): AsyncGenerator<Buffer[]> {
  let rest: Buffer = Buffer.alloc(0);
  for await (const chunk of reply) {
    rest = Buffer.concat([rest, chunk]);
    const records: Buffer[] = [];
    for (let end = recordEnd(rest); end > 0; end = recordEnd(rest)) {
      records.push(rest.subarray(0, end));
      rest = rest.subarray(end);
    }
    yield records;
  }
  if (rest.length > 0) yield [rest];
}

/** A record ends at a newline, or where the next chunk of a long line repeats the timestamp. 0 if it is incomplete. */
function recordEnd(bytes: Buffer): number {
  const lineEnd = bytes.indexOf("\n") + 1;
  const stamp = bytes.subarray(0, readStamp(bytes)?.length ?? 0);
  const repeat = bytes.subarray(0, lineEnd || bytes.length).indexOf(stamp, stamp.length);
  if (repeat > 0) return repeat;
  return lineEnd || (bytes.length > RECORD_BYTES_MAX ? bytes.length : 0);
}
