import { readFileSync } from "node:fs";
import { buffer } from "node:stream/consumers";
import type { AllocListStub, Job } from "@steppe/proto";
import type { Api } from "../../api/api.ts";
import { AGENT_OPTIONS, readApiCommand } from "../../api/connection.ts";
import { findJob } from "../../api/find.ts";
import { changeJob, monitorEvaluation } from "../../api/monitor.ts";
import { CapacityLost, reschedule, restartInPlace } from "../../api/restart-allocation.ts";
import { assignmentOf, secondsOf, UsageError } from "../../command-line.ts";
import type { CommandBody } from "../../commands.ts";
import { allocationTable } from "../../output/allocations.ts";
import { facts, print, shortId } from "../../output/print.ts";
import { formatTime } from "../../output/time.ts";

const STOP_FLAGS = {
  purge: "switch",
  global: "switch",
  "no-shutdown-delay": "switch",
  "eval-priority": "number",
  detach: "switch",
  yes: "switch",
  verbose: "switch",
} as const;

export const stop: CommandBody = {
  usage: `Usage: steppe job stop [options] JOB …

  Stops jobs, and tells what comes of it.

  -purge               Forget the job at once.
  -global              In all regions of a multi-region job.
  -no-shutdown-delay   Do not wait for shutdown_delay.
  -eval-priority N     Priority of the evaluation, where it is not the job's.
  -detach              Print the evaluation's ID and return.
  -yes                 Accepted for scripts; nothing is asked.
  -verbose             Whole IDs.
${AGENT_OPTIONS}`,
  async run(args) {
    const { api, flags, names } = readApiCommand(args, STOP_FLAGS);
    if (names.length === 0) throw new UsageError("JOB is needed");
    let code = 0;
    for (const name of names) {
      const job = await findJob(api, name);
      const target = api.with({ namespace: job.Namespace });
      const { EvalID } = await target.delete<{ EvalID: string }>(`/v1/job/${encodeURIComponent(job.ID)}`, {
        purge: flags.purge,
        global: flags.global,
        no_shutdown_delay: flags["no-shutdown-delay"],
        eval_priority: flags["eval-priority"],
      });
      if (EvalID === "") print(`Job "${job.ID}" stopped`);
      else if (flags.detach) print(EvalID);
      else code = Math.max(code, await monitorEvaluation(target, EvalID, flags.verbose));
    }
    return code;
  },
};

export const scale: CommandBody = {
  usage: `Usage: steppe job scale [options] JOB [GROUP] COUNT

  Changes how many instances a group has, and tells what comes of it.

  -detach              Print the evaluation's ID and return.
  -verbose             Whole IDs.
${AGENT_OPTIONS}`,
  async run(args) {
    const { api, flags, names } = readApiCommand(args, { detach: "switch", verbose: "switch" });
    const [name, group, count] = names.length === 2 ? [names[0], undefined, names[1]] : names;
    if (name === undefined || !/^\d+$/.test(count ?? "")) throw new UsageError("JOB and COUNT are needed");
    const { ID, Namespace } = await findJob(api, name);
    const target = api.with({ namespace: Namespace });
    const Group = group ?? (await onlyGroup(await target.get<Job>(`/v1/job/${encodeURIComponent(ID)}`)));
    const body = { Count: Number(count), Target: { Job: ID, Group }, Message: "submitted using the Steppe CLI" };
    return await changeJob(target, ID, "scale", body, flags);
  },
};

function onlyGroup({ TaskGroups }: Job): string {
  const [only, another] = TaskGroups.map(({ Name }) => Name);
  if (only !== undefined && another === undefined) return only;
  throw new UsageError(`name one of the groups ${TaskGroups.map(({ Name }) => Name).join(", ")}`);
}

const EVALUATE_FLAGS = { "force-reschedule": "switch", detach: "switch", verbose: "switch" } as const;

export const evaluate: CommandBody = {
  usage: `Usage: steppe job eval [options] JOB

  Looks at a job again, and places what is missing.

  -force-reschedule    Also what has used up its attempts.
  -detach              Print the evaluation's ID and return.
  -verbose             Whole IDs.
${AGENT_OPTIONS}`,
  async run(args) {
    const { api, flags, names } = readApiCommand(args, EVALUATE_FLAGS);
    const [name] = names;
    if (name === undefined) throw new UsageError("JOB is needed");
    const { ID, Namespace } = await findJob(api, name);
    const body = { JobID: ID, EvalOptions: { ForceReschedule: flags["force-reschedule"] } };
    return await changeJob(api.with({ namespace: Namespace }), ID, "evaluate", body, flags);
  },
};

const RESTART_FLAGS = {
  "batch-size": "text",
  "batch-wait": "text",
  group: "list",
  task: "list",
  "all-tasks": "switch",
  reschedule: "switch",
  "no-shutdown-delay": "switch",
  "on-error": "text",
  yes: "switch",
  verbose: "switch",
} as const;

type RestartFlags = ReturnType<typeof readApiCommand<typeof RESTART_FLAGS>>["flags"];

export const restart: CommandBody = {
  usage: `Usage: steppe job restart [options] JOB

  Restarts the allocations of a job that run, batch by batch. A batch begins once the one before runs again.
  If an allocation does not come back, the command ends and leaves the rest running, even with -yes.

  -batch-size N|N%     So many at a time, or so many of a hundred; 1 unless set.
  -batch-wait SPAN|ask Between two batches: as in 30s, or until somebody says so; 0 unless set.
  -group NAME          Of that group only; repeatable.
  -task NAME           That task only; repeatable.
  -all-tasks           Also tasks that ended, and hooks.
  -reschedule          Place them again, rather than restart them where they are.
  -no-shutdown-delay   With -reschedule: do not wait for shutdown_delay.
  -on-error ask|fail   When one cannot be restarted, ask whether to go on, or end. "ask" unless set; where
                       nobody can be asked, end.
  -yes                 Go on, and ask nothing.
  -verbose             Whole IDs.
${AGENT_OPTIONS}`,
  async run(args) {
    const { api, flags, names } = readApiCommand(args, RESTART_FLAGS);
    const [name] = names;
    if (name === undefined) throw new UsageError("JOB is needed");
    checkRestartFlags(flags);
    const { ID, Namespace } = await findJob(api, name);
    const target = api.with({ namespace: Namespace });
    const all = await target.get<AllocListStub[]>(`/v1/job/${encodeURIComponent(ID)}/allocations`);
    const running = all.filter((it) => isToRestart(it, flags));
    if (flags.reschedule && running.some(({ JobType }) => JobType === "sysbatch")) {
      throw new UsageError("a sysbatch job cannot be rescheduled; leave out -reschedule to restart its tasks in place");
    }
    if (running.length === 0 && flags.task.length > 0) {
      throw new Error(`no running allocation of job "${ID}" has a task named ${flags.task.join(" or ")}`);
    }
    const size = batchSize(flags["batch-size"] ?? "1", running.length);
    const wait = flags["batch-wait"] ?? "0";
    const waitMs = wait === "ask" ? undefined : secondsOf("batch-wait", wait) * 1000;
    let failed = 0;
    let isWhole = true;
    let hasLostCapacity = false;
    print(`==> Restarting ${running.length} allocation${running.length === 1 ? "" : "s"} of job "${ID}"`);
    for (let from = 0; from < running.length; from += size) {
      if (from > 0 && (hasLostCapacity || !(await goesOn(isWhole, waitMs, flags)))) {
        print(`==> Ended: ${running.length - from} of ${running.length} are as they were`);
        return 1;
      }
      const batch = running.slice(from, from + size).map(async (allocation) => {
        const name = `allocation "${shortId(allocation.ID, flags.verbose)}"`;
        say(`Restarting ${name} of group "${allocation.TaskGroup}"`);
        await restartAllocation(target, allocation.ID, flags).catch((error: Error) => {
          failed += 1;
          hasLostCapacity ||= error instanceof CapacityLost;
          say(`Could not restart ${name}: ${error.message}`);
          throw error;
        });
      });
      isWhole = (await Promise.allSettled(batch)).every(({ status }) => status === "fulfilled");
    }
    print(failed === 0 ? "==> Finished job restart" : `==> ${failed} could not be restarted`);
    return failed === 0 ? 0 : 1;
  },
};

/** Whether the next batch may begin, once it may. People are asked after one that failed, and where there is no wait. */
async function goesOn(
  isWhole: boolean,
  waitMs: number | undefined,
  { "on-error": onError, yes }: RestartFlags,
): Promise<boolean> {
  if (!isWhole && onError === "fail") return false;
  if ((!isWhole || waitMs === undefined) && !yes && !(await isAgreed())) return false;
  await new Promise((resolve) => setTimeout(resolve, waitMs ?? 0));
  return true;
}

async function isAgreed(): Promise<boolean> {
  if (!process.stdin.isTTY) return false;
  const { createInterface } = await import("node:readline/promises");
  const terminal = createInterface({ input: process.stdin, output: process.stdout });
  const answer = await terminal.question("Go on with the next batch? [y/N] ");
  terminal.close();
  return /^y/i.test(answer);
}

function checkRestartFlags(flags: RestartFlags): void {
  const { "on-error": onError = "ask" } = flags;
  if (onError !== "ask" && onError !== "fail") throw new UsageError(`-on-error needs ask or fail, got "${onError}"`);
  if (flags.task.length > 0 && (flags.reschedule || flags["all-tasks"])) {
    throw new UsageError("-task cannot be combined with -reschedule or -all-tasks, which restart whole allocations");
  }
}

function isToRestart(allocation: AllocListStub, { group, task }: RestartFlags): boolean {
  const { ClientStatus, DesiredStatus, TaskGroup, TaskStates } = allocation;
  if (ClientStatus !== "running" || DesiredStatus !== "run") return false;
  if (group.length > 0 && !group.includes(TaskGroup)) return false;
  return task.length === 0 || task.some((name) => Object.hasOwn(TaskStates ?? {}, name));
}

async function restartAllocation(api: Api, id: string, flags: RestartFlags): Promise<void> {
  if (!flags.reschedule) return await restartInPlace(api, id, flags.task, flags["all-tasks"]);
  const next = await reschedule(api, id, flags["no-shutdown-delay"]);
  say(`Allocation "${shortId(id, flags.verbose)}" replaced by "${shortId(next, flags.verbose)}", which is running`);
}

function say(text: string): void {
  print(`    ${formatTime(Date.now() * 1e6)}: ${text}`);
}

function batchSize(text: string, of: number): number {
  const [, number = "", percent] = /^(\d+)(%?)$/.exec(text) ?? [];
  if (Number(number) < 1) throw new UsageError(`-batch-size needs a number or a percentage, got "${text}"`);
  return percent === "%" ? Math.max(1, Math.ceil((of * Number(number)) / 100)) : Number(number);
}

const DISPATCH_FLAGS = {
  meta: "texts",
  "id-prefix-template": "text",
  "idempotency-token": "text",
  priority: "number",
  wait: "switch",
  detach: "switch",
  verbose: "switch",
} as const;

export const dispatch: CommandBody = {
  usage: `Usage: steppe job dispatch [options] JOB [FILE]

  Starts an instance of a parameterized job, with a file as its payload, or - for standard input.

  -meta NAME=VALUE     Repeatable.
  -id-prefix-template TEXT
                       Part of the new job's name.
  -idempotency-token TEXT
                       One that was used already starts nothing.
  -priority N          Of the instance, where it is not the job's.
  -wait                Until all it runs has ended; exit code 2 when something failed.
  -detach              Do not wait for what comes of it.
  -verbose             Whole IDs.
${AGENT_OPTIONS}`,
  async run(args) {
    const { api, flags, names } = readApiCommand(args, DISPATCH_FLAGS);
    const [name, file] = names;
    if (name === undefined) throw new UsageError("JOB is needed");
    const { ID, Namespace } = await findJob(api, name);
    const target = api.with({ namespace: Namespace });
    const payload = file === undefined ? undefined : file === "-" ? await buffer(process.stdin) : readFileSync(file);
    const body = {
      Meta: Object.fromEntries(flags.meta.map((text) => assignmentOf("meta", text))),
      Payload: payload?.toString("base64"),
      IdPrefixTemplate: flags["id-prefix-template"],
      Priority: flags.priority,
    };
    const { DispatchedJobID, EvalID } = await target.put<{ DispatchedJobID: string; EvalID: string }>(
      `/v1/job/${encodeURIComponent(ID)}/dispatch`,
      body,
      { idempotency_token: flags["idempotency-token"] },
    );
    print(
      facts([
        ["Dispatched Job ID", DispatchedJobID],
        ...(EvalID === "" ? [] : ([["Evaluation ID", EvalID]] as [string, string][])),
      ]),
    );
    if (flags.detach || EvalID === "") return 0;
    print();
    const code = await monitorEvaluation(target, EvalID, flags.verbose);
    return code === 0 && flags.wait ? await untilEnded(target, DispatchedJobID) : code;
  },
};

/** Resolves with the exit code once no allocation of the job runs any more. */
async function untilEnded(api: Api, id: string): Promise<number> {
  const path = `/v1/job/${encodeURIComponent(id)}/allocations`;
  for await (const allocations of api.watch<AllocListStub[]>(path)) {
    if (allocations.some(({ ClientStatus }) => ClientStatus === "pending" || ClientStatus === "running")) continue;
    print(allocationTable(allocations));
    return allocations.every(({ ClientStatus }) => ClientStatus === "complete") ? 0 : 2;
  }
  return 1;
}

export const periodicForce: CommandBody = {
  usage: `Usage: steppe job periodic force [options] JOB

  Launches a periodic job now.

  -detach              Print the evaluation's ID and return.
  -verbose             Whole IDs.
${AGENT_OPTIONS}`,
  async run(args) {
    const { api, flags, names } = readApiCommand(args, { detach: "switch", verbose: "switch" });
    const [name] = names;
    if (name === undefined) throw new UsageError("JOB is needed");
    const { ID, Namespace } = await findJob(api, name);
    return await changeJob(api.with({ namespace: Namespace }), ID, "periodic/force", {}, flags);
  },
};
