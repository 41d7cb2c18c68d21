import { DEPLOYMENT_DESCRIPTIONS, own, recordOf } from "@steppe/model";
import type { DeploymentState } from "@steppe/proto";
import type { Pass } from "../pass.ts";
import type { GroupChanges } from "./changes.ts";
import { beginDeployment, type JobRollout } from "./rollout.ts";

/** Attaches the plan to the job's active deployment, or drafts a new deployment if one is needed. */
export function rollOut(
  pass: Pass,
  rollout: JobRollout,
  changes: readonly Pick<GroupChanges, "group" | "begun">[],
): void {
  const { active, status, takesTurns } = rollout;
  // A scaling takes effect at once, while the deployment may wait for another region for hours.
  if (pass.evaluation.TriggeredBy === "job-scaling" && (rollout.waits || rollout.isStalled))
    pass.draft.detachEvaluation();
  if (takesTurns) {
    if (status === "none") pass.draft.begin(beginDeployment(pass, {}, rollout));
    return;
  }
  if (active === undefined) {
    const begun = changes.flatMap(({ group, begun }) => (begun === undefined ? [] : [[group.Name, begun] as const]));
    const groups: Record<string, DeploymentState> = recordOf(begun);
    if (begun.length > 0) pass.draft.begin(beginDeployment(pass, groups, rollout));
    return;
  }
  pass.draft.partOf(active.ID);
}

/** Drafts the end of a deployment whose groups are all complete. */
export function completeRollout(
  pass: Pass,
  { active }: JobRollout,
  changes: readonly Pick<GroupChanges, "group" | "complete">[],
): void {
  if (active?.Status !== "running") return;
  const open = changes.filter(({ group }) => own(active.TaskGroups, group.Name) !== undefined);
  if (open.length === 0 || !open.every(({ group, complete }) => complete && !pass.hasPlaced(group))) return;
  pass.draft.updateDeployment({
    DeploymentID: active.ID,
    ...(active.IsMultiregion ? WAITS : SUCCEEDS),
  });
}

const SUCCEEDS = { Status: "successful", StatusDescription: DEPLOYMENT_DESCRIPTIONS.successful };
/** This region has finished, but a multiregion deployment stays blocked until the other regions have finished too. */
const WAITS = { Status: "blocked", StatusDescription: DEPLOYMENT_DESCRIPTIONS.blocked };
