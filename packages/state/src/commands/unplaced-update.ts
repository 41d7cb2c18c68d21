// A progress deadline starts with a deployment's first placement, so an update that fits no node would never fail. In a
// multiregion rollout that would keep the turn for ever, so the deadline starts with the first failed placement instead.
import { own } from "@steppe/model";
import type { Plan, TaskGroup } from "@steppe/proto";
import { logSupports } from "../log-version.ts";
import { startVersionOf } from "../start-version.ts";
import type { State } from "../state.ts";
import type { Step } from "../step.ts";
import { stoppingHolders } from "../stopping.ts";
import type { DeploymentEntry } from "../tables/deployments.ts";
import type { JobState } from "../tables/jobs.ts";
import { activeDeployment, amendGroups, deadlineFrom } from "./deployment-lifecycle.ts";
import { createEvaluation } from "./evaluations.ts";

export function followUnplacedUpdate(state: State, step: Step, job: JobState, plan: Plan): void {
  const { Result, Placements } = plan;
  const entry = activeDeployment(state, job);
  if (entry?.deployment.Status !== "running" || !logSupports(state.logVersion, "startVersions")) return;
  const { IsMultiregion, TaskGroups } = entry.deployment;
  // A first version, and a region without nodes, wait for capacity as in Nomad.
  const fitsNoNode = (group: TaskGroup) => {
    const [failure, progress] = [own(Result?.FailedTGAllocs, group.Name), own(TaskGroups, group.Name)];
    if (failure === undefined || progress?.RequireProgressBy !== 0 || progress.ProgressDeadline === 0) return false;
    const hasNodes = failure.NodesExhausted > 0 || [...job.allocations].some((it) => !it.clientTerminal);
    return hasNodes && startVersionOf(state, job, group)?.version !== job.job && !awaitsOwnRoom(state, job, plan);
  };
  const unplaced = IsMultiregion ? job.job.TaskGroups.filter(fitsNoNode).map((it) => [it.Name, it] as const) : [];
  amendGroups(state, step, entry, unplaced, (group) => ({ RequireProgressBy: deadlineFrom(group, step.time) }));
  // Missing instances now get the start version. Those report no health to the deployment, which has yet to update them.
  const hasFallenBack = Placements.some(({ JobVersion }) => JobVersion !== undefined);
  if (unplaced.length > 0 || hasFallenBack) createEvaluation(state, step, job.job, "region-failover");
}

/**
 * Whether the blocked evaluation will run again when a stopping allocation of the job ends. Only that run shows whether
 * the update fits. To give up before would start the earlier version of a job that was stopped and then run anew.
 */
function awaitsOwnRoom(state: State, job: JobState, { EvalID, Result }: Plan): boolean {
  const { nodes, evaluations } = state;
  const eligibility = evaluations.get(Result?.BlockedEval || EvalID)?.ClassEligibility;
  return stoppingHolders(state, job).some((it) => {
    const slot = nodes.slot(it.NodeID);
    return nodes.usable[slot] === 1 && own(eligibility, nodes.className(slot)) !== false;
  });
}

/** A deployment that gives its turn back has no deadline until its next turn. */
export function withdrawDeadlines(state: State, step: Step, entry: DeploymentEntry): void {
  if (!logSupports(state.logVersion, "startVersions")) return;
  amendGroups(state, step, entry, Object.entries(entry.deployment.TaskGroups), () => ({ RequireProgressBy: 0 }));
}
