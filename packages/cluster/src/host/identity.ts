// A PID that is read from a file may belong to another process by now, so it is stored with the process's start time.
import { execFileSync, spawnSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { chmodSync, existsSync, mkdirSync, openSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { BOOT_ID, processStart, UNKNOWN_START } from "@steppe/runtime/process-stat";
import { isHeldOpen } from "./files.ts";
import { sendSignal } from "./process-table.ts";

export interface Identity {
  readonly pid: number;
  readonly start: string;
  /** On systems without /proc: the path of a FIFO that only the identified process holds open, as a sign of life. */
  readonly fifo?: string | undefined;
}

const HAS_PROC = existsSync("/proc/self/stat");
const WATCH_INTERVAL_MS = 200;

export function identify(pid: number): Identity {
  return { pid, start: startOf(pid) ?? "ended" };
}

/**
 * On systems without /proc, creates and opens a FIFO for a process to hold open as a sign of life. The alternative,
 * polling processes that are not our children with `ps`, would block the event loop that runs the link proxies.
 */
export function openFifo(folder: string): { readonly path: string; readonly fd: number } | undefined {
  if (HAS_PROC) return undefined;
  const path = join(folder, `${randomUUID()}.fifo`);
  mkdirSync(folder, { recursive: true });
  execFileSync("mkfifo", [path]);
  // Set the mode separately, because GNU `mkfifo -m` needs /proc.
  chmodSync(path, 0o600);
  return { path, fd: openSync(path, "r+") };
}

export function isRunning(identity: Identity | undefined): boolean {
  if (identity?.fifo !== undefined) return isHeldOpen(identity.fifo);
  return identity !== undefined && startOf(identity.pid) === identity.start;
}

export function isVerifiable({ start, fifo }: Identity): boolean {
  return start !== UNKNOWN_START || fifo !== undefined;
}

/** Does nothing if the process has ended. */
export function signalProcess(identity: Identity, signal: NodeJS.Signals): void {
  if (!isRunning(identity)) return;
  if (!isVerifiable(identity)) {
    throw new Error(
      `cannot verify that process ${identity.pid} belongs to this cluster, because neither /proc nor ps is available: stop it manually`,
    );
  }
  sendSignal(identity.pid, signal);
}

/** Resolves with whether the process ended in time. */
export async function untilEnded(identity: Identity, timeoutMs: number): Promise<boolean> {
  const deadline = performance.now() + timeoutMs;
  while (isRunning(identity) && performance.now() < deadline) await sleep(20);
  return !isRunning(identity);
}

/** Calls the listener once the process has ended: synchronously if it already has. Does not keep this process alive. */
export function onEnded(identity: Identity, listener: () => void): void {
  if (isRunning(identity)) {
    const timer = setInterval(() => {
      // Without /proc, check only the PID. Polling `ps` would block the event loop that runs the link proxies, and PIDs
      // are not reused between two polls.
      if (HAS_PROC ? isRunning(identity) : sendSignal(identity.pid, 0)) return;
      clearInterval(timer);
      listener();
    }, WATCH_INTERVAL_MS).unref();
  } else listener();
}

/** The process's start time. Undefined if the process has ended or is a zombie. */
function startOf(pid: number): string | undefined {
  if (!(pid > 0 && sendSignal(pid, 0))) return undefined;
  return HAS_PROC ? startFromProc(pid) : startFromPs(pid);
}

function startFromProc(pid: number): string | undefined {
  const ticks = processStart(pid, "last-thread");
  return ticks === undefined || ticks === UNKNOWN_START ? undefined : `${BOOT_ID} ${ticks}`;
}

function startFromPs(pid: number): string | undefined {
  const env = { ...process.env, LC_ALL: "C", TZ: "UTC" };
  const { status, stdout } = spawnSync("ps", ["-o", "state=", "-o", "lstart=", "-p", String(pid)], { env });
  if (status !== 0) return UNKNOWN_START;
  const [state = "", ...start] = String(stdout).trim().split(/\s+/);
  return state.startsWith("Z") ? undefined : start.join(" ");
}
