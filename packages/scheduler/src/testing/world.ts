import { type Random, SECOND, STOPPED_BY_NODE } from "@steppe/model";
import {
  ClaimLease,
  type Command,
  type Deployment,
  Entry,
  type Evaluation,
  type Job,
  JobFailover,
  type Node,
  type Outcome,
  type Plan,
  TaskState,
} from "@steppe/proto";
import { seededRandom } from "@steppe/runtime/internal";
import { type AllocationView, apply, isOpen, LOG_VERSION, State } from "@steppe/state";
import { VerdictCache } from "../feasible/verdict-cache.ts";
import { schedule } from "../schedule.ts";

type Kind = NonNullable<Command["Kind"]>;

/**
 * A region's state without servers. Commands apply immediately, and the test decides when evaluations are processed.
 */
export class World {
  readonly state: State = new State();
  readonly random: Random;
  readonly cache: VerdictCache = new VerdictCache();
  /** Unix nanoseconds. */
  now = 1_000_000 * SECOND;

  /** With an old `logVersion`, the test stores what an earlier release did, and then calls `raiseLogVersion`. */
  constructor(seed = 1, logVersion: number = LOG_VERSION) {
    this.random = seededRandom(seed);
    if (logVersion > 0) this.raiseLogVersion(logVersion);
  }

  /** Applies one command, after encoding and decoding it as the log would. */
  run(kind: Kind): Outcome {
    const entry = Entry.create({ Time: this.now, Commands: [{ IDSeed: this.random.bytes(16), Kind: kind }] });
    const { outcomes } = apply(this.state, this.state.index + 1, Entry.decode(Entry.encode(entry).finish()));
    return outcomes[0] as Outcome;
  }

  raiseLogVersion(Version: number = LOG_VERSION): void {
    this.run({ $case: "RaiseLogVersion", value: { Version } });
  }

  addNodes(...nodes: Node[]): void {
    for (const node of nodes) this.run({ $case: "RegisterNode", value: { Node: { ...node, ComputedClass: "" } } });
  }

  setStatus(node: string, status: string): void {
    const value = { NodeIDs: [node], Status: status, Message: "", Term: 0 };
    this.run({ $case: "UpdateNodeStatus", value });
  }

  setEligibility(node: string, eligibility: string): void {
    this.run({ $case: "UpdateNodeEligibility", value: { NodeID: node, Eligibility: eligibility } });
  }

  drain(node: string, deadline = 0, ignoreSystemJobs = false): void {
    const spec = { Deadline: deadline, IgnoreSystemJobs: ignoreSystemJobs };
    this.run({
      $case: "UpdateNodeDrain",
      value: { NodeID: node, DrainSpec: spec, AccessorID: "", MarkEligible: false, Meta: {} },
    });
  }

  /** Marks allocations for migration, as the leader's drainer does. */
  migrate(...allocations: AllocationView[]): void {
    const value = { Term: this.#leaseTerm(), AllocIDs: allocations.map(({ ID }) => ID) };
    this.run({ $case: "MigrateAllocations", value });
  }

  /** Registers the job and returns the resulting evaluation. */
  register(job: Job): Evaluation {
    const value = {
      Job: job,
      EnforceIndex: false,
      JobModifyIndex: 0,
      EvalPriority: 0,
      Submission: undefined,
      CheckPlace: false,
      PreserveCounts: false,
      PreserveResources: false,
    };
    return this.evaluation(this.run({ $case: "RegisterJob", value }).EvalID);
  }

  deregister(job: Job, purge = false): Evaluation {
    const value = { Namespace: job.Namespace, JobID: job.ID, Purge: purge, EvalPriority: 0, NoShutdownDelay: false };
    return this.evaluation(this.run({ $case: "DeregisterJob", value }).EvalID);
  }

  evaluate(job: Job, forceReschedule = false): Evaluation {
    const value = { Namespace: job.Namespace, JobID: job.ID, ForceReschedule: forceReschedule };
    return this.evaluation(this.run({ $case: "EvaluateJob", value }).EvalID);
  }

  /** Reports an allocation's client status, as its node would. `healthy` is the allocation's deployment health. */
  report(allocation: AllocationView, status: string, tasks: Record<string, TaskState> = {}, healthy?: boolean): void {
    const { ID, DeploymentID } = allocation;
    const update = {
      ID,
      ClientStatus: status,
      ClientDescription: "",
      TaskStates: tasks,
      NetworkStatus: undefined,
      FailingChecks: undefined,
      Services: [],
    };
    const health = { Healthy: healthy, Timestamp: this.now, Canary: false, ModifyIndex: 0 };
    const DeploymentStatus = healthy === undefined ? undefined : health;
    const value = { Updates: [{ ...update, DeploymentStatus, DeploymentID }] };
    this.run({ $case: "UpdateAllocations", value });
  }

  /** Reports that the node stopped the allocation on its own initiative. */
  reportStoppedByNode(allocation: AllocationView): void {
    const Events = [{ Type: "Killing", KillReason: STOPPED_BY_NODE }, { Type: "Killed" }];
    this.report(allocation, "complete", { task: TaskState.create({ State: "dead", Events }) });
  }

  /** The newest deployment of a job. */
  deployment(job: Job): Deployment {
    const entry = this.state.deployments.latest(job.Namespace, job.ID);
    if (entry === undefined) throw new Error(`job ${job.ID} has no deployment`);
    return entry.deployment;
  }

  /** One step of a rollout: reports all live allocations as healthy, then evaluates the job. */
  heal(job: Job): Plan {
    for (const allocation of this.live(job)) this.report(allocation, "running", {}, true);
    return this.process(this.evaluate(job));
  }

  /** Repeats `heal` until the deployment is no longer running. */
  rollOut(job: Job): void {
    for (let steps = 0; this.deployment(job).Status === "running"; steps++) {
      if (steps > 100) throw new Error(`the deployment of ${job.ID} does not come to an end`);
      this.heal(job);
    }
  }

  /** Allows the allocations to be rescheduled, as the deployment watcher does when they become unhealthy. */
  mayReplace(...allocations: AllocationView[]): void {
    const Advances = allocations.map(({ ID, DeploymentID }) => ({ DeploymentID, ReplaceAllocIDs: [ID] }));
    this.run({ $case: "AdvanceDeployments", value: { Term: this.#leaseTerm(), Advances } });
  }

  /** Adds `Count` to each group's count, as the leader's failover duty does. */
  setExtra({ Namespace, ID: JobID, TaskGroups }: Job, Count: number): void {
    const Extra = Count === 0 ? [] : TaskGroups.map(({ Name }) => ({ Name, Count }));
    const Jobs = [JobFailover.create({ Namespace, JobID, Extra, Covers: Count > 0 ? [{ Region: "lost" }] : [] })];
    this.run({ $case: "SetFailovers", value: { Term: this.#leaseTerm(), Jobs, Index: 0 } });
  }

  /** The lease term that leader-only commands need. Claims the lease if nobody holds it. */
  #leaseTerm(): number {
    const { lease } = this.state;
    if (lease !== undefined && lease.Expires > this.now) return lease.Term;
    const claim = ClaimLease.create({ Holder: "world", TTL: 3600 * SECOND });
    return this.run({ $case: "ClaimLease", value: claim }).Term;
  }

  promote(job: Job): Outcome {
    const { ID: DeploymentID } = this.deployment(job);
    return this.run({ $case: "PromoteDeployment", value: { Term: 0, DeploymentID, All: true, Groups: [] } });
  }

  evaluation(id: string): Evaluation {
    const evaluation = this.state.evaluations.get(id);
    if (evaluation === undefined) throw new Error(`no evaluation ${id}`);
    return evaluation;
  }

  plan(evaluation: Evaluation): Plan {
    return schedule(this.state, evaluation, { now: this.now, random: this.random, cache: this.cache });
  }

  apply(plan: Plan): Outcome {
    return this.run({ $case: "ApplyPlan", value: plan });
  }

  /** Plans the evaluation, applies the plan and returns it. Throws if any part of the plan is rejected. */
  process(evaluation: Evaluation): Plan {
    const plan = this.plan(this.evaluation(evaluation.ID));
    const { RejectedNodes, Refusal } = this.apply(plan);
    if (Refusal !== undefined || RejectedNodes.length > 0)
      throw new Error("a plan of the newest state was not taken whole");
    return plan;
  }

  /** Evaluations that a worker would get now. */
  due(): Evaluation[] {
    return [...this.state.evaluations.byId.values()].filter(
      (it) => it.Status === "pending" && it.WaitUntil <= this.now,
    );
  }

  /** Processes due evaluations, including newly created ones, until none is left. */
  settle(): void {
    for (let rounds = 0; ; rounds++) {
      const [next] = this.due();
      if (next === undefined) return;
      if (rounds > 1_000) throw new Error("evaluations do not come to an end");
      this.process(next);
    }
  }

  /** Processes all blocked evaluations, as happens when capacity becomes available. */
  unblock(): void {
    for (const evaluation of [...this.state.evaluations.byId.values()]) {
      if (evaluation.Status === "blocked" && isOpen(this.evaluation(evaluation.ID))) this.process(evaluation);
    }
  }

  allocations(job: Job): AllocationView[] {
    return [...(this.state.jobs.get(job.Namespace, job.ID)?.allocations ?? [])];
  }

  live(job: Job): AllocationView[] {
    return this.allocations(job).filter(({ terminal }) => !terminal);
  }

  /** The sorted names of the live allocations, such as `web[0]`. */
  names(job: Job): string[] {
    return this.live(job)
      .map(({ TaskGroup, NameIndex }) => `${TaskGroup}[${NameIndex}]`)
      .sort();
  }
}
