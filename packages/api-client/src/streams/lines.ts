// Finds lines in bytes, because a task's output need not be UTF-8.
const NEWLINE = 0x0a;
/** A longer line comes in parts, because a task that draws a progress bar may never end its line. */
const LINE_BYTES_MAX = 16 * 1024 * 1024;
/** An unfinished line is copied whole each time that it grows. */
const PARTIAL_BYTES_MAX = 1024 * 1024;

export interface Line {
  /** Without the newline. */
  readonly text: string;
  /** The text as the task wrote it, which need not be UTF-8. */
  readonly bytes: Uint8Array;
  /** The line has no newline yet. The next line of the same log replaces it. */
  readonly isPartial?: true;
}

export function joined(chunks: readonly Uint8Array[]): Uint8Array {
  const all = new Uint8Array(chunks.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const chunk of chunks) {
    all.set(chunk, at);
    at += chunk.length;
  }
  return all;
}

/** Where the last `count` lines begin. 0 if there are no more lines than that. */
export function startOfLastLines(bytes: Uint8Array, count: number): number {
  let start = bytes.length;
  for (let left = count; left > 0 && start > 0; left--)
    start = start < 2 ? 0 : bytes.lastIndexOf(NEWLINE, start - 2) + 1;
  return start;
}

/** Yields the lines that each chunk completes and, with `partial`, the one that it leaves unfinished. */
export async function* splitLines(chunks: AsyncIterable<Uint8Array>, partial = false): AsyncGenerator<Line[], void> {
  const decoder = new TextDecoder();
  const lineOf = (bytes: Uint8Array): Line => ({ text: decoder.decode(bytes), bytes });
  let begun: Uint8Array[] = [];
  let begunBytes = 0;
  for await (const chunk of chunks) {
    const lines: Line[] = [];
    let start = 0;
    for (let end = chunk.indexOf(NEWLINE); end >= 0; end = chunk.indexOf(NEWLINE, start)) {
      const last = chunk.subarray(start, end);
      lines.push(lineOf(begun.length === 0 ? last : joined([...begun, last])));
      [begun, start] = [[], end + 1];
    }
    if (start < chunk.length) begun.push(chunk.subarray(start));
    begunBytes = (start > 0 ? 0 : begunBytes) + chunk.length - start;
    if (begunBytes > LINE_BYTES_MAX) {
      lines.push(lineOf(joined(begun)));
      [begun, begunBytes] = [[], 0];
    }
    if (partial && begunBytes > 0 && begunBytes <= PARTIAL_BYTES_MAX) {
      const bytes = joined(begun);
      // As a stream, because the chunk may end within a character.
      lines.push({ text: new TextDecoder().decode(bytes, { stream: true }), bytes, isPartial: true });
    }
    if (lines.length > 0) yield lines;
  }
  if (begun.length > 0) yield [lineOf(joined(begun))];
}
