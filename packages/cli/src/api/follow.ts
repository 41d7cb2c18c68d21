import type { Writable } from "node:stream";
import type { Query, StreamRoute } from "@steppe/api-client";
import type { Api } from "./connection.ts";

export interface TaskOutput {
  readonly allocation: string;
  readonly task: string;
  readonly type: "stdout" | "stderr";
}

export interface FollowOptions {
  readonly follow: boolean;
  /** Start this many lines before the end. Default: start at the beginning. */
  readonly lines?: number | undefined;
  /** Start this many bytes before the end. */
  readonly bytes?: number | undefined;
}

/** A generous estimate of a log line's length, used to turn a line count into a byte offset. */
const LINE_BYTES = 1024;
/** When following output, a pause this long marks the end of the existing content. */
const QUIET_MS = 200;
/** One character for each byte: output need not be UTF-8, and must pass unchanged. */
const BYTES = "latin1";

/** Streams a task's output in chunks. With `follow`, the stream continues until the task ends. */
export function readOutput(api: Api, output: TaskOutput, options: FollowOptions): AsyncGenerator<Uint8Array> {
  const { allocation, task, type } = output;
  return read(api, "GET /v1/client/fs/logs/{id}", allocation, { task, type }, options);
}

/** Streams a file of an allocation in chunks. */
export function readFile(
  api: Api,
  allocation: string,
  path: string,
  options: FollowOptions,
): AsyncGenerator<Uint8Array> {
  return read(api, "GET /v1/client/fs/stream/{id}", allocation, { path }, options);
}

async function* read(
  api: Api,
  route: StreamRoute,
  id: string,
  what: Query,
  options: FollowOptions,
): AsyncGenerator<Uint8Array> {
  const { follow, lines, bytes } = options;
  const offset = bytes ?? (lines === undefined ? undefined : lines * LINE_BYTES);
  const from = offset === undefined ? {} : { origin: "end", offset };
  const stream = await api.stream(route, { id, query: { ...what, ...from, follow, plain: true } });
  const pieces = stream[Symbol.asyncIterator]();
  let next = pieces.next();
  if (lines !== undefined) {
    let there = "";
    while (there.length < lines * LINE_BYTES) {
      const piece = await (follow ? Promise.race([next, quiet()]) : next);
      if (piece === undefined || piece.done === true) break;
      there += Buffer.from(piece.value).toString(BYTES);
      next = pieces.next();
    }
    yield Buffer.from(lastLines(there, lines), BYTES);
  }
  for (let piece = await next; piece.done !== true; piece = await pieces.next()) yield piece.value;
}

function quiet(): Promise<undefined> {
  return new Promise((resolve) => setTimeout(resolve, QUIET_MS, undefined));
}

function lastLines(text: string, count: number): string {
  return count === 0
    ? ""
    : text
        .split(/(?<=\n)/)
        .slice(-count)
        .join("");
}

/** Writes only whole lines, each with `prefix`, so that the output of several tasks can be interleaved. */
export async function writeLines(pieces: AsyncIterable<Uint8Array>, prefix: string, out: Writable): Promise<void> {
  const write = (line: string) => out.write(Buffer.concat([Buffer.from(prefix), Buffer.from(`${line}\n`, BYTES)]));
  let rest = "";
  for await (const piece of pieces) {
    const lines = (rest + Buffer.from(piece).toString(BYTES)).split("\n");
    rest = lines.pop() ?? "";
    for (const line of lines) write(line);
  }
  if (rest !== "") write(rest);
}
