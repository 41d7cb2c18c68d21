import { own, reportedIds, sameMessage, wasStoppedByNode } from "@steppe/model";
import type { AllocationUpdate, Outcome, ReportAllocations, StopAllocation, UpdateAllocations } from "@steppe/proto";
import { logSupports } from "../log-version.ts";
import type { State } from "../state.ts";
import { done, refuse, type Step } from "../step.ts";
import type { AllocationState } from "../tables/allocations.ts";
import type { JobState } from "../tables/jobs.ts";
import type { PackedTasks } from "../tables/task-forms.ts";
import { countHealth, type HealthDelta, HealthTally, recordHealth } from "./deployment-health.ts";
import { createEvaluation } from "./evaluations.ts";
import { noteEnded } from "./singleton-leases.ts";

/** Applies status reports from node agents. Reports on deleted allocations are dropped. */
export function updateAllocations(state: State, step: Step, command: UpdateAllocations): Outcome {
  const followUps = new JobFollowUps(state, step);
  for (const update of command.Updates) {
    noteEnded(state, step, update.ID, update.ClientStatus);
    const allocation = state.allocations.get(update.ID);
    if (allocation === undefined || !shouldApply(state, allocation, update)) continue;
    const before = allocation.ClientStatus;
    state.changeAllocation(step, allocation, false, (it) => {
      applyReport(state, it, update, state.taskForms.pack(update.TaskStates));
      const delta = recordFirstHealth(state, step, it, update, update.DeploymentID);
      if (delta !== undefined) countHealth(state, step, it.DeploymentID, [[it.TaskGroup, delta]]);
    });
    followUps.add(allocation, before, update.ClientStatus);
  }
  followUps.flush();
  return done(step);
}

/** The batched form of `updateAllocations`. The result is the same, but each deployment is written only once. */
export function reportAllocations(state: State, step: Step, command: ReportAllocations): Outcome {
  const followUps = new JobFollowUps(state, step);
  const tally = new HealthTally();
  for (const { Update: update, Of } of command.Reports) {
    if (update === undefined) continue;
    const tasks = state.taskForms.pack(update.TaskStates);
    for (const { DeploymentID, AllocIDs } of Of) {
      for (const id of reportedIds(AllocIDs)) {
        noteEnded(state, step, id, update.ClientStatus);
        const allocation = state.allocations.get(id);
        if (allocation === undefined || !shouldApply(state, allocation, update)) continue;
        const before = allocation.ClientStatus;
        state.changeAllocation(step, allocation, false, (it) => {
          applyReport(state, it, update, tasks);
          const delta = recordFirstHealth(state, step, it, update, DeploymentID);
          if (delta !== undefined) tally.add(it, delta);
        });
        followUps.add(allocation, before, update.ClientStatus);
      }
    }
  }
  tally.flush(state, step);
  followUps.flush();
  return done(step);
}

/** Collects the evaluations and status refreshes that allocation reports cause, so that each job gets at most one. */
class JobFollowUps {
  readonly #state: State;
  readonly #step: Step;
  readonly #triggers: Map<JobState, string> = new Map();
  readonly #touched: Set<JobState> = new Set();

  constructor(state: State, step: Step) {
    this.#state = state;
    this.#step = step;
  }

  add(allocation: AllocationState, before: string, status: string): void {
    const job = this.#state.jobs.of(allocation.Job);
    if (job === undefined) return;
    this.#touched.add(job);
    if (allocation.DesiredStatus !== "run" || job.job.Stop) return;
    // One evaluation handles all of a job's reports. As its trigger, a reconnect takes precedence over a failure.
    if (before === "unknown" && status !== "unknown") this.#triggers.set(job, "reconnect");
    else if (status === "failed" && !this.#triggers.has(job)) this.#triggers.set(job, "alloc-failure");
    else if (before !== status && this.#mustRunAgain(allocation) && !this.#triggers.has(job)) {
      this.#triggers.set(job, "alloc-stop");
    }
  }

  /** An allocation that its node stopped needs a replacement, except in a sysbatch job, which runs once per node. */
  #mustRunAgain(allocation: AllocationState): boolean {
    const isKnown = logSupports(this.#state.logVersion, "nodeEvaluations");
    return isKnown && allocation.Job.Type !== "sysbatch" && wasStoppedByNode(allocation);
  }

  flush(): void {
    for (const [job, trigger] of this.#triggers) createEvaluation(this.#state, this.#step, job.job, trigger);
    for (const job of this.#touched) this.#state.refreshStatus(this.#step, job);
  }
}

/** Whether to apply the report. A late report must not revive an allocation that was lost or has ended. */
function shouldApply(state: State, allocation: AllocationState, update: AllocationUpdate): boolean {
  if (allocation.ClientStatus === "lost") return false;
  const ended = allocation.ClientStatus === "complete" || allocation.ClientStatus === "failed";
  if (!ended) return true;
  if (logSupports(state.logVersion, "allocationEnds") && repeatsEnd(allocation, update)) return false;
  return update.ClientStatus !== "pending" && update.ClientStatus !== "running";
}

/**
 * Whether the report only repeats an allocation's known end. A node agent resends these at each start, which must not
 * postpone garbage collection. If the agent has dropped its record of the allocation, the report has no tasks.
 */
function repeatsEnd({ ClientStatus, TaskStates: known }: AllocationState, update: AllocationUpdate): boolean {
  const tasks = Object.entries(update.TaskStates);
  if (tasks.length > 0 && update.ClientStatus !== ClientStatus) return false;
  return tasks.every(([name, task]) => sameMessage("TaskState", task, own(known, name)));
}

function applyReport(state: State, allocation: AllocationState, update: AllocationUpdate, tasks: PackedTasks): void {
  const { texts, logVersion } = state;
  const { FailingChecks, Services } = update;
  allocation.ClientStatus = texts.of(update.ClientStatus);
  allocation.ClientDescription = texts.of(update.ClientDescription);
  allocation.report(tasks);
  if (update.NetworkStatus !== undefined) allocation.amend({ NetworkStatus: update.NetworkStatus });
  const updatesServices =
    FailingChecks !== allocation.FailingChecks || Services.length + allocation.Services.length > 0;
  if (updatesServices && logSupports(logVersion, "checks")) allocation.amend({ FailingChecks, Services });
}

/** Accepts a node's health report only while the health is unknown, and only for the current deployment. */
function recordFirstHealth(
  state: State,
  step: Step,
  allocation: AllocationState,
  update: AllocationUpdate,
  of: string,
): HealthDelta | undefined {
  const isOpen = allocation.isHealthy === undefined && of === allocation.DeploymentID;
  if (update.DeploymentStatus === undefined || !isOpen) return undefined;
  return recordHealth(state, step, allocation, update.DeploymentStatus);
}

/** Marks an allocation for migration. The scheduler then stops and replaces it, as in a node drain. */
export function stopAllocation(state: State, step: Step, command: StopAllocation): Outcome {
  const { AllocID, NoShutdownDelay, Reschedule } = command;
  const allocation = state.allocations.get(AllocID);
  const job = allocation && state.jobs.get(allocation.Namespace, allocation.JobID);
  if (allocation === undefined || job === undefined) return refuse(step, "not-found", "allocation not found");
  if (!allocation.terminal) {
    state.changeAllocation(step, allocation, false, (it) => {
      it.amend({ Migrate: true, NoShutdownDelay, Reschedule: Reschedule || it.Reschedule });
    });
  }
  const evaluation = createEvaluation(state, step, job.job, "alloc-stop");
  state.refreshStatus(step, job);
  return done(step, { EvalID: evaluation.ID, EvalCreateIndex: step.index });
}
