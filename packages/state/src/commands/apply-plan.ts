import { ALLOCATION_DESCRIPTIONS, evaluationSuccessful, own, sameMessage } from "@steppe/model";
import type { Outcome, Placements, Plan, PlanResult } from "@steppe/proto";
import { groupSummary } from "../job-summary.ts";
import { logSupports } from "../log-version.ts";
import { movesCounts } from "../start-version.ts";
import type { State } from "../state.ts";
import { done, refuse, type Step } from "../step.ts";
import { AllocationState, askOf, groupOf, type Origin } from "../tables/allocations.ts";
import type { DeploymentEntry } from "../tables/deployments.ts";
import { isOpen } from "../tables/evaluations.ts";
import type { JobState } from "../tables/jobs.ts";
import { compactMetrics } from "../tables/metrics.ts";
import { cancelBlocked, supersedeBlocked } from "./blocked-evaluations.ts";
import { checkPlan, nameCheck, type Row } from "./check-plan.ts";
import { activeDeployment, countJoined, decide, type Joined, joinDeployment, succeed } from "./deployment-lifecycle.ts";
import { followPlacements } from "./deployment-totals.ts";
import { loseIfAbandoned } from "./lost-allocations.ts";
import { evaluatePreempted, preempt } from "./preempt.ts";
import { withPromotion } from "./promote-registration.ts";
import { followUnplacedUpdate } from "./unplaced-update.ts";

/**
 * Commits the placements of a plan that still fit, and ends the plan's evaluation if all of them do. Otherwise the
 * outcome lists the nodes with rejected placements, and the worker schedules again.
 */
export function applyPlan(state: State, step: Step, plan: Plan): Outcome {
  const evaluation = state.evaluations.get(plan.EvalID);
  if (evaluation === undefined || !isOpen(evaluation)) {
    return refuse(step, "stale-plan", `evaluation ${plan.EvalID} is not open`);
  }
  const job = state.jobs.get(plan.Namespace, plan.JobID);
  if (!matchesJob(plan, job)) return refuse(step, "stale-plan", `job ${plan.JobID} changed while its plan was made`);
  if (!matchesDeployment(state, plan, job)) {
    return refuse(step, "stale-plan", `the deployment of job ${plan.JobID} changed while its plan was made`);
  }
  const stopped = stoppedBy(state, plan);
  const disconnected = disconnectedBy(state, plan);
  const checked =
    job === undefined
      ? { rows: [], rejectedNodes: new Set<string>() }
      : checkPlan(state, job, plan, stopped, disconnected);
  if (plan.AllAtOnce && checked.rejectedNodes.size > 0) {
    return done(step, { RejectedNodes: [...checked.rejectedNodes] });
  }
  const rejectedNodes = new Set(checked.rejectedNodes);
  stop(state, step, plan);
  disconnect(state, step, disconnected);
  if (job !== undefined) {
    const deployment = begin(state, step, job, plan);
    const placing: Placing = {
      evalId: evaluation.ID,
      origins: new Map(),
      deployment,
      joined: new Map(),
      preemptedJobs: new Set(),
    };
    updateInPlace(state, step, job, plan, placing);
    for (const row of checked.rows) place(state, step, job, row, placing);
    if (deployment !== undefined) countJoined(state, step, deployment, placing.joined);
    for (const nodeId of reconnect(state, step, job, plan)) rejectedNodes.add(nodeId);
    evaluatePreempted(state, step, placing.preemptedJobs);
  }
  followUp(state, step, plan);
  if (rejectedNodes.size === 0) finish(state, step, plan, job);
  if (job !== undefined) state.refreshStatus(step, job);
  return done(step, { Placed: checked.rows.length, RejectedNodes: [...rejectedNodes] });
}

/** Whether the plan was made for the job's current version. */
function matchesJob(plan: Plan, job: JobState | undefined): boolean {
  if (job === undefined) return plan.JobCreateIndex === 0;
  return plan.JobCreateIndex === job.job.CreateIndex && plan.JobModifyIndex === job.job.JobModifyIndex;
}

/**
 * Whether the plan's view of the deployment still holds: an existing deployment has not been paused, promoted or ended
 * since the plan was made, and a new deployment would be the job's only active one.
 */
function matchesDeployment(state: State, plan: Plan, job: JobState | undefined): boolean {
  if (plan.Deployment !== undefined) return job !== undefined && activeDeployment(state, job) === undefined;
  if (plan.DeploymentID === "") return true;
  const entry = state.deployments.get(plan.DeploymentID);
  return entry?.active === true && entry.decidedIndex <= plan.SnapshotIndex;
}

/** Returns the deployment that the plan's allocations join, and creates it if the plan starts a new one. */
function begin(state: State, step: Step, job: JobState, plan: Plan): DeploymentEntry | undefined {
  if (plan.Deployment === undefined) return state.deployments.get(plan.DeploymentID);
  const { CreateIndex, ModifyIndex, JobModifyIndex, Version } = job.job;
  return state.putDeployment(step, {
    ...withPromotion(state, job, plan.Deployment),
    JobVersion: Version,
    JobModifyIndex: ModifyIndex,
    JobSpecModifyIndex: JobModifyIndex,
    JobCreateIndex: CreateIndex,
    CreateIndex: step.index,
    CreateTime: step.time,
  });
}

function stoppedBy(state: State, plan: Plan): Set<AllocationState> {
  const stopped = new Set<AllocationState>();
  for (const stops of plan.Stops) {
    for (const id of stops.AllocIDs) {
      const allocation = state.allocations.get(id);
      if (allocation !== undefined && !allocation.terminal) stopped.add(allocation);
    }
  }
  return stopped;
}

/** The live allocations that the plan marks as disconnected. They give up their names but keep their resources. */
function disconnectedBy(state: State, plan: Plan): Set<AllocationState> {
  const disconnected = new Set<AllocationState>();
  for (const id of plan.Disconnects) {
    const allocation = state.allocations.get(id);
    if (allocation !== undefined && !allocation.terminal) disconnected.add(allocation);
  }
  return disconnected;
}

function disconnect(state: State, step: Step, disconnected: ReadonlySet<AllocationState>): void {
  for (const allocation of disconnected) {
    // On reconnecting, the node agent sees this change and reports the allocation's real status.
    state.changeAllocation(step, allocation, true, (it) => {
      it.ClientStatus = "unknown";
      it.ClientDescription = ALLOCATION_DESCRIPTIONS.unknown;
      it.amend({ UnknownSince: step.time });
    });
  }
}

/**
 * Gives reconnected allocations their names back. An allocation whose name is now held by another is rejected; returns
 * the node IDs of the rejected allocations.
 */
function reconnect(state: State, step: Step, job: JobState, plan: Plan): string[] {
  if (plan.Reconnects.length === 0) return [];
  const refused: string[] = [];
  const perNode = job.job.Type === "system" || job.job.Type === "sysbatch";
  const isNameTaken = nameCheck(state, job);
  for (const id of plan.Reconnects) {
    const allocation = state.allocations.get(id);
    if (allocation === undefined || allocation.terminal || allocation.UnknownSince === 0) continue;
    if (!perNode && isNameTaken(allocation)) {
      refused.push(allocation.NodeID);
      continue;
    }
    state.changeAllocation(step, allocation, true, (it) => {
      it.amend({ UnknownSince: 0, FollowupEvalID: "" });
      it.ClientDescription = "";
    });
  }
  return refused;
}

function stop(state: State, step: Step, plan: Plan): void {
  for (const { AllocIDs, DesiredStatus, DesiredDescription, ClientStatus, FollowupEvalID } of plan.Stops) {
    for (const id of AllocIDs) {
      const allocation = state.allocations.get(id);
      if (allocation === undefined) continue;
      state.changeAllocation(step, allocation, true, (it) => {
        it.DesiredStatus = state.texts.of(DesiredStatus);
        it.amend({
          DesiredDescription: state.texts.of(DesiredDescription),
          FollowupEvalID: FollowupEvalID || it.FollowupEvalID,
        });
        if (ClientStatus !== "" && !it.clientTerminal) it.ClientStatus = state.texts.of(ClientStatus);
      });
      loseIfAbandoned(state, step, allocation);
    }
  }
}

/** Moves running allocations to the new job version, for changes that their tasks would not notice. */
function updateInPlace(state: State, step: Step, job: JobState, plan: Plan, placing: Placing): void {
  for (const { TaskGroup, AllocIDs } of plan.InPlaceUpdates) {
    const group = groupOf(job.job, TaskGroup);
    if (group === undefined) continue;
    for (const id of AllocIDs) {
      const allocation = state.allocations.get(id);
      if (allocation === undefined || allocation.terminal) continue;
      state.changeAllocation(step, allocation, true, (it) => {
        it.Job = job.job;
        it.Ask = askOf(group);
        join(state, it, placing);
      });
    }
  }
}

interface Placing {
  readonly evalId: string;
  /** The shared `Origin` for each element of `plan.Placements`. */
  readonly origins: Map<Placements, Origin>;
  readonly deployment: DeploymentEntry | undefined;
  readonly joined: Joined;
  /** Jobs whose allocations were evicted. */
  readonly preemptedJobs: Set<JobState>;
}

/** Adds a running allocation to the deployment, and clears its health so that the deployment awaits a new report. */
function join(state: State, allocation: AllocationState, { deployment, joined }: Placing): void {
  if (deployment === undefined || own(deployment.deployment.TaskGroups, allocation.TaskGroup) === undefined) return;
  if (allocation.DeploymentID === deployment.deployment.ID) return;
  state.deployments.get(allocation.DeploymentID)?.delete(allocation);
  allocation.setHealth(undefined, 0);
  allocation.amend({ Reschedule: false });
  joinDeployment(deployment, allocation, joined);
}

function place(state: State, step: Step, job: JobState, row: Row, placing: Placing): void {
  const { deployment, joined, preemptedJobs } = placing;
  const { group, version, placements, row: n, slot, victims } = row;
  const origin = originOf(state, step, placements, placing);
  const allocation = new AllocationState(row.id, version, askOf(group), row.nameIndex, row.nodeId, origin);
  const isRolledOut = own(deployment?.deployment.TaskGroups, group.Name) !== undefined;
  if (deployment !== undefined && isRolledOut && version === job.job) {
    if (row.isCanary) {
      allocation.setHealth(state.healths.of({ Healthy: undefined, Canary: true, ModifyIndex: step.index }), 0);
    }
    joinDeployment(deployment, allocation, joined);
  }
  allocation.claim(row.claims);
  allocation.Score = placements.Scores[n] ?? 0;
  const PreviousAllocation = placements.PreviousAllocations[n] ?? "";
  const RescheduleTracker = placements.RescheduleTrackers[n];
  // Fast path: most allocations replace no earlier allocation.
  const isFirst = PreviousAllocation === "" && RescheduleTracker === undefined;
  if (!isFirst) allocation.amend({ PreviousAllocation, RescheduleTracker });
  if (victims.length > 0) {
    allocation.amend({ PreemptedAllocations: victims.map(({ ID }) => ID) });
    preempt(state, step, allocation, victims, preemptedJobs);
  }
  state.addAllocation(step, job, allocation, slot);
  const previous = isFirst ? undefined : state.allocations.get(PreviousAllocation);
  if (previous === undefined) return;
  state.changeAllocation(step, previous, true, (it) => {
    it.amend({ NextAllocation: allocation.ID, ForceReschedule: false });
  });
}

/** The `Origin` shared by the allocations of `placements`, created on first use. */
function originOf(state: State, { moment }: Step, placements: Placements, { evalId, origins }: Placing): Origin {
  let origin = origins.get(placements);
  if (origin === undefined) {
    const { TaskGroup, Metrics } = placements;
    origin = { TaskGroup: state.texts.of(TaskGroup), EvalID: evalId, Metrics: compactMetrics(state, Metrics), moment };
    origins.set(placements, origin);
  }
  return origin;
}

function followUp(state: State, step: Step, plan: Plan): void {
  for (const { EvalID, AllocIDs } of plan.FollowUps) {
    for (const id of AllocIDs) {
      const allocation = state.allocations.get(id);
      if (allocation === undefined) continue;
      state.changeAllocation(step, allocation, true, (it) => {
        it.amend({ FollowupEvalID: EvalID });
      });
    }
  }
}

function finish(state: State, step: Step, plan: Plan, job: JobState | undefined): void {
  for (const evaluation of plan.Evaluations) {
    if (state.evaluations.get(evaluation.ID) !== undefined) continue;
    state.putEvaluation(step, {
      ...evaluation,
      CreateIndex: step.index,
      ModifyIndex: step.index,
      CreateTime: step.time,
      ModifyTime: step.time,
    });
    if (evaluation.Status === "blocked") supersedeBlocked(state, step, evaluation);
  }
  for (const { DeploymentID, Status, StatusDescription } of plan.DeploymentUpdates) {
    const entry = state.deployments.get(DeploymentID);
    if (entry === undefined || !entry.active) continue;
    if (Status === "successful") succeed(state, step, entry);
    else decide(state, step, entry, { Status, StatusDescription });
  }
  if (plan.Result === undefined) return;
  endEvaluation(state, step, plan, { ...plan.Result, FailedTGAllocs: failuresOf(state, plan.Result) });
  const placedAll = plan.Result.Status === "complete" && Object.keys(plan.Result.FailedTGAllocs).length === 0;
  if (placedAll) cancelBlocked(state, step, plan, evaluationSuccessful(plan.EvalID));
  if (job === undefined) return;
  const summary = state.changeSummary(step, job);
  for (const group of job.job.TaskGroups) {
    groupSummary(summary, group.Name).Queued = own(plan.Result.QueuedAllocations, group.Name) ?? 0;
  }
  if (!movesCounts(state, job.job)) return;
  followPlacements(state, step, job);
  followUnplacedUpdate(state, step, job, plan);
}

/** The plan's placement failures. Reuses the blocked evaluation's object if it is equal, to save memory. */
function failuresOf(state: State, { FailedTGAllocs, BlockedEval }: PlanResult): PlanResult["FailedTGAllocs"] {
  const waiting = state.evaluations.get(BlockedEval)?.FailedTGAllocs;
  if (waiting === undefined) return FailedTGAllocs;
  const groups = Object.keys(FailedTGAllocs);
  const isSame =
    groups.length === Object.keys(waiting).length &&
    groups.every((it) => sameMessage("AllocMetric", own(waiting, it), own(FailedTGAllocs, it)));
  return isSame ? waiting : FailedTGAllocs;
}

function endEvaluation(state: State, step: Step, plan: Plan, result: PlanResult): void {
  const evaluation = state.evaluations.get(plan.EvalID);
  if (evaluation === undefined) return;
  state.putEvaluation(step, {
    ...evaluation,
    Status: result.Status,
    StatusDescription: result.StatusDescription,
    BlockedEval: result.BlockedEval,
    NextEval: result.NextEval,
    FailedTGAllocs: result.FailedTGAllocs,
    QueuedAllocations: result.QueuedAllocations,
    ClassEligibility: result.ClassEligibility,
    EscapedComputedClass: result.EscapedComputedClass,
    DeploymentID: result.DeploymentID || evaluation.DeploymentID,
    PlanAnnotations: result.Annotations ?? evaluation.PlanAnnotations,
    Worker: evaluation.Traceparent !== undefined || logSupports(state.logVersion, "traces") ? result.Worker : undefined,
    SnapshotIndex: plan.SnapshotIndex,
    ModifyIndex: step.index,
    ModifyTime: step.time,
  });
}
