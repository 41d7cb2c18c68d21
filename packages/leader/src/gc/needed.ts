// The records that have ended, and on which a later decision can still rest. Garbage collection keeps them at any age.
//
// 1. A record that is no longer needed is never needed again, so `apply` can delete it without asking again.
// 2. Their number depends on the size of the job, and not on the length of its history.
//
// test/servers/garbage checks both. Code that begins to read ended records must be covered there.
//
// Copying what these records say into the job would make a second source of the same facts.
import { ALLOCATION_DESCRIPTIONS, ranSuccessfully, wasStoppedByNode } from "@steppe/model";
import type { Evaluation, Job } from "@steppe/proto";
import {
  type AllocationView,
  type DeploymentView,
  deploysRegistration,
  groupOf,
  isCollectable,
  isOpen,
  type JobView,
  type StateView,
} from "@steppe/state";
import { seenIndexOf } from "../deployment/decide.ts";

type View = Pick<StateView, "evaluations" | "deployments" | "nodes" | "logVersion">;

/** The IDs of the job's needed allocations, deployments and evaluations. */
export function neededIds(view: View, job: JobView, evaluations: readonly Evaluation[]): Set<string> {
  const ended = [...job.allocations].filter((it) => isCollectable(view, it));
  // A job forgets a group together with the last version that has it.
  const groups = new Set(job.versions.flatMap((it) => it.TaskGroups).map((it) => it.Name));
  const instances = ended.filter((it) => groups.has(it.TaskGroup));
  const deployments = neededDeployments(view, job);
  const records = [
    ...instances.filter((it) => isUnreplaced(view, job.job, it)),
    ...results(view, job.job, ended),
    ...verdicts(view, ended),
    // An instance with a sticky volume returns to the node of its last allocation, even after a stop.
    ...greatestOfEach(instances.filter(hasStickyVolume), nameOf, created),
    ...tracesOfRollouts(job, ended, deployments),
    ...deployments.map((it) => it.deployment),
    ...neededEvaluations(view, job, evaluations),
  ];
  return new Set(records.map((it) => it.ID));
}

/** Whether the allocation stands for an instance that is to be replaced later, or whose attempts are spent. */
function isUnreplaced(view: View, { Type, Version }: Job, allocation: AllocationView): boolean {
  const { Job, ClientStatus, DesiredStatus, DesiredDescription, NextAllocation } = allocation;
  const isCounted = Type === "service" || (Type === "batch" && Job.Version === Version);
  if (!isCounted || NextAllocation !== "") return false;
  if (DesiredStatus === "run") return ClientStatus === "failed" || wasStoppedByNode(allocation);
  const followUp = view.evaluations.get(allocation.FollowupEvalID);
  return DesiredDescription === ALLOCATION_DESCRIPTIONS.rescheduled || (followUp !== undefined && isOpen(followUp));
}

/** The allocations whose end keeps the current version from running again under their name, or on their node. */
function results(view: View, { Type, Version }: Job, ended: readonly AllocationView[]): AllocationView[] {
  if (Type === "service") return [];
  const current = ended.filter((it) => it.Job.Version === Version);
  if (Type === "batch") return current.filter(isDone);
  const hasFailed = (it: AllocationView) => it.ClientStatus === "failed" && view.nodes.get(it.NodeID) !== undefined;
  const endOf = (it: AllocationView) =>
    `${it.TaskGroup} ${it.NodeID} ${it.DesiredStatus} ${it.ClientStatus} ${hasSucceeded(it)}`;
  return greatestOfEach(Type === "system" ? current.filter(hasFailed) : current, endOf, created);
}

function isDone(allocation: AllocationView): boolean {
  const { DesiredStatus, DesiredDescription, ClientStatus } = allocation;
  if (DesiredStatus === "run") return ClientStatus === "complete" && !wasStoppedByNode(allocation);
  const { drained, migrating } = ALLOCATION_DESCRIPTIONS;
  return DesiredDescription === drained || (DesiredDescription !== migrating && hasSucceeded(allocation));
}

function hasSucceeded({ TaskForms }: AllocationView): boolean {
  return ranSuccessfully({ TaskStates: TaskForms });
}

/** The deployment watcher reads the health of an active deployment's allocations, even after their end. */
function verdicts({ deployments }: View, ended: readonly AllocationView[]): AllocationView[] {
  const judged = ended.filter((it) => it.DesiredStatus === "run" && deployments.get(it.DeploymentID)?.active);
  const verdictOf = (it: AllocationView) => `${nameOf(it)} ${it.ClientStatus} ${it.isHealthy} ${it.Reschedule}`;
  return greatestOfEach(judged, verdictOf, (it) => it.healthIndex);
}

export function hasStickyVolume({ Job, TaskGroup }: AllocationView): boolean {
  return Object.values(groupOf(Job, TaskGroup)?.Volumes ?? {}).some(({ Sticky }) => Sticky);
}

/**
 * A multiregion job's rollout asks whether this region has tried a registration, a deployment or a version, and with
 * which health. One allocation gives each answer.
 */
function tracesOfRollouts(
  job: JobView,
  ended: readonly AllocationView[],
  deployments: readonly DeploymentView[],
): AllocationView[] {
  if (job.rollout === 0) return [];
  const deployed = ended.filter((it) => deployments.some(({ allocations }) => allocations.has(it)));
  const tracked = ended.filter((it) => job.version(it.Job.Version) !== undefined);
  return [
    ...greatest(ended, (it) => it.Job.Rollout),
    ...greatestOfEach(deployed, (it) => it.DeploymentID, created),
    ...greatestOfEach(tracked, (it) => `${it.Job.Version} ${it.isCanary} ${it.isHealthy}`, created),
  ];
}

/**
 * The latest deployment says how the rollout has ended. Without it, even a failed rollout would begin again. A scaling
 * or a start gives a multiregion registration further deployments, so the last one of each outcome stays too.
 */
function neededDeployments({ deployments }: View, job: JobView): DeploymentView[] {
  const all = [...(deployments.ofJob(job.job.Namespace, job.job.ID)?.entries ?? [])];
  const ofRegistration = all.filter((it) => job.rollout !== 0 && deploysRegistration(job, it.deployment));
  const outcomeOf = (it: DeploymentView) => `${it.deployment.Status} ${it.allocations.size > 0}`;
  return [...all.slice(-1), ...greatestOfEach(ofRegistration, outcomeOf, (it) => it.deployment.CreateIndex)];
}

function neededEvaluations({ deployments }: View, { job }: JobView, all: readonly Evaluation[]): Evaluation[] {
  const closed = all.filter((it) => !isOpen(it));
  // A sysbatch job runs on the nodes that existed when a user last ran or evaluated it.
  const asked = closed.filter((it) => job.Type === "sysbatch" && it.TriggeredBy === "job-register");
  // The deployment watcher asks for an evaluation only if none has seen the last report of health.
  const watched = deployments.latest(job.Namespace, job.ID)?.active ? closed : [];
  return [...greatest(asked, created), ...greatest(watched, (it) => seenIndexOf([it]))];
}

const nameOf = ({ TaskGroup, NameIndex }: AllocationView): string => `${TaskGroup}[${NameIndex}]`;
const created = ({ CreateIndex }: { readonly CreateIndex: number }): number => CreateIndex;

/** The item of the greatest rank, unless there is none. */
function greatest<T>(items: readonly T[], rankOf: (item: T) => number): T[] {
  return items.length === 0 ? [] : [items.reduce((best, it) => (rankOf(it) >= rankOf(best) ? it : best))];
}

function greatestOfEach<T>(items: readonly T[], keyOf: (item: T) => string, rankOf: (item: T) => number): T[] {
  return [...Map.groupBy(items, keyOf).values()].flatMap((group) => greatest(group, rankOf));
}
