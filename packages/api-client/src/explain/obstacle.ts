// What keeps a group from being placed, in words. The scheduler's metrics only count nodes, so the names come from the job.
// This much is part of the published client, whose size is limited. `placement.ts` adds to it.
import type { AllocMetric, Job, ParsedJob, TaskGroup } from "../../gen/bodies.ts";
import { oneLine, type Reason } from "./reason.ts";

export type GroupNeeds = Pick<TaskGroup, "Name" | "Count"> & Partial<TaskGroup>;

/** What a job asks of nodes. A list of jobs has only a part of it. */
export interface JobNeeds extends Partial<Pick<ParsedJob, "Datacenters" | "NodePool" | "Constraints">> {
  readonly TaskGroups?: readonly GroupNeeds[] | null;
}

/** `metric` is undefined for a system job that suits no node, of which the scheduler records nothing. */
export type Obstacle = (job: JobNeeds, group: GroupNeeds | undefined, metric: AllocMetric | undefined) => string;

export const MISSING_DRIVERS = "missing drivers";

export function unplacedReason(job: JobNeeds, group: string, metric?: AllocMetric, why: Obstacle = obstacle): Reason {
  const count = (metric?.CoalescedFailures ?? 0) + 1;
  const what = metric ? `${count} allocation${count === 1 ? "" : "s"} of task group "${group}"` : "the job";
  const text = `cannot place ${what}: ${causeOf(job, group, metric, why)}`;
  return { kind: "unplaced", text: oneLine(text), group, task: "", ...(metric && { metric }) };
}

/** Without a metric, the cause is that of all the job's groups. */
export function causeOf(job: JobNeeds, name: string, metric: AllocMetric | undefined, why: Obstacle): string {
  const groups = metric ? [job.TaskGroups?.find(({ Name }) => Name === name)] : wantedGroups(job);
  return [...new Set(groups.map((it) => why(job, it, metric)))].join("; ");
}

/** `needs` are what a node must offer the group, by the scheduler's words for their lack. */
export function obstacle(
  job: JobNeeds,
  group: GroupNeeds | undefined,
  metric: AllocMetric | undefined,
  needs: ReadonlyMap<string, string> = new Map([[MISSING_DRIVERS, each("has driver", driversOf(group))]]),
): string {
  if (metric === undefined) return `no ready node${whereOf(job)} has its drivers and meets its constraints`;
  const phrase = (it: string): string =>
    needs.get(it) || (it.startsWith("missing ") ? `has the ${it.slice(8)}` : `satisfies "${it}"`);
  const filters = Object.keys(metric.ConstraintFiltered ?? {});
  const short = Object.keys(metric.DimensionExhausted ?? {}).join(", ");
  const among = filters.includes(MISSING_DRIVERS) ? ` on each node that ${phrase(MISSING_DRIVERS)}` : "";
  if (short) return `resources exhausted (${short})${among}`;
  if (filters.length > 0) return `no ready node${whereOf(job)} ${filters.map(phrase).join(" and ")}`;
  return metric.NodesEvaluated === 0 ? `no node${whereOf(job)} is ready and eligible` : "no node has enough capacity";
}

/** Empty if the job may run in any datacenter of the default pool. */
export function whereOf({ Datacenters, NodePool }: JobNeeds): string {
  if (Datacenters === undefined) return " in the job's datacenters and node pool";
  const places = [datacentersText(Datacenters), NodePool && NodePool !== "default" ? `node pool "${NodePool}"` : ""];
  return places.map((it) => it && ` in ${it}`).join("");
}

export function datacentersText(patterns: Job["Datacenters"]): string {
  return patterns?.length && !patterns.includes("*") ? `datacenter "${patterns.join('" or "')}"` : "";
}

export const wantedGroups = (job: JobNeeds): GroupNeeds[] => (job.TaskGroups ?? []).filter(({ Count }) => Count !== 0);

export const driversOf = (group: GroupNeeds | undefined): string[] => (group?.Tasks ?? []).map((it) => it.Driver);

export const each = (verb: string, names: readonly string[]): string =>
  [...new Set(names)].map((it) => `${verb} "${it}"`).join(" and ");
