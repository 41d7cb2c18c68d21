import { TaskState } from "@steppe/proto";
import { expect, test } from "vitest";
import { clientStatus } from "./client-status.ts";

const pending = TaskState.create({ State: "pending" });
const running = TaskState.create({ State: "running" });
const done = TaskState.create({ State: "dead" });
const failed = TaskState.create({ State: "dead", Failed: true });

test.each([
  ["an allocation is pending while no task has started", [pending, pending], "pending", "No tasks have started"],
  [
    "an allocation is running while one task runs and one is pending",
    [pending, running],
    "running",
    "Tasks are running",
  ],
  ["an allocation is running while one task runs and one is done", [done, running], "running", "Tasks are running"],
  [
    "an allocation is pending while one task is done and one is pending",
    [done, pending],
    "pending",
    "No tasks have started",
  ],
  ["an allocation is complete once all tasks are done", [done, done], "complete", "All tasks have completed"],
  [
    "an allocation is failed if one task has failed, although another runs",
    [failed, running],
    "failed",
    "Failed tasks",
  ],
])("%s", (_name, states, status, description) => {
  expect(clientStatus(states)).toEqual({ status, description });
});
