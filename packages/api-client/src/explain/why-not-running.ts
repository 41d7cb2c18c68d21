// Why a job is not running in one region, from what the HTTP API returns.
import type { AllocListStub, AllocMetric, Evaluation, Job, TaskState } from "../../gen/bodies.ts";

export interface JobState {
  readonly job: Job;
  /** The job's, with their task states. */
  readonly allocations: readonly AllocListStub[];
  readonly evaluations: readonly Evaluation[];
}

interface Described {
  /** Empty if the reason concerns the job as a whole. */
  readonly group: string;
  /** One line without a capital or a full stop. It quotes the job and its tasks, so it is text of users. */
  readonly text: string;
}

export interface PlacementReason extends Described {
  readonly kind: "unplaced";
  /** The scheduler records none for a system job that suits no node. */
  readonly metric?: AllocMetric;
}

export interface TaskReason extends Described {
  /**
   * `failed`: the allocation has failed, and may be rescheduled. `restarting`: the task failed, and its node will try
   * again. `waiting`: it needs something before it can start. `unhealthy`: it runs, but failed its deployment.
   * `restarted`: it failed, and its next attempt, in the same allocation or in a replacement, has only just begun.
   */
  readonly kind: "failed" | "restarting" | "waiting" | "unhealthy" | "restarted";
  /** Empty if the allocation failed as a whole. */
  readonly task: string;
  /** The one to which it happened last. */
  readonly allocation: AllocListStub;
}

export type Reason = PlacementReason | TaskReason;

type TaskEvent = NonNullable<TaskState["Events"]>[number];

const START_FAILURES = ["Driver Failure", "Setup Failure", "Task hook failed", "Failed Artifact Download"];
const VERBS = {
  failed: "failed",
  restarting: "failed and will restart",
  waiting: "cannot start yet",
  unhealthy: "was marked unhealthy",
  restarted: "failed on its previous attempt",
};
/** A task that keeps crashing runs in between. After this long, it counts as recovered. */
const RECOVERED_AFTER_MS = 5 * 60_000;

/**
 * At most one reason for each group's placement, and one for each task. None for a job that is well, stopped, or merely
 * starting, so no reason does not mean healthy.
 */
export function whyNotRunning(state: JobState, nowMs: number = Date.now()): Reason[] {
  if (state.job.Stop) return [];
  const current = currentAllocations(state).sort((a, b) => a.ModifyIndex - b.ModifyIndex);
  const predecessors = new Map(state.allocations.map((it) => [it.NextAllocation, it]));
  const reasons = current.flatMap((allocation) => {
    const own = allocationReasons(allocation, nowMs);
    return own.length > 0 ? own : inheritedReasons(allocation, predecessors.get(allocation.ID), nowMs);
  });
  // The last one counts, and one that keeps the task down outweighs one that is past.
  reasons.sort((a, b) => Number(b.kind === "restarted") - Number(a.kind === "restarted"));
  const byTask = new Map(reasons.map((it) => [JSON.stringify([it.group, it.task]), it]));
  return [...placementReasons(state), ...(current.length === 0 ? noSuitableNode(state) : []), ...byTask.values()];
}

function placementReasons({ job, evaluations }: JobState): PlacementReason[] {
  // What cannot be placed waits in a blocked evaluation, which outlives its version until the next one is scheduled.
  const blocked = evaluations
    .filter(({ Status, ModifyIndex }) => Status === "blocked" && ModifyIndex >= job.JobModifyIndex)
    .sort((a, b) => a.ModifyIndex - b.ModifyIndex)
    .at(-1);
  return Object.entries(blocked?.FailedTGAllocs ?? {}).map(([group, metric]) => {
    const count = metric.CoalescedFailures + 1;
    const text = `cannot place ${count} allocation${count === 1 ? "" : "s"} of task group "${group}": ${obstacle(metric)}`;
    return { kind: "unplaced", group, metric, text: oneLine(text) };
  });
}

function obstacle({ NodesEvaluated, DimensionExhausted, ConstraintFiltered }: AllocMetric): string {
  const short = Object.keys(DimensionExhausted ?? {});
  const constraints = Object.keys(ConstraintFiltered ?? {});
  if (short.length > 0) return `resources exhausted (${short.join(", ")})`;
  if (constraints.length > 0) return `no node satisfies ${constraints.map((it) => `"${it}"`).join(" and ")}`;
  return NodesEvaluated === 0
    ? "no node is ready in the job's datacenters and node pool"
    : "no node has enough capacity";
}

/** A system job asks only for the nodes that suit it, so to the scheduler it is no failure if there are none. */
function noSuitableNode({ job, evaluations }: JobState): PlacementReason[] {
  const latest = evaluations.toSorted((a, b) => a.CreateIndex - b.CreateIndex).at(-1);
  // Garbage collection removes evaluations that placed nothing.
  const hasNone = latest === undefined ? job.Type === "system" && !job.Multiregion : foundNoNode(job, latest);
  const text =
    "cannot place the job: no ready node in its datacenters and node pool has its drivers and meets its constraints";
  return hasNone ? [{ kind: "unplaced", group: "", text }] : [];
}

function foundNoNode(job: Job, { Status, ModifyIndex, DeploymentID, PlanAnnotations }: Evaluation): boolean {
  if (!job.Type.startsWith("sys") || Status !== "complete" || ModifyIndex < job.JobModifyIndex) return false;
  // Nothing is placed while a rollout waits for other regions.
  if (job.Multiregion && DeploymentID !== "") return false;
  // Nomad lists no group if the job's datacenters have no node.
  const groups = PlanAnnotations?.DesiredTGUpdates;
  return (
    !!groups &&
    Object.values(groups).every(
      (it) => it.Place + it.Ignore + it.InPlaceUpdate + it.DestructiveUpdate + it.Canary === 0,
    )
  );
}

/** The newest allocation of each instance, if it is still wanted and stands for this version of the job. */
export function currentAllocations(state: JobState): AllocListStub[] {
  const { job, allocations } = state;
  const newest = new Map<string, AllocListStub>();
  for (const it of allocations.toSorted((a, b) => a.CreateIndex - b.CreateIndex)) {
    // The allocations of a system job all have the same name.
    newest.set(it.JobType.startsWith("sys") ? `${it.NodeID} ${it.Name}` : it.Name, it);
  }
  const isStandingIn = awaitsRescheduling(state);
  return [...newest.values()].filter(
    (it) =>
      (it.JobVersion === job.Version || isStandingIn(it)) &&
      it.CreateIndex >= job.CreateIndex &&
      it.DesiredStatus === "run" &&
      !it.NextAllocation,
  );
}

/** A new version that only scales the job leaves a failed allocation in its place until its reschedule delay is over. */
function awaitsRescheduling({ job, evaluations }: JobState): (allocation: AllocListStub) => boolean {
  const pending = evaluations.filter(({ Status }) => Status === "pending");
  // The scheduler has yet to decide what this version replaces.
  if (pending.some(({ TriggeredBy }) => TriggeredBy === "job-register")) return () => false;
  const followUps = new Set(pending.map(({ ID }) => ID));
  return ({ FollowupEvalID, TaskGroup, Name }) => {
    const count = job.TaskGroups?.find((it) => it.Name === TaskGroup)?.Count ?? 0;
    return followUps.has(FollowupEvalID) && Number(/\[(\d+)\]$/.exec(Name)?.[1]) < count;
  };
}

/** What is wrong with the tasks of one allocation, whether or not the job still wants it. */
export function allocationReasons(allocation: AllocListStub, nowMs: number = Date.now()): TaskReason[] {
  const { TaskGroup: group, ClientStatus, ClientDescription, TaskStates } = allocation;
  // The tasks of a lost or disconnected allocation are only what was last heard.
  if (!["pending", "running", "failed"].includes(ClientStatus)) return [];
  const reasons = Object.entries(TaskStates ?? {}).flatMap(([task, state]) => {
    const [kind, event] = troubleOf(state, allocation, nowMs) ?? [];
    return kind === undefined || event === undefined ? [] : taskReason(kind, allocation, task, event);
  });
  if (reasons.length > 0 || ClientStatus !== "failed") return reasons;
  const text = oneLine(`an allocation of group "${group}" failed${ClientDescription && `: ${ClientDescription}`}`);
  return [{ kind: "failed", group, task: "", allocation, text }];
}

/** The failure that a young replacement is the next attempt after. */
function inheritedReasons(allocation: AllocListStub, previous: AllocListStub | undefined, nowMs: number): TaskReason[] {
  if (previous?.JobVersion !== allocation.JobVersion) return [];
  if (!["pending", "running"].includes(allocation.ClientStatus)) return [];
  return Object.entries(previous.TaskStates ?? {}).flatMap(([task, { Failed, Events }]) => {
    const cause = Failed ? causeOfEnd(sinceLastStart(Events ?? [])) : undefined;
    const next = new Map(Object.entries(allocation.TaskStates ?? {})).get(task);
    const isUnproven =
      next === undefined || next.State === "pending" || (next.State === "running" && isYoung(next, nowMs));
    return cause !== undefined && isUnproven ? taskReason("restarted", previous, task, cause) : [];
  });
}

function taskReason(kind: TaskReason["kind"], allocation: AllocListStub, task: string, event: TaskEvent): TaskReason {
  const group = allocation.TaskGroup;
  const text = oneLine(`task "${task}" of group "${group}" ${VERBS[kind]}: ${describe(event)}`);
  return { kind, group, task, allocation, text };
}

function troubleOf(
  state: TaskState,
  { ClientStatus, DeploymentStatus }: AllocListStub,
  nowMs: number,
): [TaskReason["kind"], TaskEvent | undefined] | undefined {
  const all = state.Events ?? [];
  const events = sinceLastStart(all);
  if (state.State === "dead" && state.Failed) return ["failed", causeOfEnd(events) ?? events.at(-1)];
  // Its other tasks are only being stopped.
  if (state.State === "dead" || ClientStatus === "failed") return undefined;
  if (state.State === "running") {
    const crash = causeOfRestart(sinceLastStart(all.slice(0, -events.length - 1)));
    if (crash !== undefined && isYoung(state, nowMs)) return ["restarted", crash];
    const verdict = events.findLast(({ Type }) => Type === "Alloc Unhealthy");
    return DeploymentStatus?.Healthy === false ? ["unhealthy", verdict] : undefined;
  }
  const last = events.findLast(({ Type }) => Type !== "Alloc Unhealthy");
  return last !== undefined && isWait(last) ? ["waiting", last] : ["restarting", causeOfRestart(events)];
}

function isYoung({ Events }: TaskState, nowMs: number): boolean {
  const start = Events?.findLast(({ Type }) => Type === "Started");
  return start !== undefined && nowMs - Number(start.Time) / 1e6 < RECOVERED_AFTER_MS;
}

/** A task that has completed may also be started again, together with the others. */
function causeOfRestart(events: readonly TaskEvent[]): TaskEvent | undefined {
  return events.some(({ Type }) => Type === "Restarting") ? causeOfEnd(events) : undefined;
}

/** A restart that was asked for is no failure, so it counts as a start. */
function sinceLastStart(events: readonly TaskEvent[]): TaskEvent[] {
  const isStart = ({ Type, RestartReason }: TaskEvent) =>
    Type === "Started" || RestartReason === "Restart was requested";
  return events.slice(events.findLastIndex(isStart) + 1);
}

/** The last events only say what followed, such as `Not Restarting`. A task that was ended exits because of that. */
function causeOfEnd(events: readonly TaskEvent[]): TaskEvent | undefined {
  const isCause = ({ Type, KillReason, DisplayMessage }: TaskEvent) =>
    START_FAILURES.includes(Type) ||
    Type === "Restart Signaled" ||
    Boolean(KillReason) ||
    (Type === "Template" && DisplayMessage.startsWith("Template failed"));
  return events.findLast(isCause) ?? events.findLast(({ Type }) => Type === "Terminated");
}

function isWait({ DisplayMessage }: TaskEvent): boolean {
  return /^(Missing:|Waiting for) /.test(DisplayMessage);
}

function describe({ Type, DisplayMessage, Details }: TaskEvent): string {
  const message = Details?.oom_killed === "true" ? `${DisplayMessage}, out of memory` : DisplayMessage;
  return message.startsWith(Type) ? message : `${Type}: ${message}`;
}

/** A terminal would obey the control characters in a task's message. */
const oneLine = (text: string): string => text.replace(/[\s\p{Cc}\p{Bidi_Control}]+/gu, " ").trim();
