import { apiCommand } from "../../api/connection.ts";
import { findJob } from "../../api/find.ts";
import { printJobLogs } from "../../api/follow.ts";
import { UsageError } from "../../command-line.ts";
import { flag } from "../../flag.ts";

const FLAGS = {
  f: flag.switch("Follow the logs, including those of new allocations and regions."),
  n: flag.number("N", "Show only the last N lines of each log. Default: 10 with -f, otherwise all."),
  group: flag.text("NAME", "Show only this task group."),
  task: flag.text("NAME", "Show only this task."),
  stdout: flag.switch("Show only standard output. Default: both streams."),
  stderr: flag.switch("Show only standard error."),
};

export const logs = apiCommand({
  usage: "job logs [options] JOB",
  description: `Prints the logs of all tasks of a job. Each line is prefixed with its allocation ID and task name. For a
  multiregion job, it covers all regions unless -region names one. Exits with 1 if some log cannot be read.`,
  flags: FLAGS,
  async run({ api, flags: { f: follow, n, group, task, stdout, stderr }, names: [name] }) {
    if (name === undefined) throw new UsageError("JOB is required");
    const { ID, Namespace: namespace, Region } = await findJob(api, name);
    const asked = api.connection.region;
    const target = api.with({ namespace, region: Region ?? asked });
    const isOneRegion = asked !== "" && asked !== "*";
    const isComplete = await printJobLogs(target, ID, {
      follow,
      partial: follow,
      tail: n ?? (follow ? 10 : undefined),
      group,
      task,
      type: stdout === stderr ? undefined : stdout ? "stdout" : "stderr",
      regions: isOneRegion ? [asked] : undefined,
      showsRegion: !isOneRegion && (await target.jobs.get(ID)).Multiregion != null,
    });
    return isComplete ? 0 : 1;
  },
});
