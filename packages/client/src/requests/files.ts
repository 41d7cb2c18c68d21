// Files of an allocation: listed, described, read and followed.

import { closeSync, read, type Stats } from "node:fs";
import { lstat, readdir } from "node:fs/promises";
import { basename, join, resolve } from "node:path";
import { promisify } from "node:util";
import { type Clock, formatTime, pause, SteppeError } from "@steppe/model";
import { FORMER_SUPERVISOR } from "../drivers/driver.ts";
import type { Pinned } from "../inside-dir.ts";
import { resolveInside } from "./alloc-paths.ts";
import { type Frame, FrameWriter } from "./frames.ts";

/** Bytes read in one go. */
const CHUNK_BYTES = 64 * 1024;
/** How often a file that is followed is looked at. */
const POLL_MS = 200;

export async function listFiles(root: string, path: string): Promise<object[]> {
  using folder = resolveInside(root, path) ?? missing("open", path, "refused");
  const names = await readdir(folder.handle).catch((cause: NodeJS.ErrnoException) => {
    const reason = cause.code === "ENOTDIR" ? "not a directory" : cause.code;
    throw new SteppeError("refused", `open ${path}: ${reason}`, { cause });
  });
  const files: object[] = [];
  for (const name of names.sort()) {
    if (name === FORMER_SUPERVISOR && folder.path === resolve(root)) continue;
    // A file may go while the folder is read.
    const info = await lstat(folder.entry(name)).catch(() => undefined);
    if (info !== undefined) files.push(fileInfo(name, info));
  }
  return files;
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

/** `limit` 0: to the end. */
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

/** Undefined if there is none. */
function pinFile(root: string, path: string): Pinned | undefined {
  const file = resolveInside(root, path);
  if (file === undefined || file.isReadable) return file;
  file[Symbol.dispose]();
  const shown = JSON.stringify(path);
  if (file.info.isDirectory()) throw new SteppeError("invalid", `file ${shown} is a directory`);
  // A task may make a device of the host's disk, which the agent could read.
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
    const length = Math.min(CHUNK_BYTES, to - at);
    const { buffer, bytesRead } = await promisify(read)(fd, Buffer.allocUnsafe(length), 0, length, at);
    if (bytesRead === 0) return;
    at += bytesRead;
    yield buffer.subarray(0, bytesRead);
  }
}

export interface StreamOptions {
  readonly offset: number;
  readonly fromEnd: boolean;
  readonly follow: boolean;
  /** The bytes as they are, without frames around them. */
  readonly plain: boolean;
}

/** A file from a place on, and what is added to it, until it is deleted or nobody reads any more. */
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
    // Checked at each poll: a task may have put something else in its place.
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

/** In the system's own words, about the path as it was asked for. */
function missing(action: string, path: string, code: "refused" | "invalid" | "not-found"): never {
  throw new SteppeError(code, `${action} ${path}: no such file or directory`);
}
