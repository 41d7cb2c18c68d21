// A program of the user's on this machine, and how it ended.
import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { once } from "node:events";
import { sendSignal } from "@steppe/cluster";

export type Program = ChildProcessWithoutNullStreams;

/** Room for a set of several million values. */
export const OUTPUT_MAX = 256 * 2 ** 20;
export const TOO_MUCH_OUTPUT = `it printed more than ${OUTPUT_MAX / 2 ** 20} MB`;
const TAIL_MAX = 200;

export class ExitError extends Error {
  /** Null if a signal ended it. */
  readonly code: number | null;

  constructor(code: number | null, killedBy: string | null, output: string) {
    const tail = output
      .slice(-TAIL_MAX)
      .replace(/[\s\p{Cc}]+/gu, " ")
      .trim();
    super(`${code === null ? `killed by ${killedBy}` : `exit code ${code}`}${tail && `: ${tail}`}`);
    this.code = code;
  }
}

/** It has a process group of its own, which is killed when it exits or the signal aborts. */
export function spawnGroup(
  [file = "", ...args]: readonly string[],
  cwd: string | undefined,
  own: NodeJS.ProcessEnv,
  signal: AbortSignal,
): Program {
  signal.throwIfAborted();
  // The user's own NOMAD_ variables point at another cluster.
  const inherited = Object.entries(process.env).filter(([name]) => !/^NOMAD_(?!VAR_)/.test(name));
  const child = spawn(file, args, { cwd, env: { ...Object.fromEntries(inherited), ...own }, detached: true });
  const killGroup = (): void => {
    child.off("exit", killGroup);
    if (child.pid !== undefined) sendSignal(-child.pid, "SIGKILL");
  };
  const abort = (): void => {
    if (child.exitCode === null && child.signalCode === null) killGroup();
    // A process that has left the group may still hold the pipes.
    for (const stream of [child.stdin, child.stdout, child.stderr]) stream.destroy();
  };
  signal.addEventListener("abort", abort);
  child.on("exit", killGroup).once("close", () => signal.removeEventListener("abort", abort));
  // A program that exits without reading is reported by its exit.
  child.stdin.on("error", () => undefined);
  return child;
}

/** Rejects with an `ExitError`, which has the end of what it wrote to `streams`, unless it exits with 0. */
export async function exitOf(program: Program, streams = [program.stdout, program.stderr]): Promise<void> {
  let tail = "";
  for (const stream of streams) {
    stream.setEncoding("utf8").on("data", (text) => {
      tail = `${tail}${text}`.slice(-TAIL_MAX);
    });
  }
  const [code, killedBy] = await once(program, "close");
  if (code !== 0) throw new ExitError(code, killedBy, tail);
}

/** As `exitOf`, but resolves with its standard output. */
export async function outputOf(program: Program): Promise<string> {
  let output = "";
  program.stdout.on("data", (text) => {
    if (output.length <= OUTPUT_MAX) output += text;
  });
  await exitOf(program);
  if (output.length > OUTPUT_MAX) throw new Error(TOO_MUCH_OUTPUT);
  return output;
}
