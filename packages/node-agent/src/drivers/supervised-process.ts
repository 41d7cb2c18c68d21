// Runs tasks as host processes that outlive the agent.
//
// Each task is its own process group: a small supervising shell and the command. The shell writes the command's exit
// status to a file, so that an agent that was down learns how the task exited. Signals go to the command alone, so that
// it can drain its workers; only SIGKILL goes to the whole group. The shell traps signals instead of ignoring them,
// because exec resets handlers, whereas the command would inherit an ignored signal.
import { type ChildProcess, spawn } from "node:child_process";
import { closeSync, mkdirSync, rmSync } from "node:fs";
import { constants as osConstants } from "node:os";
import { basename, dirname, join } from "node:path";
import type { Readable } from "node:stream";
import { pause } from "@steppe/concurrency";
import type { Clock, Logger } from "@steppe/model";
import { pinInside, readInside } from "../inside-dir.ts";
import {
  DriverError,
  type ExitResult,
  FORMER_SUPERVISOR,
  type HandleState,
  type TaskContext,
  type TaskHandle,
} from "./driver.ts";
import { recordGroupScript, removeGroupRecord } from "./group-record.ts";
import { groupUsage } from "./group-usage.ts";
import { OutputPipes } from "./output/output-pipes.ts";
import { identityOf, isOurs, isRunning, knownSignal, signalCommand, signalGroup, signalName } from "./process-table.ts";

/**
 * Only in a local cluster do tasks inherit the mark file of group-record.ts. Elsewhere they get just descriptors 0 to
 * 2, as in Nomad.
 */
const IS_IN_LOCAL_CLUSTER = process.env.STEPPE_CLUSTER_FOLDER !== undefined;

/**
 * The agent sends a line once it has stored the handle, and a singleton's watchdog knows the group. If the agent dies
 * first, the command never runs.
 */
const AWAIT_AGENT = "(read -r line) || exit; exec </dev/null";

/**
 * Runs in the process that becomes the command, and tells the agent that this process exists. An earlier signal would
 * hit a helper, such as mkfifo. The trap lets the command start even if the agent has died.
 */
export const REPORT_FORK = "trap : PIPE; echo >&6; exec 6>&-";

// Descriptors 3 and 4 are the read ends of the output pipes. The shell keeps them open so that the task gets no SIGPIPE
// if a log writer dies. The shell's own messages ("Killed") are kept out of the task's stderr.
const supervisor = (depth: number) => `${recordGroupScript("$1.")}
${AWAIT_AGENT}
${IS_IN_LOCAL_CLUSTER ? "" : "exec 9>&-"}
trap : HUP INT QUIT TERM USR1 USR2 ALRM ABRT PIPE
exec 5>&2 2>/dev/null
(${depth === 1 ? REPORT_FORK : ":"}; shift; exec "$@" 2>&5 3<&- 4<&- 5>&- 8<&-)
code=$?
echo $code > "$1"
exit $code`;

/** For a command killed by a signal, a shell reports this value plus the signal's number. */
const SIGNAL_BASE = 128;
/** A recovered task is not a child of this agent process, so its exit is detected by polling. */
const POLL_MS = 250;
const LOG_CHECK_MS = 1000;
const EXIT_BYTES_MAX = 16;

export interface ProcessContext {
  readonly clock: Clock;
  readonly logger: Logger;
}

export interface ProcessOptions {
  readonly workDir?: string | undefined;
  /** How many generations below the supervising shell the task's own command runs. If more than 1, the driver runs `REPORT_FORK`. */
  readonly depth?: number;
  /** The `cgroup.procs` file of the task's own cgroup, for the watchdog. */
  readonly cgroupProcs?: string | undefined;
}

/** Runs the command, with its output in the allocation's log files. Throws `DriverError`. */
export async function startProcess(
  processContext: ProcessContext,
  context: TaskContext,
  command: readonly string[],
  { workDir, depth = 1, cgroupProcs }: ProcessOptions = {},
): Promise<TaskHandle> {
  const exitFile = exitFileOf(context);
  mkdirSync(context.supervisorDir, { recursive: true });
  rmSync(exitFile, { force: true });
  const child = await spawnSupervised(context, exitFile, inGroupNetwork(context, command), workDir, depth);
  const output = context.logs.disabled ? "none" : "pipes";
  const record = `${exitFile}.${child.pid}`;
  const state: HandleState = { ...identityOf(child.pid as number), record, exitFile, output, depth };
  const exited = exitOfChild(child, exitFile);
  const forked = commandForked(child);
  // The write fails if the watchdog has killed the shell meanwhile. `exited` reports that.
  child.stdin?.on("error", () => undefined);
  try {
    const variable = `NOMAD_SECRETS_DIR=${context.taskDir}/secrets`;
    await context.guard?.({ kind: "process", leader: state, cgroupProcs, variable });
  } catch (error) {
    child.stdin?.end();
    throw error;
  }
  void Promise.resolve(context.stored).then(() => child.stdin?.end("\n"));
  return handle(processContext, context, state, exited, { forked });
}

/** Implements `Driver.recover` for a supervised process. */
export function recoverProcess(
  processContext: ProcessContext,
  context: TaskContext,
  state: HandleState,
): TaskHandle | undefined {
  const isLive = isRunning(state);
  if (!isLive && readExit(context, state) === undefined) return undefined;
  const gone = new AbortController();
  const exited = exitByPolling(processContext.clock, context, state, gone.signal).then(exitResult);
  const restartReason = isLive && isFormer(state) ? "Steppe 0.1.0 started this task" : undefined;
  return { ...handle(processContext, context, state, exited, { detach: () => gone.abort() }), restartReason };
}

/** Wraps the command so that it runs in the group's network namespace, if there is one. */
export function inGroupNetwork({ network }: TaskContext, command: readonly string[]): readonly string[] {
  if (network?.namespace === "") {
    const remedy = 'use the docker driver, or network mode "host"';
    throw new DriverError(`on a node in a container, only containers can join a group's network: ${remedy}`, false);
  }
  return network === undefined ? command : ["/usr/bin/nsenter", `--net=${network.namespace}`, "--", ...command];
}

async function spawnSupervised(
  context: TaskContext,
  exitFile: string,
  command: readonly string[],
  workDir: string | undefined,
  depth: number,
): Promise<ChildProcess> {
  let pipeEnds: number[] = [];
  try {
    if (!context.logs.disabled) pipeEnds = await new OutputPipes(context).open();
    using taskDir = pinInside(context.taskDir, context.taskDir);
    const output = context.logs.disabled ? Array<"ignore">(4).fill("ignore") : pipeEnds;
    const child = spawn("/bin/sh", ["-c", supervisor(depth), "steppe-task", exitFile, ...command], {
      cwd: workDir ?? taskDir.handle,
      env: context.env,
      detached: true,
      stdio: ["pipe", ...output, "ignore", "pipe"],
    });
    await new Promise<void>((launched, failed) => child.once("spawn", launched).once("error", failed));
    child.unref();
    return child;
  } catch (error) {
    throw new DriverError(`failed to launch command: ${(error as Error).message}`, true, { cause: error });
  } finally {
    for (const end of pipeEnds) closeSync(end);
  }
}

/** Also resolves if the supervisor ends first. */
function commandForked(child: ChildProcess): Promise<void> {
  const pipe = child.stdio.at(-1) as Readable;
  const close = () => pipe.destroy();
  return new Promise((resolve) => pipe.on("data", close).on("error", close).once("close", resolve));
}

function exitFileOf(context: TaskContext): string {
  return join(context.supervisorDir, `${context.taskName}.${context.attempt}.exit`);
}

function exitOfChild(child: ChildProcess, exitFile: string): Promise<ExitResult> {
  return new Promise((resolve) => {
    child.once("exit", (code, signal) => {
      if (signal === null) return resolve(exitResult(code ?? 0));
      // The shell itself was killed, with the group or after it had written the status.
      const written = readExitFile(dirname(exitFile), exitFile);
      resolve(exitResult(written ?? SIGNAL_BASE + osConstants.signals[signal]));
    });
  });
}

/** An exit status above 128 is reported as a signal, because the shell does not distinguish the two. */
function exitResult(code: number): ExitResult {
  const signal = code > SIGNAL_BASE && code <= SIGNAL_BASE + 64 ? code - SIGNAL_BASE : 0;
  return { exitCode: code, signal, message: "" };
}

function readExitFile(root: string, path: string): number | undefined {
  try {
    const code = Number.parseInt(readInside(root, path, EXIT_BYTES_MAX).toString(), 10);
    return Number.isNaN(code) ? undefined : code;
  } catch {
    return undefined;
  }
}

/** The supervisor of 0.1.0 wrote to the allocation's directory. */
function readExit({ supervisorDir, taskDir }: TaskContext, state: HandleState): number | undefined {
  const name = basename(String(state.exitFile));
  const root = dirname(taskDir);
  const code = readExitFile(supervisorDir, join(supervisorDir, name));
  return code ?? (isFormer(state) ? readExitFile(root, join(root, FORMER_SUPERVISOR, name)) : undefined);
}

function isFormer({ exitFile }: HandleState): boolean {
  return basename(dirname(String(exitFile))) === FORMER_SUPERVISOR;
}

/** Never resolves once the signal aborts. */
async function exitByPolling(
  clock: Clock,
  context: TaskContext,
  state: HandleState,
  signal: AbortSignal,
): Promise<number> {
  while (isRunning(state)) if (!(await pause(clock, POLL_MS, signal))) return new Promise(() => {});
  // No status: the supervisor was killed along with the group.
  return readExit(context, state) ?? SIGNAL_BASE + osConstants.signals.SIGKILL;
}

function handle(
  processContext: ProcessContext,
  context: TaskContext,
  state: HandleState,
  ended: Promise<ExitResult>,
  { forked, detach }: { readonly forked?: Promise<void>; readonly detach?: () => void },
): TaskHandle {
  const over = new AbortController();
  const pgid = Number(state.pid);
  const depth = Number(state.depth ?? 1);
  const pipes = state.output === "pipes" ? new OutputPipes(context) : undefined;
  // Without /proc, if the leader exited while the agent was down, its process group ID may have been reused unnoticed.
  const mayBeReused = state.bootId === "" && !isRunning(state);
  const exited = ended.then(async (result) => {
    over.abort();
    // Kill any processes that the command left in its group.
    if (isOurs(state) && !mayBeReused) signalGroup(pgid, "SIGKILL");
    await pipes?.drained(processContext.clock).catch((error) => warnOfLogs(processContext, context, error));
    return result;
  });
  if (pipes !== undefined) void maintainLogs(processContext, context, pipes, over.signal);
  return {
    state,
    exited,
    stop: async (signal, timeoutMs) => {
      const forced = processContext.clock.after(timeoutMs, over.signal).then(
        () => isOurs(state) && signalGroup(pgid, "SIGKILL"),
        () => false,
      );
      await forked;
      if (isRunning(state)) signalCommand(pgid, depth, signalName(signal));
      await Promise.all([exited, forced]);
    },
    signal: async (name) => {
      const signal = signalOf(name);
      await forked;
      signalCommand(pgid, depth, signal);
    },
    usage: async () => groupUsage(pgid),
    detach: () => {
      detach?.();
      over.abort();
    },
    discard: () => {
      // Not the stored path: that of 0.1.0 leads through a directory that a container may have replaced.
      if (state.record !== undefined) removeGroupRecord(join(context.supervisorDir, basename(String(state.record))));
    },
  };
}

/** Restarts dead log writers until the signal aborts. */
async function maintainLogs(
  processContext: ProcessContext,
  context: TaskContext,
  pipes: OutputPipes,
  signal: AbortSignal,
): Promise<void> {
  do {
    await pipes.startMissingWriters().catch((error) => warnOfLogs(processContext, context, error));
  } while (await pause(processContext.clock, LOG_CHECK_MS, signal));
}

function warnOfLogs({ logger }: ProcessContext, { allocId, taskName }: TaskContext, error: unknown): void {
  logger.warn({ err: error, alloc: allocId, task: taskName }, "cannot maintain the task's log files");
}

/** Throws `DriverError` for an unknown signal. */
export function signalOf(name: string): NodeJS.Signals {
  const known = knownSignal(name);
  if (known === undefined) throw new DriverError(`unknown signal ${JSON.stringify(name)}`, false);
  return known;
}
