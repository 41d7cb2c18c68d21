// Lists, stats, reads and streams the files of an allocation.

import { closeSync, lstatSync, read, type Stats } from "node:fs";
import { readdir } from "node:fs/promises";
import { basename, join, resolve } from "node:path";
import { setImmediate as nextTurn } from "node:timers/promises";
import { promisify } from "node:util";
import { pause } from "@steppe/concurrency";
import { type Clock, formatTime, SteppeError } from "@steppe/model";
import { FORMER_SUPERVISOR } from "../drivers/driver.ts";
import type { Pinned } from "../inside-dir.ts";
import { resolveInside } from "./alloc-paths.ts";
import { type Frame, FrameWriter } from "./frames.ts";

/** Most reads are polls that find little. Each later chunk of a long file costs a round trip to the server. */
const CHUNK_BYTES = { first: 64 * 1024, later: 512 * 1024 };
/** Of a listing, before other work gets a turn. The thread pool would take many times as long as each `lstat` itself. */
const FILES_AT_ONCE = 100;
/** How often a followed file is checked for new data. */
const POLL_MS = 200;
const readAt = promisify(read);

export async function listFiles(root: string, path: string): Promise<object[]> {
  using folder = resolveInside(root, path) ?? missing("open", path, "refused");
  const names = await readdir(folder.handle).catch((cause: NodeJS.ErrnoException) => {
    const reason = cause.code === "ENOTDIR" ? "not a directory" : cause.code;
    throw new SteppeError("refused", `open ${path}: ${reason}`, { cause });
  });
  const files: object[] = [];
  for (const [n, name] of names.sort().entries()) {
    if (n % FILES_AT_ONCE === FILES_AT_ONCE - 1) await nextTurn();
    if (name === FORMER_SUPERVISOR && folder.path === resolve(root)) continue;
    const info = entryInfo(folder, name);
    if (info !== undefined) files.push(fileInfo(name, info));
  }
  return files;
}

/** A file may be deleted while the directory is being listed. */
function entryInfo(folder: Pinned, name: string): Stats | undefined {
  try {
    return lstatSync(folder.entry(name));
  } catch {
    return undefined;
  }
}

export async function describeFile(root: string, path: string): Promise<object> {
  using file = resolveInside(root, path) ?? missing("stat", path, "not-found");
  const info = fileInfo(basename(join(root, path)), file.info);
  return file.isReadable ? { ...info, ContentType: await contentType(file) } : info;
}

function fileInfo(name: string, info: Stats): object {
  return {
    Name: name,
    IsDir: info.isDirectory(),
    Size: info.size,
    FileMode: modeText(info),
    ModTime: formatTime(Math.round(info.mtimeMs * 1e6)),
  };
}

/** As Go prints it: `drwxr-xr-x`. */
function modeText(info: Stats): string {
  const kind = info.isDirectory() ? "d" : info.isSymbolicLink() ? "L" : info.isFIFO() ? "p" : "-";
  const bits = Array.from("rwxrwxrwx", (letter, i) => ((info.mode >> (8 - i)) & 1 ? letter : "-"));
  return kind + bits.join("");
}

async function contentType(file: Pinned): Promise<string> {
  for await (const head of chunks(file, 0, 512)) if (head.includes(0)) return "application/octet-stream";
  return "text/plain; charset=utf-8";
}

/** A `limit` of 0 reads to the end of the file. */
export async function* readFile(
  root: string,
  path: string,
  offset: number,
  limit: number,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array, void> {
  using file = pinFile(root, path) ?? missing("stat", path, "invalid");
  const end = limit > 0 ? offset + limit : Number.POSITIVE_INFINITY;
  yield* chunks(file, offset, end, signal);
}

/** Returns undefined if the file does not exist. Throws unless it is a regular file that is safe to read. */
function pinFile(root: string, path: string): Pinned | undefined {
  const file = resolveInside(root, path);
  if (file === undefined || file.isReadable) return file;
  file[Symbol.dispose]();
  const shown = JSON.stringify(path);
  if (file.info.isDirectory()) throw new SteppeError("invalid", `file ${shown} is a directory`);
  // A task could create a device node for the host's disk, and have the agent read it.
  if (!file.info.isFile()) throw new SteppeError("invalid", `${shown} is not a regular file`);
  throw new SteppeError("invalid", `${shown} has other hard links, and is not readable by all users`);
}

async function* chunks(file: Pinned, from: number, to: number, signal?: AbortSignal): AsyncGenerator<Buffer, void> {
  const fd = file.open();
  try {
    yield* readChunks(fd, from, to, signal);
  } finally {
    closeSync(fd);
  }
}

export async function* readChunks(
  fd: number,
  from: number,
  to: number,
  signal?: AbortSignal,
): AsyncGenerator<Buffer, void> {
  for (let at = from; at < to && !signal?.aborted; ) {
    const length = Math.min(at - from < CHUNK_BYTES.first ? CHUNK_BYTES.first : CHUNK_BYTES.later, to - at);
    const { buffer, bytesRead } = await readAt(fd, Buffer.allocUnsafe(length), 0, length, at);
    if (bytesRead === 0) return;
    at += bytesRead;
    yield buffer.subarray(0, bytesRead);
  }
}

export interface StreamOptions {
  readonly offset: number;
  readonly fromEnd: boolean;
  readonly follow: boolean;
  /** Sends raw bytes instead of JSON frames. */
  readonly plain: boolean;
}

/** Streams a file from an offset. With `follow`, continues until the file is deleted or the signal aborts. */
export async function* streamFile(
  root: string,
  path: string,
  options: StreamOptions,
  clock: Clock,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array, void> {
  const size = sizeOf(root, path);
  const offset = options.fromEnd ? Math.max(0, size - options.offset) : options.offset;
  yield* new FrameWriter(clock, options.plain).write(follow(root, path, offset, options.follow, clock, signal), signal);
}

async function* follow(
  root: string,
  name: string,
  from: number,
  goesOn: boolean,
  clock: Clock,
  signal: AbortSignal,
): AsyncGenerator<Frame, void> {
  let at = from;
  while (!signal.aborted) {
    // Pin and check the file at each poll, because a task may have replaced it.
    using file = pinFile(root, name);
    if (file === undefined) {
      yield { File: name, Offset: at, Data: NONE, FileEvent: "file deleted" };
      return;
    }
    if (file.info.size < at) {
      at = 0;
      yield { File: name, Offset: 0, Data: NONE, FileEvent: "file truncated" };
    }
    for await (const Data of chunks(file, at, Number.POSITIVE_INFINITY, signal)) {
      yield { File: name, Offset: at, Data, FileEvent: "" };
      at += Data.length;
    }
    if (!goesOn) return;
    await pause(clock, POLL_MS, signal);
  }
}

const NONE = new Uint8Array(0);

function sizeOf(root: string, path: string): number {
  using file = pinFile(root, path) ?? missing("stat", path, "invalid");
  return file.info.size;
}

/** Throws the usual ENOENT message, naming the requested path rather than the host path. */
function missing(action: string, path: string, code: "refused" | "invalid" | "not-found"): never {
  throw new SteppeError(code, `${action} ${path}: no such file or directory`);
}
