// The order that Nomad defines among the starts and ends of tasks. All other orders are races, and are not compared.
import { isSidecar, type JobPlan, type TaskPlan } from "./plan.ts";
import type { Records } from "./records.ts";

/** By rule, whether it held. A rule is left out if one of its two events did not happen. */
export function orderOf(records: Records, previous: Records | undefined, job: JobPlan): Record<string, boolean> {
  const { tasks, restart, shutdownDelayMs } = records.release;
  const rules: Record<string, boolean> = {};
  const rule = (name: string, earlierMs: number | undefined, laterMs: number | undefined, gapMs = 0) => {
    if (earlierMs !== undefined && laterMs !== undefined) rules[name] = laterMs - earlierMs >= gapMs;
  };
  const start = (task: TaskPlan) => records.log(task)[0]?.ms;
  const end = (task: TaskPlan) => records.log(task).at(-1)?.ms;
  const signal = (task: TaskPlan) => records.log(task).find(({ text }) => text.startsWith("signal"))?.ms;
  // A process may write its first line late, so two starts are compared as the node saw them. A restart hides the first.
  const launch = (task: TaskPlan) =>
    start(task) !== undefined && records.state(task).Restarts === 0
      ? Date.parse(records.state(task).StartedAt)
      : undefined;

  for (const a of tasks) {
    for (const b of tasks) {
      const endsBeforeStart =
        (a.role === "prestart" && b.role === "main") || (a.role !== "poststop" && b.role === "poststop");
      if (endsBeforeStart) rule(`${a.name} ends before ${b.name} starts`, end(a), start(b));
      const startsFirst =
        (a.role === "prestart sidecar" && b.role === "main") || (a.role === "main" && b.role.startsWith("poststart"));
      if (startsFirst) rule(`${a.name} starts before ${b.name}`, launch(a), launch(b));
      if (a.role === "poststop") continue;
      // A restarted agent of Nomad signals all tasks of a stopped allocation at once.
      if (waveOf(a) < waveOf(b) && job.agentRestarts?.whenStopping === undefined)
        rule(`${a.name} ends before ${b.name} is signalled`, end(a), signal(b), b.shutdownDelayMs);
      if (a.behaviour === "cued" || a.behaviour === "outlast")
        rule(
          `both shutdown delays pass between ${a.name} and ${b.name}`,
          end(a),
          signal(b),
          shutdownDelayMs + b.shutdownDelayMs,
        );
    }
    const { mode, delayMs } = a.restart ?? restart;
    const log = records.log(a);
    for (const [n, { text, ms }] of log.entries()) {
      if (text === "start" && mode === "fail") rule(`${a.name} waits before line ${n}`, log[n - 1]?.ms, ms, delayMs);
    }
    for (const old of previous?.release.tasks.filter(({ role }) => role !== "poststop") ?? [])
      rule(`the previous ${old.name} ends before ${a.name} starts`, previous?.log(old).at(-1)?.ms, start(a));
  }
  return rules;
}

function waveOf(task: TaskPlan): number {
  return task.isLeader ? 0 : isSidecar(task) ? 2 : 1;
}
