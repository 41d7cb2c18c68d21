import type { AllocListStub } from "@steppe/api-client";
import { messageOf } from "@steppe/model/text";
import { type Api, apiCommand } from "../../api/connection.ts";
import { findJob } from "../../api/find.ts";
import { readOutput, writeLines } from "../../api/follow.ts";
import { type Flags, UsageError } from "../../command-line.ts";
import { flag } from "../../flag.ts";
import { shortId, styled } from "../../output/print.ts";

const FLAGS = {
  f: flag.switch("Follow the logs, including those of new allocations."),
  n: flag.number("N", "Show only the last N lines of each log. Default: 10 with -f, otherwise all."),
  group: flag.text("NAME", "Show only this task group."),
  task: flag.text("NAME", "Show only this task."),
  stdout: flag.switch("Show only standard output. Default: both streams."),
  stderr: flag.switch("Show only standard error."),
};

type LogFlags = Flags<typeof FLAGS>;

const COLOURS = ["cyan", "magenta", "yellow", "green", "blue", "red"] as const;

export const logs = apiCommand({
  usage: "job logs [options] JOB",
  description: "Prints the logs of all tasks of a job. Each line is prefixed with its allocation ID and task name.",
  flags: FLAGS,
  async run({ api, flags, names: [name] }) {
    if (name === undefined) throw new UsageError("JOB is required");
    const { ID, Namespace } = await findJob(api, name);
    const target = api.with({ namespace: Namespace });
    const shown = new Set<string>();
    const begun: Promise<void>[] = [];
    const show = (allocations: readonly AllocListStub[], lines: number | undefined) => {
      const tasks = allocations.flatMap((it) => tasksOf(it, flags)).filter(({ key }) => !shown.has(key));
      for (const task of tasks) {
        const prefix = styled(
          COLOURS[shown.size % COLOURS.length] ?? "cyan",
          `${shortId(task.allocation)}/${task.task} |`,
        );
        shown.add(task.key);
        begun.push(
          ...streamsOf(flags).map((type) =>
            follow(target, { ...task, type }, `${prefix} `, { follow: flags.f, lines }),
          ),
        );
      }
    };
    if (!flags.f) {
      show(await target.call("GET /v1/job/{id}/allocations", { id: ID }), flags.n);
      await Promise.all(begun);
      return 0;
    }
    let isFirst = true;
    for await (const allocations of target.watch("GET /v1/job/{id}/allocations", { id: ID })) {
      // Tasks that start later are shown from their first line.
      show(allocations, isFirst ? (flags.n ?? 10) : undefined);
      isFirst = false;
    }
    return 0;
  },
});

function streamsOf({ stdout, stderr }: LogFlags): readonly ("stdout" | "stderr")[] {
  if (stdout === stderr) return ["stdout", "stderr"];
  return stdout ? ["stdout"] : ["stderr"];
}

/** The allocation's selected tasks that have started, and so have logs. */
function tasksOf({ ID, TaskGroup, TaskStates }: AllocListStub, { group, task }: LogFlags) {
  if (group !== undefined && TaskGroup !== group) return [];
  return Object.entries(TaskStates ?? {})
    .filter(([name, { State }]) => State !== "pending" && (task === undefined || name === task))
    .map(([name]) => ({ key: `${ID}/${name}`, allocation: ID, task: name }));
}

async function follow(
  api: Api,
  output: Parameters<typeof readOutput>[1],
  prefix: string,
  options: Parameters<typeof readOutput>[2],
): Promise<void> {
  try {
    await writeLines(readOutput(api, output, options), prefix, process[output.type]);
  } catch (error) {
    // A task whose log files are already deleted must not end the streams of the other tasks.
    process.stderr.write(`${prefix}steppe: cannot read ${output.type}: ${messageOf(error)}\n`);
  }
}
