// Why a job is not running in one region, from what the HTTP API returns. Pure.
import type { AllocListStub, AllocMetric, Evaluation, Job, TaskState } from "./bodies.ts";

export interface JobState {
  /** A row of `/v1/jobs/statuses` will do. */
  readonly job: Pick<Job, "Version" | "Stop"> & Partial<Pick<Job, "CreateIndex" | "JobModifyIndex">>;
  /** The job's, with their task states. */
  readonly allocations: readonly AllocListStub[];
  readonly evaluations: readonly Evaluation[];
}

interface Described {
  readonly group: string;
  /** One line without a capital or a full stop. It quotes the job and its tasks, so it is text of users. */
  readonly text: string;
}

export interface PlacementReason extends Described {
  readonly kind: "unplaced";
  readonly metric: AllocMetric;
}

export interface TaskReason extends Described {
  /**
   * `failed`: the allocation has failed, and may be rescheduled. `restarting`: the task failed, and its node will try
   * again. `waiting`: it needs something before it can start. `unhealthy`: it runs, but failed its deployment.
   */
  readonly kind: "failed" | "restarting" | "waiting" | "unhealthy";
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
};

/**
 * At most one reason for each group's placement, and one for each task. None for a job that is well, stopped, or merely
 * starting, so no reason does not mean healthy. Earlier versions and replaced allocations do not count.
 */
export function whyNotRunning(state: JobState): Reason[] {
  if (state.job.Stop) return [];
  const byTask = new Map<string, TaskReason>();
  for (const allocation of currentAllocations(state).sort((a, b) => a.ModifyIndex - b.ModifyIndex)) {
    for (const reason of taskReasons(allocation)) byTask.set(JSON.stringify([reason.group, reason.task]), reason);
  }
  return [...placementReasons(state), ...byTask.values()];
}

function placementReasons({ job, evaluations }: JobState): PlacementReason[] {
  // What cannot be placed waits in a blocked evaluation, which outlives its version until the next one is scheduled.
  const blocked = evaluations
    .filter(({ Status, ModifyIndex }) => Status === "blocked" && ModifyIndex >= (job.JobModifyIndex ?? 0))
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

/** The newest allocation of each instance, if it belongs to this version and is still wanted. */
export function currentAllocations({ job, allocations }: JobState): AllocListStub[] {
  const newest = new Map<string, AllocListStub>();
  for (const it of allocations.toSorted((a, b) => a.CreateIndex - b.CreateIndex)) {
    // The allocations of a system job all have the same name.
    newest.set(it.JobType.startsWith("sys") ? `${it.NodeID} ${it.Name}` : it.Name, it);
  }
  return [...newest.values()].filter(
    (it) =>
      it.JobVersion === job.Version &&
      it.CreateIndex >= (job.CreateIndex ?? 0) &&
      it.DesiredStatus === "run" &&
      !it.NextAllocation,
  );
}

function taskReasons(allocation: AllocListStub): TaskReason[] {
  const { TaskGroup: group, ClientStatus, ClientDescription, TaskStates } = allocation;
  // The tasks of a lost or disconnected allocation are only what was last heard.
  if (!["pending", "running", "failed"].includes(ClientStatus)) return [];
  const reasons = Object.entries(TaskStates ?? {}).flatMap(([task, state]): TaskReason[] => {
    const [kind, event] = troubleOf(state, allocation) ?? [];
    if (kind === undefined || event === undefined) return [];
    const text = oneLine(`task "${task}" of group "${group}" ${VERBS[kind]}: ${describe(event)}`);
    return [{ kind, group, task, allocation, text }];
  });
  if (reasons.length > 0 || ClientStatus !== "failed") return reasons;
  const text = oneLine(`an allocation of group "${group}" failed${ClientDescription && `: ${ClientDescription}`}`);
  return [{ kind: "failed", group, task: "", allocation, text }];
}

function troubleOf(
  { State, Failed, Events }: TaskState,
  { ClientStatus, DeploymentStatus }: AllocListStub,
): [TaskReason["kind"], TaskEvent | undefined] | undefined {
  const events = sinceLastStart(Events ?? []);
  if (State === "dead" && Failed) return ["failed", causeOfEnd(events) ?? events.at(-1)];
  // Its other tasks are only being stopped.
  if (State === "dead" || ClientStatus === "failed") return undefined;
  const verdict = events.findLast(({ Type }) => Type === "Alloc Unhealthy");
  if (State === "running") return DeploymentStatus?.Healthy === false ? ["unhealthy", verdict] : undefined;
  const last = events.findLast(({ Type }) => Type !== "Alloc Unhealthy");
  return last !== undefined && isWait(last) ? ["waiting", last] : ["restarting", causeOfEnd(events)];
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
