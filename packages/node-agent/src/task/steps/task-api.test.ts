import { mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { text } from "node:stream/consumers";
import { eventually } from "@steppe/runtime/internal";
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { silent } from "../../testing/fixtures.ts";
import { runStep } from "../../testing/run-step.ts";
import { TaskApiStep } from "./task-api.ts";

let dir: string;
let step: TaskApiStep;
let events: string[];

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), "steppe-task-api-"));
  events = [];
  step = new TaskApiStep((socket) => socket.end("served"), silent);
});
afterEach(() => {
  step.close();
  rmSync(dir, { recursive: true });
});

test("task API: without /proc, as on macOS, a long path works too, and nothing is left behind", async () => {
  const platform = vi.spyOn(process, "platform", "get").mockReturnValue("darwin");
  onTestFinished(() => platform.mockRestore());
  vi.resetModules();
  const unpinned = await import("./task-api.ts");
  step = new unpinned.TaskApiStep((socket) => socket.end("served"), silent);
  const holders = () => readdirSync("/tmp").filter((it) => it.startsWith("steppe-socket-"));
  const [before, secrets] = [holders(), join(dir, "t".repeat(150), "secrets")];
  mkdirSync(secrets, { recursive: true });
  await runStep(step, join(secrets, ".."), events);
  expect(events).toEqual([]);
  symlinkSync(secrets, join(dir, "s"));
  expect(await text(connect(join(dir, "s/api.sock")))).toBe("served");
  step.close();
  // Other runs of this test share /tmp.
  await eventually(() =>
    expect([holders().filter((it) => !before.includes(it)), readdirSync(secrets)]).toEqual([[], []]),
  );
});

test("task API: a task whose secrets directory links outside gets an event instead of a socket", async () => {
  const [taskDir, elsewhere] = [join(dir, "t"), join(dir, "elsewhere")];
  for (const path of [taskDir, elsewhere]) mkdirSync(path);
  symlinkSync(relative(taskDir, elsewhere), join(taskDir, "secrets"));
  expect(await runStep(step, taskDir, events)).toEqual({});
  expect(events).toEqual([expect.stringMatching(/^Failed to create the Task API socket api\.sock: .*secrets/)]);
});
