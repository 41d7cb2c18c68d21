// Standard output and error of a process: two named pipes, each read by a log writer.
//
// A pipe, unlike a file, is not truncated by `> /dev/stdout`, and lets its reader decide where a log file ends.
import { execFile } from "node:child_process";
import { chmodSync, closeSync, constants, mkdirSync, openSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { pause } from "@steppe/concurrency";
import type { Clock } from "@steppe/model";
import type { TaskContext } from "../driver.ts";
import { LOG_STREAMS, type LogFiles, taskLog } from "./log-files.ts";
import { LogWriter, TOOL_ENV } from "./log-writer.ts";

/**
 * This timeout expires only if a process that left the task's process group keeps a pipe open. The output of that
 * process is still logged afterwards.
 */
const DRAIN_MS = 5000;

interface Pipe {
  readonly path: string;
  readonly writer: LogWriter;
  readonly files: LogFiles;
}

export class OutputPipes {
  readonly #pipes: readonly Pipe[];

  constructor(context: TaskContext) {
    this.#pipes = LOG_STREAMS.map((stream) => {
      const files = taskLog(context, stream);
      const writer = new LogWriter(join(context.supervisorDir, `${files.name}.writer`));
      return { path: join(writer.dir, "pipe"), writer, files };
    });
  }

  /** Returns the write ends of stdout and stderr, then their read ends. The caller closes them. */
  async open(): Promise<number[]> {
    for (const { writer } of this.#pipes) {
      writer.remove();
      mkdirSync(writer.dir, { mode: 0o700 });
    }
    const paths = this.#pipes.map(({ path }) => path);
    await promisify(execFile)("mkfifo", paths, { env: TOOL_ENV });
    // A task of any user may reopen its pipe as /dev/stdout. The directory keeps everybody else out.
    // GNU's `mkfifo -m` would fail without /proc.
    for (const path of paths) chmodSync(path, 0o666);
    const ends: number[] = [];
    try {
      for (const { path } of this.#pipes) ends.push(openEnd(path, constants.O_WRONLY));
      for (const { path } of this.#pipes) ends.push(openEnd(path, constants.O_RDONLY));
      await this.startMissingWriters();
      return ends;
    } catch (error) {
      for (const end of ends) closeSync(end);
      throw error;
    }
  }

  /** Also restarts a writer that was killed. The pipe buffers the task's output in the meantime. */
  async startMissingWriters(): Promise<void> {
    for (const { path, writer, files } of this.#pipes) {
      if (writer.isWriting || writer.finishedAtMs !== undefined) continue;
      const input = openEnd(path, constants.O_RDONLY);
      await writer.start(input, files).finally(() => closeSync(input));
    }
  }

  /** After the task has ended: resolves when its last output is in the files. */
  async drained(clock: Clock): Promise<void> {
    const never = new AbortController().signal;
    for (let waitedMs = 0; waitedMs < DRAIN_MS && this.#pipes.some(({ writer }) => writer.isWriting); ) {
      const ms = Math.min(100, waitedMs + 2);
      await pause(clock, ms, never);
      waitedMs += ms;
    }
  }
}

/** Opening one end of a FIFO blocks until the other is open, so a temporary read-write descriptor provides both. */
function openEnd(path: string, flags: number): number {
  const both = openSync(path, constants.O_RDWR);
  try {
    return openSync(path, flags);
  } finally {
    closeSync(both);
  }
}
