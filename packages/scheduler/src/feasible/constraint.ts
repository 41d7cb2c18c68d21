import { isUniqueTarget, resolveTarget } from "@steppe/model";
import type { Constraint, Job, TaskGroup } from "@steppe/proto";
import type { Check } from "./check.ts";
import { operandOf } from "./operand.ts";

/** Builds the check for a constraint on a single node. A constraint with an unknown operand rejects every node. */
export function constraintCheck({ LTarget, Operand, RTarget }: Constraint): Check {
  const holds = operandOf(Operand);
  return {
    reason: `${LTarget} ${Operand || "="} ${RTarget}`.trim(),
    byClass: !isUniqueTarget(LTarget) && !isUniqueTarget(RTarget),
    accepts: (node) => holds?.(resolveTarget(LTarget, node), resolveTarget(RTarget, node)) ?? false,
  };
}

/** Whether the constraint depends on where the job's other allocations run. See distinct.ts. */
export function isDistinct({ Operand }: Constraint): boolean {
  return Operand === "distinct_hosts" || Operand === "distinct_property";
}

/** All constraints that apply to a group: the job's, the group's own, then its tasks'. */
export function constraintsOf(job: Job, group: TaskGroup): Constraint[] {
  return [...job.Constraints, ...group.Constraints, ...group.Tasks.flatMap((task) => task.Constraints)];
}
