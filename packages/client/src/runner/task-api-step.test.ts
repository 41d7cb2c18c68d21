import {
  closeSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { text } from "node:stream/consumers";
import { eventually } from "@steppe/runtime/internal";
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import type { PrestartRequest, RunningTask } from "../task/prestart.ts";
import { contextOf, silent } from "../testing/fixtures.ts";
import { TaskApiStep } from "./task-api-step.ts";

let dir: string;
let step: TaskApiStep;
let told: string[];

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), "steppe-task-api-"));
  told = [];
  step = new TaskApiStep((socket) => socket.end("served"), silent);
});
afterEach(() => {
  step.close();
  rmSync(dir, { recursive: true });
});

function start(taskDir: string) {
  const request: PrestartRequest = {
    context: contextOf(taskDir, { env: { NOMAD_SECRETS_DIR: "/secrets" } }),
    recovered: false,
    signal: new AbortController().signal,
    note: (happening) => void told.push(happening(0).DisplayMessage),
    task: {} as RunningTask,
  };
  return step.run(request);
}

test("task API: a socket that any user of the task may write to, also where its path is long", {
  tags: ["system"],
}, async () => {
  const taskDir = join(dir, "t".repeat(150));
  mkdirSync(join(taskDir, "secrets"), { recursive: true });
  expect(await start(taskDir)).toEqual({ env: { NOMAD_UNIX_ADDR: "unix:///secrets/api.sock" } });
  // Its second start.
  await start(taskDir);
  expect(statSync(join(taskDir, "secrets/api.sock")).mode & 0o777).toBe(0o777);
  symlinkSync(join(taskDir, "secrets"), join(dir, "s"));
  expect(await text(connect(join(dir, "s/api.sock")))).toBe("served");
});

test("task API: without /proc, as on macOS, a long path works too, and nothing is left behind", async () => {
  const platform = vi.spyOn(process, "platform", "get").mockReturnValue("darwin");
  onTestFinished(() => platform.mockRestore());
  vi.resetModules();
  const unpinned = await import("./task-api-step.ts");
  step = new unpinned.TaskApiStep((socket) => socket.end("served"), silent);
  const holders = () => readdirSync("/tmp").filter((it) => it.startsWith("steppe-socket-"));
  const [before, secrets] = [holders(), join(dir, "t".repeat(150), "secrets")];
  mkdirSync(secrets, { recursive: true });
  await start(join(secrets, ".."));
  expect(told).toEqual([]);
  symlinkSync(secrets, join(dir, "s"));
  expect(await text(connect(join(dir, "s/api.sock")))).toBe("served");
  step.close();
  await eventually(() => expect([holders(), readdirSync(secrets)]).toEqual([before, []]));
});

test("task API: secrets that lead out of the task's directory, the task runs without it and says so", async () => {
  const [taskDir, elsewhere] = [join(dir, "t"), join(dir, "elsewhere")];
  for (const path of [taskDir, elsewhere]) mkdirSync(path);
  symlinkSync(relative(taskDir, elsewhere), join(taskDir, "secrets"));
  expect(await start(taskDir)).toEqual({});
  expect(told).toEqual([expect.stringMatching(/^Failed to create the Task API socket api\.sock: .*secrets/)]);
});

test("task API: closing it removes its own socket, and no file of another directory", {
  tags: ["system"],
}, async () => {
  await start(dir);
  mkdirSync(join(dir, "other"));
  writeFileSync(join(dir, "other/api.sock"), "");
  // They take whichever descriptors are free by now.
  const others = Array.from({ length: 20 }, () => openSync(join(dir, "other"), "r"));
  step.close();
  for (const fd of others) closeSync(fd);
  expect(["secrets", "other"].filter((name) => existsSync(join(dir, name, "api.sock")))).toEqual(["other"]);
});
