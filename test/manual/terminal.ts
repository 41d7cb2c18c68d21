// What a reader of the docs has: an empty directory with the package installed, and one shell in it.
import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { once } from "node:events";
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { steppeCommand } from "@steppe/cluster/internal";
import { DEADLINE_MS, eventually } from "@steppe/runtime/internal";
import { findNatsServer } from "@steppe/runtime/nats-binary";
import { expect, onTestFinished } from "vitest";
import { ENVIRONMENT, removeFolder } from "../nomad-parity/systems.ts";

export const ROOT: string = join(import.meta.dirname, "../..");
/** Stands before and after the exit code that follows each command's output. */
const END = "<<end of command>>";
/** Some shells announce a background job that was killed, at a moment of their choice. */
const JOB_NOTICE = /^\S*sh: line \d+: +\d+ (Killed|Terminated).*\n/gm;

export class Terminal {
  readonly cwd: string;
  /** Holds `cwd` and the commands' temporary files. Every process that they start has this path in its environment. */
  readonly #folder: string;
  readonly #shell: ChildProcessWithoutNullStreams;
  #output = "";

  /** The terminal, and every process that it started, is killed when the current test ends. */
  static async open(env: NodeJS.ProcessEnv = {}): Promise<Terminal> {
    const terminal = new Terminal(realpathSync(mkdtempSync(join(tmpdir(), "steppe-page-"))), env);
    onTestFinished(() => terminal.#discard());
    await install(join(terminal.cwd, "node_modules"));
    return terminal;
  }

  private constructor(folder: string, env: NodeJS.ProcessEnv) {
    this.#folder = folder;
    this.cwd = join(folder, "work");
    mkdirSync(this.cwd);
    this.#shell = spawn("/bin/sh", {
      cwd: this.cwd,
      env: {
        ...ENVIRONMENT,
        PATH: `${join(this.cwd, "node_modules/.bin")}:${process.env.PATH}`,
        TMPDIR: folder,
        XDG_CACHE_HOME: folder,
        XDG_STATE_HOME: folder,
        // In place of the download that a reader's first start makes.
        NATS_SERVER: findNatsServer(),
        ...env,
      },
    });
    this.#shell.stdout.setEncoding("utf8").on("data", (text) => {
      this.#output += text;
    });
  }

  save(name: string, text: string, mode?: number): void {
    const path = join(this.cwd, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text, { mode });
  }

  /** What a command prints, and its exit code unless that is 0. Variables and background jobs stay for the next one. */
  async run(command: string): Promise<string> {
    const signal = AbortSignal.timeout(DEADLINE_MS);
    this.#output = "";
    this.#shell.stdin.write(`{ ${command}\n} </dev/null 2>&1; printf '${END}%s${END}' $?\n`);
    for (;;) {
      const [printed = "", code, rest] = this.#output.split(END);
      if (rest !== undefined) return printed.replace(JOB_NOTICE, "") + (code === "0" ? "" : `[exit ${code}]\n`);
      await once(this.#shell.stdout, "data", { signal }).catch(() => {
        throw new Error(`$ ${command}\ndid not end. It printed:\n${printed.slice(-2000)}${this.logs()}`);
      });
    }
  }

  /** The ends of the files that background jobs log to. */
  logs(): string {
    const names = readdirSync(this.cwd).filter((name) => name.endsWith(".log"));
    return names.map((name) => `\n--- ${name}\n${readFileSync(join(this.cwd, name), "utf8").slice(-2000)}`).join("");
  }

  /** Leaves the shell, and checks that the commands left no process running. */
  async exit(): Promise<void> {
    this.#shell.stdin.end();
    await eventually(() => expect(this.#processes().map((pid) => readProc(pid, "cmdline"))).toEqual([]));
  }

  async #discard(): Promise<void> {
    this.#shell.kill("SIGKILL");
    // Repeat until no process is left: an agent may start a task just before it is killed.
    await eventually(() => expect(this.#processes().map((pid) => process.kill(Number(pid), "SIGKILL"))).toEqual([]));
    removeFolder(this.#folder);
  }

  /** The PIDs of the terminal's processes; empty where there is no /proc. */
  #processes(): string[] {
    const all = existsSync("/proc") ? readdirSync("/proc").filter((name) => /^\d+$/.test(name)) : [];
    return all.filter((pid) => readProc(pid, "environ").includes(this.#folder));
  }
}

/** Empty if the process has ended, or is another user's. */
function readProc(pid: string, file: string): string {
  try {
    return readFileSync(`/proc/${pid}/${file}`, "utf8").replaceAll("\0", " ");
  } catch {
    return "";
  }
}

/** Lays out what `npm install` does: the installed package that STEPPE_PACKAGE names, or else this checkout's build. */
async function install(modules: string): Promise<void> {
  const target = join(modules, "steppe");
  mkdirSync(join(modules, ".bin"), { recursive: true });
  symlinkSync("../steppe/bin/steppe.bin", join(modules, ".bin/steppe"));
  if (process.env.STEPPE_PACKAGE) return symlinkSync(resolve(process.env.STEPPE_PACKAGE), target);
  for (const name of ["package.json", "bin", "deploy", "examples", "proto"]) {
    cpSync(join(ROOT, name), join(target, name), { recursive: true });
  }
  symlinkSync(dirname((await steppeCommand()).at(-1) ?? ""), join(target, "dist"));
}
