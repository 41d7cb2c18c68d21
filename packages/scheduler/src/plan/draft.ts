import { own, recordOf, setOwn } from "@steppe/model";
import {
  type AllocMetric,
  type Deployment,
  type DeploymentStatusUpdate,
  DesiredUpdates,
  type Evaluation,
  FollowUps,
  InPlaceUpdates,
  type Job,
  Plan,
  PlanAnnotations,
  PlanResult,
  Resources,
  Stops,
  type TaskGroup,
} from "@steppe/proto";
import type { AllocationView, StateView } from "@steppe/state";
import type { SchedulerContext } from "../context.ts";
import type { Verdicts } from "../feasible/verdicts.ts";
import type { Scratch } from "../scratch.ts";
import { blockedEvaluation } from "./evaluations.ts";
import { Rows } from "./rows.ts";
import { STOP, type StopReason } from "./stop-reasons.ts";

const DRAINED =
  "a node drain stopped unfinished allocations of this batch job, and they are not rescheduled; to run them elsewhere, register the job again, or stop them manually before draining";

/** Explains why some allocations of a group could not be placed. */
interface Shortfall {
  readonly metric: AllocMetric;
  readonly verdicts: Verdicts;
}

/** A plan under construction. `finish` builds the `Plan` message, with allocation IDs and the evaluation's result. */
export class Draft {
  /** The live allocations that the plan stops. Their resources are available to its placements. */
  readonly stopped: AllocationView[] = [];
  readonly #view: StateView;
  readonly #evaluation: Evaluation;
  readonly #context: SchedulerContext;
  readonly #job: Job | undefined;
  readonly #scratch: Scratch;
  readonly #stops: Map<StopReason, string[]> = new Map();
  readonly #inPlace: Map<string, string[]> = new Map();
  readonly #disconnects: string[] = [];
  readonly #reconnects: string[] = [];
  readonly #rows: Rows[] = [];
  readonly #followUps: FollowUps[] = [];
  readonly #evaluations: Evaluation[] = [];
  readonly #queued: Map<string, number> = new Map();
  readonly #shortfalls: Map<string, Shortfall> = new Map();
  readonly #desired: Map<string, DesiredUpdates> = new Map();
  /** A note for the user, which becomes the evaluation's `StatusDescription`. */
  #note = "";
  readonly #deploymentUpdates: DeploymentStatusUpdate[] = [];
  #deployment: Deployment | undefined = undefined;
  #isDetached = false;
  #deploymentId = "";

  constructor(
    view: StateView,
    evaluation: Evaluation,
    job: Job | undefined,
    context: SchedulerContext,
    scratch: Scratch,
  ) {
    this.#scratch = scratch;
    this.#view = view;
    this.#evaluation = evaluation;
    this.#job = job;
    this.#context = context;
    for (const group of job?.TaskGroups ?? []) this.#queued.set(group.Name, 0);
  }

  stop(allocation: AllocationView, reason: StopReason): void {
    if (reason === STOP.drained) this.#note = DRAINED;
    if (!allocation.terminal) this.stopped.push(allocation);
    append(this.#stops, reason, allocation.ID);
  }

  updateInPlace(allocation: AllocationView): void {
    append(this.#inPlace, allocation.TaskGroup, allocation.ID);
  }

  /** Marks an allocation on a disconnected node as unknown. The allocation keeps its resources on the node. */
  disconnect(allocation: AllocationView): void {
    this.#disconnects.push(allocation.ID);
  }

  /** Marks an unknown allocation as reconnected, so that it keeps running. */
  reconnect(allocation: AllocationView): void {
    this.#reconnects.push(allocation.ID);
  }

  /** Creates a deployment, which all placements and in-place updates of this plan join. */
  begin(deployment: Deployment): void {
    this.#deployment = deployment;
    this.#deploymentId = deployment.ID;
  }

  /** Makes the plan's placements and in-place updates join an existing deployment. */
  partOf(deploymentId: string): void {
    this.#deploymentId = deploymentId;
  }

  /** Keeps the deployment out of the evaluation's result, so that a client that monitors the evaluation does not wait for it. */
  detachEvaluation(): void {
    this.#isDetached = true;
  }

  updateDeployment(update: DeploymentStatusUpdate): void {
    this.#deploymentUpdates.push(update);
  }

  /** Sets the counts of changes that a dry run shows for the group. */
  annotate(group: string, desired: DesiredUpdates): void {
    this.#desired.set(group, desired);
  }

  /** The group's dry-run counts, for the caller to increment. */
  updatesOf(group: string): DesiredUpdates {
    const desired = this.#desired.get(group) ?? DesiredUpdates.create();
    this.#desired.set(group, desired);
    return desired;
  }

  /** Starts a list of placements for the group. Pass `version` if they run an older version of the job. */
  rows(group: TaskGroup, version?: Job): Rows {
    const rows = new Rows(group, this.#view.nodes, this.#scratch, version?.Version);
    this.#rows.push(rows);
    return rows;
  }

  /** Records that `waiting` allocations of the group could not be placed. */
  recordUnplaced(group: string, waiting: number, metric: AllocMetric, verdicts: Verdicts): void {
    metric.CoalescedFailures = waiting - 1;
    const { cpu = 0, memory = 0 } = metric.DimensionExhausted;
    for (const task of cpu + memory > 0
      ? (this.#job?.TaskGroups.find(({ Name }) => Name === group)?.Tasks ?? [])
      : []) {
      const lacking = (nodes: number, amount = 0) => (nodes > 0 ? amount * waiting : 0);
      const { CPU, MemoryMB } = task.Resources ?? {};
      setOwn(
        metric.ResourcesExhausted,
        task.Name,
        Resources.create({ CPU: lacking(cpu, CPU), MemoryMB: lacking(memory, MemoryMB) }),
      );
    }
    this.#queued.set(group, (this.#queued.get(group) ?? 0) + waiting);
    this.#shortfalls.set(group, { metric, verdicts });
  }

  /** Adds a delayed evaluation, and links the allocations that wait for it. */
  followUp(evaluation: Evaluation, allocations: readonly AllocationView[]): void {
    this.#evaluations.push(evaluation);
    this.#followUps.push(FollowUps.create({ EvalID: evaluation.ID, AllocIDs: allocations.map(({ ID }) => ID) }));
  }

  finish(): Plan {
    const Result = this.#close();
    // The fields are not passed to Plan.create, which would copy the placement columns.
    return {
      ...Plan.create(),
      EvalID: this.#evaluation.ID,
      Namespace: this.#evaluation.Namespace,
      JobID: this.#evaluation.JobID,
      JobVersion: this.#job?.Version ?? 0,
      JobCreateIndex: this.#job?.CreateIndex ?? 0,
      JobModifyIndex: this.#job?.JobModifyIndex ?? 0,
      SnapshotIndex: this.#view.index,
      AllAtOnce: this.#job?.AllAtOnce ?? false,
      ...this.#changes(),
      Disconnects: this.#disconnects,
      Reconnects: this.#reconnects,
      Deployment: this.#deployment,
      DeploymentID: this.#deploymentId,
      DeploymentUpdates: this.#deploymentUpdates,
      Evaluations: this.#evaluations,
      Result,
    };
  }

  #changes(): Pick<Plan, "Stops" | "InPlaceUpdates" | "Placements" | "FollowUps"> {
    return {
      Stops: [...this.#stops].map(([reason, AllocIDs]) =>
        Stops.create({
          AllocIDs,
          DesiredStatus: "stop",
          DesiredDescription: reason.description,
          ClientStatus: reason.clientStatus,
        }),
      ),
      InPlaceUpdates: [...this.#inPlace].map(([TaskGroup, AllocIDs]) => InPlaceUpdates.create({ TaskGroup, AllocIDs })),
      Placements: this.#rows.filter(({ length }) => length > 0).map((rows) => rows.finish(this.#context.random)),
      FollowUps: this.#followUps,
    };
  }

  /**
   * Builds the evaluation's result. Failed placements are handed to a new blocked evaluation. An evaluation that is
   * already blocked stays blocked instead, until all placements succeed.
   */
  #close(): PlanResult {
    for (const rows of this.#rows) {
      if (rows.evictions > 0) this.updatesOf(rows.group).Preemptions += rows.evictions;
    }
    // The fields are not passed to PlanResult.create, which would copy the metrics.
    const result: PlanResult = {
      ...PlanResult.create(),
      Status: "complete",
      StatusDescription: this.#note,
      DeploymentID: this.#isDetached ? "" : this.#deploymentId,
      Annotations: { ...PlanAnnotations.create(), DesiredTGUpdates: recordOf(this.#desired) },
      QueuedAllocations: recordOf(this.#queued),
      FailedTGAllocs: recordOf([...this.#shortfalls].map(([group, { metric }]) => [group, metric])),
    };
    if (this.#shortfalls.size === 0) return result;
    const wakeUp = this.#wakeUp();
    if (this.#evaluation.Status === "blocked") {
      return { ...result, ...wakeUp, Status: "blocked", StatusDescription: this.#evaluation.StatusDescription };
    }
    const { FailedTGAllocs } = result;
    const fields = { ...wakeUp, FailedTGAllocs, SnapshotIndex: this.#view.index };
    const blocked = blockedEvaluation(this.#evaluation, this.#job, this.#context.random.id(), fields);
    this.#evaluations.push(blocked);
    return { ...result, BlockedEval: blocked.ID };
  }

  /** The node classes that can unblock the evaluation: the classes eligible for any group with failed placements. */
  #wakeUp(): Pick<Evaluation, "ClassEligibility" | "EscapedComputedClass"> {
    const ClassEligibility: Record<string, boolean> = {};
    let EscapedComputedClass = false;
    for (const { verdicts } of this.#shortfalls.values()) {
      EscapedComputedClass ||= verdicts.escapesClass;
      for (const [name, eligible] of Object.entries(verdicts.classEligibility(this.#view.nodes))) {
        setOwn(ClassEligibility, name, eligible || (own(ClassEligibility, name) ?? false));
      }
    }
    return { ClassEligibility, EscapedComputedClass };
  }
}

function append<K>(lists: Map<K, string[]>, key: K, id: string): void {
  const list = lists.get(key);
  if (list === undefined) lists.set(key, [id]);
  else list.push(id);
}
