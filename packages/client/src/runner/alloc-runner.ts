// One allocation: its tasks in their order, its status, its health, its files.
//
// 1. The status is a function of the tasks' states; terminal once every task is dead.
// 2. `report` is called after every change, with all there is to tell; the newest outweighs older ones.
// 3. What is needed to take the allocation up again is on disk before `report` is called. If the disk refuses it, a
//    new allocation fails; one that runs goes on, and is written as soon as it can be.

import { type Clock, coreSpeed, type Logger, own, type Random, sameMessage, setOwn } from "@steppe/model";
import {
  AllocationUpdate,
  AllocNetworkStatus,
  type AssignedAllocation,
  type FailingChecks,
  type Job,
  type Node,
  type Task,
  type TaskGroup,
  type TaskState,
} from "@steppe/proto";
import { removeTree } from "@steppe/runtime/remove-tree";
import { AllocationChecks, type CheckResult } from "../checks/allocation-checks.ts";
import { type CheckPlan, nodeAddress, type PlacedService, plansOf, servicesIn } from "../checks/check-plan.ts";
import type { NetworkProbe, Probe } from "../checks/probe.ts";
import { probeScript } from "../checks/script-probe.ts";
import { ConsulOffers } from "../consul/consul-offers.ts";
import type { ConsulRegistry } from "../consul/registry.ts";
import { type Driver, driverOf } from "../drivers/driver.ts";
import { interpolate, type Variables } from "../drivers/interpolate.ts";
import { AllocationNetwork, type HostMakers, networkRequest } from "../networks/group-network.ts";
import * as happen from "../task/events.ts";
import { restartRules } from "../task/restart.ts";
import type { RegionReads } from "../template/queries.ts";
import type { VaultApi } from "../vault/vault-api.ts";
import { takeDisk } from "../volumes/previous-disk.ts";
import { AllocationDir } from "./allocation-files.ts";
import type { AllocationSnapshot, AllocationStore } from "./allocation-store.ts";
import { type ClientStatus, clientStatus } from "./client-status.ts";
import { HealthJudge } from "./health-judge.ts";
import type { SignIdentity } from "./identity-step.ts";
import { type KillCause, killWaves, nextStep, type TaskStanding } from "./lifecycle.ts";
import { RUN_TOO_LONG, RunLimit } from "./run-limit.ts";
import { stepsOf, tokenOf } from "./steps.ts";
import type { ServeTask } from "./task-api-step.ts";
import { environmentOf, type TaskPlace, taskContext } from "./task-context.ts";
import { TaskRequests } from "./task-requests.ts";
import { TaskRunner } from "./task-runner.ts";

export interface AllocRunnerParts {
  readonly node: Node;
  readonly region: string;
  readonly allocDir: string;
  readonly hostEnv: Variables;
  readonly secretsTmpfs?: boolean;
  readonly maxKillTimeoutMs: number;
  readonly drivers: ReadonlyMap<string, Driver>;
  readonly networks: HostMakers;
  readonly probe: NetworkProbe;
  readonly store: AllocationStore;
  /** Of the region, for templates. */
  readonly reads: RegionReads;
  /** Undefined: none is configured. */
  readonly consul?: ConsulRegistry | undefined;
  readonly vault?: VaultApi | undefined;
  readonly sign: SignIdentity;
  readonly serveTask?: ServeTask | undefined;
  readonly report: (update: AllocationUpdate) => void;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

const STORE_RETRY_MS = 1_000;

export class AllocRunner {
  readonly #parts: AllocRunnerParts;
  readonly #dir: AllocationDir;
  readonly #tasks = new Map<string, TaskRunner>();
  /** For users. */
  readonly requests: TaskRequests;
  readonly #health: HealthJudge;
  readonly #checks: AllocationChecks;
  readonly #network: AllocationNetwork;
  readonly #ended = Promise.withResolvers<void>();
  readonly #closing = new AbortController();
  readonly #stopAsked = Promise.withResolvers<void>();
  readonly #stopped = new AbortController();
  #assigned: AssignedAllocation;
  #job: Job;
  #group: TaskGroup;
  #checkPlans: readonly CheckPlan[];
  readonly #offers: ConsulOffers | undefined;
  #stopping = false;
  #detached = false;
  #settling = false;
  #isHeld = false;
  #finishedMs = 0;
  #storedJob: Job | undefined;
  #isRetryingStore = false;
  #isRemoved = false;
  #receivedNs: number;
  readonly #runLimit: RunLimit;

  /** Throws when the job has no such group. */
  constructor(assigned: AssignedAllocation, job: Job, parts: AllocRunnerParts) {
    this.#parts = { ...parts, logger: parts.logger.child({ alloc: assigned.ID }) };
    this.#assigned = assigned;
    this.#job = job;
    this.#group = groupOf(job, assigned);
    this.#dir = new AllocationDir(parts.allocDir, assigned.ID);
    this.#receivedNs = parts.clock.wallNs();
    this.#runLimit = new RunLimit(parts.clock, () => void this.#stopTooLong());
    this.requests = new TaskRequests({
      allocId: assigned.ID,
      jobId: job.ID,
      logsDir: this.#dir.logs,
      tasks: this.#tasks,
      coreMhz: coreSpeed(parts.node.NodeResources),
      clock: parts.clock,
    });
    this.#health = new HealthJudge(
      parts.clock,
      this.#closing.signal,
      () => this.#settle(),
      (task, reason) => this.#tasks.get(task)?.noteUnhealthy(reason),
    );
    this.#checks = new AllocationChecks({
      allocId: assigned.ID,
      allocName: assigned.Name,
      probe: this.#probe,
      clock: parts.clock,
      changed: () => this.#settle(),
      restart: (task, reason) => this.#restartFailing(task, reason),
      answered: (plan, answer) => this.#offers?.answered(plan, answer),
    });
    this.#offers = parts.consul && new ConsulOffers(assigned.ID, parts.consul);
    const request = () => {
      const { variables } = environmentOf(this.#group.Tasks[0] as Task, this.#place);
      return networkRequest(this.#group, assigned, parts.node, variables);
    };
    const settle = () => this.#settle();
    this.#network = new AllocationNetwork(this.#group, parts.drivers, parts.networks, request, settle);
    this.#checkPlans = this.#plannedChecks();
    for (const task of this.#group.Tasks) this.#tasks.set(task.Name, this.#taskRunner(task));
  }

  get id(): string {
    return this.#assigned.ID;
  }

  get job(): Job {
    return this.#job;
  }

  get assigned(): AssignedAllocation {
    return this.#assigned;
  }

  get clientStatus(): ClientStatus {
    return clientStatus(this.#states()).status;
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

  /** `previous`: an allocation on this node that this one replaces, which is to end first. */
  async start(previous?: Pick<AllocRunner, "ended" | "root">): Promise<void> {
    const refusal = this.#store();
    await Promise.race([previous?.ended, this.#stopAsked.promise]);
    const problem = this.#stopping || this.#detached || refusal ? undefined : await this.#takeDisk(previous?.root);
    if (this.#detached) return;
    this.#runLimit.set(this.#group.MaxRunDuration ?? 0, this.#receivedNs);
    this.#settling = true;
    for (const task of this.#tasks.values()) {
      task.begin();
      if (problem !== undefined) task.tell(happen.hookMessage(problem));
      // After a restart the agent would not know of the task, and would start it a second time.
      if (refusal) void task.kill(happen.setupFailure(refusal), true, true);
    }
    this.#settling = false;
    this.#settle();
  }

  /** Resolves with why nothing came of a sticky disk that the allocation before it had. */
  async #takeDisk(previousRoot: string | undefined): Promise<string | undefined> {
    const { reads, random, node } = this.#parts;
    const id = this.#assigned.PreviousAllocation;
    const previous = { id, root: previousRoot, callId: random.id(), token: tokenOf(this.#assigned, node) };
    const { Sticky = false, Migrate = false } = this.#group.EphemeralDisk ?? {};
    if (id === "" || !(Migrate || (Sticky && previousRoot !== undefined))) return undefined;
    for (const task of this.#group.Tasks) this.#buildDir(task);
    const place = { root: this.root, tasks: this.#group.Tasks.map(({ Name }) => Name) };
    return takeDisk(previous, place, reads.clientCalls, AbortSignal.any([this.#stopped.signal, this.#closing.signal]));
  }

  async resume(snapshot: AllocationSnapshot): Promise<void> {
    this.#storedJob = this.#job;
    this.#health.restore(snapshot.deployment);
    this.#checks.failing = snapshot.failingChecks;
    this.#receivedNs = snapshot.receivedNs ?? this.#receivedNs;
    this.#settling = true;
    for (const [name, runner] of this.#tasks) {
      const stored = own(snapshot.tasks, name);
      if (stored === undefined) runner.begin();
      else await runner.resume(stored);
    }
    this.#settling = false;
    this.#runLimit.set(this.#group.MaxRunDuration ?? 0, this.#receivedNs);
    this.#settle();
  }

  /** The allocation as another version of its job wants it, with the same tasks: they run on. */
  update(assigned: AssignedAllocation, job: Job): void {
    const isNewDeployment = assigned.DeploymentID !== this.#assigned.DeploymentID;
    const failedBefore = this.failingChecks;
    this.#assigned = assigned;
    if (isNewDeployment) this.#health.startOver();
    if (job !== this.#job) {
      this.#group = groupOf(job, assigned);
      this.#job = job;
      this.#checkPlans = this.#plannedChecks();
      this.#followChecks();
      this.#store();
      if (!this.#stopping) this.#runLimit.set(this.#group.MaxRunDuration ?? 0, this.#receivedNs);
    }
    // The new deployment waits to hear how it fares, though its tasks run on.
    if (isNewDeployment || !sameMessage("FailingChecks", failedBefore, this.failingChecks)) this.#settle();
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
    for (const task of this.#tasks.values()) void task.kill(happen.setupFailure(reason), true, true);
  }

  proceed(): void {
    if (!this.#isHeld) return;
    this.#isHeld = false;
    if (!this.terminal) this.#settle();
  }

  /** When it is stopped, it waits for no shutdown delay. */
  hurry(): void {
    this.#assigned = { ...this.#assigned, NoShutdownDelay: true };
  }

  /** How long its node may be cut off before it is to be stopped, milliseconds. */
  get stopAfterMs(): number {
    return (this.#group.Disconnect?.StopOnClientAfter ?? Number.POSITIVE_INFINITY) / 1e6;
  }

  /** Resolves once every task is dead. */
  async stop(): Promise<void> {
    if (!this.#stopping) {
      this.#stopping = true;
      this.#followChecks();
      this.#stopAsked.resolve();
      this.#stopped.abort();
      void this.#killInOrder();
    }
    await this.ended;
  }

  async #stopTooLong(): Promise<void> {
    if (this.#stopping) return;
    this.#stopping = true;
    this.#followChecks();
    // Nothing is started any more, not even what runs after all others.
    for (const runner of this.#tasks.values()) {
      if (runner.task.Lifecycle?.Hook === "poststop") void runner.kill(happen.killedBecause(RUN_TOO_LONG));
    }
    await this.#killInOrder(happen.killedBecause(RUN_TOO_LONG));
  }

  /** The allocation's directory. */
  get root(): string {
    return this.#dir.root;
  }

  /** What its checks answered last, by their IDs. */
  checks(): Readonly<Record<string, CheckResult>> {
    return this.#checks.results();
  }

  get failingChecks(): FailingChecks | undefined {
    return this.terminal ? undefined : this.#checks.failing;
  }

  /** Leaves the tasks as they are. */
  detach(): void {
    this.#detached = true;
    this.#closing.abort();
    this.#checks.close();
    this.#runLimit.close();
    for (const task of this.#tasks.values()) task.detach();
  }

  async removeFiles(): Promise<void> {
    const mounts = await removeTree(this.root);
    if (mounts.length > 0)
      this.#parts.logger.warn({ mounts }, "mounts in the allocation's directory were left in place");
    this.#isRemoved = true;
    this.#parts.store.remove(this.id);
  }

  /** What the servers are to know. */
  currentUpdate(): AllocationUpdate {
    const { status, description } = clientStatus(this.#states());
    const { DeploymentID } = this.#assigned;
    const ClientDescription = this.#runLimit.isExceeded && status === "complete" ? RUN_TOO_LONG : description;
    const fields = { ID: this.id, ClientStatus: status, ClientDescription, DeploymentID };
    const update = AllocationUpdate.create({ ...fields, FailingChecks: this.failingChecks });
    for (const [name, task] of this.#tasks) setOwn(update.TaskStates, name, task.state);
    if (this.#health.verdict !== undefined) update.DeploymentStatus = this.#health.verdict;
    if (this.#network.status !== undefined) update.NetworkStatus = AllocNetworkStatus.create(this.#network.status);
    return update;
  }

  async #killInOrder(because?: happen.Happening): Promise<void> {
    const delayNs = this.#group.ShutdownDelay ?? 0;
    if (delayNs > 0 && !this.terminal && !this.#assigned.NoShutdownDelay) {
      await Promise.race([this.ended, this.#parts.clock.after(delayNs / 1e6, this.#closing.signal).catch(() => {})]);
    }
    for (const wave of killWaves(this.#standings())) {
      await Promise.all(wave.map((name) => this.#tasks.get(name)?.kill(because, this.#assigned.NoShutdownDelay)));
    }
  }

  #states(): TaskState[] {
    return [...this.#tasks.values()].map((task) => task.state);
  }

  #standings(): TaskStanding[] {
    return [...this.#tasks.values()].map(({ task, state, released }) => ({ task, state, released }));
  }

  /** After any change: lets go and kills what the change calls for, then tells. */
  #settle(): void {
    if (this.#settling || this.#detached) return;
    this.#settling = true;
    this.#advance();
    this.#followChecks();
    this.#judgeHealth();
    this.#settling = false;
    this.#tell();
  }

  #followChecks(): void {
    const runs = (task: string) => {
      if (this.#stopping) return false;
      return task === "" ? this.clientStatus === "running" : this.#tasks.get(task)?.state.State === "running";
    };
    this.#offers?.follow(this.#group, this.#assigned, this.#network.status?.Address ?? "", runs, () =>
      this.#services(),
    );
    if (this.#checkPlans.length === 0 && this.#checks.isEmpty) return;
    this.#checks.follow(this.#checkPlans, runs);
  }

  readonly #probe: Probe = (question, timeoutMs, signal) => {
    if (question.kind !== "script") {
      const host = question.host || this.#network.status?.Address || nodeAddress(this.#parts.node);
      // A relay accepts connections even when nothing listens behind it.
      const isOfNode = this.#assigned.Claims?.HostIPs.includes(host);
      const target = isOfNode ? this.#parts.drivers.get("docker")?.relayTarget?.(question.port) : undefined;
      return this.#parts.probe({ ...question, host, ...target }, timeoutMs, signal);
    }
    return probeScript(
      question,
      (task, command) => this.requests.exec(task, command, false).process,
      timeoutMs,
      signal,
    );
  };

  #restartFailing(task: string, reason: string): void {
    const runners = task === "" ? this.#tasks.values() : [this.#tasks.get(task)];
    for (const runner of runners) runner?.restartFailing(reason);
  }

  #advance(): void {
    const step = nextStep(this.#standings());
    const stopping = this.#stopping;
    for (const name of this.#isHeld && !stopping ? [] : step.release) {
      const runner = this.#tasks.get(name);
      // While stopping, only what runs after all others is still started.
      if (!stopping || runner?.task.Lifecycle?.Hook === "poststop") runner?.release();
    }
    if (step.kill === undefined || stopping) return;
    const because = eventOf(step.kill.cause);
    for (const name of step.kill.names) void this.#tasks.get(name)?.kill(because);
  }

  /** Returns why it failed, if it did. */
  #store(): string | undefined {
    const { store } = this.#parts;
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
    const { clock, logger } = this.#parts;
    logger.error({ err, alloc: this.id }, "cannot store the allocation's state; retrying");
    this.#isRetryingStore = true;
    do await clock.after(STORE_RETRY_MS);
    while (!this.#detached && !this.#isRemoved && this.#store() !== undefined);
    this.#isRetryingStore = false;
  }

  #tell(): void {
    this.#store();
    this.#parts.report(this.currentUpdate());
    if (!this.terminal || this.#finishedMs !== 0) return;
    this.#finishedMs = this.#parts.clock.monotonicMs();
    this.#runLimit.close();
    this.#closing.abort();
    // Who comes after it may want the same ports.
    this.#network
      .close()
      .catch((error) => this.#parts.logger.warn({ err: error }, "network of the group not removed"))
      .finally(() => this.#ended.resolve());
  }

  #judgeHealth(): void {
    if (this.#stopping) return;
    const states = new Map([...this.#tasks].map(([name, task]) => [name, task.state]));
    const inDeployment = this.#assigned.DeploymentID !== "";
    const checks = this.#checks.standing();
    this.#health.judge({ job: this.#job, group: this.#group, inDeployment, states, checks });
  }

  #snapshot(): AllocationSnapshot {
    const tasks = Object.fromEntries([...this.#tasks].map(([name, task]) => [name, task.snapshot()]));
    const base = { assigned: this.#assigned, tasks, receivedNs: this.#receivedNs, failingChecks: this.failingChecks };
    return this.#health.verdict === undefined ? base : { ...base, deployment: this.#health.verdict };
  }

  #taskRunner(first: Task): TaskRunner {
    const { clock, random, drivers } = this.#parts;
    const task = () => this.#group.Tasks.find((other) => other.Name === first.Name) ?? first;
    return new TaskRunner({
      task,
      driver: driverOf(first, drivers),
      rules: () => {
        const { RestartPolicy, Lifecycle } = task();
        return restartRules(this.#job.Type, this.#group.RestartPolicy, RestartPolicy, Lifecycle);
      },
      prepare: () => this.#buildDir(task()),
      steps: [this.#network.step(), ...stepsOf(first, this.#place, this.#parts)],
      context: (attempt, additions) => taskContext(task(), attempt, this.#place, additions),
      changed: () => this.#settle(),
      maxKillTimeoutMs: this.#parts.maxKillTimeoutMs,
      clock,
      random,
      logger: this.#parts.logger,
    });
  }

  #buildDir(task: Task): void {
    const { drivers } = this.#parts;
    const user = interpolate(task.User, environmentOf(task, this.#place).variables);
    const filesystem = drivers.get(task.Driver)?.filesystem ?? "host";
    // A user of the host has to get to its directory, which nobody else needs to see.
    const isOpen = this.#group.Tasks.some(
      ({ Driver, User }) => User !== "" && drivers.get(Driver)?.filesystem === "host",
    );
    this.#dir.build(task.Name, { filesystem, user, isOpen });
  }

  get #place(): TaskPlace {
    const { node, region, hostEnv, drivers } = this.#parts;
    const [assigned, job, group, dir] = [this.#assigned, this.#job, this.#group, this.#dir];
    return { assigned, job, group, node, region, hostEnv, dir, drivers };
  }

  #plannedChecks(): CheckPlan[] {
    const providers = this.#parts.consul === undefined ? ["nomad"] : ["nomad", "consul"];
    return this.#services().flatMap((placed) => (providers.includes(placed.service.Provider) ? plansOf(placed) : []));
  }

  /** A group's own know what its first task knows. */
  #services(): PlacedService[] {
    return servicesIn(this.#group, this.#assigned, this.#parts.node, (name) => {
      const task = this.#group.Tasks.find((it) => it.Name === name) ?? this.#group.Tasks[0];
      return task === undefined ? {} : environmentOf(task, this.#place).variables;
    });
  }
}

function groupOf(job: Job, assigned: AssignedAllocation): TaskGroup {
  const group = job.TaskGroups.find((candidate) => candidate.Name === assigned.TaskGroup);
  if (group === undefined) throw new Error(`job ${job.ID} version ${job.Version} has no group ${assigned.TaskGroup}`);
  return group;
}

function eventOf(cause: KillCause): happen.Happening {
  switch (cause.kind) {
    case "sibling":
      return happen.siblingFailed(cause.task);
    case "leader":
      return happen.leaderDead;
    case "main-dead":
      return happen.mainTasksDead;
  }
}
