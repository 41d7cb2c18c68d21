// What the user's programs print: bounded in bytes, and decoded so that no byte is lost.
import { isUtf8 } from "node:buffer";
import { getHeapStatistics } from "node:v8";

const MB = 2 ** 20;
/** Short values take up to 20 times their bytes once parsed. A heap of 4 GB has room for a set of 5 million values. */
const OUTPUT_MAX_MB = Math.min(100, Math.ceil(getHeapStatistics().heap_size_limit / 64 / MB));
/** Of a message in a history or a result, in characters. */
export const DETAIL_MAX = 400;
const GAP = " … ";
const LF = 0x0a;
const HEX = Buffer.from("0123456789abcdef");

/** A client has replied, but not in a form that can be read. */
export class UnreadableReply extends Error {}

/** Collects one output outside the heap. */
export class Output {
  #chunks: Buffer[] = [];
  #length = 0;

  /** Throws if the output has become too long. */
  add(chunk: Buffer): void {
    this.#length += chunk.length;
    if (this.#length > OUTPUT_MAX_MB * MB) throw new UnreadableReply(`it printed more than ${OUTPUT_MAX_MB} MB`);
    this.#chunks.push(chunk);
  }

  /** Empties it. */
  take(): Buffer {
    const bytes = Buffer.concat(this.#chunks);
    [this.#chunks, this.#length] = [[], 0];
    return bytes;
  }
}

/** Splits only at LF: `readline` also splits at U+2028, which JSON allows in a string. Reads no further than asked. */
export async function* linesOf(stream: AsyncIterable<Buffer>): AsyncGenerator<Buffer, void> {
  const line = new Output();
  for await (const chunk of stream) {
    let start = 0;
    for (let end = chunk.indexOf(LF); end >= 0; start = end + 1, end = chunk.indexOf(LF, start)) {
      line.add(chunk.subarray(start, end));
      yield line.take();
    }
    line.add(chunk.subarray(start));
  }
  const last = line.take();
  if (last.length > 0) yield last;
}

/** The start and the end of an output of any length. */
export class Excerpt {
  readonly #half: number;
  #bytes = Buffer.alloc(0);
  #hasGap = false;

  constructor(maxBytes = 8192) {
    this.#half = maxBytes / 2;
  }

  add(chunk: Buffer): this {
    const half = this.#half;
    const bytes = Buffer.concat([this.#bytes, chunk]);
    this.#hasGap ||= bytes.length > 2 * half;
    this.#bytes = this.#hasGap ? Buffer.concat([bytes.subarray(0, half), bytes.subarray(-half)]) : bytes;
    return this;
  }

  get text(): string {
    const bytes = this.#bytes;
    if (!this.#hasGap) return decode(bytes);
    // A character that the gap has cut in two would make the rest look like another encoding.
    const isInside = (at: number): boolean => Math.abs(at - this.#half) < 4 && (bytes.readUInt8(at) & 0xc0) === 0x80;
    let [end, start] = [this.#half - 1, this.#half];
    while (isInside(end)) end--;
    while (isInside(start)) start++;
    return `${decode(bytes.subarray(0, end))}\n…\n${decode(bytes.subarray(start))}`;
  }
}

/** Unless the bytes are UTF-8, those beyond ASCII are written as `\xff`. */
export function decode(bytes: Buffer): string {
  if (isUtf8(bytes)) return bytes.toString();
  const escaped = Buffer.allocUnsafe(4 * bytes.length);
  let length = 0;
  for (const byte of bytes) {
    if (byte < 0x80) length = escaped.writeUInt8(byte, length);
    else
      length = escaped.writeUInt32BE(0x5c780000 | (HEX.readUInt8(byte >> 4) << 8) | HEX.readUInt8(byte & 15), length);
  }
  return escaped.toString("latin1", 0, length);
}

/** `subject: output` in one line of at most `DETAIL_MAX` characters. NUL stays visible, because it tells of UTF-16. */
export function withOutput(subject: string, output: string): string {
  // The frames of a stack trace would crowd out its message.
  const kept = subject.length + output.length < DETAIL_MAX ? output : output.replace(/^[ \t]+at .*/gm, "");
  const line = kept
    .replaceAll("\0", "\\x00")
    .replace(/[\s\p{Cc}]+/gu, " ")
    .trim();
  return abridge(line === "" ? subject : `${subject}: ${line}`);
}

/** Keeps the start and the end of a message that is longer than `DETAIL_MAX`. */
export function abridge(message: string): string {
  if (message.length <= DETAIL_MAX) return message;
  const end = message.slice(-DETAIL_MAX * 0.4);
  // A copy, because a slice keeps the whole message in memory.
  return Buffer.from(`${message.slice(0, DETAIL_MAX - end.length - GAP.length)}${GAP}${end}`).toString();
}
