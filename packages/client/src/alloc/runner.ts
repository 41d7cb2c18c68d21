// One allocation: its tasks in their order, its status, its health, its files.
//
// 1. The status is a function of the tasks' states; terminal once every task is dead. A failure shows when only
//    poststop tasks are left, and for a singleton when none is.
// 2. `report` is called after every change, with all there is to tell; the newest outweighs older ones.
// 3. What is needed to take the allocation up again is on disk before `report` is called. If the disk refuses it, a
//    new allocation fails; one that runs goes on, and is written as soon as it can be.

import {
  coreSpeed,
  type GroupEnd,
  groupEnd,
  MILLISECOND,
  own,
  STOPPED_BY_NODE,
  SteppeError,
  setOwn,
  singletonPolicyOf,
} from "@steppe/model";
import {
  AllocationUpdate,
  AllocNetworkStatus,
  type AssignedAllocation,
  type FailingChecks,
  type Job,
  type Task,
  type TaskGroup,
  type TaskState,
} from "@steppe/proto";
import type { Remains } from "../allocations/removals.ts";
import type { CheckResult } from "../checks/allocation-checks.ts";
import { driverOf, type TaskResources } from "../drivers/driver.ts";
import { interpolate, type Variables } from "../drivers/interpolate.ts";
import { AllocationFence, type FenceDeps } from "../fence/allocation-fence.ts";
import { AllocationNetwork, type HostNetworkManagers, networkRequest } from "../networks/group-network.ts";
import * as taskEvents from "../task/events.ts";
import { restartRules } from "../task/restart.ts";
import { TaskRunner } from "../task/runner.ts";
import { migrateDisk } from "../volumes/previous-disk.ts";
import { type ClientStatus, clientStatus, type StatusAndReason } from "./client-status.ts";
import { AllocationDir } from "./directory.ts";
import { adoptFormerSupervisor } from "./former-supervisor.ts";
import { HealthJudge } from "./hooks/health.ts";
import { asStoppedByNode } from "./hooks/interrupted.ts";
import { awaitRemoteEnd } from "./hooks/previous.ts";
import { RUN_TOO_LONG, RunLimit } from "./hooks/run-limit.ts";
import { AllocationServices, type ServiceOwner, type ServicesDeps } from "./hooks/services.ts";
import { killWaves, nextStep, type TaskStanding } from "./lifecycle.ts";
import type { AllocationSnapshot, AllocationStore } from "./store.ts";
import {
  addedServiceVariables,
  environmentOf,
  groupVariables,
  resourcesOf,
  type TaskPlace,
  taskContext,
} from "./task-context.ts";
import { TaskRequests } from "./task-requests.ts";
import { type StepDeps, stepsOf, tokenOf } from "./task-steps.ts";

export interface AllocRunnerDeps extends StepDeps, ServicesDeps, FenceDeps {
  readonly region: string;
  readonly allocDir: string;
  readonly hostEnv: Variables;
  readonly maxKillTimeoutMs: number;
  readonly networks: HostNetworkManagers;
  readonly store: AllocationStore;
  readonly report: (update: AllocationUpdate) => void;
}

const STORE_RETRY_MS = 1_000;
const STARTED_WITHOUT_LEASE = taskEvents.leaseEnded(
  "The job is a singleton, but the task was started without its lease",
);

export class AllocRunner {
  readonly #deps: AllocRunnerDeps;
  readonly #dir: AllocationDir;
  readonly #tasks = new Map<string, TaskRunner>();
  /** For users. */
  readonly requests: TaskRequests;
  readonly #health: HealthJudge;
  readonly #services: AllocationServices;
  readonly #network: AllocationNetwork;
  readonly #ended = Promise.withResolvers<void>();
  readonly #closing = new AbortController();
  readonly #stopAsked = Promise.withResolvers<void>();
  readonly #stopped = new AbortController();
  #assigned: AssignedAllocation;
  #job: Job;
  #group: TaskGroup;
  /** Before its tasks begin: for the allocation that it replaces to end, and then for that one's disk. */
  waitsFor: "previous" | "disk" | undefined;
  #stopping = false;
  #isWantedAgain = false;
  /** The end of one task is taking the others along. */
  #isWindingDown = false;
  #detached = false;
  #reconciling = false;
  #isHeld = false;
  #restartsUnderWay = 0;
  #finishedMs = 0;
  #storedJob: Job | undefined;
  #isRetryingStore = false;
  #isRemoved = false;
  #receivedNs: number;
  readonly #runLimit: RunLimit;
  /** For a singleton. */
  readonly #fence: AllocationFence | undefined;
  /** What is on disk of the tasks, until all of them are recovered. */
  #resuming: AllocationSnapshot | undefined;

  /** Throws when the job has no such group. */
  constructor(assigned: AssignedAllocation, job: Job, deps: AllocRunnerDeps) {
    this.#deps = { ...deps, logger: deps.logger.child({ alloc: assigned.ID }) };
    this.#assigned = assigned;
    this.#job = job;
    this.#group = groupOf(job, assigned);
    this.#dir = new AllocationDir(deps.allocDir, assigned.ID);
    this.#receivedNs = deps.clock.wallNs();
    this.#runLimit = new RunLimit(deps.clock, () => void this.#stopTooLong());
    this.#fence = assigned.Singleton ? this.#newFence() : undefined;
    this.requests = new TaskRequests({
      allocId: assigned.ID,
      jobId: job.ID,
      logsDir: this.#dir.logs,
      tasks: this.#tasks,
      coreMhz: coreSpeed(deps.node.NodeResources),
      clock: deps.clock,
      restartAll: () => this.#restartAll(),
    });
    this.#health = new HealthJudge(
      deps.clock,
      this.#closing.signal,
      () => this.#reconcile(),
      (task, reason) => this.#tasks.get(task)?.noteUnhealthy(reason),
    );
    this.#services = new AllocationServices(this.#asServiceOwner(), deps);
    const request = () => networkRequest(this.#group, assigned, deps.node, groupVariables(this.#place));
    const reconcile = () => this.#reconcile();
    this.#network = new AllocationNetwork(this.#group, deps.drivers, deps.networks, request, reconcile);
    for (const task of this.#group.Tasks) this.#tasks.set(task.Name, this.#taskRunner(task));
  }

  get id(): string {
    return this.#assigned.ID;
  }

  get job(): Job {
    return this.#job;
  }

  get group(): TaskGroup {
    return this.#group;
  }

  tasks(): { readonly name: string; readonly state: string; readonly resources: TaskResources }[] {
    return [...this.#tasks].map(([name, it]) => ({
      name,
      state: it.state.State,
      resources: resourcesOf(it.task, this.#place),
    }));
  }

  get assigned(): AssignedAllocation {
    return this.#assigned;
  }

  get clientStatus(): ClientStatus {
    return this.#status().status;
  }

  get terminal(): boolean {
    return this.#states().every((state) => state.State === "dead");
  }

  /** Monotonic milliseconds at which it became terminal. */
  get finishedMs(): number {
    return this.#finishedMs;
  }

  /** Resolves once every task is dead and their network is gone. */
  get ended(): Promise<void> {
    return this.#ended.promise;
  }

  /** The allocation that this one replaces is to end first. `previous`: that one, if it is on this node. */
  async start(previous?: Pick<AllocRunner, "ended" | "root">): Promise<void> {
    const refusal = this.#store();
    this.waitsFor = "previous";
    if (this.#fence !== undefined) {
      const ttl = this.#assigned.ClientStatus === "pending" ? 0 : (singletonPolicyOf(this.#job)?.ttl ?? 0);
      await this.#fence.outwaitPredecessor(ttl / MILLISECOND);
    }
    await Promise.race([previous?.ended ?? this.#awaitRemoteEnd(), this.#stopAsked.promise]);
    this.waitsFor = "disk";
    const problem = this.#stopping || this.#detached || refusal ? undefined : await this.#migrateDisk(previous?.root);
    this.waitsFor = undefined;
    if (this.#detached) return;
    this.#runLimit.set(this.#group.MaxRunDuration ?? 0, this.#receivedNs);
    this.#reconciling = true;
    for (const task of this.#tasks.values()) {
      task.begin();
      if (problem !== undefined) task.emitEvent(taskEvents.hookMessage(problem));
      // After a restart the agent would not know of the task, and would start it a second time.
      if (refusal) void task.kill(taskEvents.setupFailure(refusal), true, true);
    }
    this.#reconciling = false;
    this.#reconcile();
  }

  /** A singleton's lease already keeps two allocations apart. */
  async #awaitRemoteEnd(): Promise<void> {
    const { reads, node, clock } = this.#deps;
    const previous = { id: this.#assigned.PreviousAllocation, token: tokenOf(this.#assigned, node) };
    if (previous.id === "" || this.#fence !== undefined) return;
    await awaitRemoteEnd(
      previous,
      reads.allocations,
      clock,
      AbortSignal.any([this.#stopped.signal, this.#closing.signal]),
    );
  }

  /** Resolves with why nothing came of a sticky disk that the allocation before it had. */
  async #migrateDisk(previousRoot: string | undefined): Promise<string | undefined> {
    const { reads, random, node } = this.#deps;
    const id = this.#assigned.PreviousAllocation;
    const previous = { id, root: previousRoot, callId: random.id(), token: tokenOf(this.#assigned, node) };
    const { Sticky = false, Migrate = false } = this.#group.EphemeralDisk ?? {};
    if (id === "" || !(Migrate || (Sticky && previousRoot !== undefined))) return undefined;
    for (const task of this.#group.Tasks) this.#buildDir(task);
    const place = {
      root: this.root,
      scratchDir: this.#dir.supervisor,
      tasks: this.#group.Tasks.map(({ Name }) => Name),
    };
    const signal = AbortSignal.any([this.#stopped.signal, this.#closing.signal]);
    return migrateDisk(previous, place, reads.clientCalls, signal);
  }

  /** Goes on renewing a singleton's lease, ahead of `resume`. */
  resumeLease(snapshot: AllocationSnapshot): void {
    this.#reconciling = true;
    this.#resuming = snapshot;
    const hasEnded = Object.values(snapshot.tasks).every(({ state }) => state.State === "dead");
    if (snapshot.fence !== undefined && !hasEnded) this.#fence?.resume(snapshot.fence);
  }

  async resume(snapshot: AllocationSnapshot): Promise<void> {
    adoptFormerSupervisor(this.#place, this.#deps.logger);
    this.#storedJob = this.#job;
    this.#health.restore(snapshot.deployment);
    this.#services.checks.failing = snapshot.failingChecks;
    this.#receivedNs = snapshot.receivedNs ?? this.#receivedNs;
    this.#reconciling = true;
    for (const [name, runner] of this.#tasks) {
      const stored = own(snapshot.tasks, name);
      if (stored === undefined) runner.begin();
      else await runner.resume(stored);
    }
    this.#resuming = undefined;
    // An earlier release has run it.
    if (this.#fence !== undefined && snapshot.fence === undefined && this.clientStatus === "running")
      this.#killAll(STARTED_WITHOUT_LEASE);
    this.#reconciling = false;
    this.#runLimit.set(this.#group.MaxRunDuration ?? 0, this.#receivedNs);
    this.#reconcile();
  }

  /** The allocation as another version of its job wants it, with the same tasks: they run on. */
  update(assigned: AssignedAllocation, job: Job): void {
    const isNewDeployment = assigned.DeploymentID !== this.#assigned.DeploymentID;
    const serviceReport = () => JSON.stringify([this.failingChecks, this.#services.resolved]);
    const reportBefore = serviceReport();
    this.#assigned = { ...assigned, Singleton: this.#fence !== undefined };
    if (assigned.Singleton && this.#fence === undefined) this.#killAll(STARTED_WITHOUT_LEASE);
    if (isNewDeployment) this.#health.startOver();
    if (job !== this.#job) {
      this.#group = groupOf(job, assigned);
      this.#job = job;
      this.#services.follow();
      this.#store();
      if (!this.#stopping) this.#runLimit.set(this.#group.MaxRunDuration ?? 0, this.#receivedNs);
    }
    // The new deployment waits to hear how it fares, though its tasks run on.
    if (isNewDeployment || serviceReport() !== reportBefore) this.#reconcile();
  }

  /** Until `proceed`, tasks that wait to start go on waiting. */
  hold(): void {
    this.#isHeld = true;
  }

  /** It is held, has not ended, and none of its tasks was found running. */
  get diedWithMachine(): boolean {
    return this.#isHeld && !this.terminal && this.#states().every(({ State }) => State !== "running");
  }

  /** Ends every task as failed, so that the servers reschedule the allocation. */
  fail(reason: string): void {
    for (const task of this.#tasks.values()) void task.kill(taskEvents.setupFailure(reason), true, true);
  }

  proceed(): void {
    if (!this.#isHeld) return;
    this.#isHeld = false;
    if (!this.terminal) this.#reconcile();
  }

  /** The servers have forgotten that they stopped it. Its reports make them replace it. */
  wantedAgain(): void {
    this.#isWantedAgain = true;
  }

  /** When it is stopped, it waits for no shutdown delay. */
  hurry(): void {
    this.#assigned = { ...this.#assigned, NoShutdownDelay: true };
  }

  /** How long its node may be cut off before it is to be stopped, milliseconds. "0s" means never, as if it were not set. */
  get stopAfterMs(): number {
    return (this.#group.Disconnect?.StopOnClientAfter || Number.POSITIVE_INFINITY) / 1e6;
  }

  /** Resolves once every task is dead. */
  async stop(): Promise<void> {
    if (!this.#stopping) {
      this.#beginToStop();
      this.#stopAsked.resolve();
      this.#stopped.abort();
      const isWanted = this.#assigned.DesiredStatus === "run";
      const because = isWanted ? taskEvents.killedBecause(STOPPED_BY_NODE) : undefined;
      // Nothing has run, and a poststop task would wait for a lease that is not granted any more.
      if (this.#fence !== undefined && this.#fence.epoch === undefined) this.#killAll(because);
      else void this.#killInOrder(because);
    }
    await this.ended;
  }

  /** All at once and without delays, poststop tasks too. */
  #killAll(because: taskEvents.TaskEventFactory | undefined): void {
    if (!this.#stopping) this.#beginToStop();
    for (const task of this.#tasks.values()) task.killNow(because);
  }

  #newFence(): AllocationFence {
    const owner = {
      allocId: this.id,
      supervisorDir: this.#dir.supervisor,
      store: () => this.#store(),
      stop: (reason: string) => this.#killAll(taskEvents.leaseEnded(reason)),
      kill: () => {
        for (const task of this.#tasks.values()) task.force();
      },
      fail: (reason: string) => this.fail(reason),
    };
    return new AllocationFence(owner, this.#deps);
  }

  #beginToStop(): void {
    this.#stopping = true;
    this.#services.follow();
    this.#services.awaitHealth(false);
  }

  /** No task starts before all have stopped, or a main task would not wait for its prestart hooks. */
  async #restartAll(): Promise<void> {
    const runners = [...this.#tasks.values()].filter(({ task }) => task.Lifecycle?.Hook !== "poststop");
    if (this.#stopping || runners.every(({ state }) => state.State === "dead") || nextStep(this.#standings()).kill)
      throw new SteppeError("refused", "Task not running");
    this.#restartsUnderWay += 1;
    try {
      for (const dead of runners.filter(({ state }) => state.State === "dead")) {
        const fresh = this.#taskRunner(dead.task);
        this.#tasks.set(dead.task.Name, fresh);
        fresh.revive(dead.snapshot());
      }
      await Promise.all(runners.filter(({ state }) => state.State === "running").map((it) => it.restartInOrder()));
    } finally {
      this.#restartsUnderWay -= 1;
      this.#reconcile();
    }
  }

  async #stopTooLong(): Promise<void> {
    if (this.#stopping) return;
    this.#beginToStop();
    // Nothing is started any more, not even what runs after all others.
    for (const runner of this.#tasks.values()) {
      if (runner.task.Lifecycle?.Hook === "poststop") void runner.kill(taskEvents.killedBecause(RUN_TOO_LONG));
    }
    await this.#killInOrder(taskEvents.killedBecause(RUN_TOO_LONG));
  }

  /** The allocation's directory. */
  get root(): string {
    return this.#dir.root;
  }

  /** What its checks answered last, by their IDs. */
  checks(): Readonly<Record<string, CheckResult>> {
    return this.#services.checks.results();
  }

  get failingChecks(): FailingChecks | undefined {
    return this.terminal ? undefined : this.#services.checks.failing;
  }

  /** Leaves the tasks as they are. */
  detach(): void {
    this.#detached = true;
    this.#closing.abort();
    this.#services.close();
    this.#runLimit.close();
    this.#fence?.detach();
    for (const task of this.#tasks.values()) task.detach();
  }

  get remains(): Remains {
    const reclaimer = this.#group.Tasks.map((it) => driverOf(it, this.#deps.drivers)).find((it) => it?.reclaim);
    return { id: this.id, dir: this.#dir, reclaimer };
  }

  /** Its state is about to be removed, so a write that has failed is not retried. */
  discard(): void {
    this.#isRemoved = true;
  }

  /** What the servers are to know. */
  currentUpdate(): AllocationUpdate {
    const { status, description } = this.#status();
    const { DeploymentID } = this.#assigned;
    const ClientDescription = this.#runLimit.isExceeded && status === "complete" ? RUN_TOO_LONG : description;
    const fields = { ID: this.id, ClientStatus: status, ClientDescription, DeploymentID };
    const update = AllocationUpdate.create({ ...fields, FailingChecks: this.failingChecks });
    update.Services = this.#services.resolved;
    for (const [name, task] of this.#tasks)
      setOwn(update.TaskStates, name, this.#isWantedAgain ? asStoppedByNode(task.state) : task.state);
    if (this.#health.verdict !== undefined) update.DeploymentStatus = this.#health.verdict;
    if (this.#network.status !== undefined) update.NetworkStatus = AllocNetworkStatus.create(this.#network.status);
    return update;
  }

  async #killInOrder(because?: taskEvents.TaskEventFactory): Promise<void> {
    const delayNs = this.#group.ShutdownDelay ?? 0;
    if (delayNs > 0 && !this.terminal && !this.#assigned.NoShutdownDelay) {
      await Promise.race([this.ended, this.#deps.clock.after(delayNs / 1e6, this.#closing.signal).catch(() => {})]);
    }
    for (const wave of killWaves(this.#standings())) {
      if (this.#detached) return;
      await Promise.all(wave.map((name) => this.#tasks.get(name)?.kill(because, this.#assigned.NoShutdownDelay)));
    }
  }

  /**
   * A terminal status frees the allocation's ports and lets its replacement start, so a failed task does not count while
   * others are being stopped. It also releases a singleton's lease, which poststop tasks need too.
   */
  #status(): StatusAndReason {
    const states = this.#states();
    const waits = this.#fence !== undefined || killWaves(this.#standings()).length > 0;
    const alive = waits ? states.filter(({ State }) => State !== "dead") : [];
    return clientStatus(alive.length > 0 ? alive : states);
  }

  #states(): TaskState[] {
    return [...this.#tasks.values()].map((task) => task.state);
  }

  #standings(): TaskStanding[] {
    return [...this.#tasks.values()].map(({ task, state, released }) => ({ task, state, released }));
  }

  /** After any change: lets go and kills what the change calls for, then tells. */
  #reconcile(): void {
    if (this.#reconciling || this.#detached) return;
    this.#reconciling = true;
    this.#advance();
    this.#services.follow();
    this.#judgeHealth();
    this.#reconciling = false;
    this.#report();
  }

  #asServiceOwner(): ServiceOwner {
    const runnersOf = (task: string) => (task === "" ? [...this.#tasks.values()] : [this.#tasks.get(task)]);
    return {
      group: () => this.#group,
      assigned: () => this.#assigned,
      address: () => this.#network.current?.address ?? "",
      runs: (task) =>
        !this.#stopping &&
        groupEnd(this.#standings()) === undefined &&
        (task === "" ? clientStatus(this.#states()).status : this.#tasks.get(task)?.state.State) === "running",
      variables: (name) => {
        const [runner, network] = [this.#tasks.get(name), this.#network.current];
        if (runner === undefined) return groupVariables(this.#place, network);
        return { ...environmentOf(runner.task, this.#place, { network }).variables, ...runner.serviceVariables };
      },
      driverNetwork: (task) => this.#tasks.get(task)?.driverNetwork,
      exec: (task, command) => this.requests.exec(task, command, false).process,
      restart: (task, reason) => {
        for (const runner of runnersOf(task)) runner?.restartFailing(reason);
      },
      emitEvent: (task, message) => {
        for (const runner of runnersOf(task)) runner?.emitEvent(taskEvents.hookMessage(message));
      },
      changed: () => this.#reconcile(),
    };
  }

  #advance(): void {
    const step = nextStep(this.#standings());
    const stopping = this.#stopping;
    for (const name of (this.#isHeld || this.#restartsUnderWay > 0) && !stopping ? [] : step.release) {
      const runner = this.#tasks.get(name);
      // While stopping, only what runs after all others is still started.
      if (!stopping || runner?.task.Lifecycle?.Hook === "poststop") runner?.release();
    }
    if (step.kill === undefined || stopping || this.#isWindingDown) return;
    this.#isWindingDown = true;
    for (const name of step.kill.names) this.#tasks.get(name)?.emitEvent(eventOf(step.kill.cause));
    void this.#killInOrder();
  }

  /** Returns why it failed, if it did. */
  #store(): string | undefined {
    const { store } = this.#deps;
    try {
      if (this.#storedJob !== this.#job) store.writeJob(this.id, this.#job, this.#group);
      this.#storedJob = this.#job;
      store.write(this.#snapshot());
      return undefined;
    } catch (error) {
      if (!this.#isRetryingStore) void this.#retryStore(error);
      return `failed to store the allocation's state: ${(error as Error).message}`;
    }
  }

  async #retryStore(err: unknown): Promise<void> {
    const { clock, logger } = this.#deps;
    logger.error({ err, alloc: this.id }, "cannot store the allocation's state; retrying");
    this.#isRetryingStore = true;
    do await clock.after(STORE_RETRY_MS);
    while (!this.#detached && !this.#isRemoved && this.#store() !== undefined);
    this.#isRetryingStore = false;
  }

  #report(): void {
    this.#store();
    this.#deps.report(this.currentUpdate());
    if (!this.terminal || this.#finishedMs !== 0) return;
    this.#finishedMs = this.#deps.clock.monotonicMs();
    this.#runLimit.close();
    this.#fence?.close();
    this.#closing.abort();
    // Who comes after it may want the same ports.
    this.#network
      .close()
      .catch((error) => this.#deps.logger.warn({ err: error }, "failed to remove the task group's network"))
      .finally(() => this.#ended.resolve());
  }

  #judgeHealth(): void {
    // A restarted agent knows of a stop only by the desired status.
    if (this.#stopping || this.#assigned.DesiredStatus !== "run") return;
    // A singleton's allocation gets its lease only when the previous one has ended.
    if (this.#fence !== undefined && this.#fence.epoch === undefined && !this.terminal) return;
    // As with the status, the verdict waits for the tasks that a failure takes along.
    if (nextStep(this.#standings()).kill !== undefined) return;
    const states = new Map([...this.#tasks].map(([name, task]) => [name, task.state]));
    const inDeployment = this.#assigned.DeploymentID !== "";
    const checks = this.#services.standing();
    const isAwaited = this.#health.judge({ job: this.#job, group: this.#group, inDeployment, states, checks });
    this.#services.awaitHealth(isAwaited && !this.terminal);
  }

  #snapshot(): AllocationSnapshot {
    const fence = this.#fence?.snapshot();
    if (this.#resuming !== undefined) return { ...this.#resuming, fence };
    const tasks = Object.fromEntries([...this.#tasks].map(([name, task]) => [name, task.snapshot()]));
    const base = {
      assigned: this.#assigned,
      tasks,
      receivedNs: this.#receivedNs,
      failingChecks: this.failingChecks,
      fence,
    };
    return this.#health.verdict === undefined ? base : { ...base, deployment: this.#health.verdict };
  }

  #taskRunner(first: Task): TaskRunner {
    const { clock, random, drivers } = this.#deps;
    const task = () => this.#group.Tasks.find((other) => other.Name === first.Name) ?? first;
    return new TaskRunner({
      task,
      driver: driverOf(first, drivers),
      rules: () => {
        const { RestartPolicy, Lifecycle } = task();
        return restartRules(this.#job.Type, this.#group.RestartPolicy, RestartPolicy, Lifecycle);
      },
      prepare: () => this.#buildDir(task()),
      steps: [this.#network.step(), ...stepsOf(first, this.#place, this.#deps)],
      fence: this.#fence?.forTask(task, driverOf(first, drivers)),
      context: (attempt, additions) => taskContext(task(), attempt, this.#place, additions),
      serviceVariables: (additions) => addedServiceVariables(task(), this.#place, additions),
      changed: () => this.#reconcile(),
      maxKillTimeoutMs: this.#deps.maxKillTimeoutMs,
      clock,
      random,
      logger: this.#deps.logger,
    });
  }

  #buildDir(task: Task): void {
    const { drivers } = this.#deps;
    const user = interpolate(task.User, environmentOf(task, this.#place).variables);
    const filesystem = drivers.get(task.Driver)?.filesystem ?? "host";
    // A user of the host has to get to its directory, which nobody else needs to see.
    const isOpen = this.#group.Tasks.some(
      ({ Driver, User }) => User !== "" && drivers.get(Driver)?.filesystem === "host",
    );
    this.#dir.build(task.Name, { filesystem, user, isOpen });
  }

  get #place(): TaskPlace {
    const { node, region, hostEnv, drivers } = this.#deps;
    const [assigned, job, group, dir] = [this.#assigned, this.#job, this.#group, this.#dir];
    return { assigned, job, group, node, region, hostEnv, dir, drivers, epoch: this.#fence?.epoch };
  }
}

function groupOf(job: Job, assigned: AssignedAllocation): TaskGroup {
  const group = job.TaskGroups.find((candidate) => candidate.Name === assigned.TaskGroup);
  if (group === undefined) throw new Error(`job ${job.ID} version ${job.Version} has no group ${assigned.TaskGroup}`);
  return group;
}

function eventOf(cause: GroupEnd): taskEvents.TaskEventFactory {
  switch (cause.kind) {
    case "sibling":
      return taskEvents.siblingFailed(cause.task);
    case "leader":
      return taskEvents.leaderDead;
    case "main-dead":
      return taskEvents.mainTasksDead;
  }
}
