import { type ChildProcess, spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { LINES_KEPT, type LogLine, parseLine } from "@steppe/cluster/internal";
import { DEADLINE_MS } from "@steppe/runtime/internal";

export interface ProcessOptions {
  readonly env?: NodeJS.ProcessEnv;
}

/** A started process: its log lines, and ways to end it. */
export class Process {
  readonly name: string;
  readonly child: ChildProcess;
  /** Parsed JSON log lines so far, oldest first; at most the last few thousand. */
  readonly lines: LogLine[] = [];
  readonly ended: Promise<void>;
  #isOver = false;
  readonly #listeners = new Set<() => void>();

  constructor(name: string, command: string, args: readonly string[], options: ProcessOptions = {}) {
    this.name = name;
    this.child = spawn(command, args, { stdio: ["ignore", "pipe", "pipe"], env: { ...process.env, ...options.env } });
    for (const stream of [this.child.stdout, this.child.stderr]) {
      if (stream !== null) createInterface({ input: stream }).on("line", (text) => this.#take(text));
    }
    this.ended = new Promise((resolve) => {
      const end = () => {
        this.#isOver = true;
        for (const listener of this.#listeners) listener();
        resolve();
      };
      this.child.once("close", end);
      this.child.once("error", (error) => {
        this.#take(error.message);
        end();
      });
    });
  }

  get pid(): number {
    return this.child.pid ?? -1;
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  /** The first line, past or future, for which `match` holds. Rejects with the last lines when the process ends or time is up. */
  line(match: (line: LogLine) => boolean): Promise<LogLine> {
    return new Promise((resolve, reject) => {
      const finish = (act: () => void) => {
        this.#listeners.delete(look);
        clearTimeout(timer);
        act();
      };
      const fail = (why: string) => {
        const last = this.lines
          .slice(-15)
          .map((line) => JSON.stringify(line))
          .join("\n");
        finish(() => reject(new Error(`${this.name}: ${why}; its last lines:\n${last}`)));
      };
      const look = () => {
        const found = this.lines.find(match);
        if (found !== undefined) finish(() => resolve(found));
        else if (this.#isOver) fail(`ended (exit ${this.child.exitCode}, signal ${this.child.signalCode})`);
      };
      const timer = setTimeout(() => fail(`no such line within ${DEADLINE_MS} ms`), DEADLINE_MS);
      this.#listeners.add(look);
      look();
    });
  }

  /** SIGTERM, and SIGKILL when that does not end it within `graceMs`. Resolves when it has ended. */
  async stop(graceMs: number = DEADLINE_MS): Promise<void> {
    if (this.#isOver) return;
    this.child.kill("SIGTERM");
    // A paused process handles SIGTERM only once it is resumed.
    this.child.kill("SIGCONT");
    const timer = setTimeout(() => this.child.kill("SIGKILL"), graceMs);
    await this.ended;
    clearTimeout(timer);
  }

  /** SIGKILL. Resolves when it has ended. */
  async kill(): Promise<void> {
    if (this.#isOver) return;
    this.child.kill("SIGKILL");
    await this.ended;
  }

  signal(signal: NodeJS.Signals): void {
    this.child.kill(signal);
  }

  #take(text: string): void {
    this.lines.push(parseLine(text));
    if (this.lines.length > LINES_KEPT) this.lines.shift();
    for (const listener of this.#listeners) listener();
  }
}
