import { readFileSync } from "node:fs";
import { buffer } from "node:stream/consumers";
import { type AllocListStub, ignoreApiError, type Job } from "@steppe/api-client";
import { type Api, apiCommand } from "../../api/connection.ts";
import { findJob } from "../../api/find.ts";
import { changeJob, monitorEvaluation, printWarnings } from "../../api/monitor.ts";
import { queueableCommand, reportQueued } from "../../api/queue.ts";
import { CapacityLost, reschedule, restartInPlace } from "../../api/restart-allocation.ts";
import { assignmentOf, type Flags, UsageError } from "../../command-line.ts";
import { secondsOf } from "../../duration.ts";
import { flag } from "../../flag.ts";
import { allocationTable } from "../../output/allocations.ts";
import { facts, print, shortId } from "../../output/print.ts";
import { formatTime } from "../../output/time.ts";
import { MONITOR_FLAGS } from "../../shared-flags.ts";

export const stop = queueableCommand({
  usage: "job stop [options] JOB …",
  description: "Stops jobs, and tells what comes of it.",
  flags: {
    purge: flag.switch("Forget the job at once."),
    global: flag.switch("In all regions of a multi-region job."),
    "no-shutdown-delay": flag.switch("Do not wait for shutdown_delay."),
    "eval-priority": flag.number("N", "Priority of the evaluation, where it is not the job's."),
    yes: flag.switch("Accepted for scripts; nothing is asked."),
    ...MONITOR_FLAGS,
  },
  async run({ api, flags, names }) {
    if (names.length === 0) throw new UsageError("JOB is needed");
    const stopJob = async (name: string): Promise<number> => {
      const job = await findJob(api, name);
      const target = api.with({ namespace: job.Namespace });
      const query = {
        purge: flags.purge,
        global: flags.global,
        no_shutdown_delay: flags["no-shutdown-delay"],
        eval_priority: flags["eval-priority"],
      };
      const { EvalID, Warnings } = await target.call("DELETE /v1/job/{id}", { id: job.ID, query });
      printWarnings(Warnings);
      if (EvalID !== "" && !flags.detach) return await monitorEvaluation(target, EvalID, flags.verbose);
      print(EvalID || `Job "${job.ID}" stopped`);
      return 0;
    };
    let code = 0;
    for (const name of names) code = Math.max(code, await stopJob(name).catch(reportQueued));
    return code;
  },
});

export const start = apiCommand({
  usage: "job start [options] JOB",
  description: "Starts a stopped job again, as a new version.",
  flags: MONITOR_FLAGS,
  async run({ api, flags, names: [name] }) {
    if (name === undefined) throw new UsageError("JOB is needed");
    const { ID: id, Namespace } = await findJob(api, name);
    const target = api.with({ namespace: Namespace });
    const job = await target.call("GET /v1/job/{id}", { id });
    if (!job.Stop) throw new Error(`job "${id}" is not stopped`);
    const query = { version: job.Version };
    const Submission = await target.call("GET /v1/job/{id}/submission", { id, query }).catch(ignoreApiError);
    const body = { Job: { ...job, Stop: false }, Submission, EnforceIndex: true, JobModifyIndex: job.JobModifyIndex };
    const { EvalID, Warnings } = await target.call("PUT /v1/job/{id}", { id, body });
    printWarnings(Warnings);
    if (EvalID !== "" && !flags.detach) return await monitorEvaluation(target, EvalID, flags.verbose);
    print(`Job start successful${EvalID && `\nEvaluation ID: ${EvalID}`}`);
    return 0;
  },
});

export const scale = queueableCommand({
  usage: "job scale [options] JOB [GROUP] COUNT",
  description: "Changes how many instances a group has, and tells what comes of it.",
  flags: { "check-index": flag.number("N", "Only if the job's modify index is N."), ...MONITOR_FLAGS },
  async run({ api, flags, names }) {
    const [name, group, count] = names.length === 2 ? [names[0], undefined, names[1]] : names;
    if (name === undefined || !/^\d+$/.test(count ?? "")) throw new UsageError("JOB and COUNT are needed");
    const { ID, Namespace } = await findJob(api, name);
    const target = api.with({ namespace: Namespace });
    const Group = group ?? (await onlyGroup(await target.call("GET /v1/job/{id}", { id: ID })));
    const body = {
      Count: Number(count),
      Target: { Job: ID, Group },
      Message: "submitted using the Steppe CLI",
      JobModifyIndex: flags["check-index"],
    };
    return await changeJob(target, ID, "scale", body, flags);
  },
});

function onlyGroup({ TaskGroups }: Job): string {
  const names = (TaskGroups ?? []).map(({ Name }) => Name);
  const [only, another] = names;
  if (only !== undefined && another === undefined) return only;
  throw new UsageError(`name one of the groups ${names.join(", ")}`);
}

export const evaluate = queueableCommand({
  usage: "job eval [options] JOB",
  description: "Looks at a job again, and places what is missing.",
  flags: { "force-reschedule": flag.switch("Also what has used up its attempts."), ...MONITOR_FLAGS },
  async run({ api, flags, names: [name] }) {
    if (name === undefined) throw new UsageError("JOB is needed");
    const { ID, Namespace } = await findJob(api, name);
    const body = { JobID: ID, EvalOptions: { ForceReschedule: flags["force-reschedule"] } };
    return await changeJob(api.with({ namespace: Namespace }), ID, "evaluate", body, flags);
  },
});

const RESTART_FLAGS = {
  "batch-size": flag.text("N|N%", "So many at a time, or so many of a hundred; 1 unless set."),
  "batch-wait": flag.text("SPAN|ask", "Between two batches: as in 30s, or until somebody says so; 0 unless set."),
  group: flag.list("NAME", "Of that group only; repeatable."),
  task: flag.list("NAME", "That task only; repeatable."),
  "all-tasks": flag.switch("Also tasks that ended, and hooks."),
  reschedule: flag.switch("Place them again, rather than restart them where they are."),
  "no-shutdown-delay": flag.switch("With -reschedule: do not wait for shutdown_delay."),
  "on-error": flag.text(
    "ask|fail",
    'When one cannot be restarted, ask whether to go on, or end. "ask" unless set; where nobody can be asked, end.',
  ),
  yes: flag.switch("Go on, and ask nothing."),
  verbose: flag.switch("Whole IDs."),
};

type RestartFlags = Flags<typeof RESTART_FLAGS>;

export const restart = apiCommand({
  usage: "job restart [options] JOB",
  description: `Restarts the allocations of a job that run, batch by batch. A batch begins once the one before runs again.
  If an allocation does not come back, the command ends and leaves the rest running, even with -yes.`,
  flags: RESTART_FLAGS,
  async run({ api, flags, names: [name] }) {
    if (name === undefined) throw new UsageError("JOB is needed");
    checkRestartFlags(flags);
    const { ID, Namespace } = await findJob(api, name);
    const target = api.with({ namespace: Namespace });
    const all = await target.call("GET /v1/job/{id}/allocations", { id: ID });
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
});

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

export const dispatch = queueableCommand({
  usage: "job dispatch [options] JOB [FILE]",
  description: "Starts an instance of a parameterized job, with a file as its payload, or - for standard input.",
  flags: {
    meta: flag.texts("NAME=VALUE", "Repeatable."),
    "id-prefix-template": flag.text("TEXT", "Part of the new job's name."),
    "idempotency-token": flag.text("TEXT", "One that was used already starts nothing."),
    priority: flag.number("N", "Of the instance, where it is not the job's."),
    wait: flag.switch("Until all it runs has ended; exit code 2 when something failed."),
    detach: flag.switch("Do not wait for what comes of it."),
    verbose: flag.switch("Whole IDs."),
  },
  async run({ api, flags, names: [name, file] }) {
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
    const { DispatchedJobID, EvalID } = await target.call("PUT /v1/job/{id}/dispatch", {
      id: ID,
      body,
      query: { idempotency_token: flags["idempotency-token"] },
    });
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
});

/** Resolves with the exit code once no allocation of the job runs any more. */
async function untilEnded(api: Api, id: string): Promise<number> {
  for await (const allocations of api.watch("GET /v1/job/{id}/allocations", { id })) {
    if (allocations.some(({ ClientStatus }) => ClientStatus === "pending" || ClientStatus === "running")) continue;
    print(allocationTable(allocations));
    return allocations.every(({ ClientStatus }) => ClientStatus === "complete") ? 0 : 2;
  }
  return 1;
}

export const periodicForce = queueableCommand({
  usage: "job periodic force [options] JOB",
  description: "Launches a periodic job now.",
  flags: MONITOR_FLAGS,
  async run({ api, flags, names: [name] }) {
    if (name === undefined) throw new UsageError("JOB is needed");
    const { ID, Namespace } = await findJob(api, name);
    return await changeJob(api.with({ namespace: Namespace }), ID, "periodic/force", {}, flags);
  },
});
