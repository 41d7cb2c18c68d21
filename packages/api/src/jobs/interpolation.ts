// Decides which tasks are interpolated as in Nomad. A task stored by an earlier Steppe release may rely on that
// release's interpolation rules, so it keeps those rules until an update replaces the task. docs/using/task-files.md
// lists the differences.
import { hasTemplateSyntax, isRestarted, quote } from "@steppe/model";
import type { Job, Task, TaskGroup } from "@steppe/proto";
import type { StateView } from "@steppe/state";

/**
 * Marks each task of a submitted job as interpolated by Nomad's rules or by an earlier release's. Returns warnings for
 * the tasks with templates whose rules change, or are not Nomad's.
 */
export function chooseInterpolation(job: Job, view: StateView): string[] {
  const stored = view.jobs.get(job.Namespace, job.ID)?.job;
  const storedGroups = new Map(stored?.TaskGroups.map((group) => [group.Name, group]));
  return job.TaskGroups.flatMap((group) => {
    const storedGroup = storedGroups.get(group.Name);
    const storedTasks = new Map(storedGroup?.Tasks.map((task) => [task.Name, task]));
    return group.Tasks.flatMap((task) => {
      const before = storedTasks.get(task.Name);
      const wasEarlier = before?.InterpolatesAsNomad === false;
      const staysEarlier =
        wasEarlier && !isRestarted([stored as Job, storedGroup as TaskGroup, before], [job, group, task]);
      task.InterpolatesAsNomad = !staysEarlier;
      if (!wasEarlier || !hasTemplates(task)) return [];
      const reading = task.InterpolatesAsNomad
        ? "are now read as on Nomad; an earlier release passed them on as written"
        : "are passed on as written, as by earlier releases, until the task is changed";
      return `task ${quote(task.Name)} in group ${quote(group.Name)}: escapes and expressions in config ${reading}`;
    });
  });
}

function hasTemplates({ Config = {} }: Task): boolean {
  return hasTemplateSyntax(JSON.stringify(Config));
}
