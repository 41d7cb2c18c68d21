import {
  type Allocation,
  diagnoseAllocation,
  type ReadOptions,
  readBytes,
  type TaskState,
  type TaskStats,
} from "@steppe/api-client";
import { type Api, apiCommand } from "../api/connection.ts";
import { findAllocation } from "../api/find.ts";
import { printBytes } from "../api/follow.ts";
import { monitorEvaluation } from "../api/monitor.ts";
import { queueableCommand } from "../api/queue.ts";
import { type Flags, UsageError } from "../command-line.ts";
import { flag } from "../flag.ts";
import { FORMAT_FLAGS, newestFirst, printFormatted } from "../output/formatted.ts";
import { scores } from "../output/placement.ts";
import { facts, print, printSection, shortId, tableOf } from "../output/print.ts";
import { printReasons } from "../output/reasons.ts";
import { formatSize } from "../output/size.ts";
import { formatTime, formatWhen } from "../output/time.ts";
import { MONITOR_FLAGS } from "../shared-flags.ts";

const STATUS_FLAGS = {
  short: flag.switch("Show only a summary of each task."),
  stats: flag.switch("Also show the current resource usage of each task."),
  verbose: flag.switch("Show full IDs, timestamps and placement metrics."),
  ...FORMAT_FLAGS,
};

type StatusFlags = Flags<typeof STATUS_FLAGS>;

export const status = apiCommand({
  usage: "alloc status [options] ALLOC",
  description: `Shows an allocation's status, and the state and recent events of its tasks. ALLOC is an allocation ID
  or a prefix of one. With -json or -t and no ALLOC, lists all allocations.`,
  flags: STATUS_FLAGS,
  async run({ api, flags, names: [name] }) {
    if (name === undefined) {
      if (await printFormatted(flags, () => api.call("GET /v1/allocations").then(newestFirst), "AllocListStub"))
        return 0;
      throw new UsageError("ALLOC is required");
    }
    const allocation = await findAllocation(api, name);
    if (await printFormatted(flags, allocation, "Allocation")) return 0;
    if (!flags.short) printReasons(await diagnoseAllocation(api, allocation));
    print(facts(about(allocation, flags)));
    const tasks = Object.entries(allocation.TaskStates ?? {});
    if (flags.short) {
      const states = tableOf(tasks, [
        ["Name", ([task]) => task],
        ["State", ([, it]) => it.State],
        ["Last Event", ([, it]) => it.Events?.at(-1)?.Type],
        ["Time", ([, it]) => formatWhen(it.Events?.at(-1)?.Time, flags.verbose)],
      ]);
      printSection("Tasks", states);
      return 0;
    }
    printAddresses(allocation);
    await printChecks(api, allocation);
    const used = flags.stats ? await use(api, allocation) : {};
    for (const [task, state] of tasks) printTask(allocation, task, state, used[task]);
    if (flags.verbose && allocation.Metrics != null) printSection("Placement Metrics", scores(allocation.Metrics));
    return 0;
  },
});

function about(it: Allocation, { verbose, short }: StatusFlags): [string, string | number | undefined][] {
  const health = it.DeploymentStatus?.Healthy;
  return [
    ["ID", it.ID],
    ["Eval ID", shortId(it.EvalID, verbose)],
    ["Name", it.Name],
    ["Node ID", shortId(it.NodeID, verbose)],
    ["Node Name", it.NodeName],
    ["Job ID", it.JobID],
    ["Job Version", it.Job?.Version],
    ["Client Status", it.ClientStatus],
    ["Client Description", it.ClientDescription],
    ["Desired Status", it.DesiredStatus],
    ["Desired Description", it.DesiredDescription],
    ["Created", formatWhen(it.CreateTime, verbose)],
    ["Modified", formatWhen(it.ModifyTime, verbose)],
    ...(it.DeploymentID === "" || short
      ? []
      : ([
          ["Deployment ID", shortId(it.DeploymentID, verbose)],
          ["Deployment Health", health === undefined || health === null ? "unset" : health ? "healthy" : "unhealthy"],
        ] as [string, string][])),
    ...(it.NextAllocation === ""
      ? []
      : ([["Replacement Alloc ID", shortId(it.NextAllocation, verbose)]] as [string, string][])),
  ];
}

function printAddresses({ AllocatedResources, Job, TaskGroup }: Allocation): void {
  const ports = AllocatedResources?.Shared?.Ports ?? [];
  if (ports.length === 0) return;
  const group = Job?.TaskGroups?.find(({ Name }) => Name === TaskGroup);
  const dynamic = (group?.Networks ?? []).flatMap((it) => it.DynamicPorts ?? []).map(({ Label }) => Label);
  const addresses = tableOf(ports, [
    ["Label", (it) => `*${it.Label}`],
    ["Dynamic", (it) => (dynamic.includes(it.Label) ? "yes" : "no")],
    ["Address", (it) => `${it.HostIP}:${it.Value}${it.To > 0 ? ` -> ${it.To}` : ""}`],
  ]);
  printSection("Allocation Addresses:", addresses);
}

async function printChecks(api: Api, { ID, Namespace, ClientStatus }: Allocation): Promise<void> {
  if (ClientStatus !== "running") return;
  const checks = Object.values(
    await api.call("GET /v1/client/allocation/{id}/checks", { id: ID, namespace: Namespace }),
  );
  if (checks.length === 0) return;
  const results = tableOf(checks, [
    ["Service", (it) => it.Service],
    ["Task", (it) => it.Task || "(group)"],
    ["Name", (it) => it.Check],
    ["Mode", (it) => it.Mode],
    ["Status", (it) => it.Status],
  ]);
  printSection("Nomad Service Checks:", results);
}

function printTask(allocation: Allocation, task: string, state: TaskState, used: TaskStats | undefined): void {
  printSection(`Task "${task}" is "${state.State}"`, "");
  const given = allocation.AllocatedResources?.Tasks?.[task];
  const [cpu, memory] = [given?.Cpu?.CpuShares ?? 0, given?.Memory?.MemoryMB ?? 0];
  const { CpuStats, MemoryStats } = used?.ResourceUsage ?? { CpuStats: null, MemoryStats: null };
  const resident = MemoryStats === null ? undefined : MemoryStats.RSS || MemoryStats.Usage;
  const resources = tableOf(
    [task],
    [
      ["CPU", () => (CpuStats === null ? `${cpu} MHz` : `${Math.round(CpuStats.TotalTicks)}/${cpu} MHz`)],
      [
        "Memory",
        () => (resident === undefined ? `${memory} MiB` : `${Math.round(resident / 1024 / 1024)}/${memory} MiB`),
      ],
    ],
  );
  print(`Task Resources:\n${resources}\n`);
  const times = facts([
    ["Started At", formatTime(state.StartedAt)],
    ["Finished At", formatTime(state.FinishedAt)],
    ["Total Restarts", state.Restarts],
    ["Last Restart", formatTime(state.LastRestart)],
  ]);
  const events = tableOf((state.Events ?? []).toReversed(), [
    ["Time", (it) => formatTime(it.Time)],
    ["Type", (it) => it.Type],
    ["Description", (it) => it.DisplayMessage],
  ]);
  print(`Task Events:\n${times}\n\nRecent Events:\n${events}`);
}

async function use(
  api: Api,
  { ID, Namespace, ClientStatus }: Allocation,
): Promise<Readonly<Record<string, TaskStats>>> {
  if (ClientStatus !== "running") return {};
  const { Tasks } = await api.call("GET /v1/client/allocation/{id}/stats", { id: ID, namespace: Namespace });
  return Tasks;
}

/** Flags that select how much of a log or file to show. */
const TAIL_FLAGS = {
  tail: flag.switch("Start near the end instead of at the beginning."),
  n: flag.number("N", "Number of lines to show from the end; implies -tail. Default: 10 with -tail."),
  c: flag.number("N", "Number of bytes to show from the end; overrides -n."),
};

const LINES = 10;

function followOptions({ f, tail, n, c }: Flags<typeof TAIL_FLAGS> & { readonly f: boolean }): ReadOptions {
  if (c !== undefined) return c === 0 ? { follow: f, tail: 0 } : { follow: f, origin: "end", offset: c };
  return { follow: f, tail: n ?? (tail ? LINES : undefined) };
}

/** Flags that select an allocation by its job. */
const ANY_FLAGS = {
  job: flag.switch("Treat the argument as a job ID, and use one of the job's allocations, preferably a running one."),
  group: flag.text("NAME", "With -job, choose an allocation of this task group."),
  verbose: flag.switch("Accepted for compatibility with Nomad; has no effect."),
};

export const logs = apiCommand({
  usage: "alloc logs [options] ALLOC [TASK]\nalloc logs -job [options] JOB [TASK]",
  description: "Prints the logs of a task. TASK is required if the allocation has more than one task.",
  flags: {
    f: flag.switch("Follow the logs. Follows both streams unless -stdout or -stderr is set."),
    stderr: flag.switch("Show the task's standard error."),
    stdout: flag.switch("Show the task's standard output. Default: enabled unless -stderr is set."),
    task: flag.text("NAME", "Name of the task. Required if the allocation has more than one."),
    ...TAIL_FLAGS,
    ...ANY_FLAGS,
  },
  async run({ api, flags, names: [name, taskName] }) {
    if (name === undefined) throw new UsageError(flags.job ? "JOB is required" : "ALLOC is required");
    const found = await findAllocation(api, name, flags);
    const task = taskOf(found, flags.task ?? taskName);
    const types = flags.stderr
      ? (["stderr"] as const)
      : flags.f && !flags.stdout
        ? (["stdout", "stderr"] as const)
        : (["stdout"] as const);
    const onLost = ({ message }: Error) => process.stderr.write(`steppe: ${message}\n`);
    const options = { ...followOptions(flags), namespace: found.Namespace, onLost };
    await Promise.all(
      types.map((type) => printBytes(readBytes(api, { allocation: found.ID, task, type }, options), process[type])),
    );
    return 0;
  },
});

/** The named task or, without a name, the allocation's only task. */
function taskOf({ ID, Job, TaskGroup }: Allocation, name: string | undefined): string {
  const tasks = (Job?.TaskGroups ?? []).find(({ Name }) => Name === TaskGroup)?.Tasks ?? [];
  const names = tasks.map(({ Name }) => Name);
  if (name !== undefined && names.includes(name)) return name;
  if (name !== undefined)
    throw new Error(`allocation ${ID.slice(0, 8)} has no task "${name}"; its tasks are: ${names.join(", ")}`);
  const [only, another] = names;
  if (only === undefined || another !== undefined)
    throw new UsageError(`the allocation has several tasks; choose one with -task: ${names.join(", ")}`);
  return only;
}

const SESSION_FLAGS = {
  i: flag.negatable("Do not pass standard input to the command."),
  t: flag.negatable(
    "Do not allocate a pseudo-terminal. Default: one is allocated if standard input and output are terminals.",
  ),
  e: flag.text(
    "CHARACTER",
    'Escape character, or "none". Typing it and "." at the start of a line closes a terminal session. Default: ~.',
  ),
};

export const exec = apiCommand({
  usage: "alloc exec [options] ALLOC COMMAND [ARGUMENT …]\nalloc exec -job [options] JOB COMMAND [ARGUMENT …]",
  description: `Runs a command in the environment of a running task, and exits with the command's exit code. Options
  must come before ALLOC.`,
  flags: {
    task: flag.text("NAME", "Name of the task. Required if the allocation has more than one."),
    ...SESSION_FLAGS,
    ...ANY_FLAGS,
  },
  flagsFirst: true,
  async run({ api, flags, names: [name, ...command] }) {
    if (name === undefined || command.length === 0) throw new UsageError("ALLOC and COMMAND are required");
    const found = await findAllocation(api, name, flags);
    return await runSession(api, found, taskOf(found, flags.task), command, flags);
  },
});

export const action = apiCommand({
  usage: "job action -job JOB [options] ACTION",
  description: "Runs an action that a task defines, and exits with the action's exit code.",
  flags: {
    job: flag.text("JOB", "Job that defines the action. Required unless -alloc is set."),
    group: flag.text("NAME", "Task group; the action runs in one of its running allocations."),
    alloc: flag.text("ALLOC", "Allocation to run the action in. Default: a running allocation of the job."),
    task: flag.text("NAME", "Name of the task. Required if several tasks define the action."),
    ...SESSION_FLAGS,
  },
  maxNames: 1,
  async run({ api, flags: { job, group, alloc, ...flags }, names: [name] }) {
    const place = alloc ?? job;
    if (name === undefined || place === undefined) throw new UsageError("ACTION and -job are required");
    const found = await findAllocation(api, place, { job: alloc === undefined, group });
    const tasks = found.Job?.TaskGroups?.find(({ Name }) => Name === found.TaskGroup)?.Tasks ?? [];
    const [only, another] = tasks
      .filter(({ Name }) => Name === (flags.task ?? Name))
      .flatMap((task) =>
        (task.Actions ?? []).filter(({ Name }) => Name === name).map((it) => ({ ...it, task: task.Name })),
      );
    if (only === undefined)
      throw new Error(`action "${name}" not found in task group "${found.TaskGroup}"; try -group or -task`);
    if (another !== undefined) throw new UsageError(`several tasks have the action "${name}"; choose one with -task`);
    return await runSession(api, found, only.task, [only.Command, ...(only.Args ?? [])], flags);
  },
});

async function runSession(
  api: Api,
  { ID: allocation, Namespace: namespace }: Allocation,
  task: string,
  command: readonly string[],
  flags: Flags<typeof SESSION_FLAGS>,
): Promise<number> {
  const isTerminal = flags.t && process.stdin.isTTY === true && process.stdout.isTTY === true;
  // Imported lazily: the WebSocket library takes longer to load than everything that other commands need.
  const { runInTask } = await import("../api/exec.ts");
  const session = { hasInput: flags.i, isTerminal, escapeCharacter: flags.e ?? "~" };
  return await runInTask(api.with({ namespace }), { allocation, task, command, ...session });
}

export const checks = apiCommand({
  usage: "alloc checks [options] ALLOC",
  description: "Shows the latest results of an allocation's service checks.",
  flags: FORMAT_FLAGS,
  async run({ api, flags, names: [name] }) {
    if (name === undefined) throw new UsageError("ALLOC is required");
    const { ID, Namespace: namespace } = await findAllocation(api, name);
    const byId = await api.call("GET /v1/client/allocation/{id}/checks", { id: ID, namespace });
    // The API omits empty fields, so restore them for `-json` and `-t`.
    const complete = Object.entries(byId ?? {}).map(([id, it]) => [id, Object.assign({ Task: "", StatusCode: 0 }, it)]);
    if (await printFormatted(flags, Object.fromEntries(complete), "map")) return 0;
    const results = Object.values(byId ?? {});
    print(`Status of ${results.length} Nomad Service Checks`);
    for (const it of results) {
      const rows = [
        ["ID", it.ID],
        ["Name", it.Check],
        ["Task", it.Task || "(group)"],
        ["Service", it.Service],
        ["Status", it.Status],
        ["Mode", it.Mode],
        ["Output", it.Output],
      ] as const;
      print(`\n${facts(rows)}`);
    }
    return 0;
  },
});

export const fs = apiCommand({
  usage: "alloc fs [options] ALLOC [PATH]",
  description: `Lists a directory of an allocation, or prints a file. PATH is relative to the allocation directory,
  and defaults to /.`,
  flags: {
    stat: flag.switch("Show the file's metadata instead of its contents."),
    H: flag.switch("Show sizes in bytes."),
    f: flag.switch("Follow the file as it grows."),
    ...TAIL_FLAGS,
    ...ANY_FLAGS,
    ...FORMAT_FLAGS,
  },
  async run({ api, flags, names: [name, path = "/"] }) {
    if (name === undefined) throw new UsageError("ALLOC is required");
    const { ID, Namespace } = await findAllocation(api, name, flags);
    const target = api.with({ namespace: Namespace });
    const file = await target.call("GET /v1/client/fs/stat/{id}", { id: ID, query: { path } });
    if (!file.IsDir && !flags.stat) {
      await printBytes(readBytes(target, { allocation: ID, path }, followOptions(flags)));
      return 0;
    }
    const files = flags.stat ? [file] : await target.call("GET /v1/client/fs/ls/{id}", { id: ID, query: { path } });
    if (await printFormatted(flags, files, { ModTime: "time" })) return 0;
    const listed = tableOf(files, [
      ["Mode", (it) => it.FileMode],
      ["Size", (it) => (flags.H ? it.Size : formatSize(it.Size))],
      ["Modified Time", (it) => formatTime(it.ModTime)],
      ["Content Type", (it) => it.ContentType, flags.stat],
      ["Name", (it) => `${it.Name}${it.IsDir ? "/" : ""}`],
    ]);
    print(listed);
    return 0;
  },
});

export const restart = apiCommand({
  usage: "alloc restart [options] ALLOC [TASK]",
  description: "Restarts an allocation's running tasks in place, or only TASK.",
  flags: {
    "all-tasks": flag.switch("Restart all tasks, including lifecycle tasks and tasks that have finished."),
    task: flag.text("NAME", "Restart only this task."),
    verbose: flag.switch("Accepted for compatibility with Nomad; has no effect."),
  },
  async run({ api, flags, names }) {
    const [name, task = flags.task ?? ""] = names;
    if (name === undefined) throw new UsageError("ALLOC is required");
    const { ID, Namespace } = await findAllocation(api, name);
    const body = { TaskName: task, AllTasks: flags["all-tasks"] };
    await api.call("PUT /v1/client/allocation/{id}/restart", { id: ID, namespace: Namespace, body });
    return 0;
  },
});

export const stop = queueableCommand({
  usage: "alloc stop [options] ALLOC",
  description: "Stops an allocation, and monitors the evaluation that places its replacement.",
  flags: { "no-shutdown-delay": flag.switch("Ignore the shutdown_delay of task groups and tasks."), ...MONITOR_FLAGS },
  async run({ api, flags, names: [name] }) {
    if (name === undefined) throw new UsageError("ALLOC is required");
    const { ID, Namespace } = await findAllocation(api, name);
    const target = api.with({ namespace: Namespace });
    const query = { no_shutdown_delay: flags["no-shutdown-delay"] };
    const { EvalID } = await target.call("PUT /v1/allocation/{id}/stop", { id: ID, query });
    if (!flags.detach) return await monitorEvaluation(target, EvalID, flags.verbose);
    print(EvalID);
    return 0;
  },
});

export const signal = apiCommand({
  usage: "alloc signal [options] ALLOC [TASK]",
  description: "Sends a signal to all tasks of an allocation, or only to TASK.",
  flags: {
    s: flag.text("SIGNAL", "Signal to send. Default: SIGKILL."),
    task: flag.text("NAME", "Signal only this task."),
    verbose: flag.switch("Accepted for compatibility with Nomad; has no effect."),
  },
  async run({ api, flags, names }) {
    const [name, task = flags.task ?? ""] = names;
    if (name === undefined) throw new UsageError("ALLOC is required");
    const { ID, Namespace } = await findAllocation(api, name);
    const body = { Signal: flags.s ?? "SIGKILL", Task: task };
    await api.call("PUT /v1/client/allocation/{id}/signal", { id: ID, namespace: Namespace, body });
    return 0;
  },
});
