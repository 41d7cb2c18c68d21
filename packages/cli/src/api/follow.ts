import type { Writable } from "node:stream";
import type { QueryOf } from "@steppe/api-client";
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
/** An encoding with one character per byte, because task output need not be UTF-8 and must pass unchanged. */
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

type FileRoute = `GET /v1/client/fs/${"logs" | "stream"}/{id}`;

async function* read(
  api: Api,
  route: FileRoute,
  id: string,
  what: QueryOf<FileRoute>,
  options: FollowOptions,
): AsyncGenerator<Uint8Array> {
  const { follow, lines, bytes } = options;
  const offset = bytes ?? (lines === undefined ? undefined : lines * LINE_BYTES);
  const from = offset === undefined ? {} : ({ origin: "end", offset } as const);
  const stream = await api.stream(route, { id, query: { ...what, ...from, follow, plain: true } });
  const chunks = stream[Symbol.asyncIterator]();
  let next = chunks.next();
  if (lines !== undefined) {
    let there = "";
    while (there.length < lines * LINE_BYTES) {
      const chunk = await (follow ? Promise.race([next, quiet()]) : next);
      if (chunk === undefined || chunk.done === true) break;
      there += Buffer.from(chunk.value).toString(BYTES);
      next = chunks.next();
    }
    yield Buffer.from(lastLines(there, lines), BYTES);
  }
  for (let chunk = await next; chunk.done !== true; chunk = await chunks.next()) yield chunk.value;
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
export async function writeLines(chunks: AsyncIterable<Uint8Array>, prefix: string, out: Writable): Promise<void> {
  const write = (line: string) => out.write(Buffer.concat([Buffer.from(prefix), Buffer.from(`${line}\n`, BYTES)]));
  let rest = "";
  for await (const chunk of chunks) {
    const lines = (rest + Buffer.from(chunk).toString(BYTES)).split("\n");
    rest = lines.pop() ?? "";
    for (const line of lines) write(line);
  }
  if (rest !== "") write(rest);
}
