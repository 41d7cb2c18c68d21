// The agent's side of one allocation's watchdog (watchdog-process.ts).
//
// 1. A watchdog that dies is replaced at once, and gets the last orders again.
// 2. That of an earlier life of the agent is ended only when a new one has confirmed its orders.
import { type ChildProcess, spawn } from "node:child_process";
import { existsSync, mkdirSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { type TaskGroups, trackingGroup } from "../drivers/cgroups.ts";
import type { FenceTarget } from "../drivers/driver.ts";
import { hasLeaderExited, recordGroupScript, removeGroupRecord } from "../drivers/group-record.ts";
import { TOOL_ENV } from "../drivers/output/log-writer.ts";
import { signalProcess } from "../drivers/process-table.ts";

export interface FencedTask {
  readonly target: FenceTarget;
  readonly killSignal: string;
}

/** Times are as `uptimeMs` gives them. */
export interface WatchdogOrders {
  readonly signalAtMs: number;
  readonly killAtMs: number;
  readonly tasks: readonly FencedTask[];
}

/** The watchdog confirms it by sending `serial` back. */
export interface WatchdogMessage extends WatchdogOrders {
  readonly serial: number;
}

// Tasks outlive what ends the agent's whole control group, and a shortage of memory. So must the watchdog, where it
// has the rights. Its record lets the next agent find it, and `steppe cluster` crash or freeze it with its node.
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
  #cgroup: TaskGroups | undefined;
  #message: WatchdogMessage | undefined;
  #confirmed = Promise.withResolvers<void>();
  #isDone = false;

  /** `dir`: the allocation's supervisor directory. `failed`: no watchdog can be started. */
  constructor(allocId: string, dir: string, failed: (reason: string) => void) {
    this.#allocId = allocId;
    this.#dir = dir;
    this.#failed = failed;
  }

  /** One of an earlier life of the agent still runs, so its tasks may too. */
  get hasPredecessor(): boolean {
    return this.#others().some((pid) => !hasLeaderExited(this.#record(pid)));
  }

  /** Resolves once a watchdog has these orders or newer ones, and never after `failed`. The first task starts one. */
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

  /** Once no task is left. */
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
    // No task has an empty name.
    this.#cgroup = trackingGroup({ allocId: this.#allocId, taskName: "" });
    const extension = import.meta.url.endsWith(".ts") ? "ts" : "js";
    const program = fileURLToPath(new URL(`./watchdog-process.${extension}`, import.meta.url));
    // The allocation's ID is only for `ps`.
    const line = [this.#dir, this.#cgroup?.joinFiles[0] ?? "", process.execPath, program, this.#allocId];
    const child = spawn("/bin/sh", ["-c", LAUNCH, "steppe-watchdog", ...line], {
      cwd: "/",
      env: { ...TOOL_ENV, NODE_COMPILE_CACHE: process.env.NODE_COMPILE_CACHE },
      detached: true,
      stdio: ["ignore", "ignore", "ignore", "ipc"],
    });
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
    for (const pid of this.#others()) {
      if (!hasLeaderExited(this.#record(pid))) signalProcess(pid, "SIGKILL");
      removeGroupRecord(this.#record(pid));
    }
  }

  /** The PIDs of the watchdogs that have left a record, but for this agent's own. */
  #others(): number[] {
    const names = existsSync(this.#dir) ? readdirSync(this.#dir) : [];
    const pids = names.map((name) => Number(/^(\d+)\.mark$/.exec(name)?.[1]));
    return pids.filter((pid) => pid > 1 && pid !== this.#child?.pid && existsSync(`${this.#record(pid)}.fifo`));
  }

  #record(pid: number): string {
    return join(this.#dir, String(pid));
  }
}
