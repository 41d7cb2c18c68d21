// One run of a part. It logs to a file and shares no pipe with its parent, so it can outlive it and be adopted.
import { type ChildProcess, spawn } from "node:child_process";
import { closeSync, openSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { type Identity, identify, isRunning, openFifo, sendSignal } from "../../host/identity.ts";
import { PID_FILE } from "../../lifecycle/end-processes.ts";
import { LINES_KEPT, type LogLine, parseLine } from "./log-line.ts";
import { LogReader, sizeOf } from "./log-reader.ts";

export interface SavedProcess extends Identity {
  /** Where this run begins in the log file. */
  readonly logOffset: number;
}

interface SpawnOptions {
  readonly env: NodeJS.ProcessEnv;
  readonly logFile: string;
  /** This process is a holder, which leads a session without a terminal. */
  readonly isHeld: boolean;
}

const LOG_POLL_MS = 40;
const EXIT_POLL_MS = 250;

export class PartProcess {
  readonly saved: SavedProcess;
  readonly ended: Promise<void>;
  readonly #child: ChildProcess | undefined;
  readonly #log: LogReader;
  #lines: readonly LogLine[] = [];
  /** How it ended. */
  #end: string | undefined;

  /** Without `child`, adopts a process that another parent started. */
  constructor(saved: SavedProcess, logFile: string, child?: ChildProcess) {
    this.saved = saved;
    this.#child = child;
    this.#log = new LogReader(logFile, saved.logOffset);
    this.ended = child === undefined ? this.#pollExit() : this.#awaitExit(child);
  }

  static spawn(command: string, args: readonly string[], { env, logFile, isHeld }: SpawnOptions): PartProcess {
    const logOffset = sizeOf(logFile);
    const folder = dirname(logFile);
    const fifo = openFifo(folder);
    const log = openSync(logFile, "a");
    try {
      // A terminal's signals must not reach it. A holder's parts share its session, because Linux divides the processors
      // among sessions first, and a low priority counts only within one.
      const child = spawn(command, args, {
        stdio: [fifo?.fd ?? "ignore", log, log],
        env: { ...process.env, ...env },
        detached: !isHeld,
      });
      const identity = { ...identify(child.pid ?? 0), fifo: fifo?.path };
      writeFileSync(join(folder, PID_FILE), JSON.stringify({ folder, identity }));
      return new PartProcess({ ...identity, logOffset }, logFile, child);
    } finally {
      closeSync(log);
      if (fifo !== undefined) closeSync(fifo.fd);
    }
  }

  get isOver(): boolean {
    return this.#end !== undefined;
  }

  /** Oldest first; at most the last few thousand. */
  get lines(): readonly LogLine[] {
    this.#lines = [...this.#lines, ...this.#log.read().map(parseLine)].slice(-LINES_KEPT);
    return this.#lines;
  }

  /** Polls the log until `isDone` holds. Rejects with the last lines when the process ends or time is up. */
  async watch(isDone: (lines: readonly LogLine[]) => Promise<boolean>, timeoutMs: number): Promise<void> {
    const deadline = performance.now() + timeoutMs;
    while (!this.isOver && performance.now() < deadline) {
      if (await isDone(this.lines)) return;
      await sleep(LOG_POLL_MS);
    }
    const last = this.lines.slice(-15).map((line) => JSON.stringify(line));
    throw new Error(`${this.#end ?? `not ready within ${timeoutMs} ms`}; last log lines:\n${last.join("\n")}`);
  }

  /** SIGTERM, then SIGKILL after `graceMs`. */
  async stop(graceMs: number): Promise<void> {
    this.signal("SIGTERM");
    // A paused process handles no signal.
    this.signal("SIGCONT");
    const timer = setTimeout(() => this.signal("SIGKILL"), graceMs);
    await this.ended;
    clearTimeout(timer);
  }

  async kill(): Promise<void> {
    this.signal("SIGKILL");
    await this.ended;
  }

  signal(signal: NodeJS.Signals): void {
    if (this.isOver) return;
    if (this.#child === undefined) sendSignal(this.saved, signal);
    else if (this.#child.pid !== undefined) this.#child.kill(signal);
  }

  async #awaitExit(child: ChildProcess): Promise<void> {
    this.#end = await new Promise<string>((resolve) => {
      child.once("exit", (code, signal) =>
        resolve(signal === null ? `exited with code ${code}` : `killed by ${signal}`),
      );
      child.on("error", ({ message }) => resolve(message));
    });
  }

  async #pollExit(): Promise<void> {
    while (isRunning(this.saved)) await sleep(EXIT_POLL_MS);
    this.#end = "exited";
  }
}
