// Needs /proc.
import {
  closeSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { afterEach, beforeEach, expect, test } from "vitest";
import { silent } from "../../testing/fixtures.ts";
import { runStep } from "../../testing/run-step.ts";
import { TaskApiStep } from "./task-api.ts";

let dir: string;
let step: TaskApiStep;

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), "steppe-task-api-"));
  step = new TaskApiStep((socket) => socket.end("served"), silent);
});
afterEach(() => {
  step.close();
  rmSync(dir, { recursive: true });
});

test("task API: the socket is writable by any user, and works with a long path", async () => {
  const taskDir = join(dir, "t".repeat(150));
  mkdirSync(join(taskDir, "secrets"), { recursive: true });
  expect(await runStep(step, taskDir)).toEqual({ env: { NOMAD_UNIX_ADDR: "unix:///secrets/api.sock" } });
  // The task's second start.
  await runStep(step, taskDir);
  expect(statSync(join(taskDir, "secrets/api.sock")).mode & 0o777).toBe(0o777);
  symlinkSync(join(taskDir, "secrets"), join(dir, "s"));
  expect(await text(connect(join(dir, "s/api.sock")))).toBe("served");
});

test("task API: closing it removes its own socket, and no file of another directory", async () => {
  await runStep(step, dir);
  mkdirSync(join(dir, "other"));
  writeFileSync(join(dir, "other/api.sock"), "");
  // These files reuse any descriptor numbers that the step has freed.
  const others = Array.from({ length: 20 }, () => openSync(join(dir, "other"), "r"));
  step.close();
  for (const fd of others) closeSync(fd);
  expect(["secrets", "other"].filter((name) => existsSync(join(dir, name, "api.sock")))).toEqual(["other"]);
});
