// Runs that end cleanly. test/chaos/chaos-killed covers runs that are killed.
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DEADLINE_MS, eventually } from "@steppe/runtime/internal";
import { expect, onTestFinished, test, vi } from "vitest";
import type { Program } from "../target/program.ts";
import { Programs } from "../target/programs.ts";
import { Services } from "../target/services.ts";
import { FakeCluster } from "./testing/fake-cluster.ts";
import { runWithUndo } from "./undo-guard.ts";

function start(command: string) {
  const dir = mkdtempSync(join(tmpdir(), "steppe-undo-"));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const [cluster, stop] = [new FakeCluster(), new AbortController()];
  const context = { programs: new Programs(cluster), services: new Services(cluster, [], stop.signal) };
  const started = vi.spyOn(context.programs, "startLater");
  const applied = runWithUndo(context, { command, undo: "echo undo >>log", dir, timeoutMs: DEADLINE_MS }, stop.signal);
  /** Reads the log once the guard has exited. */
  const log = async (): Promise<string> => {
    const guard: Program = await started.mock.results[0]?.value;
    await eventually(() => expect(guard.signalCode).toBe("SIGKILL"));
    return readFileSync(join(dir, "log"), "utf8");
  };
  return { applied, stop, log, hasBegun: () => existsSync(join(dir, "log")) };
}

test("a command is undone once", async () => {
  const { applied, log } = start("echo do >>log");
  await (await applied)();
  expect(await log()).toBe("do\nundo\n");
});

test("a command that fails is not undone", async () => {
  const { applied, log } = start("echo do >>log; exit 3");
  await expect(applied).rejects.toThrow("exit code 3");
  expect(await log()).toBe("do\n");
});

test("a command that an interruption cuts short is undone", async () => {
  const { applied, stop, log, hasBegun } = start(": >>log; sleep 600");
  await eventually(() => expect(hasBegun()).toBe(true));
  stop.abort(new Error("interrupted"));
  await expect(applied).rejects.toThrow("interrupted");
  expect(await log()).toBe("undo\n");
});
