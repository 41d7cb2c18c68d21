// Runs one allocation. `state-machine.ts` decides when tasks start and stop, the hooks add the features, and this class
// connects both to the task runners.
//
// 1. `report` is called after every change, with the allocation's whole status. A report supersedes all earlier ones.
// 2. The snapshot is on disk before `report` is called. If the write fails, a new allocation fails, and a running
//    allocation continues while the write is retried.
// 3. An update or a stop is on disk before any task is affected, and `restore` continues it without the servers.
// 4. An allocation that is stopped while it waits for its previous allocation still waits, and takes over the disk. Its
//    own replacement looks only at it, so this keeps the order and the disk in a chain of any length.

import { pause } from "@steppe/concurrency";
import { coreSpeed, MILLISECOND, own, STOPPED_BY_NODE, SteppeError, setOwn } from "@steppe/model";
import { AllocationUpdate, type AssignedAllocation, type Job, type Task, type TaskGroup } from "@steppe/proto";
import { driverOf, type TaskResources } from "../drivers/driver.ts";
import type { Variables } from "../drivers/interpolate.ts";
import { killedBecause, replay, setupFailure } from "../task/events.ts";
import { restartRules } from "../task/restart.ts";
import { TaskRunner } from "../task/runner.ts";
import type { SecretPluginDeps } from "../template/secret-step.ts";
import { allocationStatus, type ClientStatus } from "./client-status.ts";
import { AllocationDir } from "./directory.ts";
import { adoptFormerSupervisor } from "./former-supervisor.ts";
import type { Allocation, AllocHook, Neighbour, PrerunRequest } from "./hook.ts";
import { createHooks, type HookDeps, type Hooks } from "./hooks/list.ts";
import { SnapshotWriter, type SnapshotWriterDeps } from "./snapshot-writer.ts";
import { type AllocEvent, type AllocState, type Effect, INITIAL_STATE, transition } from "./state-machine.ts";
import type { AllocationSnapshot, StoredStop } from "./store.ts";
import { addedServiceVariables, buildTaskDir, resourcesOf, type TaskPlace, taskContext } from "./task-context.ts";
import { TaskRequests } from "./task-requests.ts";
import { type StepDeps, stepsOf } from "./task-steps.ts";

export interface AllocRunnerDeps extends StepDeps, SecretPluginDeps, HookDeps, SnapshotWriterDeps {
  readonly region: string;
  readonly allocDir: string;
  readonly hostEnv: Variables;
  readonly maxKillTimeoutMs: number;
  readonly report: (update: AllocationUpdate) => void;
}

export class AllocRunner implements Allocation, Neighbour {
  readonly taskRunners = new Map<string, TaskRunner>();
  readonly requests: TaskRequests;
  readonly hooks: Hooks;
  /** The hook whose `prerun` is in progress. */
  waitsFor: keyof Hooks | undefined;
  /** The monotonic time at which the last task died, or 0. */
  finishedMs = 0;
  readonly #deps: AllocRunnerDeps;
  readonly #hooks: readonly AllocHook[];
  readonly #writer: SnapshotWriter;
  /** Aborted when the node itself stops the allocation. */
  readonly #ownStop = new AbortController();
  readonly #closing = new AbortController();
  readonly #ended = Promise.withResolvers<void>();
  #hasEnded = false;
  #state: AllocState = INITIAL_STATE;
  #place: TaskPlace;
  #stop: StoredStop | undefined;
  #stoppingSinceNs: number | undefined;
  /** The tasks' stored snapshots, until all tasks are recovered. */
  #unrecovered: AllocationSnapshot["tasks"] | undefined;
  /** The commits that are decided but not yet written. Such a commit covers any change that is made meanwhile. */
  #commitsDue = 0;

  /** Throws if the job lacks the allocation's group. */
  constructor(assigned: AssignedAllocation, job: Job, deps: AllocRunnerDeps) {
    const { node, region, hostEnv, drivers, clock } = deps;
    const [group, dir] = [groupOf(job, assigned), new AllocationDir(deps.allocDir, assigned.ID)];
    const epoch = (): number | undefined => this.hooks.lease.fence?.epoch;
    this.#deps = { ...deps, logger: deps.logger.child({ alloc: assigned.ID, job: assigned.JobID }) };
    this.#place = { assigned, job, group, node, region, hostEnv, dir, drivers, epoch };
    this.#writer = new SnapshotWriter(() => ({ ...this.#place, snapshot: this.#snapshot() }), this.#deps);
    this.requests = new TaskRequests({
      allocId: assigned.ID,
      jobId: job.ID,
      logsDir: dir.logs,
      tasks: this.taskRunners,
      coreMhz: coreSpeed(node.NodeResources),
      clock,
      restartAll: () => this.#restartAll(),
    });
    this.hooks = createHooks(this, this.#deps);
    this.#hooks = Object.values(this.hooks);
    for (const task of group.Tasks) this.#addTaskRunner(task);
  }

  get place(): TaskPlace {
    return this.#place;
  }

  get id(): string {
    return this.#place.assigned.ID;
  }

  get assigned(): AssignedAllocation {
    return this.#place.assigned;
  }

  get job(): Job {
    return this.#place.job;
  }

  get group(): TaskGroup {
    return this.#place.group;
  }

  /** The allocation's directory. */
  get root(): string {
    return this.#place.dir.root;
  }

  get clientStatus(): ClientStatus {
    return allocationStatus(this.#tasks, this.assigned.Singleton).status;
  }

  get terminal(): boolean {
    return this.#tasks.every(({ state }) => state.State === "dead");
  }

  get isStopRequested(): boolean {
    return this.#stop !== undefined;
  }

  get closing(): AbortSignal {
    return this.#closing.signal;
  }

  /** Resolves once every task is dead and the postrun hooks have finished. */
  get ended(): Promise<void> {
    return this.#ended.promise;
  }

  get occupancy(): Neighbour["occupancy"] {
    if (this.#hasEnded || !this.hooks.room.isTaken) return "none";
    return this.#state.phase.kind === "active" ? "staying" : "leaving";
  }

  /** Whether the allocation was restored unfinished, with no task running, and has not been allowed to start again. */
  get diedWithMachine(): boolean {
    const isRunning = this.#tasks.some(({ state }) => state.State === "running");
    return this.#state.holds.includes("unconfirmed") && !this.terminal && !isRunning;
  }

  get #tasks(): TaskRunner[] {
    return [...this.taskRunners.values()];
  }

  tasks(): { readonly name: string; readonly state: string; readonly resources: TaskResources }[] {
    return this.#tasks.map(({ task, state }) => ({
      name: task.Name,
      state: state.State,
      resources: resourcesOf(task, this.#place),
    }));
  }

  /** Starts a new allocation, or a restored one whose tasks had not begun. */
  async start(previous?: PrerunRequest["previous"], neighbours: PrerunRequest["neighbours"] = () => []): Promise<void> {
    this.#unrecovered = undefined;
    const failure = this.save();
    const signal = AbortSignal.any([this.#ownStop.signal, this.closing]);
    for (const [name, hook] of Object.entries<AllocHook>(this.hooks)) {
      this.waitsFor = name as keyof Hooks;
      await hook.prerun?.({ previous, neighbours, hasFailed: failure !== undefined, signal });
    }
    this.waitsFor = undefined;
    if (this.closing.aborted) return;
    for (const task of this.#tasks) task.begin();
    // A restarted agent would not know of the tasks, and would start them a second time.
    if (failure !== undefined) this.fail(failure);
    this.#finishInitializing();
  }

  /** Precedes `recover` or `start` after an agent restart. It needs no driver, and resumes a singleton's lease. */
  restore(snapshot: AllocationSnapshot): void {
    this.#unrecovered = snapshot.tasks;
    this.#writer.storedJob = this.job;
    this.#stoppingSinceNs = snapshot.stoppingSinceNs;
    this.dispatch({ kind: "hold", hold: "unconfirmed" });
    for (const hook of this.#hooks) hook.restore?.(snapshot);
    const { stop } = snapshot;
    if (stop !== undefined) this.dispatch({ ...stop, reason: stop.reason && replay(stop.reason) });
    this.#obeyDesiredStatus();
  }

  /** Reattaches to the tasks of a restored allocation. A task that is no longer running waits for `confirm`. */
  async recover(): Promise<void> {
    adoptFormerSupervisor(this.#place.dir, this.#deps.logger);
    for (const [name, task] of this.taskRunners) {
      const stored = own(this.#unrecovered ?? {}, name);
      if (stored === undefined) task.begin();
      else await task.resume(stored);
    }
    const snapshots = [...Object.values(this.#unrecovered ?? {}), ...this.#tasks.map((it) => it.snapshot())];
    const isRestarting = snapshots.some((it) => it.restartAsked !== undefined);
    this.#unrecovered = undefined;
    if (isRestarting) void this.#holdForRestart(() => this.#tasks.map((it) => it.resumeRestart()));
    this.#finishInitializing();
  }

  confirm(): void {
    this.dispatch({ kind: "lift", hold: "unconfirmed" });
  }

  /** Takes the servers' version: an in-place update, or a stop. Whether the allocation needs a lease never changes. */
  update(assigned: AssignedAllocation, job: Job): void {
    const isNewJob = job !== this.job;
    const { Singleton } = this.assigned;
    this.#place = { ...this.#place, assigned: { ...assigned, Singleton }, job, group: groupOf(job, assigned) };
    for (const hook of this.#hooks) hook.update?.(assigned, isNewJob);
    // A new stop stores the update too.
    if (assigned.DesiredStatus === "run" || this.isStopRequested) this.save();
    else this.#obeyDesiredStatus();
  }

  /** Makes a later stop skip the shutdown delays. */
  skipShutdownDelays(): void {
    this.#place = { ...this.#place, assigned: { ...this.assigned, NoShutdownDelay: true } };
    this.save();
  }

  /** Stops the allocation on the node's own decision. Resolves with `ended`. */
  async stop(): Promise<void> {
    this.#ownStop.abort();
    const isWanted = this.assigned.DesiredStatus === "run";
    this.dispatch({ kind: "stop", reason: isWanted ? killedBecause(STOPPED_BY_NODE) : undefined });
    await this.ended;
  }

  fail(reason: string): void {
    for (const task of this.#tasks) task.kill(setupFailure(reason), true, true);
  }

  /** Stops supervising the tasks, and leaves them running. */
  detach(): void {
    this.dispatch({ kind: "detach" });
  }

  save(): string | undefined {
    return this.#writer.write();
  }

  /** Call this before the stored state is removed, so that no retry of a failed write brings the state back. */
  discard(): void {
    this.#writer.close();
  }

  /** The status report for the servers. */
  currentUpdate(): AllocationUpdate {
    const { ID, DeploymentID, Singleton } = this.assigned;
    const { status, description } = allocationStatus(this.#tasks, Singleton);
    const update = AllocationUpdate.create({ ID, DeploymentID, ClientStatus: status, ClientDescription: description });
    for (const [name, task] of this.taskRunners) setOwn(update.TaskStates, name, task.state);
    for (const hook of this.#hooks) hook.report?.(update);
    return update;
  }

  dispatch(event: AllocEvent): void {
    if (event.kind === "changed" && this.#commitsDue > 0) return;
    const shutdownDelayMs = this.assigned.NoShutdownDelay ? 0 : (this.group.ShutdownDelay ?? 0) / MILLISECOND;
    const [state, ...effects] = transition(this.#state, event, { tasks: this.#tasks, shutdownDelayMs });
    const isNewStop = (event.kind === "stop" || event.kind === "kill-now") && state !== this.#state;
    this.#state = state;
    if (state.phase.kind === "stopping") {
      this.#stoppingSinceNs ??= this.#deps.clock.wallNs();
      if (isNewStop) {
        this.#stop = { ...event, reason: state.phase.reason?.(0) };
        this.save();
      }
    }
    if (effects.some(({ kind }) => kind === "commit")) this.#commitsDue++;
    for (const effect of effects) this.#perform(effect);
  }

  #perform(effect: Effect): void {
    const task = "task" in effect ? this.taskRunners.get(effect.task) : undefined;
    switch (effect.kind) {
      case "start":
        task?.release();
        break;
      case "emit":
        task?.emitEvent(effect.event);
        break;
      case "kill":
        task?.kill(effect.reason, this.assigned.NoShutdownDelay);
        break;
      case "kill-now":
        task?.killNow(effect.reason);
        break;
      case "delay":
        void this.#awaitShutdownDelay(effect.ms);
        break;
      case "prekill":
        if (effect.reason !== undefined) this.#ownStop.abort();
        for (const hook of this.#hooks) hook.prekill?.(effect.reason);
        break;
      case "commit":
        for (const hook of this.#hooks) hook.changed?.();
        this.#commitsDue--;
        this.save();
        this.#deps.report(this.currentUpdate());
        break;
      case "postrun":
        this.finishedMs = this.#deps.clock.monotonicMs();
        this.#closing.abort();
        void Promise.all(this.#hooks.map((hook) => hook.postrun?.())).then(() => {
          this.#hasEnded = true;
          this.#ended.resolve();
        });
        break;
      case "detach":
        this.#closing.abort();
        this.#writer.close();
        for (const part of [...this.#hooks, ...this.#tasks]) part.detach?.();
    }
  }

  #obeyDesiredStatus(): void {
    if (this.assigned.DesiredStatus !== "run") this.dispatch({ kind: "stop", reason: undefined });
  }

  /** The time that passed before an agent restart counts. */
  async #awaitShutdownDelay(ms: number): Promise<void> {
    const { clock } = this.#deps;
    const passedMs = Math.max(0, clock.wallNs() - (this.#stoppingSinceNs ?? 0)) / MILLISECOND;
    await pause(clock, Math.max(0, ms - passedMs), this.closing);
    this.dispatch({ kind: "delay-elapsed" });
  }

  #finishInitializing(): void {
    for (const hook of this.#hooks) hook.initialized?.();
    this.dispatch({ kind: "lift", hold: "initializing" });
  }

  /** Runs the group from its prestart tasks again, including the tasks that have finished. */
  async #restartAll(): Promise<void> {
    const tasks = this.#tasks.filter(({ task }) => task.Lifecycle?.Hook !== "poststop");
    const inState = (name: string): TaskRunner[] => tasks.filter(({ state }) => state.State === name);
    if (this.#state.phase.kind !== "active" || inState("dead").length === tasks.length)
      throw new SteppeError("refused", "Task not running");
    await this.#holdForRestart(() => {
      for (const dead of inState("dead")) this.#addTaskRunner(dead.task).revive(dead.snapshot());
      return inState("running").map((it) => it.restartInOrder());
    });
  }

  /** Releases no task until those that `stopTasks` stops have exited. */
  async #holdForRestart(stopTasks: () => Promise<void>[]): Promise<void> {
    this.dispatch({ kind: "hold", hold: "restart" });
    try {
      await Promise.all(stopTasks());
    } finally {
      this.dispatch({ kind: "lift", hold: "restart" });
    }
  }

  #snapshot(): AllocationSnapshot {
    const tasks = this.#unrecovered ?? Object.fromEntries(this.#tasks.map((it) => [it.task.Name, it.snapshot()]));
    const stopping = { stop: this.#stop, stoppingSinceNs: this.#stoppingSinceNs };
    let snapshot: AllocationSnapshot = { assigned: this.assigned, tasks, ...stopping };
    for (const hook of this.#hooks) snapshot = { ...snapshot, ...hook.snapshot?.() };
    return snapshot;
  }

  #addTaskRunner(first: Task): TaskRunner {
    const { clock, random, logger, drivers, maxKillTimeoutMs } = this.#deps;
    const task = (): Task => this.group.Tasks.find(({ Name }) => Name === first.Name) ?? first;
    const driver = driverOf(first, drivers);
    const runner = new TaskRunner({
      task,
      driver,
      rules: () => restartRules(this.job.Type, this.group.RestartPolicy, task().RestartPolicy, task().Lifecycle),
      prepare: () => buildTaskDir(task(), this.#place),
      steps: [...this.#hooks.flatMap((it) => it.prestart?.(first) ?? []), ...stepsOf(first, this.#place, this.#deps)],
      fence: this.hooks.lease.fence?.forTask(task, driver),
      context: (attempt, additions) => taskContext(task(), attempt, this.#place, additions),
      serviceVariables: (additions) => addedServiceVariables(task(), this.#place, additions),
      changed: () => this.dispatch({ kind: "changed" }),
      untilDeregistered: () => this.hooks.services.untilSynced(task()),
      maxKillTimeoutMs,
      clock,
      random,
      logger,
    });
    this.taskRunners.set(first.Name, runner);
    return runner;
  }
}

function groupOf(job: Job, assigned: AssignedAllocation): TaskGroup {
  const group = job.TaskGroups.find((candidate) => candidate.Name === assigned.TaskGroup);
  if (group === undefined) throw new Error(`job ${job.ID} version ${job.Version} has no group ${assigned.TaskGroup}`);
  return group;
}
