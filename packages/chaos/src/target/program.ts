// A program of the user's on this machine, and how it ended.
import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { once } from "node:events";
import { sendSignal } from "@steppe/cluster";
import { decode, Excerpt, Output, withOutput } from "./output.ts";

export type Program = ChildProcessWithoutNullStreams;

export class ExitError extends Error {
  /** Null if a signal ended it. */
  readonly code: number | null;

  constructor(code: number | null, killedBy: string | null, output: string) {
    super(withOutput(code === null ? `killed by ${killedBy}` : `exit code ${code}`, output));
    this.code = code;
  }
}

/** The container that a program was to run in does not start. */
export class NoContainer extends Error {}

/** 126 and 127 are the shell's exit codes for a command that it cannot execute or find. */
export function cannotStart(error: unknown): boolean {
  return error instanceof NoContainer || (error instanceof ExitError && (error.code === 126 || error.code === 127));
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

/** Rejects with an `ExitError`, which has the start and the end of what it wrote to `streams`, unless it exits with 0. */
export async function exitOf(program: Program, streams = [program.stdout, program.stderr]): Promise<void> {
  const printed = new Excerpt();
  for (const stream of streams) stream.on("data", (chunk) => printed.add(chunk));
  const [code, killedBy] = await once(program, "close");
  if (code !== 0) throw new ExitError(code, killedBy, printed.text);
}

/** As `exitOf`, but resolves with its standard output. Rejects as soon as that is too long. */
export async function outputOf(program: Program): Promise<string> {
  const output = new Output();
  const collect = async (): Promise<void> => {
    for await (const chunk of program.stdout) output.add(chunk);
  };
  await Promise.all([exitOf(program), collect()]);
  return decode(output.take());
}
