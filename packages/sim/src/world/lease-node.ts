// A node that runs the tasks of a singleton, under the node agent's real `AllocationLease`.
//
// 1. A task is a separate process. It outlives a crash or a pause of the agent, and may ignore its kill signal.
// 2. A watchdog kills the task when the last lease granted to the node expires, by the node's clock, even if the agent
//    is dead.
// 3. `TaskRun` records what really happened to the task, whatever the agent or the servers believe. One `TaskRun` spans
//    all restarts of a crashing task.

import { FENCING_DRIVERS, MILLISECOND, STOPPED_BY_NODE } from "@steppe/model";
import { AllocationLease, type LeaseGrant } from "@steppe/node-agent";
import { decideChanges, JobCache } from "@steppe/node-agent/internal";
import { type AssignedAllocation, type Job, type NodeAllocations, TaskEvent } from "@steppe/proto";
import type { Event } from "../kernel/kernel.ts";
import type { Life } from "../kernel/life.ts";
import { type Connection, ReportingNode, Task } from "./task-node.ts";

/** All times are the simulator's true time, not a machine's clock. */
export interface TaskRun {
  readonly region: string;
  readonly node: string;
  readonly allocId: string;
  /** The allocation's name. */
  readonly name: string;
  readonly group: string;
  readonly job: Job;
  /**
   * The epoch of the singleton's lease, which increases with each new lease; 0 if the task was started without a lease.
   */
  readonly epoch: number;
  readonly startMs: number;
  /** The task has received its kill signal. */
  isStopping: boolean;
  /** Infinite while the task runs. */
  endMs: number;
  /** A batch task that ran to its end. */
  hasCompleted: boolean;
  /** An operator has requested the allocation's replacement, with `alloc stop`. */
  isReplaced?: true;
}

const TICK_MS = 500;
const KILLED = [TaskEvent.create({ Type: "Killed" })];
/** The events of a task that its node stopped on its own initiative. The servers replace its allocation. */
const KILLED_BY_NODE = [TaskEvent.create({ Type: "Killing", KillReason: STOPPED_BY_NODE }), ...KILLED];

export class LeaseNode extends ReportingNode {
  /** The allocations survive a restart of the agent, as if stored on disk. */
  readonly #allocations: Map<string, Allocation> = new Map();

  override losePower(forMs: number, replaced = false): void {
    this.crash(forMs);
    for (const allocation of this.#allocations.values()) allocation.exit("loses power");
    if (replaced) this.#allocations.clear();
  }

  protected override async run(life: Life): Promise<void> {
    const allocations = this.#allocations;
    const connection = this.connect(life, { [FENCING_DRIVERS]: "exec" });
    const jobs = new JobCache();
    const tasks = () => new Map([...allocations].map(([id, { task }]) => [id, task]));
    const received = (message: NodeAllocations, isAfterDataLoss: boolean) => {
      jobs.take(message);
      const { start, update, stop, unseen, unlisted, forget, report } = decideChanges(message, tasks());
      const missing = isAfterDataLoss && message.Full ? [] : [...unlisted, ...forget];
      for (const it of [...start, ...unseen]) {
        const allocation = new Allocation(this, it, jobs.find(it) as Job);
        allocations.set(it.ID, allocation);
        allocation.attach(life, connection);
      }
      for (const it of update) allocations.get(it.ID)?.task.update(it, jobs.find(it));
      for (const id of [...[...stop, ...unseen].map(({ ID }) => ID), ...missing]) allocations.get(id)?.unassign();
      for (const id of report) allocations.get(id)?.task.reportAgain();
    };
    for (const allocation of allocations.values()) allocation.attach(life, connection);
    connection.listen(received);
    for (;;) {
      await life.clock.after(TICK_MS);
      for (const allocation of allocations.values()) allocation.reconcile();
    }
  }
}

class Allocation {
  /** The task's state as the agent reports it. */
  readonly task: Task;
  readonly #node: LeaseNode;
  readonly #assigned: AssignedAllocation;
  #agent: { readonly life: Life; readonly connection: Connection; readonly lease: AllocationLease } | undefined;
  #grant: LeaseGrant | undefined;
  #run: TaskRun | undefined;
  #watchdog: Event | undefined;
  #isStopped = false;
  /** Whether the servers still want the allocation to run. */
  #isWanted = true;

  constructor(node: LeaseNode, assigned: AssignedAllocation, job: Job) {
    this.task = new Task(assigned, job);
    this.#node = node;
    this.#assigned = assigned;
  }

  /** Attaches the allocation to the current agent process: at its creation, and after each restart of the agent. */
  attach(life: Life, connection: Connection): void {
    const { pool, identity: Node } = connection;
    const parts = this.#node.world.parts.allocationLease({
      clock: life.clock,
      renew: (Epoch, server, signal) => pool.renewLease({ Node, AllocID: this.task.id, Epoch }, server, signal),
      granted: (grant) => this.#granted(grant),
      stop: (reason) => {
        this.#node.world.reach("lease lost by a node");
        this.stop(`its lease (${reason})`);
      },
      kill: () => this.exit("is killed by its lease"),
    });
    const lease = new AllocationLease(parts, this.#grant);
    this.#agent = { life, connection, lease };
    this.task.reportAgain();
    if (this.#isStopped) this.#signal("the new agent");
    this.reconcile();
    if (this.#assigned.Singleton && !this.task.terminal) lease.start();
  }

  unassign(): void {
    this.#isWanted = false;
    this.stop("the servers");
  }

  stop(by: string): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    this.#signal(by);
    this.reconcile();
  }

  /** Ends the task's process, if it is running. */
  exit(how: string): void {
    const run = this.#run;
    if (run === undefined || !isRunning(run)) return;
    const { world } = this.#node;
    run.endMs = world.kernel.nowMs;
    world.addTrace(`${describeRun(run)} ${how}`);
    this.#agent?.life.post(run.endMs, "task ends", () => this.reconcile());
  }

  reconcile(): void {
    if (this.#agent === undefined) return;
    const { life, connection, lease } = this.#agent;
    if (this.#run === undefined && !this.#isStopped && (lease.isHeld || !this.#assigned.Singleton)) this.#start();
    const run = this.#run;
    if (run !== undefined && isRunning(run)) this.task.step(this.#node.region.flaws.at(-1), life);
    else if (run !== undefined || this.#isStopped) {
      this.task.end(false, life, run?.hasCompleted ? [] : this.#isWanted ? KILLED_BY_NODE : KILLED);
      lease.close();
    }
    const news = this.task.news();
    if (news === undefined) return;
    connection.outbox.add(news);
    if (this.task.terminal) void connection.outbox.flushed();
  }

  #granted(grant: LeaseGrant): void {
    const { world, skew } = this.#node;
    this.#grant = grant;
    if (this.#watchdog !== undefined) this.#watchdog.run = undefined;
    this.#watchdog = world.kernel.at(grant.killAtMs / skew.rate, "watchdog", () =>
      this.exit("is killed at its deadline"),
    );
    this.reconcile();
  }

  #start(): void {
    const { world, region, name: node } = this.#node;
    const { ID: allocId, Name: name, TaskGroup: group } = this.#assigned;
    const run: TaskRun = {
      region: region.name,
      node,
      allocId,
      name,
      group,
      job: this.task.job,
      epoch: this.#grant?.epoch ?? 0,
      startMs: world.kernel.nowMs,
      isStopping: false,
      endMs: Number.POSITIVE_INFINITY,
      hasCompleted: false,
    };
    this.#run = run;
    if ((world.runs.at(-1) ?? run).region !== run.region) world.reach("new holder");
    world.runs.push(run);
    world.addTrace(`${describeRun(run)} starts`);
    const { RUNS_MS } = this.task.job.TaskGroups[0]?.Tasks[0]?.Env ?? {};
    if (!RUNS_MS) return;
    world.reach("periodic launch");
    world.kernel.after(Number(RUNS_MS), "task completes", () => {
      run.hasCompleted = isRunning(run);
      this.exit("completes");
    });
  }

  #signal(by: string): void {
    const run = this.#run;
    if (run === undefined || !isRunning(run)) return;
    const { world } = this.#node;
    const { Env, KillTimeout = 0 } = this.task.job.TaskGroups[0]?.Tasks[0] ?? {};
    run.isStopping = true;
    world.addTrace(`${describeRun(run)} is stopped by ${by}`);
    if (Env?.EXITS_MS) world.kernel.after(Number(Env.EXITS_MS), "task exits", () => this.exit("exits"));
    void this.#agent?.life.clock.after(KillTimeout / MILLISECOND).then(() => this.exit("is killed after kill_timeout"));
  }
}

export function isRunning({ endMs }: TaskRun): boolean {
  return endMs === Number.POSITIVE_INFINITY;
}

export function describeRun({ name, allocId, node, epoch }: TaskRun): string {
  return `${name} (${allocId.slice(0, 8)} on ${node}, epoch ${epoch})`;
}
