import { Task, TaskLifecycle, TaskState } from "@steppe/proto";
import { expect, test } from "vitest";
import { killWaves, nextStep, type TaskStanding } from "./lifecycle.ts";

type Where = "waiting" | "running" | "done" | "failed";

function standing(Name: string, where: Where, hook = "", Sidecar = false, Leader = false): TaskStanding {
  const states = { waiting: "pending", running: "running", done: "dead", failed: "dead" };
  return {
    task: Task.create({
      Name,
      Leader,
      ...(hook === "" ? {} : { Lifecycle: TaskLifecycle.create({ Hook: hook, Sidecar }) }),
    }),
    state: TaskState.create({
      State: states[where],
      Failed: where === "failed",
      StartedAt: where === "waiting" ? 0 : 1,
    }),
    released: where !== "waiting",
  };
}

test("a new group starts only its prestart tasks", () => {
  const tasks = [
    standing("main", "waiting"),
    standing("init", "waiting", "prestart"),
    standing("after", "waiting", "poststart"),
  ];
  expect(nextStep(tasks)).toEqual({ release: ["init"] });
});

test("main tasks wait for prestart tasks to succeed, and for prestart sidecars to start", () => {
  const init = (where: Where) => standing("init", where, "prestart");
  const proxy = (where: Where) => standing("proxy", where, "prestart", true);
  expect(nextStep([init("running"), proxy("running"), standing("main", "waiting")]).release).toEqual([]);
  expect(nextStep([init("done"), proxy("running"), standing("main", "waiting")]).release).toEqual(["main"]);
});

test("poststart tasks wait for all main tasks to start, and poststop tasks for all tasks to end", () => {
  const post = [standing("up", "waiting", "poststart"), standing("down", "waiting", "poststop")];
  expect(nextStep([standing("a", "running"), standing("b", "waiting"), ...post]).release).toEqual(["b"]);
  expect(nextStep([standing("a", "running"), ...post]).release).toEqual(["up"]);
  expect(
    nextStep([standing("a", "done"), standing("up", "done", "poststart"), post[1] as TaskStanding]).release,
  ).toEqual(["down"]);
});

test("a failed task's siblings are killed", () => {
  const step = nextStep([standing("a", "failed"), standing("b", "running"), standing("down", "waiting", "poststop")]);
  expect(step.kill).toEqual({ names: ["b"], cause: { kind: "sibling", task: "a" } });
});

test("the other tasks are killed when the leader exits", () => {
  const step = nextStep([standing("a", "done", "", false, true), standing("b", "running")]);
  expect(step.kill).toEqual({ names: ["b"], cause: { kind: "leader" } });
});

test("sidecars are killed when the last main task exits", () => {
  const step = nextStep([standing("a", "done"), standing("proxy", "running", "prestart", true)]);
  expect(step.kill).toEqual({ names: ["proxy"], cause: { kind: "main-dead" } });
});

test("sidecars keep running while a poststart task runs", () => {
  const tasks = [
    standing("a", "done"),
    standing("up", "running", "poststart"),
    standing("proxy", "running", "prestart", true),
  ];
  expect(nextStep(tasks).kill).toBeUndefined();
});

test("the leader is killed first, then the other tasks, then the sidecars", () => {
  const tasks = [
    standing("proxy", "running", "prestart", true),
    standing("b", "running"),
    standing("a", "running", "", false, true),
  ];
  expect(killWaves(tasks)).toEqual([["a"], ["b"], ["proxy"]]);
});
