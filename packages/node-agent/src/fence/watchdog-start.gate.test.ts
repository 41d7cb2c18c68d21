import { ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { BOOT_ID } from "@steppe/runtime/process-stat";
import { expect, onTestFinished, test, vi } from "vitest";
import { uptimeMs } from "./uptime.ts";
import { Watchdog } from "./watchdog.ts";

/** No message reaches the next child, as when its parent dies right after starting it. Resolves when that child exits. */
function silenceNextChild(): Promise<unknown> {
  const prototype = ChildProcess.prototype as ChildProcess & { spawn(options: object): unknown };
  const start = prototype.spawn;
  return new Promise((resolve) => {
    vi.spyOn(prototype, "spawn").mockImplementationOnce(function (this: ChildProcess, options) {
      start.call(this, options);
      this.once("exit", resolve).send = () => true;
    });
  });
}

test("a watchdog enforces the orders that it was started with, even if it never hears from its agent", async () => {
  const [dir, id] = [mkdtempSync(join(tmpdir(), "steppe-watchdog-")), crypto.randomUUID()];
  const task = spawn("/bin/sleep", ["600"], { env: { TASK: id } });
  const ended = once(task, "exit");
  onTestFinished(() => {
    task.kill();
    rmSync(dir, { recursive: true, force: true });
  });
  const leader = { pid: String(task.pid), bootId: BOOT_ID, startTicks: "0" };
  const target = { kind: "process", leader, cgroupProcs: undefined, variable: `TASK=${id}` } as const;
  const exited = silenceNextChild();
  const watchdog = new Watchdog(id, dir, vi.fn());
  void watchdog.order({ signalAtMs: uptimeMs(), killAtMs: uptimeMs(), tasks: [{ target, killSignal: "SIGTERM" }] });
  watchdog.detach();
  await exited;
  task.kill("SIGTERM");
  expect(await ended).toEqual([null, "SIGKILL"]);
});
