// Decides whether an allocation counts as healthy in a deployment. Pure. A verdict is final.
import { formatDuration, hasDeployments } from "@steppe/model";
import type { Task, TaskGroup, TaskState } from "@steppe/proto";
import type { CheckStanding } from "../checks/allocation-checks.ts";

export interface HealthRules {
  readonly minHealthyMs: number;
  readonly deadlineMs: number;
  /** Whether the allocation's service checks must pass too. */
  readonly usesChecks: boolean;
}

export type Health =
  /** `overdueMs` is the time since `min_healthy_time` ended. */
  | { readonly kind: "healthy"; readonly overdueMs: number }
  | { readonly kind: "unhealthy" }
  /** Undecided: evaluate again after `ms`, or when a task or a check changes. */
  | { readonly kind: "wait"; readonly ms: number };

const MIN_HEALTHY_NS = 10e9;
const DEADLINE_NS = 5 * 60e9;

/**
 * The rules come from the group's `update` block in a deployment, and otherwise from `migrate`, because a drain waits
 * for healthy replacements. Returns undefined if the group's health is not tracked, or is set manually.
 */
export function healthRules(jobType: string, group: TaskGroup, inDeployment: boolean): HealthRules | undefined {
  const rules = inDeployment ? group.Update : (group.Migrate ?? group.Update);
  if (!hasDeployments(jobType) || rules === undefined || rules.HealthCheck === "manual") return undefined;
  return {
    minHealthyMs: (rules.MinHealthyTime ?? MIN_HEALTHY_NS) / 1e6,
    deadlineMs: (rules.HealthyDeadline ?? DEADLINE_NS) / 1e6,
    usesChecks: rules.HealthCheck !== "task_states",
  };
}

/** The verdict without `healthRules`. As in Nomad, a failure is unhealthy even where a user decides on health. */
export function verdictWithoutRules(
  jobType: string,
  inDeployment: boolean,
  states: ReadonlyMap<string, TaskState>,
): false | undefined {
  return inDeployment && hasDeployments(jobType) && hasFailedTask(states) ? false : undefined;
}

function hasFailedTask(states: ReadonlyMap<string, TaskState>): boolean {
  return [...states.values()].some((task) => task.State === "dead" && task.Failed);
}

/** `sinceMs` is monotonic time. The timestamps in `states` and `checks` are on the node's clock, which never jumps. */
export function decideHealth(
  rules: HealthRules,
  group: TaskGroup,
  states: ReadonlyMap<string, TaskState>,
  checks: readonly CheckStanding[],
  sinceMs: number,
  now: { readonly monotonicMs: number; readonly wallNs: number },
): Health {
  if (hasFailedTask(states)) return { kind: "unhealthy" };
  const leftMs = sinceMs + rules.deadlineMs - now.monotonicMs;
  const counted = countedTasks(group, states).map((task) => states.get(task.Name));
  if (counted.some((task) => task?.State === "dead")) return { kind: "unhealthy" };
  const passing = rules.usesChecks ? checks.map((check) => check.passingSinceNs) : [];
  if (counted.every((task) => task?.State === "running") && !passing.includes(undefined)) {
    const starts = counted.map((task) => task?.StartedAt ?? 0);
    const healthySinceNs = Math.max(...starts, ...passing.map((sinceNs) => sinceNs ?? 0));
    const healthyMs = (now.wallNs - healthySinceNs) / 1e6;
    if (healthyMs >= rules.minHealthyMs) return { kind: "healthy", overdueMs: healthyMs - rules.minHealthyMs };
    if (leftMs > 0) return { kind: "wait", ms: Math.min(rules.minHealthyMs - healthyMs, leftMs) };
  }
  return leftMs > 0 ? { kind: "wait", ms: leftMs } : { kind: "unhealthy" };
}

/** Why the allocation is unhealthy, by task name. Healthy tasks are omitted. */
export function unhealthyReasons(
  rules: HealthRules,
  group: TaskGroup,
  states: ReadonlyMap<string, TaskState>,
  checks: readonly CheckStanding[],
  wallNs: number,
): Map<string, string> {
  const failing = rules.usesChecks ? checks.filter(({ passingSinceNs }) => passingSinceNs === undefined) : [];
  const counted = countedTasks(group, states);
  const reasons = group.Tasks.map(({ Name }): [string, string] => {
    const state = states.get(Name);
    if (state?.State === "dead" && state.Failed) return [Name, "Unhealthy because of failed task"];
    if (!counted.some((task) => task.Name === Name)) return [Name, ""];
    const services = failing.filter(({ task }) => task === "" || task === Name).map(({ service }) => service);
    return [Name, reasonOf(rules, state, [...new Set(services)], wallNs)];
  });
  return new Map(reasons.filter(([, reason]) => reason !== ""));
}

function reasonOf(
  rules: HealthRules,
  state: TaskState | undefined,
  failing: readonly string[],
  wallNs: number,
): string {
  const deadline = formatDuration(rules.deadlineMs * 1e6);
  if (state?.State === "dead") return "Unhealthy because of dead task";
  if (state?.State !== "running") return `Task not running by healthy_deadline of ${deadline}`;
  if ((wallNs - state.StartedAt) / 1e6 < rules.minHealthyMs) {
    const least = formatDuration(rules.minHealthyMs * 1e6);
    return `Task not running for min_healthy_time of ${least} by healthy_deadline of ${deadline}`;
  }
  return failing.length === 0 ? "" : `Services not healthy by deadline: ${failing.join(", ")}`;
}

/**
 * The tasks that must be running. As in Nomad, a prestart or poststart task is one of them until it has succeeded: while
 * it waits for a restart, it may still fail the allocation.
 */
function countedTasks(group: TaskGroup, states: ReadonlyMap<string, TaskState>): Task[] {
  return group.Tasks.filter(({ Name, Lifecycle }) => {
    const state = states.get(Name);
    const hasSucceeded = state?.State === "dead" && !state.Failed;
    return isLasting(Lifecycle) || (Lifecycle?.Hook !== "poststop" && !hasSucceeded);
  });
}

/** True for main tasks and sidecars, false for lifecycle tasks that run to completion. */
export function isLasting(lifecycle: { readonly Hook: string; readonly Sidecar: boolean } | undefined): boolean {
  return lifecycle === undefined || lifecycle.Hook === "" || (lifecycle.Hook !== "poststop" && lifecycle.Sidecar);
}
