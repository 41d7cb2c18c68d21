import { Task, TaskState } from "@steppe/proto";
import { expect, test } from "vitest";
import { type AllocEvent, INITIAL_STATE, transition } from "./state-machine.ts";

const TASKS = [
  { Name: "proxy", Lifecycle: { Hook: "prestart", Sidecar: true } },
  { Name: "worker" },
  { Name: "web", Leader: true },
  { Name: "cleanup", Lifecycle: { Hook: "poststop" } },
].map((it) => Task.create(it));

const EVENTS = {
  initialized: { kind: "lift", hold: "initializing" },
  changed: { kind: "changed" },
  restored: { kind: "hold", hold: "unconfirmed" },
  confirmed: { kind: "lift", hold: "unconfirmed" },
  restart: { kind: "hold", hold: "restart" },
  restarted: { kind: "lift", hold: "restart" },
  stop: { kind: "stop", reason: undefined },
  timeout: { kind: "stop", reason: undefined, skipsPoststop: true },
  fence: { kind: "kill-now", reason: undefined },
  elapsed: { kind: "delay-elapsed" },
  detach: { kind: "detach" },
} satisfies Record<string, AllocEvent>;

/** Plays steps such as "stop", "web exits" and "web fails", and describes the effects of each. Tasks start at once. */
function play(steps: readonly string[], delayMs = 0): string[] {
  const tasks = TASKS.map((task) => ({ task, state: TaskState.create({ State: "pending" }), released: false }));
  const set = (name: string | undefined, fields: Partial<TaskState>) =>
    Object.assign(tasks.find(({ task }) => task.Name === name) ?? {}, {
      released: true,
      state: TaskState.create(fields),
    });
  let state = INITIAL_STATE;
  return steps.map((step) => {
    const [name, how] = step.split(" ");
    set(name, { State: "dead", Failed: how === "fails" });
    const event = EVENTS[name as keyof typeof EVENTS] ?? EVENTS.changed;
    const [next, ...effects] = transition(state, event, { tasks, shutdownDelayMs: how === "hurriedly" ? 0 : delayMs });
    state = next;
    for (const it of effects) if (it.kind === "start") set(it.task, { State: "running", StartedAt: 1 });
    return `${step}: ${effects.map((it) => ("task" in it ? `${it.kind} ${it.task}` : it.kind)).join(", ")}`.trim();
  });
}

const RUNNING = ["initialized: start proxy, commit", "changed: start worker, start web, commit"];
const KILL_ALL = "kill-now proxy, kill-now worker, kill-now web, kill-now cleanup";
const SIBLING_FAILS = "worker fails: emit web, emit proxy, delay, commit";

test.each<[string, string[]]>([
  [
    "a stop deregisters, waits, and kills the leader, the others and the sidecars, before poststop runs",
    [
      ...RUNNING,
      "stop: prekill, delay",
      "changed: commit",
      "elapsed: kill web",
      "stop:",
      "changed: commit",
      "web exits: kill worker, commit",
      "worker exits: kill proxy, commit",
      "proxy exits: start cleanup, commit",
      "cleanup exits: commit, postrun",
      "changed: commit",
    ],
  ],
  [
    "a task's failure kills the other tasks in the same order as a stop",
    [...RUNNING, SIBLING_FAILS, "elapsed: kill web", "web exits: kill proxy, commit"],
  ],
  [
    "a stop after a failure does not start the delay again",
    [...RUNNING, SIBLING_FAILS, "stop: prekill", "elapsed: kill web"],
  ],
  [
    "a stop that skips delays cuts a running delay short",
    [...RUNNING, SIBLING_FAILS, "stop hurriedly: prekill, kill web", "elapsed:"],
  ],
  ["the end of a lease kills all tasks at once", [...RUNNING, `fence: prekill, ${KILL_ALL}`]],
  [
    "the end of a lease cuts a running delay short",
    [...RUNNING, "stop: prekill, delay", `fence: ${KILL_ALL}`, "elapsed:"],
  ],
  ["the run limit also ends poststop tasks", [...RUNNING, "timeout: prekill, kill cleanup, delay"]],
  ["a stop before the first start starts nothing", ["changed:", "stop: prekill, delay", "initialized: commit"]],
  [
    "restored tasks wait for the servers",
    ["restored:", "initialized: commit", "confirmed: start proxy, commit", "confirmed:"],
  ],
  [
    "tasks wait for the last of two restarts",
    ["restart:", "restart:", "initialized: commit", "restarted: commit", "restarted: start proxy, commit"],
  ],
  [
    "an agent that exits kills nothing more",
    [...RUNNING, "stop: prekill, delay", "detach: detach", "elapsed:", "fence:"],
  ],
])("allocation state: %s", (_, transcript) => {
  const steps = transcript.map((it) => it.replace(/:.*/, ""));
  expect(play(steps, 5_000)).toEqual(transcript);
});

test.each([0, 5_000])(
  "allocation state: with a delay of %d ms, any order of events kills in order, and ends once",
  (ms) => {
    const orders = (steps: string[]): string[][] =>
      steps.length === 0 ? [[]] : steps.flatMap((it, n) => orders(steps.toSpliced(n, 1)).map((rest) => [it, ...rest]));
    for (const order of orders(["stop", "stop hurriedly", "elapsed", "web exits", "worker fails", "proxy exits"])) {
      const log = play(["initialized", "changed", ...order, "cleanup exits"], ms).join("\n");
      expect(log).not.toMatch(
        /kill (worker|proxy).*web exits|kill proxy.*worker fails|(kill \w+\b|prekill|delay).*\2/s,
      );
      expect(log).not.toMatch(/start cleanup.*(web exits|worker fails|proxy exits)|postrun./s);
      expect(log).toMatch(/start cleanup.*postrun/s);
    }
  },
);
