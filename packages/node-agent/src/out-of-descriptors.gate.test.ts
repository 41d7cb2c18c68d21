// The node agent's child processes, while this process is out of descriptors. An error that escapes fails the run.
import { existsSync, mkdirSync, mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { WorkloadIdentity } from "@steppe/proto";
import { createClock } from "@steppe/runtime";
import { exhaustDescriptors } from "@steppe/runtime/internal";
import { isExhaustion } from "@steppe/runtime/spawn";
import { afterAll, expect, test } from "vitest";
import type { ArtifactRequest } from "./artifacts/fetch-artifact.ts";
import { fetchInChildProcess } from "./artifacts/run-fetch.ts";
import { execProcess } from "./drivers/exec-process.ts";
import { identityOf, isRunning } from "./drivers/process-table.ts";
import { Watchdog } from "./fence/watchdog.ts";
import { Pinned } from "./inside-dir.ts";
import { mountTool } from "./mounts.ts";
import { Prestart, type RunningTask } from "./task/prestart.ts";
import { identityStep } from "./task/steps/identity.ts";
import { contextOf, fixedJitter, silent } from "./testing/fixtures.ts";
import { packDisk } from "./volumes/previous-disk.ts";

const dir = realpathSync(mkdtempSync(join(tmpdir(), "steppe-descriptors-")));
for (const name of ["alloc/data", "secrets"]) mkdirSync(join(dir, name), { recursive: true });
afterAll(() => rmSync(dir, { recursive: true }));

const clock = createClock();
const { signal } = new AbortController();

test.each<[string, () => unknown]>([
  ["a command in a task", () => execProcess(contextOf(dir, {}), "/bin/true", [], false)],
  ["a command on a terminal", () => execProcess(contextOf(dir, {}), "/bin/true", [], true)],
  ["a download", () => fetchInChildProcess({ scratch: dir } as ArtifactRequest, {}, clock, signal)],
  ["the export of a disk", () => packDisk({ root: dir, tasks: [] }).next()],
  [
    "a mount",
    async () => {
      using pinned = new Pinned(dir);
      await mountTool("mount", ["--version"], pinned);
    },
  ],
  [
    "a singleton's watchdog",
    () =>
      new Promise((_, reject) => {
        const watchdog = new Watchdog("descriptors", dir, (reason) => reject(new Error(reason)));
        const target = { kind: "process", leader: {}, cgroupProcs: undefined, variable: "" } as const;
        void watchdog.order({ signalAtMs: 0, killAtMs: 0, tasks: [{ target, killSignal: "" }] });
      }),
  ],
])("%s fails with the reason when file descriptors run out", async (_, start) => {
  using _exhausted = exhaustDescriptors();
  await expect(async () => await start()).rejects.toThrow("too many open files");
});

test("a task's identity is not made world-readable if its user cannot be looked up", async () => {
  const identities = [WorkloadIdentity.create({ Name: "default", File: true })];
  const sign = async () => ({ JWT: "token", TTL: 0 });
  const step = identityStep({ identities, driver: "exec", sign, clock, random: fixedJitter(), logger: silent });
  const request = { recovered: false, signal, note: () => undefined, task: {} as RunningTask };
  using _ = exhaustDescriptors();
  const run = new Prestart([step]).run(() => contextOf(dir, { user: "nobody" }), request);
  await expect(run).rejects.toSatisfy(isExhaustion);
  expect(existsSync(join(dir, "secrets/nomad_token"))).toBe(false);
});

test("a process still counts as running while /proc cannot be read, and afterwards", () => {
  const identities = [identityOf(process.pid)];
  {
    using _ = exhaustDescriptors(0);
    identities.push(identityOf(process.pid));
    expect(identities.map(isRunning)).toEqual([true, true]);
  }
  expect(identities.map(isRunning)).toEqual([true, true]);
});
