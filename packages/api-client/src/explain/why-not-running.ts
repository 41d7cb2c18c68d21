// Why a job is not running in one region, from its allocations and evaluations alone.
import type { AllocListStub, Evaluation, Job } from "../../gen/bodies.ts";
import { allocationReasons, inheritedReasons, pastReasons } from "./allocation-reasons.ts";
import { type JobNeeds, unplacedReason, wantedGroups } from "./obstacle.ts";
import type { Reason } from "./reason.ts";

/** What the reasons need of a job. Lists have that much. */
type JobOutline = Pick<Job, "Type" | "Version" | "Stop" | "CreateIndex" | "JobModifyIndex" | "Multiregion"> & JobNeeds;

export interface JobState<J extends JobOutline = Job> {
  readonly job: J;
  /** The job's, with their task states. */
  readonly allocations: readonly AllocListStub[];
  readonly evaluations: readonly Evaluation[];
}

/**
 * At most one reason for each group's placement, and one for each task. None for a job that is well, stopped, or merely
 * starting, so no reason does not mean healthy.
 */
export function whyNotRunning(state: JobState<JobOutline>, nowMs: number = Date.now()): Reason[] {
  const { job, allocations, evaluations } = state;
  if (job.Stop) return [];
  const current = currentAllocations(state);
  const predecessors = new Map(allocations.map((it) => [it.NextAllocation, it]));
  const reasons = current.flatMap((allocation) => {
    const own = allocationReasons(allocation, nowMs);
    return own.length > 0 ? own : inheritedReasons(allocation, predecessors.get(allocation.ID), nowMs);
  });
  // A deployment that fails stops its canaries.
  const canaries = newestOfEach(allocations).filter(
    (it) => isOf(job, it) && it.DesiredStatus !== "run" && it.DeploymentStatus?.Canary,
  );
  const stopped = canaries.flatMap((it) => {
    const own = pastReasons(it);
    const previous = predecessors.get(it.ID);
    return own.length > 0 || previous === undefined || it.DeploymentStatus?.Healthy ? own : pastReasons(previous);
  });
  // What cannot be placed waits in a blocked evaluation, which outlives its version until the next one is scheduled.
  const blocked = evaluations.filter((it) => it.Status === "blocked" && it.ModifyIndex >= job.JobModifyIndex);
  return [
    ...placementReasons(job, blocked),
    ...(current.length === 0 ? noSuitableNode(state) : []),
    ...oneForEachTask([...reasons, ...stopped]),
  ];
}

/** Why `version` did not come up before `next` replaced it. Its allocations may be stopped, or updated in place. */
export function whyItFailed({ allocations, evaluations }: JobState, version: Job, next: Job): Reason[] {
  const during = { fromNs: Number(version.SubmitTime), untilNs: Number(next.SubmitTime) };
  const reasons = allocations.flatMap((it) => {
    if (isOf(version, it)) return pastReasons(it);
    return it.JobVersion > version.Version && it.CreateIndex < next.JobModifyIndex ? pastReasons(it, during) : [];
  });
  const passes = evaluations.filter(
    ({ Status, ModifyIndex }) =>
      Status === "complete" && ModifyIndex >= version.JobModifyIndex && ModifyIndex < next.JobModifyIndex,
  );
  return [...placementReasons(version, passes), ...oneForEachTask(reasons)];
}

const isOf = (job: JobOutline, { JobVersion, CreateIndex }: AllocListStub): boolean =>
  JobVersion === job.Version && CreateIndex >= job.CreateIndex;

/** The last one counts, and one that keeps the task down outweighs one that is past. */
function oneForEachTask(reasons: readonly Reason[]): Reason[] {
  const weight = ({ kind }: Reason): number => Number(kind !== "restarted");
  const index = ({ allocation }: Reason): number => allocation?.ModifyIndex ?? 0;
  const sorted = reasons.toSorted((a, b) => weight(a) - weight(b) || index(a) - index(b));
  const all = [...new Map(sorted.map((it) => [JSON.stringify([it.group, it.task]), it])).values()];
  return all.filter(
    (it) => !isBareVerdict(it) || !all.some((other) => other.group === it.group && !isBareVerdict(other)),
  );
}

/** Says only that the allocation is unhealthy, to which any other reason of its group is the cause. */
export const isBareVerdict = ({ kind, check }: Reason): boolean => kind === "unhealthy" && check === undefined;

/** What the last of these evaluations could not place. */
function placementReasons(job: JobNeeds, evaluations: readonly Evaluation[]): Reason[] {
  const last = evaluations.toSorted((a, b) => a.ModifyIndex - b.ModifyIndex).at(-1);
  return Object.entries(last?.FailedTGAllocs ?? {}).map(([group, metric]) => unplacedReason(job, group, metric));
}

/** A system job asks only for the nodes that suit it, so to the scheduler it is no failure if there are none. */
function noSuitableNode({ job, evaluations }: JobState<JobOutline>): Reason[] {
  const latest = evaluations.toSorted((a, b) => a.CreateIndex - b.CreateIndex).at(-1);
  // Garbage collection removes evaluations that placed nothing.
  const hasNone = latest === undefined ? job.Type === "system" && !job.Multiregion : foundNoNode(job, latest);
  return hasNone && wantedGroups(job).length > 0 ? [unplacedReason(job, "")] : [];
}

export function foundNoNode(job: JobOutline, evaluation: Evaluation): boolean {
  const { Status, ModifyIndex, DeploymentID, PlanAnnotations } = evaluation;
  if (!job.Type.startsWith("sys") || job.Stop || Status !== "complete" || ModifyIndex < job.JobModifyIndex)
    return false;
  // Nothing is placed while a rollout waits for other regions.
  if (job.Multiregion && DeploymentID !== "") return false;
  return wantedGroups(job).length > 0 && placesNothing(PlanAnnotations);
}

/** Whether the pass neither placed nor kept an allocation. */
export function placesNothing(annotations: Evaluation["PlanAnnotations"]): boolean {
  // Nomad lists no group if the job's datacenters have no node.
  const groups = annotations?.DesiredTGUpdates;
  return (
    !!groups &&
    Object.values(groups).every(
      (it) => it.Place + it.Ignore + it.InPlaceUpdate + it.DestructiveUpdate + it.Canary === 0,
    )
  );
}

/** The newest allocation of each instance, if it is still wanted and stands for this version of the job. */
export function currentAllocations(state: JobState<JobOutline>): AllocListStub[] {
  const { job, allocations } = state;
  const isStandingIn = awaitsRescheduling(state);
  return newestOfEach(allocations).filter(
    (it) =>
      (it.JobVersion === job.Version || isStandingIn(it)) &&
      it.CreateIndex >= job.CreateIndex &&
      it.DesiredStatus === "run" &&
      !it.NextAllocation,
  );
}

function newestOfEach(allocations: readonly AllocListStub[]): AllocListStub[] {
  const newest = new Map<string, AllocListStub>();
  for (const it of allocations.toSorted((a, b) => a.CreateIndex - b.CreateIndex)) {
    // The allocations of a system job all have the same name.
    newest.set(it.JobType.startsWith("sys") ? `${it.NodeID} ${it.Name}` : it.Name, it);
  }
  return [...newest.values()];
}

/** A new version that only scales the job leaves a failed allocation in its place until its reschedule delay is over. */
function awaitsRescheduling({ job, evaluations }: JobState<JobOutline>): (allocation: AllocListStub) => boolean {
  const pending = evaluations.filter(({ Status }) => Status === "pending");
  // The scheduler has yet to decide what this version replaces.
  if (pending.some(({ TriggeredBy }) => TriggeredBy === "job-register")) return () => false;
  const followUps = new Set(pending.map(({ ID }) => ID));
  return ({ FollowupEvalID, TaskGroup, Name }) => {
    const count = job.TaskGroups?.find((it) => it.Name === TaskGroup)?.Count ?? 0;
    return followUps.has(FollowupEvalID) && Number(/\[(\d+)\]$/.exec(Name)?.[1]) < count;
  };
}
