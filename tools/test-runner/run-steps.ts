// Runs shell commands a few at a time. Each runs once, whatever happened to the others, and has a log of its own.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { chmodSync, closeSync, mkdirSync, mkdtempSync, openSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { removeTree } from "@steppe/runtime/remove-tree";

export const ROOT: string = join(import.meta.dirname, "../..");

/** Node cannot read a child's CPU time, so a shell writes it to descriptor 3. */
const RUN_AND_TIME = 'bash -ec "$0" 3>&-; status=$?; times >&3; exit $status';
/** Linux shares the processors among sessions first, and each agent has its own. So the step's session must yield too. */
const YIELD = "[ ! -w /proc/self/autogroup ] || echo 19 >/proc/self/autogroup; renice 19 $$ >/dev/null; ";

export interface Step {
  /** Runs in the checkout. */
  readonly command: string;
  /** What a person types to repeat the step. */
  readonly replay: string;
  /** The step takes all lanes: it needs every processor, or later steps need its result. */
  readonly isAlone?: boolean;
  /** The step only computes, so it takes no lane, and runs at a low priority while the others wait. */
  readonly isBackground?: boolean;
}

export interface Result {
  readonly step: Step;
  readonly hasPassed: boolean;
  readonly seconds: number;
  /** User and system time, of the command and of all its descendants that have ended. */
  readonly cpuSeconds: number;
  readonly log: string;
  /** The step's `TMPDIR`, which is kept only after a failure. */
  readonly temporary: string;
}

export interface RunOptions {
  /** The most steps at a time. */
  readonly lanes: number;
  /** A directory for the logs. */
  readonly logs: string;
  /** No step starts after the signal. A step that ends after the signal has no result. */
  readonly signal: AbortSignal;
  onResult(result: Result): void;
}

/** Takes the next step only when a lane is free, so `steps` can depend on the time and on earlier results. */
export async function runSteps(steps: Iterable<Step>, { lanes, logs, signal, onResult }: RunOptions): Promise<void> {
  mkdirSync(logs, { recursive: true });
  const running = new Set<Promise<void>>();
  const background: Promise<void>[] = [];
  for (const step of steps) {
    if (step.isAlone) await Promise.all(running);
    if (signal.aborted) break;
    const run = runStep(step, logs, signal).then((result) => {
      running.delete(run);
      if (!signal.aborted) onResult(result);
    });
    if (step.isBackground) background.push(run);
    else running.add(run);
    if (step.isAlone || running.size >= lanes) await Promise.race(running);
  }
  await Promise.all([...running, ...background]);
}

async function runStep(step: Step, logs: string, signal: AbortSignal): Promise<Result> {
  const log = join(logs, `${step.replay.replace(/\W+/g, "-").replace(/^-/, "").slice(0, 200)}.log`);
  const temporary = mkdtempSync(join(tmpdir(), "t"));
  // Like /tmp, because some tests act as another user.
  chmodSync(temporary, 0o1777);
  const output = openSync(log, "w");
  const startMs = performance.now();
  const env = { ...process.env, TMPDIR: temporary, NO_COLOR: "1" };
  const { command, isBackground: detached = false } = step;
  const args = ["-c", (detached ? YIELD : "") + RUN_AND_TIME, command];
  const child = spawn("bash", args, { cwd: ROOT, env, detached, stdio: ["ignore", output, output, "pipe"] });
  closeSync(output);
  // The terminal's Ctrl-C does not reach another session.
  const interrupt = () => detached && child.exitCode === null && process.kill(-(child.pid as number), "SIGINT");
  signal.addEventListener("abort", interrupt);
  const [[code], times] = await Promise.all([once(child, "exit"), text(child.stdio[3] as Readable)]);
  signal.removeEventListener("abort", interrupt);
  if (code === 0) await removeTree(temporary);
  const seconds = (performance.now() - startMs) / 1000;
  return { step, hasPassed: code === 0, seconds, cpuSeconds: sumOfTimes(times), log, temporary };
}

/** `times` prints durations as `1m2.345s`, with the locale's decimal separator. */
function sumOfTimes(times: string): number {
  const durations = [...times.replaceAll(",", ".").matchAll(/(\d+)m([\d.]+)s/g)];
  return durations.reduce((sum, [, minutes, seconds]) => sum + 60 * Number(minutes) + Number(seconds), 0);
}
