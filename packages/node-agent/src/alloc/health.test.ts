import { JOB_TYPES } from "@steppe/model";
import { TaskGroup, TaskState } from "@steppe/proto";
import { expect, test } from "vitest";
import { decideHealth, healthRules } from "./health.ts";

test("health is judged for every job type that has deployments", () => {
  const group = TaskGroup.create({ Update: {} });
  expect(JOB_TYPES.filter((type) => healthRules(type, group, true))).toEqual(["service", "system"]);
});

const RUNNING = { State: "running", StartedAt: 1 };
const STATES = {
  "waits for its restart": { State: "pending", StartedAt: 1 },
  "has just restarted": { State: "running", StartedAt: 19e9 },
  "has run for long": RUNNING,
  "has succeeded": { State: "dead" },
  "has failed": { State: "dead", Failed: true },
};

test.each([
  ["poststart", false, ["wait", "wait", "healthy", "healthy", "unhealthy"]],
  ["prestart", false, ["wait", "wait", "healthy", "healthy", "unhealthy"]],
  ["poststart", true, ["wait", "wait", "healthy", "unhealthy", "unhealthy"]],
  ["prestart", true, ["wait", "wait", "healthy", "unhealthy", "unhealthy"]],
  ["poststop", false, ["healthy", "healthy", "healthy", "healthy", "unhealthy"]],
])("with a healthy main task, health follows the state of a %s task (sidecar: %s)", (Hook, Sidecar, expected) => {
  const group = TaskGroup.create({ Tasks: [{ Name: "main" }, { Name: "hook", Lifecycle: { Hook, Sidecar } }] });
  const rules = { minHealthyMs: 10_000, deadlineMs: 60_000, usesChecks: false };
  const verdicts = Object.values(STATES).map((state) => {
    const states = new Map([
      ["main", TaskState.create(RUNNING)],
      ["hook", TaskState.create(state)],
    ]);
    return decideHealth(rules, group, states, [], 0, { monotonicMs: 20_000, wallNs: 20e9 }).kind;
  });
  expect(verdicts).toEqual(expected);
});
