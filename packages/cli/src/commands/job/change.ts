import { type AllocListStub, ignoreApiError, type Job } from "@steppe/api-client";
import { counted } from "@steppe/model/text";
import { type Api, apiCommand } from "../../api/connection.ts";
import { monitorDeploy } from "../../api/deploy.ts";
import { findJob } from "../../api/find.ts";
import { regionsOfJob } from "../../api/job-regions.ts";
import { changeJob, monitorChange, monitorEvaluation, printWarnings } from "../../api/monitor.ts";
import { queueableCommand, reportQueued } from "../../api/queue.ts";
import { CapacityLost, reschedule, restartInPlace } from "../../api/restart-allocation.ts";
import { isSingleton } from "../../api/singleton.ts";
import { assignmentOf, type Flags, UsageError } from "../../command-line.ts";
import { secondsOf } from "../../duration.ts";
import { flag } from "../../flag.ts";
import { allocationTable } from "../../output/allocations.ts";
import { facts, print, shortId } from "../../output/print.ts";
import { formatTime } from "../../output/time.ts";
import { readInputBytes } from "../../read-input.ts";
import { MONITOR_FLAGS } from "../../shared-flags.ts";

export const stop = queueableCommand({
  usage: "job stop [options] JOB …",
  description: "Stops one or more jobs, and monitors the resulting evaluations.",
  flags: {
    purge: flag.switch("Also remove the job immediately, instead of leaving it to garbage collection."),
    global: flag.switch("Stop a multiregion job in all of its regions."),
    "no-shutdown-delay": flag.switch("Ignore the shutdown_delay of task groups and tasks."),
    "eval-priority": flag.number("N", "Priority of the evaluation. Default: the job's priority."),
    yes: flag.switch("Accepted for compatibility with Nomad; the command never prompts."),
    ...MONITOR_FLAGS,
  },
  async run({ api, flags, names }) {
    if (names.length === 0) throw new UsageError("JOB is required");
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
  description: "Starts a stopped job, as a new version of the job.",
  flags: MONITOR_FLAGS,
  async run({ api, flags, names: [name] }) {
    if (name === undefined) throw new UsageError("JOB is required");
    const { ID: id, Namespace } = await findJob(api, name);
    const target = api.with({ namespace: Namespace });
    const job = await target.call("GET /v1/job/{id}", { id });
    if (!job.Stop) throw new Error(`job "${id}" is not stopped`);
    const query = { version: job.Version };
    const Submission = await target.call("GET /v1/job/{id}/submission", { id, query }).catch(ignoreApiError);
    const body = { Job: { ...job, Stop: false }, Submission, EnforceIndex: true, JobModifyIndex: job.JobModifyIndex };
    // A start undoes the stop as a whole. A stop in this region alone shows as a difference.
    const regions = job.Multiregion ? (await regionsOfJob(target, id))?.Regions : undefined;
    const isGlobal = regions?.some((it) => it.Region === job.Region && !it.Differences?.length) ?? false;
    const { EvalID, JobModifyIndex, Warnings } = await target.call("PUT /v1/job/{id}", { id, body });
    printWarnings(Warnings);
    const deploy = { job: body.Job, EvalID, JobModifyIndex, isGlobal };
    const code = flags.detach ? 0 : await monitorDeploy(target.with({ region: job.Region }), deploy, flags.verbose);
    if (flags.detach || (EvalID === "" && !(isGlobal && isSingleton(job))))
      print(`Job start successful${EvalID && `\nEvaluation ID: ${EvalID}`}`);
    return code;
  },
});

export const scale = queueableCommand({
  usage: "job scale [options] JOB [GROUP] COUNT",
  description: `Sets the count of a task group, and monitors the resulting evaluation. GROUP is required if the job
  has more than one task group.`,
  flags: { "check-index": flag.number("N", "Scale only if the job's modify index is N."), ...MONITOR_FLAGS },
  async run({ api, flags, names }) {
    const [name, group, count] = names.length === 2 ? [names[0], undefined, names[1]] : names;
    if (name === undefined || !/^\d+$/.test(count ?? ""))
      throw new UsageError("JOB and COUNT are required, and COUNT must be a non-negative integer");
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
  throw new UsageError(`the job has several task groups; specify GROUP as one of: ${names.join(", ")}`);
}

export const evaluate = queueableCommand({
  usage: "job eval [options] JOB",
  description: "Creates an evaluation for a job, which places any missing allocations.",
  flags: {
    "force-reschedule": flag.switch("Also reschedule failed allocations that have no reschedule attempts left."),
    ...MONITOR_FLAGS,
  },
  async run({ api, flags, names: [name] }) {
    if (name === undefined) throw new UsageError("JOB is required");
    const { ID, Namespace } = await findJob(api, name);
    const body = { JobID: ID, EvalOptions: { ForceReschedule: flags["force-reschedule"] } };
    return await changeJob(api.with({ namespace: Namespace }), ID, "evaluate", body, flags);
  },
});

const RESTART_FLAGS = {
  "batch-size": flag.text("N|N%", "Allocations per batch, as a count or a percentage. Default: 1."),
  "batch-wait": flag.text(
    "DURATION|ask",
    'Time to wait between batches, such as 30s, or "ask" to prompt before each. Default: 0.',
  ),
  group: flag.texts("NAME", "Restart only allocations of this task group; repeatable."),
  task: flag.texts("NAME", "Restart only this task; repeatable."),
  "all-tasks": flag.switch("Restart all tasks, including lifecycle tasks and tasks that have finished."),
  reschedule: flag.switch("Stop and replace the allocations instead of restarting them in place."),
  "no-shutdown-delay": flag.switch("With -reschedule, ignore the shutdown_delay of task groups and tasks."),
  "on-error": flag.text(
    "ask|fail",
    `What to do after a failed restart: "ask" whether to continue, or "fail". Without a terminal, "ask" stops
    unless -yes is set. Default: ask.`,
  ),
  yes: flag.switch("Answer yes to all prompts."),
  verbose: flag.switch("Show full IDs."),
};

type RestartFlags = Flags<typeof RESTART_FLAGS>;

export const restart = apiCommand({
  usage: "job restart [options] JOB",
  description: `Restarts a job's running allocations in batches. Each batch starts after the previous one is running
  again. If an allocation does not recover, the command stops and leaves the remaining allocations running, even with
  -yes.`,
  flags: RESTART_FLAGS,
  async run({ api, flags, names: [name] }) {
    if (name === undefined) throw new UsageError("JOB is required");
    checkRestartFlags(flags);
    const { ID, Namespace } = await findJob(api, name);
    const target = api.with({ namespace: Namespace });
    const all = await target.call("GET /v1/job/{id}/allocations", { id: ID });
    const running = all.filter((it) => isToRestart(it, flags));
    if (flags.reschedule && running.some(({ JobType }) => JobType === "sysbatch")) {
      throw new UsageError("a sysbatch job cannot be rescheduled; omit -reschedule to restart its tasks in place");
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
    print(`==> Restarting ${counted(running.length, "allocation")} of job "${ID}"`);
    for (let from = 0; from < running.length; from += size) {
      if (from > 0 && (hasLostCapacity || !(await goesOn(isWhole, waitMs, flags)))) {
        print(`==> Stopped: ${running.length - from} of ${running.length} allocations were not restarted`);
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
    print(
      failed === 0 ? "==> Finished job restart" : `==> Failed to restart ${failed} of ${running.length} allocations`,
    );
    return failed === 0 ? 0 : 1;
  },
});

/** Waits between batches, and returns whether to continue. Prompts after a failure, or with `-batch-wait ask`. */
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
  const answer = await terminal.question("Continue with the next batch? [y/N] ");
  terminal.close();
  return /^y/i.test(answer);
}

function checkRestartFlags(flags: RestartFlags): void {
  const { "on-error": onError = "ask" } = flags;
  if (onError !== "ask" && onError !== "fail") throw new UsageError(`-on-error must be ask or fail, got "${onError}"`);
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
  if (Number(number) < 1) throw new UsageError(`-batch-size must be a positive integer or percentage, got "${text}"`);
  return percent === "%" ? Math.max(1, Math.ceil((of * Number(number)) / 100)) : Number(number);
}

export const dispatch = queueableCommand({
  usage: "job dispatch [options] JOB [FILE]",
  description: `Dispatches an instance of a parameterized job. The payload is read from FILE, or from standard input
  if FILE is -.`,
  flags: {
    meta: flag.texts("NAME=VALUE", "Metadata to pass to the dispatched job; repeatable."),
    "id-prefix-template": flag.text("TEXT", "Text to include in the ID of the dispatched job."),
    "idempotency-token": flag.text("TEXT", "If a job was already dispatched with this token, do not dispatch another."),
    priority: flag.number("N", "Priority of the dispatched job. Default: the parent job's priority."),
    wait: flag.switch("Wait until the job has ended. Exits with 2 unless it has completed successfully."),
    detach: flag.switch("Exit immediately instead of monitoring the evaluation."),
    verbose: flag.switch("Show full IDs."),
  },
  async run({ api, flags, names: [name, file] }) {
    if (name === undefined) throw new UsageError("JOB is required");
    const { ID, Namespace } = await findJob(api, name);
    const target = api.with({ namespace: Namespace });
    const payload = file === undefined ? undefined : await readInputBytes(file);
    const body = {
      Meta: Object.fromEntries(flags.meta.map((text) => assignmentOf("meta", text))),
      Payload: payload?.toString("base64"),
      IdPrefixTemplate: flags["id-prefix-template"],
      Priority: flags.priority,
    };
    const { DispatchedJobID, EvalID, JobCreateIndex } = await target.call("PUT /v1/job/{id}/dispatch", {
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
    if (code !== 0 || !flags.wait) return code;
    const ended = await monitorChange(target, { id: DispatchedJobID, jobModifyIndex: JobCreateIndex }, flags);
    print(allocationTable(await target.jobs.allocations(DispatchedJobID)));
    return ended === 0 ? 0 : 2;
  },
});

export const periodicForce = queueableCommand({
  usage: "job periodic force [options] JOB",
  description: "Launches a periodic job immediately, regardless of its schedule.",
  flags: MONITOR_FLAGS,
  async run({ api, flags, names: [name] }) {
    if (name === undefined) throw new UsageError("JOB is required");
    const { ID, Namespace } = await findJob(api, name);
    return await changeJob(api.with({ namespace: Namespace }), ID, "periodic/force", undefined, flags);
  },
});
