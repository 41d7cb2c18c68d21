// A node whose tasks take time, crash and fail their checks. The session with the servers, the restart policy and the
// health verdict for a deployment are the node agent's own code. Each allocation has one task.
import { connectOverGrpc } from "@steppe/agent";
import { checkedService, MILLISECOND } from "@steppe/model";
import {
  AGENT_OUTBOX,
  clientStatus,
  decideChanges,
  decideHealth,
  decideRestart,
  healthRules,
  JobCache,
  NodeSession,
  oneByOne,
  restartRules,
  ServerPool,
  StatusOutbox,
  simulatedNode,
  unseenEnd,
} from "@steppe/node-agent/internal";
import {
  AllocationUpdate,
  AllocDeploymentStatus,
  type AssignedAllocation,
  type Job,
  type NodeAllocations,
  type NodeIdentity,
  type TaskEvent,
  type TaskGroup,
  TaskState,
} from "@steppe/proto";
import { groupOf } from "@steppe/state";
import type { Life } from "../kernel/life.ts";
import { NodeMachine } from "./machine.ts";

/**
 * The ways in which a simulated task can fail. A task has the flaw that its `FLAW` variable names, or else the flaw
 * that a `bad-tasks` fault has injected into its region.
 */
export const FLAWS = ["crashes", "crashes late", "fails checks"] as const;
export type Flaw = (typeof FLAWS)[number];

const TICK_MS = 200;
/** A task that crashes late runs for this fraction of `min_healthy_time`. */
const LATE = 0.5;
/** How long after connecting a node needs to start its waiting tasks, and for them to become healthy. */
const FIRST_STARTS_MS = 5000;

/**
 * A node that reports its allocations to the servers through the real node agent's `NodeSession` and `StatusOutbox`.
 */
export abstract class ReportingNode extends NodeMachine {
  protected connect(life: Life, attributes: Record<string, string> = {}): Connection {
    const { world, region } = this;
    const { clock, random, logger } = life;
    const shape = { cpu: world.options.nodeCpu, memoryMb: 8192, diskMb: 100_000, namePrefix: this.name };
    const traits = { datacenters: ["dc1"], classes: [], nodePool: "default", attributes, meta: {} };
    const node = simulatedNode({ ...shape, ...traits, drivers: ["exec"] }, this.random.child("identity").bytes(16), 0);
    this.nodeId = node.ID;
    const addresses = region.servers.map(({ address }) => address);
    const pool = new ServerPool(addresses, connectOverGrpc(region.name, world.grpc.channels(life)), clock, random);
    const identity = { NodeID: node.ID, SecretID: node.SecretID };
    const outbox = new StatusOutbox(pool, [identity], oneByOne, AGENT_OUTBOX, clock, random, logger);
    const listen = (received: (message: NodeAllocations, isAfterDataLoss: boolean) => void) =>
      void new NodeSession({ nodes: [node], pool, received, clock, random, logger }).start();
    return { identity, pool, outbox, listen };
  }
}

export interface Connection {
  readonly identity: NodeIdentity;
  readonly pool: ServerPool;
  readonly outbox: StatusOutbox<AllocationUpdate>;
  listen(received: (message: NodeAllocations, isAfterDataLoss: boolean) => void): void;
}

export class TaskNode extends ReportingNode {
  /** By allocation ID. The tasks' state survives a restart of the agent, as if stored on disk. */
  readonly tasks: Map<string, Task> = new Map();

  override losePower(forMs: number, replaced = false): void {
    this.crash(forMs);
    if (replaced) this.tasks.clear();
  }

  protected override async run(life: Life): Promise<void> {
    const { world, region, tasks } = this;
    const { clock } = life;
    const { outbox, listen } = this.connect(life);
    const jobs = new JobCache();
    // Tasks that died with the machine restart only once the servers have sent the node's allocations.
    let isConfirmed = false;
    let lookOlderUntilMs = 0;
    const received = (message: NodeAllocations) => {
      jobs.take(message);
      const { start, update, stop, unseen, unlisted, forget, report } = decideChanges(message, tasks);
      for (const it of start) tasks.set(it.ID, new Task(it, jobs.find(it) as Job));
      for (const it of update) tasks.get(it.ID)?.update(it, jobs.find(it));
      for (const id of [...stop.map(({ ID }) => ID), ...unlisted]) tasks.get(id)?.end(false, life);
      for (const { ID } of unseen) outbox.add(unseenEnd(ID));
      for (const id of forget) tasks.delete(id);
      for (const id of report) tasks.get(id)?.reportAgain();
      isConfirmed = true;
      // If a task waited for its node to connect, only the node's clock tells when it started. If that clock is behind,
      // the task seems to have run longer than it has, so the simulator's checks allow the servers to count it as
      // healthy early.
      if (message.Full && world.options.skewMs > TICK_MS) lookOlderUntilMs = world.kernel.nowMs + FIRST_STARTS_MS;
    };
    // The servers get heartbeats again before the node reports its dead tasks, so those tasks briefly seem alive.
    for (const task of tasks.values()) task.note(world.kernel.nowMs, true, false);
    listen(received);
    for (;;) {
      await clock.after(TICK_MS);
      for (const task of isConfirmed ? tasks.values() : []) {
        task.step(region.flaws.at(-1), life);
        const news = task.news();
        if (news !== undefined) outbox.add(news);
        task.note(world.kernel.nowMs, outbox.has(task.id), world.kernel.nowMs < lookOlderUntilMs);
      }
    }
  }

  protected override onEnd(): void {
    for (const task of this.tasks.values()) task.losePower();
  }
}

export class Task {
  /** The task is running and its checks pass. */
  isPassing = false;
  /** The task is passing, and has run for `min_healthy_time` since its last start. */
  isHealthy = false;
  /** The last simulator times at which the task was passing or healthy, or the servers could still believe so. */
  passingAtMs: number = Number.NEGATIVE_INFINITY;
  healthyAtMs: number = Number.NEGATIVE_INFINITY;
  #assigned: AssignedAllocation;
  #job: Job;
  #state = TaskState.create({ State: "pending" });
  #restarts = { count: 0, intervalStartNs: 0 };
  #startsAtMs = 0;
  #passingSinceNs: number | undefined;
  #judgedSinceMs: number | undefined;
  #verdict: AllocDeploymentStatus | undefined;
  #lastReport = "";
  #notedMs = 0;

  constructor(assigned: AssignedAllocation, job: Job) {
    this.#assigned = assigned;
    this.#job = job;
  }

  get job(): Job {
    return this.#job;
  }

  get id(): string {
    return this.#assigned.ID;
  }

  get index(): number {
    return this.#assigned.AllocModifyIndex;
  }

  get terminal(): boolean {
    return this.#state.State === "dead";
  }

  get awaitsRestart(): boolean {
    return this.#state.State === "pending" && this.#state.Restarts > 0;
  }

  get clientStatus(): string {
    return clientStatus([this.#state]).status;
  }

  get failingChecks(): AllocationUpdate["FailingChecks"] {
    if (this.isPassing || this.#state.State !== "running") return undefined;
    return { Services: this.#group.Services.map((it) => checkedService("", it)), Unhealthy: true };
  }

  get #group(): TaskGroup {
    return groupOf(this.#job, this.#assigned.TaskGroup) as TaskGroup;
  }

  update(assigned: AssignedAllocation, job: Job | undefined): void {
    if (assigned.DeploymentID !== this.#assigned.DeploymentID) {
      this.#verdict = undefined;
      this.#judgedSinceMs = undefined;
    }
    this.#assigned = assigned;
    this.#job = job ?? this.#job;
  }

  end(Failed: boolean, { clock }: Life, Events: TaskEvent[] = []): void {
    if (!this.terminal) this.#leave({ State: "dead", Failed, FinishedAt: clock.wallNs(), Events });
  }

  losePower(): void {
    // If the task's checks passed, the servers will count it as healthy: no report says that it died before
    // `min_healthy_time`.
    if (this.isPassing || this.passingAtMs === this.#notedMs) this.healthyAtMs = this.passingAtMs;
    if (!this.terminal) this.#leave({ State: "pending" });
    this.reportAgain();
  }

  reportAgain(): void {
    this.#lastReport = "";
  }

  step(ofRegion: Flaw | undefined, life: Life): void {
    if (this.terminal) return;
    const { clock } = life;
    const flaw = this.#group.Tasks[0]?.Env.FLAW || ofRegion;
    const minHealthyNs = this.#group.Update?.MinHealthyTime ?? 0;
    const ranNs = clock.wallNs() - this.#state.StartedAt;
    if (this.#state.State === "pending") {
      if (clock.monotonicMs() >= this.#startsAtMs)
        this.#state = { ...this.#state, State: "running", StartedAt: clock.wallNs() };
    } else if (flaw === "crashes" || (flaw === "crashes late" && ranNs >= LATE * minHealthyNs)) this.#crash(life);
    else {
      this.isPassing = flaw !== "fails checks";
      this.isHealthy = this.isPassing && ranNs + TICK_MS * MILLISECOND >= minHealthyNs;
    }
    this.#passingSinceNs = this.isPassing ? (this.#passingSinceNs ?? clock.wallNs()) : undefined;
    this.#verdict ??= this.#judge(life);
  }

  /** Returns the task's status update, or undefined if nothing has changed since the last call. */
  news(): AllocationUpdate | undefined {
    const { ID, DeploymentID } = this.#assigned;
    const update = {
      ID,
      DeploymentID,
      ClientStatus: this.clientStatus,
      TaskStates: { [this.#group.Tasks[0]?.Name ?? ""]: this.#state },
      FailingChecks: this.failingChecks,
      DeploymentStatus: this.#verdict,
    };
    const previous = this.#lastReport;
    this.#lastReport = JSON.stringify(update);
    return this.#lastReport === previous ? undefined : AllocationUpdate.create(update);
  }

  note(nowMs: number, isUnreported: boolean, mayLookOlder: boolean): void {
    if (this.isPassing || (isUnreported && this.passingAtMs === this.#notedMs)) this.passingAtMs = nowMs;
    const looksHealthy = mayLookOlder && this.#state.Restarts === 0 ? this.isPassing : this.isHealthy;
    if (looksHealthy || (isUnreported && this.healthyAtMs === this.#notedMs)) this.healthyAtMs = nowMs;
    this.#notedMs = nowMs;
  }

  #crash(life: Life): void {
    const { clock, random } = life;
    const rules = restartRules(this.#job.Type, this.#group.RestartPolicy, undefined, undefined);
    const exit = { kind: "exit", successful: false } as const;
    const { decision, history } = decideRestart(rules, this.#restarts, exit, clock.wallNs(), random.fraction());
    this.#restarts = history;
    if (decision.kind === "restart") {
      this.#startsAtMs = clock.monotonicMs() + decision.delayMs;
      this.#leave({ State: "pending", Restarts: this.#state.Restarts + 1, LastRestart: clock.wallNs() });
    } else this.end(true, life);
  }

  #leave(change: Partial<TaskState>): void {
    this.#state = { ...this.#state, ...change };
    this.isPassing = false;
    this.isHealthy = false;
  }

  #judge({ clock }: Life): AllocDeploymentStatus | undefined {
    const group = this.#group;
    const rules = healthRules(this.#job.Type, group, this.#assigned.DeploymentID !== "");
    const states = new Map(group.Tasks.map(({ Name }) => [Name, this.#state]));
    const checks = [{ service: "", task: "", passingSinceNs: this.#passingSinceNs }];
    const now = { monotonicMs: clock.monotonicMs(), wallNs: clock.wallNs() };
    this.#judgedSinceMs ??= now.monotonicMs;
    const kind = rules && decideHealth(rules, group, states, checks, this.#judgedSinceMs, now).kind;
    if (kind === undefined || kind === "wait") return undefined;
    return AllocDeploymentStatus.create({ Healthy: kind === "healthy", Timestamp: now.wallNs });
  }
}
