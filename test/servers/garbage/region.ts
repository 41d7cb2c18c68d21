import { progressOf } from "@steppe/federation";
import { HOUR, MINUTE } from "@steppe/model";
import { mockNode } from "@steppe/model/internal";
import {
  ClaimLease,
  Command,
  type DeepPartial,
  type Evaluation,
  type Job,
  type Node,
  type Outcome,
  TaskState,
} from "@steppe/proto";
import { World } from "@steppe/scheduler/internal";
import { type AllocationView, type DeploymentView, groupOf, isOpen, type JobView, startVersionOf } from "@steppe/state";
import { decideDeployment, seenIndexOf } from "../../../packages/leader/src/deployment/decide.ts";
import { decideDrains } from "../../../packages/leader/src/drain/decide.ts";
import { findGarbage, type Garbage } from "../../../packages/leader/src/gc/decide.ts";
import { GC_SETTINGS } from "../../../packages/leader/src/gc/deps.ts";
import { cutoffsAt } from "../../../packages/leader/src/gc/loop.ts";
import { launchNow } from "../../../packages/leader/src/periodic/decide.ts";
import { cronTicks } from "../../../packages/server/src/cron.ts";
import { jobOf, type Kind, type Spec, type Step } from "./histories.ts";

type Write = NonNullable<Command["Kind"]>;

const JOB = { Namespace: "default", JobID: "job" };
/** Enough for any rollout. Time stands still during the rounds, so a task that fails at once can loop. */
const ROUNDS_MAX = 20;

function nodeWithVolume(counter: number): Node {
  const ID = `volume-${counter}`;
  const RequestedCapabilities = [{ AccessMode: "single-node-writer", AttachmentMode: "file-system" }];
  const DynamicVolumes = [{ ID, Name: "data", Namespace: "default", State: "ready", RequestedCapabilities }];
  return mockNode({ HostVolumes: { data: { Name: "data", ID } }, DynamicVolumes }, counter);
}

/**
 * A region with the real state machine, scheduler and decisions of the leader, and with simulated nodes. It is
 * deterministic: two regions that decide alike have the same IDs and log indexes.
 */
export class Region extends World {
  readonly #kind: Kind;
  readonly #term: number;
  #nodes: readonly Node[] = [0, 1, 2, 3].map(nodeWithVolume);
  #spec: Spec;
  #stalls = 0;
  /** The answer to the last write of a user. */
  #answer: Outcome | undefined = undefined;

  constructor(kind: Kind, spec: Spec) {
    super();
    this.#kind = kind;
    this.#spec = spec;
    this.#term = this.run({ $case: "ClaimLease", value: ClaimLease.create({ Holder: "a", TTL: 1e6 * HOUR }) }).Term;
    this.addNodes(...this.#nodes.slice(0, 2));
    this.play(["run", 0]);
  }

  play(step: Step): void {
    this.#answer = this.#act(step) ?? undefined;
    if (this.#stalls-- <= 0) this.react();
  }

  /** The garbage of a forced collection, or of one with the default thresholds. */
  scan(isForced: boolean): Garbage {
    const found = [...findGarbage(this.state, cutoffsAt(isForced ? Infinity : this.now, GC_SETTINGS))];
    return {
      Jobs: found.flatMap((it) => it.Jobs),
      EvalIDs: found.flatMap((it) => it.EvalIDs),
      AllocIDs: found.flatMap((it) => it.AllocIDs),
      DeploymentIDs: found.flatMap((it) => it.DeploymentIDs),
      NodeIDs: found.flatMap((it) => it.NodeIDs),
    };
  }

  collect(garbage: Partial<Garbage>): void {
    this.#write("CollectGarbage", garbage);
    // The machine of a collected node returns as a new node.
    const isGone = ({ ID }: Node) => garbage.NodeIDs?.includes(ID) && this.state.nodes.get(ID) === undefined;
    this.#nodes = this.#nodes.map((it, n) => (isGone(it) ? nodeWithVolume(4 * this.state.index + n) : it));
  }

  /** All that has been decided, and all that other regions decide by. */
  decisions(): string[] {
    const { jobs, evaluations } = this.state;
    const waiting = [...evaluations.byId.values()].filter(isOpen);
    return [
      `answer: ${this.#answer?.Refusal?.Message ?? this.#answer?.JobID}`,
      ...[...jobs.byKey.values()].flatMap((it) => this.#decisionsOf(it)),
      ...this.#live().map(({ ID, JobID, TaskGroup, NameIndex, Job, NodeID, RescheduleTracker }) => {
        const delays = RescheduleTracker?.Events.map(({ Delay }) => Delay);
        return `${JobID}.${TaskGroup}[${NameIndex}] v${Job.Version} on ${NodeID} as ${ID}, after delays ${delays}`;
      }),
      ...waiting.map((it) => `evaluation of ${it.JobID}: ${it.TriggeredBy}, ${it.Status} until ${it.WaitUntil}`),
      // A task that was started and has failed within one step shows only here.
      `${this.state.index} writes`,
    ];
  }

  #decisionsOf(entry: JobView): string[] {
    const { ID, Namespace, Status, TaskGroups } = entry.job;
    const latest = this.state.deployments.latest(Namespace, ID);
    const starts = TaskGroups.map((it) => startVersionOf(this.state, entry, it)?.version.Version);
    return [
      `${ID} is ${Status}, has ${entry.versions.map((it) => `v${it.Version}${it.Stable ? " stable" : ""}`)}`,
      `${ID} starts ${starts}, deploys ${latest?.active ? JSON.stringify(latest.deployment) : "nothing"}`,
      `${ID} reports ${entry.rollout === 0 ? "nothing" : JSON.stringify(progressOf(this.state, entry.key))}`,
    ];
  }

  // biome-ignore lint/suspicious/noConfusingVoidType: only the writes of users have an answer
  #act([name, argument]: Step): Outcome | void {
    const pick = <T>(items: readonly T[]) => items[Number(argument) % items.length];
    const entry = this.state.jobs.get(JOB.Namespace, JOB.JobID);
    const latest = this.state.deployments.latest(JOB.Namespace, JOB.JobID);
    const DeploymentID = latest?.active ? latest.deployment.ID : "";
    const task = pick(this.#live().filter((it) => this.#isReachable(it)));
    const node = pick(this.#nodes) as Node;
    switch (name) {
      case "run":
        return this.#submit();
      case "change":
        this.#spec = { ...this.#spec, ...argument };
        return this.#submit();
      case "stop":
      case "purge":
        return this.#write("DeregisterJob", { ...JOB, Purge: name === "purge" });
      case "evaluate":
      case "reschedule now":
        return this.#write("EvaluateJob", { ...JOB, ForceReschedule: name === "reschedule now" });
      case "tag":
      case "untag":
        return this.#write("TagJobVersion", {
          ...JOB,
          Name: "tag",
          Version: entry?.job.Version ?? 0,
          Remove: name === "untag",
        });
      case "scale":
        return this.#write("ScaleJob", { ...JOB, Group: entry?.job.TaskGroups[0]?.Name ?? "", Count: argument });
      case "revert":
        return this.#write("RevertJob", { ...JOB, JobVersion: pick(entry?.versions ?? [])?.Version ?? 0 });
      case "promote":
        return this.#write("PromoteDeployment", { DeploymentID, All: true });
      case "fail deployment":
        return this.#write("FailDeployment", { DeploymentID });
      case "pause":
      case "resume":
        return this.#write("PauseDeployment", { DeploymentID, Pause: name === "pause" });
      case "dispatch":
        return this.#write("DispatchJob", { ...JOB, IdempotencyToken: argument });
      case "launch":
        return this.#write("LaunchPeriodic", { ...JOB, Forced: true, LaunchTime: this.now });
      case "alloc stop":
      case "alloc reschedule":
        return this.#write("StopAllocation", { AllocID: task?.ID ?? "", Reschedule: name === "alloc reschedule" });
      case "task fails":
      case "task exits":
        return task && this.#end(task, name === "task fails");
      case "node stops task":
        return task && this.reportStoppedByNode(task);
      case "node up":
        return this.addNodes(node);
      case "node down":
      case "node disconnects":
        return this.setStatus(node.ID, name === "node down" ? "down" : "disconnected");
      case "drain":
        return this.drain(node.ID, 10 * MINUTE);
      case "end drain":
        return this.#write("UpdateNodeDrain", { NodeID: node.ID, MarkEligible: true });
      case "take turn":
        return this.#write("MoveDeployment", { DeploymentID, From: "pending", Status: "running" });
      case "others succeed":
        return this.#write("MoveDeployment", { DeploymentID, From: "blocked", Status: "successful" });
      case "others prove":
        return this.#write("MoveDeployment", { DeploymentID, From: "pending", Status: "pending", Proved: true });
      case "take over":
        return this.#kind === "failover" && entry ? this.setExtra(entry.job, argument) : undefined;
      case "wait minutes":
        this.now += argument * MINUTE;
        return;
      case "stall":
        this.#stalls = 3;
        return;
    }
  }

  #submit(): Outcome {
    const Job = jobOf(this.#kind, this.#spec, this.state.index);
    if (Job.Multiregion === undefined) return this.#write("RegisterJob", { Job });
    return this.#write("RegisterCopy", { Register: { Job }, Rollout: this.now, First: true, Owed: JOB });
  }

  #write<Name extends Write["$case"]>(
    $case: Name,
    value: DeepPartial<Extract<Write, { $case: Name }>["value"]>,
  ): Outcome {
    return this.run(Command.create({ Kind: { $case, value } as Write }).Kind as Write);
  }

  /** Lets the scheduler, the nodes and the leader work until none has anything left to do. */
  react(): void {
    this.#schedule([...this.state.evaluations.byId.values()].filter((it) => it.Status === "blocked"));
    for (let rounds = 0, index = 0; index !== this.state.index && rounds < ROUNDS_MAX; rounds++) {
      index = this.state.index;
      this.#schedule(this.due());
      for (const it of [...this.state.allocations.byId.values()]) if (this.#isReachable(it)) this.#runOnNode(it);
      for (const it of [...this.state.deployments.byId.values()]) if (it.active) this.#watch(it);
      for (const it of [...this.state.jobs.periodic]) {
        const LaunchTime = launchNow(it, this.now, cronTicks);
        if (LaunchTime !== undefined) this.#write("LaunchPeriodic", { ...JOB, Term: this.#term, LaunchTime });
      }
      const { migrate, completed } = decideDrains(this.state, this.state.nodes.ids, this.now);
      if (migrate.length > 0) this.#write("MigrateAllocations", { Term: this.#term, AllocIDs: [...migrate] });
      if (completed.length > 0) this.#write("CompleteDrains", { Term: this.#term, NodeIDs: [...completed] });
    }
  }

  /** The evaluation of a rejected plan stays open, and is retried in the next round. */
  #schedule(evaluations: readonly Evaluation[]): void {
    for (const { ID } of evaluations) if (isOpen(this.evaluation(ID))) this.apply(this.plan(this.evaluation(ID)));
  }

  #watch(entry: DeploymentView): void {
    const { job, liveAllocations } = this.state.jobs.get(JOB.Namespace, JOB.JobID) as JobView;
    const seenIndex = seenIndexOf(this.state.evaluations.byId.values());
    const decision = decideDeployment(entry, job, liveAllocations, seenIndex, this.now);
    const of = { Term: this.#term, DeploymentID: entry.deployment.ID };
    if (decision.kind === "promote") this.#write("PromoteDeployment", { ...of, All: true });
    if (decision.kind === "fail") this.#write("FailDeployment", { ...of, Rollback: decision.rollback });
    if (decision.kind === "advance")
      this.#write("AdvanceDeployments", { ...of, Advances: [{ ...of, ReplaceAllocIDs: [...decision.replace] }] });
  }

  #runOnNode(allocation: AllocationView): void {
    if (allocation.clientTerminal) return;
    const command = commandOf(allocation.Job, allocation.TaskGroup);
    const isJudged = allocation.DeploymentID !== "" && allocation.isHealthy === undefined && command !== "hang";
    // A task that hangs does not end well when it is stopped.
    if (allocation.terminal && command === "hang") this.report(allocation, "complete");
    else if (allocation.terminal || command === "exit 1") this.#end(allocation, !allocation.terminal);
    else if (allocation.ClientStatus !== "running" || isJudged) {
      const task = TaskState.create({ State: "running", StartedAt: this.now });
      this.report(allocation, "running", { task }, isJudged ? command !== "fail checks" : undefined);
    }
  }

  #end(allocation: AllocationView, Failed: boolean): void {
    const task = TaskState.create({ State: "dead", Failed, FinishedAt: this.now });
    const isUnhealthy = Failed && allocation.DeploymentID !== "";
    this.report(allocation, Failed ? "failed" : "complete", { task }, isUnhealthy ? false : undefined);
  }

  #isReachable({ NodeID }: AllocationView): boolean {
    return this.state.nodes.get(NodeID)?.Status === "ready";
  }

  #live(): AllocationView[] {
    return [...this.state.allocations.byId.values()].filter((it) => !it.terminal);
  }
}

function commandOf(job: Job, group: string): unknown {
  return groupOf(job, group)?.Tasks[0]?.Config?.command;
}
