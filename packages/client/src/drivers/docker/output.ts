// Brings a container's output from the engine into the allocation's log files, where all tasks have theirs.
//
// The engine keeps some MB, so an agent that was away goes on where it stopped: the time of the last line that was
// written is kept in a file beside them. Each frame of the engine is one line, with its time before it.
import { closeSync, openSync, writeSync } from "node:fs";
import { join } from "node:path";
import { type Clock, type Logger, pause } from "@steppe/model";
import { readIfThere } from "../../durable-files.ts";
import type { TaskContext } from "../driver.ts";
import { liveLog } from "../log-rotation.ts";
import { type Engine, EngineError } from "./engine.ts";
import { FrameReader } from "./frames.ts";

/** "2026-01-02T03:04:05.000000006Z" */
const TIME_LENGTH = 30;
const RETRY_MS = 1000;

export interface OutputSource {
  readonly engine: Engine;
  readonly container: string;
  readonly tty: boolean;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Resolves when the container has ended and its output is written, or the signal aborts. Never rejects. */
export async function followOutput(source: OutputSource, context: TaskContext, signal: AbortSignal): Promise<void> {
  const { container, clock, logger } = source;
  const files = new OutputFiles(context);
  try {
    while (!signal.aborted) {
      try {
        await copy(source, files, signal);
        return;
      } catch (error) {
        if (signal.aborted) return;
        // The engine restarts: the container may go on meanwhile.
        const passes = error instanceof EngineError ? error.status === 0 : true;
        logger.warn(
          { err: error, container },
          passes ? "output of a container interrupted" : "no output of a container",
        );
        if (!passes) return;
        await pause(clock, RETRY_MS, signal);
      }
    }
  } finally {
    files.close();
  }
}

async function copy({ engine, container, tty }: OutputSource, files: OutputFiles, signal: AbortSignal): Promise<void> {
  const query = { follow: true, stdout: true, stderr: true, timestamps: !tty, since: sinceOf(files.position) };
  const answer = await engine.stream("GET", `/containers/${container}/logs`, { query, signal });
  const frames = new FrameReader();
  for await (const piece of answer as AsyncIterable<Buffer>) {
    if (tty) files.write("stdout", [piece], new Date().toISOString().replace("Z", "000000Z"));
    else files.writeLines(frames.read(piece));
  }
}

/** Seconds and nanoseconds, as the engine wants them. */
function sinceOf(position: string): string {
  if (position === "") return "0";
  return `${Date.parse(`${position.slice(0, 19)}Z`) / 1000}.${position.slice(20, 29)}`;
}

class OutputFiles {
  readonly #files: Readonly<Record<"stdout" | "stderr", number>>;
  readonly #positionFile: number;
  position: string;

  constructor({ logsDir, taskName, supervisorDir, attempt }: TaskContext) {
    const open = (stream: "stdout" | "stderr") => openSync(liveLog(logsDir, taskName, stream), "a");
    this.#files = { stdout: open("stdout"), stderr: open("stderr") };
    const path = join(supervisorDir, `${taskName}.${attempt}.output`);
    this.position = readIfThere(path) ?? "";
    this.#positionFile = openSync(path, this.position === "" ? "w" : "r+");
  }

  writeLines(frames: readonly { readonly stream: "stdout" | "stderr"; readonly data: Buffer }[]): void {
    const lines = { stdout: [] as Buffer[], stderr: [] as Buffer[] };
    let newest = this.position;
    for (const { stream, data } of frames) {
      const time = data.toString("latin1", 0, TIME_LENGTH);
      // Asked from a time on, the engine tells the line of that time again.
      if (time <= this.position) continue;
      if (time > newest) newest = time;
      lines[stream].push(data.subarray(TIME_LENGTH + 1));
    }
    this.write("stderr", lines.stderr, newest);
    this.write("stdout", lines.stdout, newest);
  }

  write(stream: "stdout" | "stderr", pieces: readonly Buffer[], time: string): void {
    if (pieces.length === 0) return;
    writeSync(this.#files[stream], Buffer.concat(pieces));
    this.position = time;
    writeSync(this.#positionFile, time, 0);
  }

  close(): void {
    for (const file of [this.#files.stdout, this.#files.stderr, this.#positionFile]) closeSync(file);
  }
}
