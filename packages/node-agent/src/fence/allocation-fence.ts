// Enforces a singleton's lease on the tasks of one allocation.
//
// 1. No task starts until this agent process has received a grant.
// 2. Before any of a task's code runs, its kill target is stored for the next agent process and sent to the watchdog.
// 3. A task counts as ended only when all of its processes are gone.

import { pause, untilAborted } from "@steppe/concurrency";
import type { Clock, Logger } from "@steppe/model";
import type { NodeLeaseResponse, Task } from "@steppe/proto";
import { BOOT_ID } from "@steppe/runtime/process-stat";
import { type Driver, DriverError, type FenceTarget } from "../drivers/driver.ts";
import { isRunning } from "../drivers/process-table.ts";
import * as taskEvents from "../task/events.ts";
import type { PrestartRequest } from "../task/prestart.ts";
import type { TaskFence } from "../task/runner.ts";
import { AllocationLease, type LeaseGrant } from "./allocation-lease.ts";
import { killTarget } from "./fence-target.ts";
import { type FencedTask, Watchdog } from "./watchdog.ts";

export interface FenceDeps {
  /** See `AllocationLeaseDeps.renew`. */
  readonly renewLease: (
    allocId: string,
    epoch: number,
    server: number,
    signal: AbortSignal,
  ) => Promise<NodeLeaseResponse>;
  /** The clock that times leases. The watchdog and the next agent process read the same clock. */
  readonly uptimeMs: () => number;
  /** The value of `uptimeMs` when the agent started. */
  readonly startedMs: number;
  readonly clock: Clock;
  readonly logger: Logger;
}

export interface FenceOwner {
  readonly allocId: string;
  readonly supervisorDir: string;
  /** Writes the allocation's snapshot. Returns an error message on failure. */
  readonly store: () => string | undefined;
  /** Sends every task its kill signal now, and prevents further starts. */
  readonly stop: (reason: string) => void;
  readonly kill: () => void;
  readonly fail: (reason: string) => void;
}

export interface FenceSnapshot {
  /** Detects a reboot, which invalidates the grant's deadlines. */
  readonly bootId: string;
  readonly grant: LeaseGrant;
  readonly tasks: readonly (readonly [name: string, FencedTask])[];
}

/** A live agent sends the kill signal itself. It has this long to notify the watchdog, which otherwise sends it. */
const SIGNAL_GRACE_MS = 250;
/** Throttles "waiting for lease" events: each server may give another reason, and a task keeps only ten events. */
const EVENT_INTERVAL_MS = 5_000;
const POLL_MAX_MS = 500;

export class AllocationFence {
  readonly #owner: FenceOwner;
  readonly #deps: FenceDeps;
  readonly #watchdog: Watchdog;
  readonly #tasks = new Map<string, FencedTask>();
  /** Tasks that wait for a grant. Each is called after every response, with a reason if the lease was not granted. */
  readonly #waiters = new Set<(reason?: string) => void>();
  readonly #closed = new AbortController();
  #lease: AllocationLease | undefined;
  #hasSignalled = false;

  constructor(owner: FenceOwner, deps: FenceDeps) {
    this.#owner = owner;
    this.#deps = deps;
    this.#watchdog = new Watchdog(owner.allocId, owner.supervisorDir, (reason) =>
      owner.fail(`failed to start the watchdog that enforces the singleton's lease: ${reason}`),
    );
  }

  /** Undefined before the first grant. */
  get epoch(): number | undefined {
    return this.#lease?.grant?.epoch;
  }

  snapshot(): FenceSnapshot | undefined {
    const grant = this.#lease?.grant;
    return grant && { bootId: BOOT_ID, grant, tasks: [...this.#tasks] };
  }

  /** Restores the lease after an agent restart. Call this before the tasks are recovered. */
  resume({ bootId, grant, tasks }: FenceSnapshot): void {
    for (const [name, task] of tasks) if (!mayBeReused(task.target)) this.#tasks.set(name, task);
    this.#startLease(bootId === BOOT_ID ? grant : { ...grant, signalAtMs: 0, killAtMs: 0 });
    void this.#orderWatchdog();
  }

  /**
   * For an allocation without saved state: waits until no task of a previous agent process can still be running.
   * `ttlMs` is the longest that process's lease can have lasted, or 0 if no task was ever reported to the servers.
   */
  async outwaitPredecessor(ttlMs: number): Promise<void> {
    const { clock, logger, uptimeMs, startedMs } = this.#deps;
    const mayRun = () => uptimeMs() < startedMs + ttlMs || this.#watchdog.hasPredecessor;
    if (mayRun())
      logger.warn({}, "this singleton's saved state is missing; waiting until its earlier tasks have ended");
    while (mayRun() && (await pause(clock, POLL_MAX_MS, this.#closed.signal)));
  }

  forTask(task: () => Task, driver: Driver | undefined): TaskFence {
    const run = async (request: PrestartRequest) => {
      if (request.recovered) return {};
      if (!(await driver?.canFence?.())) throw new Error(`driver ${driver?.name} cannot enforce a lease on this node`);
      await this.#untilHeld(request);
      return {};
    };
    return {
      step: { name: "singleton", run },
      guard: (target, signal) => this.#guard(task().Name, { target, killSignal: task().KillSignal }, signal),
      clear: () => this.#clear(task().Name),
    };
  }

  /** Stops renewing the lease. The watchdog stays, and enforces the current deadlines. */
  detach(): void {
    this.#closed.abort();
    this.#lease?.close();
    this.#watchdog.detach();
  }

  /** Stops the renewals and the watchdog. Call this once every task is dead. */
  close(): void {
    this.#closed.abort();
    this.#lease?.close();
    this.#watchdog.close();
  }

  #startLease(restored?: LeaseGrant): void {
    const { clock, logger, uptimeMs, renewLease } = this.#deps;
    const owner = this.#owner;
    this.#lease = new AllocationLease(
      {
        clock: { monotonicMs: uptimeMs, wallNs: () => clock.wallNs(), after: (ms, signal) => clock.after(ms, signal) },
        renew: (epoch, server, signal) => renewLease(owner.allocId, epoch, server, signal),
        granted: () => {
          void this.#orderWatchdog();
          owner.store();
          for (const wake of this.#waiters) wake();
        },
        waiting: (reason) => {
          logger.debug({ reason }, "the singleton's lease was not granted");
          for (const wake of this.#waiters) wake(reason);
        },
        stop: (reason) => {
          logger.warn({ reason }, "stopping a singleton's allocation");
          this.#hasSignalled = true;
          owner.stop(reason);
          void this.#orderWatchdog();
        },
        kill: owner.kill,
      },
      restored,
    );
    this.#lease.start();
  }

  async #untilHeld({ signal, note }: PrestartRequest): Promise<void> {
    if (signal.aborted) return;
    if (this.#lease === undefined) this.#startLease();
    this.#lease?.check();
    if (this.#lease?.isHeld || signal.aborted) return;
    const done = Promise.withResolvers<void>();
    let noted = { reason: "", atMs: Number.NEGATIVE_INFINITY };
    const wake = (reason?: string) => {
      const atMs = this.#deps.uptimeMs();
      if (reason === undefined) return done.resolve();
      if (reason === noted.reason || atMs < noted.atMs + EVENT_INTERVAL_MS) return;
      noted = { reason, atMs };
      note(taskEvents.waitingForLease(reason));
    };
    this.#waiters.add(wake);
    await untilAborted(done.promise, signal);
    this.#waiters.delete(wake);
  }

  async #guard(name: string, task: FencedTask, signal: AbortSignal): Promise<void> {
    this.#tasks.set(name, task);
    const problem = this.#owner.store();
    if (problem !== undefined) throw new DriverError(problem, true);
    await untilAborted(this.#orderWatchdog(), signal);
    this.#lease?.check();
    signal.throwIfAborted();
  }

  async #clear(name: string): Promise<void> {
    const task = this.#tasks.get(name);
    for (let waitMs = 5; task !== undefined && !(await killTarget(task.target)); waitMs *= 2) {
      if (!(await pause(this.#deps.clock, Math.min(waitMs, POLL_MAX_MS), this.#closed.signal))) return;
    }
    if (this.#tasks.delete(name)) void this.#orderWatchdog();
    // Notice an expired lease now, so that a kill by the watchdog is not mistaken for the task's own exit.
    this.#lease?.check();
  }

  #orderWatchdog(): Promise<void> {
    const { signalAtMs = 0, killAtMs = 0 } = this.#lease?.grant ?? {};
    const tasks = [...this.#tasks.values()];
    return this.#watchdog.order({
      signalAtMs: this.#hasSignalled ? killAtMs : signalAtMs + SIGNAL_GRACE_MS,
      killAtMs,
      tasks,
    });
  }
}

/** Without /proc, a process group whose leader exited while the agent was down may belong to an unrelated program. */
function mayBeReused(target: FenceTarget): boolean {
  return target.kind === "process" && target.leader.bootId === "" && !isRunning(target.leader);
}
