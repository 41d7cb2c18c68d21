// The phases of an allocation's life in which its node agent is killed, and what the returning agent has to do in each.
import type { Cluster, ClusterProcess } from "@steppe/cluster";
import { DEADLINE_MS } from "@steppe/runtime/internal";
import { beforeAll, expect, test } from "vitest";
import { caughtUp, ScriptedJob, type Version } from "./scripted-job.ts";

type Step = (job: ScriptedJob) => Promise<unknown>;

interface Phase {
  readonly name: string;
  readonly isInGate?: true;
  /** Brings the allocation into the phase. */
  readonly enter: Step;
  readonly whileDown?: Step;
  /** What follows the agent's return. It must not need a server. */
  readonly afterwards?: Step;
  /** The tasks' whole log, in which a repeated signal counts once. */
  readonly log: string;
  /** Part of the newest allocation, once the servers are back. */
  readonly outcome?: object;
  /** By task label, the labels on the disk with which it starts. */
  readonly disk?: Readonly<Record<string, readonly string[]>>;
}

const hook = (Hook: string): object => ({ Lifecycle: { Hook } });
const WITH_POSTSTOP = { tasks: { main: {}, after: hook("poststop") } };
const WITH_PRESTART = { tasks: { init: hook("prestart"), main: {} } };
const STICKY = { EphemeralDisk: { SizeMB: 10, Sticky: true } };
const RUNNING = { ClientStatus: "running" };
const COMPLETE = { ClientStatus: "complete" };
const FAILED = { ClientStatus: "failed" };
const restarts = (Attempts: number, Delay = 0): Version => ({
  group: { RestartPolicy: { Attempts, Delay, Interval: 7200e9, Mode: "fail" } },
});

/** Long enough that the agent is usually killed within it. */
const DELAY_NS = 15e9;

async function stopAndAwaitSignal(job: ScriptedJob, version: Version, query = ""): Promise<void> {
  await job.run(version);
  await job.stop(query);
  await job.logged("main signal");
}

async function exitOnSecondSignal(job: ScriptedJob, code = 0): Promise<void> {
  await job.logged("main signal", 2);
  await job.exit("main", code);
}

async function runPoststop(job: ScriptedJob): Promise<void> {
  await job.logged("after start");
  await job.exit("after");
}

function inShutdownDelay(whose: string, version: Version): Phase {
  return {
    name: `a stop goes on after the ${whose}'s shutdown_delay`,
    async enter(job) {
      await job.run(version);
      await job.stop();
      await job.newest({ DesiredStatus: "stop" });
    },
    async whileDown(job) {
      // On a slow machine the delay is over by now.
      job.forget("main signal");
    },
    async afterwards(job) {
      await job.logged("main signal");
      await job.exit("main");
    },
    log: "main start, main signal, main exit",
    outcome: COMPLETE,
  };
}

export const PHASES: readonly Phase[] = [
  {
    name: "a running task is left alone, and stays healthy",
    async enter(job) {
      await job.run({ group: { Update: { MinHealthyTime: 1e6 } } });
      await job.newest({ DeploymentStatus: { Healthy: true } });
    },
    log: "main start",
    outcome: { ...RUNNING, DeploymentStatus: { Healthy: true } },
  },
  {
    name: "a stop goes on during the kill timeout, and the poststop task follows",
    isInGate: true,
    enter: (job) => stopAndAwaitSignal(job, WITH_POSTSTOP),
    afterwards: (job) => exitOnSecondSignal(job).then(() => runPoststop(job)),
    log: "main start, main signal, main exit, after start, after exit",
    outcome: COMPLETE,
  },
  inShutdownDelay("group", { group: { ShutdownDelay: DELAY_NS } }),
  inShutdownDelay("task", { tasks: { main: { ShutdownDelay: DELAY_NS } } }),
  {
    name: "a stop with no_shutdown_delay still skips the delay",
    enter: (job) => stopAndAwaitSignal(job, { group: { ShutdownDelay: 500e9 } }, "?purge=true&no_shutdown_delay=true"),
    afterwards: exitOnSecondSignal,
    log: "main start, main signal, main exit",
  },
  ...([1, "vanish"] as const).map(
    (code): Phase => ({
      name: `a stopped task that ${code === 1 ? "exits" : "vanishes"} meanwhile is not started again`,
      enter: (job) => stopAndAwaitSignal(job, { ...WITH_POSTSTOP, ...restarts(1) }),
      whileDown: (job) => job.exit("main", code),
      afterwards: runPoststop,
      log: "main start, main signal, main exit, after start, after exit",
      outcome: COMPLETE,
    }),
  ),
  {
    name: "a purged job's task is stopped",
    enter: (job) => stopAndAwaitSignal(job, {}, "?purge=true"),
    afterwards: exitOnSecondSignal,
    log: "main start, main signal, main exit",
  },
  {
    name: "a stop for max_run_duration keeps its description, and skips the poststop task",
    async enter(job) {
      await job.run({ ...WITH_POSTSTOP, type: "batch" });
      await job.register({ ...WITH_POSTSTOP, type: "batch", group: { MaxRunDuration: 1e6 } });
      await job.logged("main signal");
    },
    whileDown: (job) => job.exit("main"),
    log: "main start, main signal, main exit",
    outcome: { ...COMPLETE, ClientDescription: "allocation exceeded max_run_duration" },
  },
  {
    name: "the siblings of a leader that has ended are stopped",
    async enter(job) {
      await job.run({ type: "batch", tasks: { main: {}, leader: { Leader: true } } });
      await job.logged("leader start");
      job.forget("leader start");
      await job.exit("leader");
      await job.logged("main signal");
    },
    afterwards: exitOnSecondSignal,
    log: "main start, leader exit, main signal, main exit",
    outcome: COMPLETE,
  },
  {
    name: "a task that is being killed for a failed change script fails",
    async enter(job) {
      const path = `nomad/jobs/${job.id}`;
      const ChangeScript = { Command: "/bin/false", FailOnError: true, Timeout: 500e9 };
      const EmbeddedTmpl = `{{ with nomadVar "${path}" }}{{ .value }}{{ end }}`;
      const Templates = [{ DestPath: "local/value", EmbeddedTmpl, ChangeMode: "script", ChangeScript, Splay: 0 }];
      await job.api("PUT", `var/${path}`, { Items: { value: "old" } });
      await job.run({ type: "batch", tasks: { main: { Templates } } });
      await job.api("PUT", `var/${path}`, { Items: { value: "new" } });
      await job.logged("main signal");
    },
    afterwards: exitOnSecondSignal,
    log: "main start, main signal, main exit",
    outcome: FAILED,
  },
  {
    name: "a requested restart goes on, and does not count as a failure",
    isInGate: true,
    async enter(job) {
      await job.run();
      await job.restart();
      await job.logged("main signal");
    },
    afterwards: (job) => exitOnSecondSignal(job, 1).then(() => job.logged("main start", 2)),
    log: "main start, main signal, main exit, main start",
    outcome: RUNNING,
  },
  {
    name: "a restart of all tasks goes on in order",
    async enter(job) {
      await job.run(WITH_PRESTART, "init");
      await job.exit("init");
      await job.logged("main start");
      await job.restart({ AllTasks: true });
      await job.logged("main signal");
    },
    async afterwards(job) {
      await exitOnSecondSignal(job);
      await job.logged("init start", 2);
      await job.exit("init");
      await job.logged("main start", 2);
    },
    log: "init start, init exit, main start, main signal, main exit, init start, init exit, main start",
    outcome: RUNNING,
  },
  {
    name: "a restart delay is not cut short",
    async enter(job) {
      await job.run(restarts(1, 3600e9));
      await job.exit("main", 1);
      await job.newest({ TaskStates: { main: { Restarts: 1 } } });
    },
    log: "main start, main exit",
    outcome: { ClientStatus: "pending" },
  },
  {
    name: "restart attempts stay used up",
    async enter(job) {
      await job.run(restarts(1));
      await job.exit("main", 1);
      await job.logged("main start", 2);
    },
    afterwards: (job) => job.exit("main", 1),
    log: "main start, main exit, main start, main exit",
    outcome: FAILED,
  },
  {
    name: "an in-place update stays in effect",
    async enter(job) {
      await job.run();
      await job.register(restarts(1));
    },
    afterwards: (job) => job.exit("main", 1).then(() => job.logged("main start", 2)),
    log: "main start, main exit, main start",
    outcome: RUNNING,
  },
  {
    name: "the main task follows a prestart task that ends meanwhile",
    enter: (job) => job.run(WITH_PRESTART, "init"),
    whileDown: (job) => job.exit("init"),
    afterwards: (job) => job.logged("main start"),
    log: "init start, init exit, main start",
    outcome: RUNNING,
  },
  {
    name: "a poststart task that has ended does not run again",
    async enter(job) {
      await job.run({ tasks: { main: {}, notify: hook("poststart") } });
      await job.logged("notify start");
      job.forget("notify start");
      await job.exit("notify");
    },
    log: "main start, notify exit",
    outcome: { ...RUNNING, TaskStates: { notify: { State: "dead", Failed: false } } },
  },
  {
    name: "a poststop task runs to its end, once",
    async enter(job) {
      await stopAndAwaitSignal(job, WITH_POSTSTOP);
      await job.exit("main");
      await job.logged("after start");
    },
    afterwards: (job) => job.exit("after"),
    log: "main start, main signal, main exit, after start, after exit",
    outcome: COMPLETE,
  },
  ...[COMPLETE, FAILED].flatMap((outcome, code): Phase[] => [
    {
      name: `a batch task that exits with ${code} meanwhile is reported`,
      enter: (job) => job.run({ type: "batch" }),
      whileDown: (job) => job.exit("main", code),
      log: "main start, main exit",
      outcome,
    },
    {
      name: `a batch task that has exited with ${code} does not run again`,
      enter: (job) => job.run({ type: "batch" }).then(() => job.exit("main", code)),
      log: "main start, main exit",
      outcome,
    },
  ]),
  {
    name: "a chain of replacements keeps its order and its disk",
    isInGate: true,
    async enter(job) {
      await job.run({ label: "v0", group: STICKY });
      for (const label of ["v1", "v2", "v3"]) await job.register({ label, group: STICKY });
      await job.logged("v0 signal");
    },
    async afterwards(job) {
      await job.logged("v0 signal", 2);
      await job.exit("v0");
    },
    log: "v0 start, v0 signal, v0 exit, v3 start",
    outcome: RUNNING,
    disk: { v3: ["v0", "v3"] },
  },
];

/** Kills the first node's agent once, with an allocation in each phase. Adds a test for each. */
export function testPhases(phases: readonly Phase[], cluster: () => Cluster, hasServers: boolean): void {
  let played: Promise<ScriptedJob>[];

  beforeAll(async () => {
    const { servers, clients } = cluster().region("us");
    const [server, agent] = [servers[0], clients[0]] as [ClusterProcess, ClusterProcess];
    played = phases.map(async (_, n) => new ScriptedJob(cluster(), `${hasServers ? "with" : "without"}-${n}`));
    // A phase that fails skips its further steps, and fails only its own test.
    const play = (step: "enter" | "whileDown" | "afterwards"): Promise<unknown> => {
      played = played.map((it, n) =>
        it.then(async (job) => {
          await phases[n]?.[step]?.(job);
          return job;
        }),
      );
      return Promise.allSettled(played);
    };
    await play("enter");
    await caughtUp(cluster());
    await agent.kill();
    if (!hasServers) await server.kill();
    await play("whileDown");
    const started = agent.start();
    await play("afterwards");
    await Promise.all([server.start(), started]);
    await caughtUp(cluster());
  }, 2 * DEADLINE_MS);

  for (const [n, { name, log, outcome, disk = {} }] of phases.entries()) {
    test(name, async () => {
      const job = (await played[n]) as ScriptedJob;
      if (outcome !== undefined) await job.newest(outcome);
      for (const label of Object.keys(disk)) await job.logged(`${label} start`);
      const lines = job.log.filter((line, at, all) => !line.endsWith("signal") || line !== all[at - 1]);
      expect(lines.join(", ")).toBe(log);
      for (const [label, labels] of Object.entries(disk)) expect(job.disk(label)).toEqual(labels);
    });
  }
}
