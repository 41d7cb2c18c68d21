// The user's build command. A file that changes during a build is either a save, which must restart the build, or the
// build's own output, which must not. No system says who wrote a file, so that is learned:
//
// - An output changes in two complete builds in a row.
// - A source changes between builds, once a successful build has had the chance to show it to be an output.
// - Any other file counts as a save, until that has restarted the build too often. The build then runs to its end, and
//   once more.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { checkSpawn } from "@steppe/runtime/spawn";

const RESTARTS_MAX = 2;
/** Ends the repeats of a build that writes other names each time. */
const RUNS_MAX = 3;
/** How long an interrupted build has to delete its unfinished output. */
const GRACE_MS = 1_000;

interface Surroundings {
  /** Passes all changes so far to `savesAmong`. */
  checkFiles(): void;
  say(text: string): void;
}

export class Build {
  readonly #command: string;
  readonly #around: Surroundings;
  readonly #sources = new Set<string>();
  readonly #outputs = new Set<string>();
  /** Defined while the command runs. */
  #run: { mayRestart: boolean; readonly changed: Set<string> } | undefined;
  #restarts = 0;
  #hasSucceeded = false;

  constructor(command: string, around: Surroundings) {
    this.#command = command;
    this.#around = around;
  }

  /** Notes changed files. Returns those for which the current round must start over. */
  savesAmong(paths: readonly string[]): readonly string[] {
    const others = paths.filter((path) => !this.#outputs.has(path));
    if (this.#run === undefined) {
      if (this.#hasSucceeded) for (const path of others) this.#sources.add(path);
      return paths;
    }
    const saved = others.filter((path) => this.#sources.has(path));
    if (saved.length > 0 || others.length === 0) return saved;
    for (const path of others) this.#run.changed.add(path);
    if (!this.#run.mayRestart) return [];
    this.#run.mayRestart = false;
    this.#restarts++;
    return others;
  }

  /** Rejects if the command fails, or the signal aborts. */
  async run(signal: AbortSignal): Promise<void> {
    let before = new Set<string>();
    for (let runs = 1; ; runs++) {
      const run = { mayRestart: this.#restarts < RESTARTS_MAX, changed: new Set<string>() };
      this.#around.say(`Building: ${this.#command}`);
      this.#run = run;
      const failure = await runShell(this.#command, signal).finally(() => {
        run.mayRestart = false;
        this.#around.checkFiles();
        this.#run = undefined;
      });
      signal.throwIfAborted();
      const written = [...run.changed].filter((path) => before.has(path) || runs === RUNS_MAX);
      for (const path of written) this.#outputs.add(path);
      if (written.length > 0) this.#around.say(`Ignoring ${listed(written)} during builds, as the build's own output`);
      if (written.length === run.changed.size) {
        this.#restarts = 0;
        if (failure !== undefined) throw new Error(`The build failed with ${failure}`);
        this.#hasSucceeded = true;
        return;
      }
      this.#around.say(`${listed([...run.changed].filter((path) => !before.has(path)))} changed during the build`);
      before = run.changed;
    }
  }
}

export function listed([first, ...others]: readonly string[]): string {
  const name = JSON.stringify(first);
  return others.length === 0 ? name : `${name} and ${others.length} more`;
}

/** Resolves with how the command failed, if it did. The signal ends every process of the command. */
async function runShell(command: string, signal: AbortSignal): Promise<string | undefined> {
  // Pipes instead of the terminal: they close when the last process has ended, and no progress bar erases log lines.
  const child = checkSpawn(spawn(command, { shell: true, detached: true, stdio: ["ignore", "pipe", "pipe"] }));
  child.stdout.on("data", (chunk) => process.stdout.write(chunk));
  child.stderr.on("data", (chunk) => process.stderr.write(chunk));
  const send = (name: NodeJS.Signals) => {
    try {
      if (child.pid !== undefined) process.kill(-child.pid, name);
    } catch {
      // All processes have ended.
    }
  };
  const kill = () => send("SIGKILL");
  process.once("exit", kill);
  try {
    // Not "close": a build tool may leave a daemon that holds the pipes.
    const [code, killedBy] = await once(child, "exit", { signal });
    return code === 0 ? undefined : (killedBy ?? `exit code ${code}`);
  } catch (error) {
    if (!signal.aborted) throw error;
    send("SIGTERM");
    await Promise.race([once(child, "close"), sleep(GRACE_MS)]);
    kill();
    return undefined;
  } finally {
    process.off("exit", kill);
  }
}
