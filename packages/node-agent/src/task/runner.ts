// Runs one task of an allocation, from received to dead.
//
//   waiting ─release─▶ starting ─▶ running ─▶ (restart policy) ─▶ pausing ─▶ starting …
//      │                  │           │                             │
//      └──────kill────────┴───kill──▶ killing ─────────────────────▶ dead
//
// 1. Once dead, a runner stays dead. A task that is to run again gets a new runner.
// 2. A task that is killed before it runs becomes dead without ever starting.
// 3. `changed` is called synchronously after every change to the result of `snapshot`.
// 4. A task that was killed does not count as failed, unless the kill request says so.
// 5. The snapshot has what the runner was asked to do and has not finished, so that the next agent process finishes it.

import { pause, untilAborted } from "@steppe/concurrency";
import { type Clock, formatDuration, type Logger, messageOf, type Random, SteppeError } from "@steppe/model";
import { type Task, type TaskEvent, TaskState } from "@steppe/proto";
import { isExhaustion } from "@steppe/runtime/spawn";
import type { CheckResult } from "../checks/allocation-checks.ts";
import {
  type Driver,
  DriverError,
  type DriverNetwork,
  type ExecProcess,
  type ExitResult,
  type FenceTarget,
  type HandleState,
  isSuccess,
  type TaskContext,
  type TaskHandle,
  type TaskResourceTotals,
} from "../drivers/driver.ts";
import type { Variables } from "../drivers/interpolate.ts";
import * as taskEvents from "./events.ts";
import { type Additions, Prestart, PrestartError, type PrestartStep, type RunningTask } from "./prestart.ts";
import { decideRestart, type RestartHistory, type RestartRules, type TaskEnd } from "./restart.ts";

export interface TaskRunnerDeps {
  /** The task's current definition. An in-place update may change its kill signal and timeouts. */
  readonly task: () => Task;
  readonly driver: Driver | undefined;
  readonly rules: () => RestartRules;
  /** Creates the task's directories. Throws on failure. */
  readonly prepare: () => void;
  readonly steps: readonly PrestartStep[];
  /** Enforces the lease. Set only for the tasks of a singleton job. */
  readonly fence?: TaskFence | undefined;
  readonly context: (attempt: number, additions: Required<Additions>) => TaskContext;
  readonly serviceVariables: (additions: Additions) => Variables;
  readonly changed: () => void;
  /** Resolves once the services of a task that is to restart are deregistered, or that has taken too long. */
  readonly untilDeregistered: () => Promise<void>;
  /** The upper bound on a task's `kill_timeout`. */
  readonly maxKillTimeoutMs: number;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

/** The hooks through which a task runner obeys the lease. */
export interface TaskFence {
  /** The first prestart step, which waits for the lease. */
  readonly step: PrestartStep;
  /** Implements `TaskContext.guard`. Also rejects when the signal aborts. */
  guard(target: FenceTarget, signal: AbortSignal): Promise<void>;
  /** Kills any processes left from the task's last run. Resolves when they are gone or the agent detaches. */
  clear(): Promise<void>;
}

/** The task's state as stored on disk. */
export interface TaskSnapshot {
  readonly state: TaskState;
  readonly history: RestartHistory;
  readonly attempt: number;
  readonly handle?: HandleState;
  /** Stored so that the task's services stay unchanged while its prestart steps rerun after an agent restart. */
  readonly serviceVariables?: Variables;
  readonly restartAsked?: RestartRequest | undefined;
  /** The reason of a kill that fails the task. Other kills follow from the allocation's snapshot. */
  readonly failure?: TaskEvent | undefined;
}

/** Why a task is being stopped for a restart: on request, together with all tasks, or for failing checks. */
type RestartRequest = "user" | "in-order" | "failing";

type Phase =
  | { readonly kind: "waiting" }
  | { readonly kind: "starting" }
  | { readonly kind: "running"; readonly handle: TaskHandle }
  | { readonly kind: "pausing" }
  | { readonly kind: "killing"; readonly handle: TaskHandle }
  | { readonly kind: "dead" };

interface KillRequest {
  readonly because: taskEvents.TaskEventFactory | undefined;
  readonly noShutdownDelay: boolean;
  /** Whether the killed task counts as failed. */
  readonly fails: boolean;
}

/** The default `kill_timeout`. */
const KILL_TIMEOUT_NS = 5e9;
const RESTART_OF_ALL = "User requested all tasks to restart";

export class TaskRunner {
  readonly #deps: TaskRunnerDeps;
  #released = Promise.withResolvers<void>();
  readonly #killed = new AbortController();
  /** Aborted to cut a shutdown delay short. */
  readonly #hurried = new AbortController();
  readonly #prestart: Prestart;
  #phase: Phase = { kind: "waiting" };
  #state: TaskState = TaskState.create({ State: "pending" });
  #history: RestartHistory;
  #attempt = 0;
  #kill: KillRequest | undefined;
  #isForced = false;
  #detached = false;
  #storedVariables: Variables | undefined;
  /**
   * The prestart steps rerunning for a recovered task. A restart waits for them, as they may be restoring its secrets.
   */
  #recovery: Promise<void> | undefined;
  #restartAsked: RestartRequest | undefined;

  constructor(deps: TaskRunnerDeps) {
    this.#deps = deps;
    this.#prestart = new Prestart(deps.fence === undefined ? deps.steps : [deps.fence.step, ...deps.steps]);
    this.#history = { count: 0, intervalStartNs: deps.clock.wallNs() };
  }

  get task(): Task {
    return this.#deps.task();
  }

  get state(): TaskState {
    return this.#state;
  }

  get released(): boolean {
    return this.#phase.kind !== "waiting";
  }

  /** Whether the task waits for another attempt, or in a prestart step that has no time limit. */
  get isHeldUp(): boolean {
    return this.#phase.kind === "pausing" || (this.#phase.kind === "starting" && this.#prestart.isInUnboundedStep);
  }

  /** The variables from prestart steps that the task's services refer to. */
  get serviceVariables(): Variables {
    return { ...this.#storedVariables, ...this.#deps.serviceVariables(this.#prestart.additions) };
  }

  get driverNetwork(): DriverNetwork | undefined {
    return this.#phase.kind === "running" ? this.#phase.handle.network : undefined;
  }

  snapshot(): TaskSnapshot {
    const { serviceVariables } = this;
    const shown = Object.keys(serviceVariables).length > 0 && { serviceVariables };
    const failure = this.#kill?.fails ? this.#kill.because?.(0) : undefined;
    const base = { state: this.#state, history: this.#history, attempt: this.#attempt, failure, ...shown };
    const phase = this.#phase;
    if (phase.kind !== "running" && phase.kind !== "killing") return base;
    return { ...base, handle: phase.handle.state, restartAsked: this.#restartAsked };
  }

  /** Initializes a new task, which then waits for `release`. */
  begin(): void {
    this.#emit(taskEvents.received);
    void this.#guard(this.#run());
  }

  /** Restores the task from a previous agent process's snapshot, and reattaches to it if the driver finds it. */
  async resume(snapshot: TaskSnapshot): Promise<void> {
    this.#state = snapshot.state;
    this.#history = snapshot.history;
    this.#attempt = snapshot.attempt;
    this.#storedVariables = snapshot.serviceVariables;
    if (snapshot.state.State === "dead") return this.#die(snapshot.state.Failed);
    if (snapshot.failure !== undefined) {
      // This precedes a stop that the allocation has already restored.
      this.#kill = undefined;
      this.kill(taskEvents.replay(snapshot.failure), false, true);
    }
    const handle =
      snapshot.handle === undefined
        ? undefined
        : await this.#deps.driver?.recover(this.#context(this.#attempt - 1), snapshot.handle);
    if (handle !== undefined) {
      this.#become({ kind: "running", handle });
      this.#released.resolve();
      this.#restartAsked = snapshot.restartAsked;
      if (handle.restartReason !== undefined && this.#restartAsked === undefined) {
        this.#restartAsked = "user";
        this.#emit(taskEvents.restartAsked(handle.restartReason));
      }
      this.#recovery = this.#prepareRecovered();
      void this.#guard(this.#restartLoop(handle));
      return;
    }
    if (snapshot.handle !== undefined) {
      this.#emit(taskEvents.driverMessage("Task was not found after the node agent restarted"));
      this.#state = { ...this.#state, State: "pending" };
    }
    void this.#guard(this.#run(true));
  }

  /** After `resume`, stops the task if a restart is due, as when the previous agent process had begun one. */
  async resumeRestart(): Promise<void> {
    if (this.#phase.kind === "running" && this.#restartAsked !== undefined)
      await this.#guard(this.#end(this.#phase.handle));
  }

  /** Lets a waiting task start. */
  release(): void {
    if (this.#phase.kind !== "waiting") return;
    this.#become({ kind: "starting" });
    this.#released.resolve();
  }

  /** Begins to kill the task. If called repeatedly, only the first call's reason becomes a task event. */
  kill(because?: taskEvents.TaskEventFactory, noShutdownDelay = false, fails = false): void {
    if (this.#phase.kind !== "dead" && this.#kill === undefined) {
      this.#kill = { because, noShutdownDelay, fails };
      this.#killed.abort();
      this.#released.resolve();
    }
  }

  /** Like `kill`, but skips the shutdown delay, even one that has already begun. */
  killNow(because?: taskEvents.TaskEventFactory): void {
    if (because !== undefined && this.#phase.kind === "killing") this.#emit(because);
    this.#hurried.abort();
    this.kill(because, true);
  }

  /** Escalates `killNow` to SIGKILL, without waiting for the rest of the kill timeout. */
  force(): void {
    this.#isForced = true;
    if (this.#phase.kind === "killing") void this.#force(this.#phase.handle);
  }

  async #force(handle: TaskHandle): Promise<void> {
    this.#emit(taskEvents.leaseExpired);
    await handle.stop("SIGKILL", 0);
  }

  /** Restarts the task, regardless of its restart policy. */
  async restart(reason = "User requested task to restart"): Promise<void> {
    const handle = this.#running();
    this.#restartAsked = "user";
    this.#emit(taskEvents.restartAsked(reason));
    await this.#end(handle);
  }

  /** Like `restart`, but the task waits for `release` before it starts again. */
  async restartInOrder(): Promise<void> {
    const handle = this.#running();
    this.#restartAsked = "in-order";
    this.#emit(taskEvents.restartAsked(RESTART_OF_ALL));
    await this.#end(handle);
  }

  /** Continues from the snapshot of a dead runner, to run its task again. The task waits for `release`. */
  revive({ state, history, attempt }: TaskSnapshot): void {
    this.#state = { ...state, Failed: false, FinishedAt: 0 };
    this.#history = history;
    this.#attempt = attempt;
    this.#startAgain(true);
    void this.#guard(this.#run());
  }

  /** Stops a running task and counts that as a failure, so the restart policy decides whether it starts again. */
  restartFailing(reason: string, check?: CheckResult): void {
    if (this.#phase.kind !== "running" || this.#restartAsked !== undefined) return;
    this.#restartAsked = "failing";
    this.#emit(taskEvents.restartAsked(reason, check));
    void this.#guard(this.#end(this.#phase.handle));
  }

  emitEvent(createEvent: taskEvents.TaskEventFactory): void {
    this.#emit(createEvent);
  }

  #killTimeoutMs(): number {
    return Math.min((this.task.KillTimeout ?? KILL_TIMEOUT_NS) / 1e6, this.#deps.maxKillTimeoutMs);
  }

  async #end(handle: TaskHandle): Promise<void> {
    if (this.task.Services.length > 0) await this.#deps.untilDeregistered();
    // Meanwhile the task may have exited, or a kill may have taken over.
    if (this.#detached || this.#phase.kind !== "running" || this.#phase.handle !== handle) return;
    await handle.stop(this.task.KillSignal, this.#killTimeoutMs());
  }

  async signal(name: string, reason = ""): Promise<void> {
    const handle = this.#alive();
    this.#emit(taskEvents.signaling(name, reason));
    await handle.signal(name);
  }

  /** Runs a command in the running task's environment. */
  exec(command: readonly string[], tty: boolean): ExecProcess {
    this.#alive();
    const { driver } = this.#deps;
    if (driver?.exec === undefined) throw new SteppeError("refused", "task driver does not support exec");
    return driver.exec(this.#context(Math.max(0, this.#attempt - 1)), command, tty);
  }

  /** Describes a restart or change notification that is under way or imminent. Undefined if there is none. */
  async pending(signal: AbortSignal): Promise<string | undefined> {
    const ofSteps = this.#phase.kind === "running" ? await this.#prestart.pending(signal) : undefined;
    const { State, Restarts } = this.#state;
    if (State === "dead") return undefined;
    return this.#restartAsked !== undefined || (State === "pending" && Restarts > 0) ? "it is restarting" : ofSteps;
  }

  /** Undefined unless the task is running. */
  async usage(): Promise<TaskResourceTotals | undefined> {
    return this.#phase.kind === "running" ? this.#phase.handle.usage() : undefined;
  }

  #running(): TaskHandle {
    if (this.#phase.kind !== "running") throw new SteppeError("refused", "Task not running");
    return this.#phase.handle;
  }

  /** As in Nomad, a task that is being stopped still takes signals and commands. */
  #alive(): TaskHandle {
    return this.#phase.kind === "killing" ? this.#phase.handle : this.#running();
  }

  /** Stops supervising the task, without killing it. */
  detach(): void {
    this.#detached = true;
    if (this.#phase.kind === "running" || this.#phase.kind === "killing") this.#phase.handle.detach();
    this.#killed.abort();
    this.#prestart.close();
  }

  #context(attempt: number): TaskContext {
    return this.#deps.context(attempt, this.#prestart.additions);
  }

  /** Runs the prestart steps. Throws `PrestartError`. */
  async #prepare(recovered: boolean): Promise<void> {
    const note = (createEvent: taskEvents.TaskEventFactory) => this.#emit(createEvent);
    const request = { recovered, signal: this.#killed.signal, note, task: this.#asRunning() };
    await this.#prestart.run(() => this.#context(this.#attempt), request);
  }

  /** The controls given to prestart steps that keep working while the task runs. */
  #asRunning(): RunningTask {
    const isRunning = () => this.#phase.kind === "running";
    return {
      get isRunning() {
        return isRunning();
      },
      restart: (reason) => this.restart(reason),
      signal: (name, reason) => this.signal(name, reason),
      run: async (command, timeoutMs) => runWithTimeout(this.exec(command, false), timeoutMs, this.#deps.clock),
      fail: (because) => this.kill(because, false, true),
    };
  }

  /** Reruns the prestart steps for a recovered task. A failure becomes a task event, and the task keeps running. */
  async #prepareRecovered(): Promise<void> {
    try {
      await this.#prepare(true);
    } catch (error) {
      if (error instanceof PrestartError && !this.#detached) this.#emit(error.event);
    }
  }

  async #guard(work: Promise<void>): Promise<void> {
    try {
      await work;
    } catch (error) {
      this.#deps.logger.error({ err: error, task: this.task.Name }, "task runner failed");
      this.#emit(taskEvents.setupFailure(String(error)));
      if (this.#deps.fence !== undefined) await this.#deps.fence.clear();
      this.#die(true);
    }
  }

  async #run(isResumed = false): Promise<void> {
    // Kill leftovers: a previous agent process may have started the task and died before storing its handle.
    if (this.#deps.fence !== undefined) await this.#deps.fence.clear();
    const delayMs = isResumed ? restartDelayLeftMs(this.#state, this.#deps.clock.wallNs()) : 0;
    if (delayMs > 0) await this.#pause(delayMs);
    await this.#released.promise;
    if (this.#detached) return;
    if (this.#kill !== undefined) return this.#dieKilled();
    this.#emit(taskEvents.setUp);
    try {
      this.#deps.prepare();
    } catch (error) {
      this.#emit(taskEvents.setupFailure(`failed to build task directory: ${(error as Error).message}`));
      return this.#die(true);
    }
    await this.#restartLoop(await this.#start());
  }

  /** The restart loop. Takes the result of the first start, and runs until the task is dead or detached. */
  async #restartLoop(first: TaskHandle | TaskEnd | "killed"): Promise<void> {
    let current = first;
    for (;;) {
      const handle = typeof current === "object" && "exited" in current ? current : undefined;
      const end = handle === undefined ? (current as TaskEnd | "killed") : await this.#untilEnd(handle);
      if (this.#deps.fence !== undefined) await this.#deps.fence.clear();
      if (this.#detached) return;
      const delayMs = this.#afterEnd(end);
      // The task's exit is stored by now, so the driver can discard its own record.
      handle?.discard?.();
      if (delayMs === undefined) return;
      await this.#pause(delayMs);
      await this.#released.promise;
      if (this.#detached) return;
      if (this.#kill !== undefined) return this.#dieKilled();
      this.#become({ kind: "starting" });
      current = await this.#start();
    }
  }

  /** The delay before the next start, or undefined when the task is dead. */
  #afterEnd(end: TaskEnd | "killed"): number | undefined {
    if (end === "killed" || this.#kill !== undefined) {
      this.#dieKilled();
      return undefined;
    }
    const isInOrder = this.#restartAsked === "in-order";
    const isAsked = isInOrder || this.#restartAsked === "user";
    const delayMs = isAsked ? this.#startAgain(isInOrder) : this.#decide(this.#judged(end));
    this.#restartAsked = undefined;
    return delayMs;
  }

  async #start(): Promise<TaskHandle | TaskEnd | "killed"> {
    const { driver, clock, fence } = this.#deps;
    const task = this.task;
    const stored = Promise.withResolvers<void>();
    try {
      if (driver === undefined) throw new DriverError(`driver ${JSON.stringify(task.Driver)} not found`, false);
      if (this.#recovery !== undefined) await this.#recovery;
      await this.#prepare(false);
      if (this.#killed.signal.aborted) return "killed";
      const note = (message: string) => this.#emit(taskEvents.driverMessage(message));
      const { signal } = this.#killed;
      const guard = fence && ((target: FenceTarget) => fence.guard(target, signal));
      const context = { ...this.#context(this.#attempt), guard, stored: stored.promise };
      const handle = await driver.start(context, { signal, note });
      this.#attempt += 1;
      this.#become({ kind: "running", handle });
      this.#state = { ...this.#state, State: "running", StartedAt: clock.wallNs() };
      this.#emit(taskEvents.started);
      this.#prestart.started();
      return handle;
    } catch (error) {
      if (this.#killed.signal.aborted) return "killed";
      const message = messageOf(error);
      this.#emit(error instanceof PrestartError ? error.event : taskEvents.driverFailure(message));
      const allowsRetry = (error instanceof PrestartError || error instanceof DriverError) && error.recoverable;
      return { kind: "start-error", recoverable: allowsRetry || isExhaustion(error) };
    } finally {
      stored.resolve();
    }
  }

  async #untilEnd(handle: TaskHandle): Promise<TaskEnd | "killed"> {
    // The race prefers an exit that came before the kill.
    const result = await Promise.race([handle.exited, untilAborted(handle.exited, this.#killed.signal)]);
    if (result !== undefined) {
      this.#emit(taskEvents.terminated(result));
      return { kind: "exit", successful: isSuccess(result) };
    }
    if (this.#detached) return "killed";
    this.#emit(taskEvents.terminated(await this.#stop(handle)));
    return "killed";
  }

  async #stop(handle: TaskHandle): Promise<ExitResult> {
    const { clock } = this.#deps;
    const task = this.task;
    const request = this.#kill;
    this.#become({ kind: "killing", handle });
    if (request?.because !== undefined) this.#emit(request.because);
    if (task.ShutdownDelay > 0 && request?.noShutdownDelay !== true && !this.#hurried.signal.aborted) {
      this.#emit(taskEvents.waitingForShutdownDelay(task.ShutdownDelay));
      await Promise.race([handle.exited, pause(clock, task.ShutdownDelay / 1e6, this.#hurried.signal)]);
    }
    const timeoutMs = this.#killTimeoutMs();
    if (!this.#isForced) this.#emit(taskEvents.killing(timeoutMs));
    await (this.#isForced ? this.#force(handle) : handle.stop(task.KillSignal, timeoutMs));
    return handle.exited;
  }

  /** A stop for failing checks counts as a failure, regardless of the task's exit code. */
  #judged(end: TaskEnd): TaskEnd {
    return this.#restartAsked === "failing" ? { kind: "exit", successful: false } : end;
  }

  /** Records a requested restart, which does not count against the restart policy. Returns its delay, which is 0. */
  #startAgain(isInOrder: boolean): number {
    this.#becomePausing();
    if (isInOrder) {
      this.#released = Promise.withResolvers();
      this.#become({ kind: "waiting" });
    }
    this.#emit(taskEvents.restarting("Restart was requested", 0));
    return 0;
  }

  #becomePausing(): void {
    this.#become({ kind: "pausing" });
    const Restarts = this.#state.Restarts + 1;
    this.#state = { ...this.#state, State: "pending", Restarts, LastRestart: this.#deps.clock.wallNs() };
  }

  /** Applies the restart policy. Returns the delay before the next start, or undefined if the task is dead. */
  #decide(end: TaskEnd): number | undefined {
    const { clock, random, rules } = this.#deps;
    const { decision, history } = decideRestart(rules(), this.#history, end, clock.wallNs(), random.fraction());
    this.#history = history;
    switch (decision.kind) {
      case "complete":
        this.#die(false);
        return undefined;
      case "fail":
        this.#emit(taskEvents.notRestarting(decision.reason));
        this.#die(true);
        return undefined;
      case "restart":
        this.#becomePausing();
        this.#emit(taskEvents.restarting(decision.reason, decision.delayMs));
        return decision.delayMs;
    }
  }

  async #pause(delayMs: number): Promise<void> {
    await this.#deps.clock.after(delayMs, this.#killed.signal).catch(() => {
      // The task was killed or detached during the delay. The caller checks for both.
    });
  }

  #dieKilled(): void {
    // `#stop` emits the kill reason for a running task. Emit it here for a task that was not running.
    if (this.#phase.kind !== "killing" && this.#kill?.because !== undefined) this.#emit(this.#kill.because);
    this.#emit(taskEvents.killed);
    this.#die(this.#kill?.fails === true);
  }

  #die(failed: boolean): void {
    const finished = this.#state.FinishedAt === 0 ? this.#deps.clock.wallNs() : this.#state.FinishedAt;
    this.#state = { ...this.#state, State: "dead", Failed: failed, FinishedAt: finished };
    this.#become({ kind: "dead" });
    this.#prestart.close();
    this.#deps.changed();
  }

  #become(phase: Phase): void {
    if (this.#phase.kind === "dead" && phase.kind !== "dead")
      throw new Error(`task is dead, cannot become ${phase.kind}`);
    this.#phase = phase;
  }

  #emit(createEvent: taskEvents.TaskEventFactory): void {
    const events = [...this.#state.Events, createEvent(this.#deps.clock.wallNs())].slice(-taskEvents.EVENTS_MAX);
    this.#state = { ...this.#state, Events: events };
    this.#deps.changed();
  }
}

/** What remains of the delay that the task's last `Restarting` event announced, even if the clock was set back. */
function restartDelayLeftMs({ Events }: TaskState, nowNs: number): number {
  const { Time = 0, StartDelay = 0 } = Events.findLast(({ Type }) => Type === "Restarting") ?? {};
  return (StartDelay - Math.max(0, nowNs - Time)) / 1e6;
}

async function runWithTimeout(process: ExecProcess, timeoutMs: number, clock: Clock): Promise<number> {
  const done = new AbortController();
  // Drain the output, or the command would block on a full pipe.
  process.output(() => undefined);
  process.closeInput();
  const late = clock.after(timeoutMs, done.signal).then(() => undefined);
  const ended = await Promise.race([process.exited, late.catch(() => undefined)]);
  done.abort();
  if (ended !== undefined) return ended.exitCode;
  process.kill();
  throw new Error(`timed out after ${formatDuration(timeoutMs * 1e6)}`);
}
