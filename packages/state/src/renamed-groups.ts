// In a multiregion service job, a renamed group is the same group in another version. Its old allocations count for the
// new name, and are replaced like those of any update.
import { isRegionalJob } from "@steppe/model";
import type { Job } from "@steppe/proto";
import { groupOf } from "./tables/allocations.ts";

type Named = readonly { readonly Name: string }[];

/**
 * Maps the name of a group in `before` to its name in `after`. If equally many groups were removed and added, they are
 * paired in order. Otherwise a removed group counts as renamed if an added group has its position.
 */
export function renamed(name: string, before: Named, after: Named): string {
  if (after.some(({ Name }) => Name === name)) return name;
  const [removed, added] = [namesOnlyIn(before, after), namesOnlyIn(after, before)];
  if (removed.length === added.length) return added[removed.indexOf(name)] ?? name;
  const successor = after[before.findIndex(({ Name }) => Name === name)]?.Name ?? name;
  return added.includes(successor) ? successor : name;
}

/** The name that a group of one version has in `job`, which may be an earlier version or a later one. */
export function groupNameIn(job: Job, { Job, TaskGroup }: { readonly Job: Job; readonly TaskGroup: string }): string {
  if (job.Type !== "service" || !isRegionalJob(job) || groupOf(job, TaskGroup) !== undefined) return TaskGroup;
  return renamed(TaskGroup, Job.TaskGroups, job.TaskGroups);
}

function namesOnlyIn(groups: Named, others: Named): string[] {
  const known = new Set(others.map(({ Name }) => Name));
  return groups.flatMap(({ Name }) => (known.has(Name) ? [] : Name));
}
