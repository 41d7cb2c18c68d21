// One run of a program. The process logs to a file, not a pipe, so it can outlive its parent and be taken over by a new
// daemon.
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { isDaemonized } from "../../folder/manifest.ts";
import { type Identity, identify, isRunning, openFifo, signalProcess } from "../../host/identity.ts";
import { PID_FILE } from "../../lifecycle/end-processes.ts";
import { LogReader, sizeOf } from "../../logs/log-reader.ts";

export interface SavedRun extends Identity {
  /** Where this run begins in the log file. */
  readonly logOffset: number;
}

const EXIT_POLL_MS = 250;

export class Run {
  readonly saved: SavedRun;
  readonly log: LogReader;
  readonly exited: Promise<void>;
  /** How the process exited; undefined while it runs. */
  exit: string | undefined;
  readonly #child: ChildProcess | undefined;

  /** Without `child`, adopts a process that another parent started. */
  constructor(saved: SavedRun, logFile: string, child?: ChildProcess) {
    this.saved = saved;
    this.#child = child;
    this.log = new LogReader(logFile, saved.logOffset);
    this.exited = child === undefined ? this.#pollExit() : this.#awaitExit(child);
  }

  static spawn([command = "", ...args]: readonly string[], env: NodeJS.ProcessEnv, logFile: string): Run {
    const logOffset = sizeOf(logFile);
    const folder = dirname(logFile);
    const fifo = openFifo(folder);
    const log = openSync(logFile, "a", 0o600);
    try {
      // Detach the child so that terminal signals do not reach it. A daemon has no terminal, and keeps children in its
      // session: Linux divides CPU time among sessions first, so a low priority has effect only within a session.
      const child = spawn(command, args, {
        stdio: [fifo?.fd ?? "ignore", log, log],
        env: withoutYarnHooks({ ...process.env, ...env }),
        detached: !isDaemonized(join(folder, "../..")),
      });
      const identity = { ...identify(child.pid ?? 0), fifo: fifo?.path };
      writeFileSync(join(folder, PID_FILE), JSON.stringify({ folder, identity }));
      return new Run({ ...identity, logOffset }, logFile, child);
    } finally {
      closeSync(log);
      if (fifo !== undefined) closeSync(fifo.fd);
    }
  }

  signal(signal: NodeJS.Signals): void {
    if (this.exit !== undefined) return;
    if (this.#child === undefined) signalProcess(this.saved, signal);
    else if (this.#child.pid !== undefined) this.#child.kill(signal);
  }

  async #awaitExit(child: ChildProcess): Promise<void> {
    this.exit = await once(child, "exit").then(
      ([code, signal]) => (signal === null ? `exited with code ${code}` : `killed by ${signal}`),
      ({ message }: Error) => message,
    );
  }

  async #pollExit(): Promise<void> {
    while (isRunning(this.saved)) await sleep(EXIT_POLL_MS);
    this.exit = "exited";
  }
}

/** Yarn's Plug'n'Play replaces Node's file handles with ones that cannot sync. bin/steppe removes the same options. */
function withoutYarnHooks(env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  const hooks = /--[a-z-]+ ("[^"]*\.pnp\.cjs"|\S*\.pnp\.(cjs|loader\.mjs))/g;
  return { ...env, NODE_OPTIONS: env.NODE_OPTIONS?.replace(hooks, "") };
}
