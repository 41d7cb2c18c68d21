// Holds the tasks of one singleton allocation to its lease.
//
// 1. No task starts without a grant that this life of the agent has received.
// 2. Before any of a task's code runs, how to end it is on disk for the next agent, and with the watchdog.
// 3. A task counts as ended only when nothing of it is left.
import { addAbortListener } from "node:events";
import { type Clock, type Logger, pause } from "@steppe/model";
import type { NodeLeaseResponse, Task } from "@steppe/proto";
import { type Driver, DriverError, type FenceTarget } from "../drivers/driver.ts";
import { bootId, isRunning } from "../drivers/process-table.ts";
import { killTarget } from "../fence/fence-target.ts";
import { type FencedTask, Watchdog } from "../fence/watchdog.ts";
import * as happen from "../task/events.ts";
import type { PrestartRequest, PrestartStep } from "../task/prestart.ts";
import { AllocationLease, type LeaseGrant } from "./allocation-lease.ts";

export interface FenceParts {
  /** As `AllocationLeaseParts.renew`. */
  readonly renewLease: (
    allocId: string,
    epoch: number,
    server: number,
    signal: AbortSignal,
  ) => Promise<NodeLeaseResponse>;
  /** The clock of leases, which the watchdog and the next agent read too. */
  readonly uptimeMs: () => number;
  /** On that clock: when the agent started. */
  readonly startedMs: number;
  readonly clock: Clock;
  readonly logger: Logger;
}

export interface FenceOwner {
  readonly allocId: string;
  readonly supervisorDir: string;
  /** Writes the allocation's snapshot. Returns why it failed, if it did. */
  readonly store: () => string | undefined;
  /** All tasks are to get their kill signal now, and none is to start. */
  readonly stop: (reason: string) => void;
  readonly kill: () => void;
  readonly fail: (reason: string) => void;
}

export interface FenceSnapshot {
  /** The grant's times mean nothing after a reboot. */
  readonly bootId: string;
  readonly grant: LeaseGrant;
  readonly tasks: readonly (readonly [name: string, FencedTask])[];
}

/** What a task's runner does about the fence. */
export interface TaskFence {
  /** The first step of each start: it waits for the lease. */
  readonly step: PrestartStep;
  /** As `TaskContext.guard`. Also rejects when the signal aborts. */
  guard(target: FenceTarget, signal: AbortSignal): Promise<void>;
  /** Kills what is left of the task's last start, and resolves when that is gone or the agent leaves. */
  clear(): Promise<void>;
}

/** An agent that is alive sends the kill signal itself, and has this long to tell the watchdog so. */
const SIGNAL_GRACE_MS = 250;
/** Reasons can change with each server that is tried, and a task keeps only ten events. */
const EVENT_INTERVAL_MS = 5_000;
const POLL_MAX_MS = 500;

export class AllocationFence {
  readonly #owner: FenceOwner;
  readonly #parts: FenceParts;
  readonly #watchdog: Watchdog;
  readonly #tasks = new Map<string, FencedTask>();
  /** Starts that wait for a grant. Each is called after every response, with the reason if it was none. */
  readonly #waiters = new Set<(reason?: string) => void>();
  readonly #closed = new AbortController();
  readonly #bootId = bootId();
  #lease: AllocationLease | undefined;
  #hasSignalled = false;

  constructor(owner: FenceOwner, parts: FenceParts) {
    this.#owner = owner;
    this.#parts = parts;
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
    return grant && { bootId: this.#bootId, grant, tasks: [...this.#tasks] };
  }

  /** Before the tasks are recovered. */
  resume({ bootId, grant, tasks }: FenceSnapshot): void {
    for (const [name, task] of tasks) if (!mayBeAnothers(task.target)) this.#tasks.set(name, task);
    this.#startLease(bootId === this.#bootId ? grant : { ...grant, signalAtMs: 0, killAtMs: 0 });
    void this.#orderWatchdog();
  }

  /**
   * For an allocation of which the agent has no record: resolves when no task from an earlier life can be left.
   * `ttlMs`: how long a lease of that life may have lasted; 0 if the servers never heard of a task.
   */
  async outwaitPredecessor(ttlMs: number): Promise<void> {
    const { clock, logger, uptimeMs, startedMs } = this.#parts;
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

  /** Leaves the tasks to the watchdog. */
  detach(): void {
    this.#closed.abort();
    this.#lease?.close();
    this.#watchdog.detach();
  }

  /** Once every task is dead. */
  close(): void {
    this.#closed.abort();
    this.#lease?.close();
    this.#watchdog.close();
  }

  #startLease(restored?: LeaseGrant): void {
    const { clock, logger, uptimeMs, renewLease } = this.#parts;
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
      const atMs = this.#parts.uptimeMs();
      if (reason === undefined) return done.resolve();
      if (reason === noted.reason || atMs < noted.atMs + EVENT_INTERVAL_MS) return;
      noted = { reason, atMs };
      note(happen.waitingForLease(reason));
    };
    this.#waiters.add(wake);
    await untilOrAborted(done.promise, signal);
    this.#waiters.delete(wake);
  }

  async #guard(name: string, task: FencedTask, signal: AbortSignal): Promise<void> {
    this.#tasks.set(name, task);
    const problem = this.#owner.store();
    if (problem !== undefined) throw new DriverError(problem, true);
    await untilOrAborted(this.#orderWatchdog(), signal);
    this.#lease?.check();
    signal.throwIfAborted();
  }

  async #clear(name: string): Promise<void> {
    const task = this.#tasks.get(name);
    for (let waitMs = 5; task !== undefined && !(await killTarget(task.target)); waitMs *= 2) {
      if (!(await pause(this.#parts.clock, Math.min(waitMs, POLL_MAX_MS), this.#closed.signal))) return;
    }
    if (this.#tasks.delete(name)) void this.#orderWatchdog();
    // If the watchdog has ended the task, its exit must not be taken for its own.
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

/** Without /proc, nothing shows whose a group is that lost its leader while the agent was away. */
function mayBeAnothers(target: FenceTarget): boolean {
  return target.kind === "process" && target.leader.bootId === "" && !isRunning(target.leader);
}

async function untilOrAborted(promise: Promise<void>, signal: AbortSignal): Promise<void> {
  if (signal.aborted) return;
  const aborted = Promise.withResolvers<void>();
  using _listener = addAbortListener(signal, () => aborted.resolve());
  await Promise.race([promise, aborted.promise]);
}
