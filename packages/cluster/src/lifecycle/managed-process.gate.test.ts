// The state machine on a real process that is slow to start and to stop.
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { until } from "@steppe/runtime/internal";
import { expect, onTestFinished, test } from "vitest";
import { LocalBackend, LocalProcess } from "../backends/process/local-process.ts";

const READY = "echo ready; exec sleep 600";
const IGNORES_SIGTERM = `trap '' TERM; ${READY}`;
/** Longer than any test. */
const GRACE_MS = 3_600_000;

function managed(script: string): LocalProcess {
  const root = mkdtempSync(join(tmpdir(), "steppe-process-"));
  const folder = join(root, "us/server-1");
  mkdirSync(folder, { recursive: true });
  const program = { prepare: async () => ["sh", "-c", script], env: {}, rpc: "", ports: [] };
  const backend = new LocalBackend(folder, { ...program, isReady: ({ msg }) => msg === "ready" }, undefined);
  const plan = { id: "us/server-1", region: "us", role: "server", httpPort: 0 } as const;
  const it = new LocalProcess(plan, backend, { api: undefined, onChange() {} });
  onTestFinished(() => it.kill().then(() => rmSync(root, { recursive: true })));
  return it;
}

test("operations that are not awaited take effect in the order of their calls", async () => {
  const it = managed(READY);
  await it.start();
  const first = it.pid;
  await Promise.all([it.pause(), it.resume(), it.kill(), it.start()]);
  expect([it.state, it.pid === first]).toEqual(["running", false]);
});

test("a kill interrupts a start, which rejects", async () => {
  const it = managed("echo loading; exec sleep 600");
  const started = it.start().catch((error) => error.message);
  await until("it has logged", () => it.lines.length > 0);
  await it.kill();
  expect([it.state, it.pid, await started]).toEqual(["killed", undefined, expect.stringContaining("loading")]);
});

test("a process that ignores SIGTERM is killed after the grace period, or earlier by a kill", async () => {
  const it = managed(IGNORES_SIGTERM);
  await it.start();
  await it.stop(10);
  expect([it.state, it.pid]).toEqual(["stopped", undefined]);
  await it.start();
  await Promise.all([it.stop(GRACE_MS), it.kill()]);
  expect([it.state, it.pid]).toEqual(["killed", undefined]);
});

test("a kill does not wait for a stop that is queued before it", async () => {
  const it = managed(IGNORES_SIGTERM);
  await it.start();
  await Promise.all([it.pause(), it.stop(GRACE_MS), it.kill()]);
  expect(it.state).toBe("killed");
});

test("a frozen process stops gracefully", async () => {
  const it = managed(READY);
  await it.start();
  await it.freeze();
  await it.stop(GRACE_MS);
  expect(it.state).toBe("stopped");
});

test("a process that is frozen while it is down is down again after a resume", async () => {
  const it = managed(READY);
  await it.start();
  await it.kill();
  await it.freeze();
  expect(it.state).toBe("frozen");
  await it.resume();
  expect(it.state).toBe("killed");
});

test("a process that exits by itself has failed, and a failed start shows its log", async () => {
  const it = managed(READY);
  await it.start();
  process.kill(it.pid as number, "SIGKILL");
  await until("it has failed", () => it.state === "failed");
  await expect(managed("echo no such file; exit 7").start()).rejects.toThrow(/code 7.*no such file/s);
});

test("a closed process cannot be started", async () => {
  const it = managed(READY);
  await it.close();
  await expect(it.start()).rejects.toThrow("is closed");
  expect(it.state).toBe("stopped");
});
