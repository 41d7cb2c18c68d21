// The agent's side of one allocation's watchdog (watchdog-process.ts).
//
// 1. A watchdog that dies is replaced at once. It starts with the last orders, because the agent may die before a
//    message reaches it.
// 2. The watchdog of a previous agent process is killed only after a new watchdog has acknowledged its orders.
import { type ChildProcess, spawn } from "node:child_process";
import { existsSync, mkdirSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { checkSpawn, isExhaustion } from "@steppe/runtime/spawn";
import { type TaskCgroups, trackingCgroup } from "../drivers/cgroups.ts";
import type { FenceTarget } from "../drivers/driver.ts";
import { hasLeaderExited, recordGroupScript, removeGroupRecord } from "../drivers/group-record.ts";
import { TOOL_ENV } from "../drivers/output/log-writer.ts";
import { signalProcess } from "../drivers/process-table.ts";

export interface FencedTask {
  readonly target: FenceTarget;
  readonly killSignal: string;
}

/** The deadlines are on the `uptimeMs` clock. */
export interface WatchdogOrders {
  readonly signalAtMs: number;
  readonly killAtMs: number;
  readonly tasks: readonly FencedTask[];
}

/** The watchdog acknowledges a message by sending `serial` back. */
export interface WatchdogMessage extends WatchdogOrders {
  readonly serial: number;
}

// Tasks can survive a kill of the agent's whole cgroup, and the OOM killer. The watchdog must too, so it joins its own
// cgroup and lowers its OOM score, if it has the privileges. Its group record lets a restarted agent find it, and lets
// `steppe cluster` crash or freeze it with its node.
const LAUNCH = `${recordGroupScript("$1/")}
[ -z "$2" ] || echo $$ >"$2"
echo -1000 >/proc/self/oom_score_adj
shift 2
exec "$@"`;

export class Watchdog {
  readonly #allocId: string;
  readonly #dir: string;
  readonly #failed: (reason: string) => void;
  #child: ChildProcess | undefined;
  #cgroup: TaskCgroups | undefined;
  #message: WatchdogMessage | undefined;
  #confirmed = Promise.withResolvers<void>();
  #isDone = false;

  /** `dir` is the allocation's supervisor directory. `failed` is called if no watchdog can be started. */
  constructor(allocId: string, dir: string, failed: (reason: string) => void) {
    this.#allocId = allocId;
    this.#dir = dir;
    this.#failed = failed;
  }

  /** Whether the watchdog of a previous agent process is still running, in which case its tasks may be too. */
  get hasPredecessor(): boolean {
    return this.#others().some((pid) => !hasLeaderExited(this.#record(pid)));
  }

  /**
   * Resolves once the watchdog has acknowledged these orders or newer ones, and never after `failed` was called. The
   * watchdog is started by the first orders that contain a task.
   */
  order(orders: WatchdogOrders): Promise<void> {
    if (this.#message === undefined && orders.tasks.length === 0) return Promise.resolve();
    this.#message = { ...orders, serial: (this.#message?.serial ?? 0) + 1 };
    this.#send();
    return this.#confirmed.promise;
  }

  /** Leaves the watchdog to enforce its last orders. */
  detach(): void {
    this.#isDone = true;
    if (this.#child?.connected) this.#child.disconnect();
  }

  /** Kills the allocation's watchdogs. Call once all tasks have exited. */
  close(): void {
    this.#isDone = true;
    this.#endOthers();
    this.#child?.kill("SIGKILL");
  }

  #send(): void {
    if (this.#isDone) return;
    try {
      this.#child ??= this.#spawn();
      this.#child.send(this.#message as WatchdogMessage, () => undefined);
    } catch (error) {
      this.#fail((error as Error).message);
    }
  }

  #spawn(): ChildProcess {
    mkdirSync(this.#dir, { recursive: true, mode: 0o700 });
    // No task has an empty name, so this cgroup cannot collide with a task's.
    this.#cgroup = trackingCgroup({ allocId: this.#allocId, taskName: "" });
    const extension = import.meta.url.endsWith(".ts") ? "ts" : "js";
    const program = fileURLToPath(new URL(`./watchdog-process.${extension}`, import.meta.url));
    // The allocation's ID is only for `ps`.
    const line = [this.#dir, this.#cgroup?.joinFiles[0] ?? "", process.execPath, program, this.#allocId];
    const child = checkSpawn(
      spawn("/bin/sh", ["-c", LAUNCH, "steppe-watchdog", ...line], {
        cwd: "/",
        env: { ...TOOL_ENV, NODE_COMPILE_CACHE: process.env.NODE_COMPILE_CACHE, ORDERS: JSON.stringify(this.#message) },
        detached: true,
        stdio: ["ignore", "ignore", "ignore", "ipc"],
      }),
    );
    let hasResponded = false;
    child.on("message", (serial) => {
      if (!hasResponded) this.#endOthers();
      hasResponded = true;
      if (serial !== this.#message?.serial) return;
      this.#confirmed.resolve();
      this.#confirmed = Promise.withResolvers();
    });
    child.on("error", (error) => this.#fail(error.message));
    child.once("exit", (code, signal) => {
      this.#child = undefined;
      removeGroupRecord(this.#record(child.pid as number));
      this.#cgroup?.remove();
      if (hasResponded) this.#send();
      else this.#fail(`it exited with ${signal ?? code}`);
    });
    child.unref();
    return child;
  }

  #fail(reason: string): void {
    if (this.#isDone) return;
    this.#isDone = true;
    this.#failed(reason);
  }

  #endOthers(): void {
    try {
      for (const pid of this.#others()) {
        if (!hasLeaderExited(this.#record(pid))) signalProcess(pid, "SIGKILL");
        removeGroupRecord(this.#record(pid));
      }
    } catch (error) {
      // A predecessor that is left running enforces its last orders, which is safe.
      if (!isExhaustion(error)) throw error;
    }
  }

  /** The PIDs of all watchdogs that have left a record, except the current child. */
  #others(): number[] {
    const names = existsSync(this.#dir) ? readdirSync(this.#dir) : [];
    const pids = names.map((name) => Number(/^(\d+)\.mark$/.exec(name)?.[1]));
    return pids.filter((pid) => pid > 1 && pid !== this.#child?.pid && existsSync(`${this.#record(pid)}.fifo`));
  }

  #record(pid: number): string {
    return join(this.#dir, String(pid));
  }
}
