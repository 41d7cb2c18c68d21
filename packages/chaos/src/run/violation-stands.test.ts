// Whatever goes wrong after a violation, the verdict stays.
import { mkdtempDisposableSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { renderJunit } from "../report/junit.ts";
import { describeResult } from "../report/text.ts";
import type { Workload } from "../schema/scenario.ts";
import { runChaos } from "./run-chaos.ts";
import { FakeCluster } from "./testing/fake-cluster.ts";

const FAILING = { atMs: 0, run: () => false };

test.each([
  ["crash", 'could not apply "crash eu"'],
  ["undo", 'could not undo "crash eu"'],
])("a violation stands if a later %s fails, and the error is shown too", async (failsAt, message) => {
  const cluster = Object.assign(new FakeCluster(), { failsAt });
  const result = await cluster.run({ steps: ["crash eu -at 5ms"], checks: [FAILING] });
  expect(result.verdict).toBe("violated");
  expect(describeResult(result)).toContain(message);
  expect(renderJunit(result)).toContain('failures="1" errors="1"');
});

test("a violation stands if the run is interrupted, and identical checks get distinct IDs", async () => {
  const stop = new AbortController();
  const checks = [FAILING, FAILING, { ...FAILING, atMs: Infinity }, { ...FAILING, atMs: Infinity }];
  const { verdict, expectations } = await new FakeCluster().run(
    { steps: [{ atMs: 5, run: () => stop.abort() }], checks },
    stop,
  );
  expect(verdict).toBe("violated");
  expect(expectations.filter(({ kind }) => kind === "check").map(({ id, status }) => `${id} ${status}`)).toEqual([
    "check/0s/1 violated",
    "check/0s/2 violated",
    "check/end/1 unchecked",
    "check/end/2 unchecked",
  ]);
});

test("a violation stands if its report cannot be written", async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), "steppe-report-"));
  const report = join(folder.path, "out");
  const replaceByFile = (): void => {
    rmSync(report, { recursive: true });
    writeFileSync(report, "");
  };
  const scenario = { durationMs: 20, steps: [{ run: replaceByFile }], checks: [FAILING] };
  const result = await runChaos(new FakeCluster(), scenario, { report });
  expect(result).toMatchObject({ verdict: "violated", error: expect.stringContaining("cannot write the report") });
  expect(result.report).toBeUndefined();
});

test("a workload's failure to recover stands if a check at the end is interrupted", async () => {
  const stop = new AbortController();
  const values: string[] = [];
  let isReadOnly = false;
  const workload: Workload = {
    name: "orders",
    model: "set",
    clients: 1,
    write: async (value) => {
      if (isReadOnly) throw new Error("read-only");
      values.push(value);
    },
    read: () => [...values],
    recoveryTimeoutMs: 0,
  };
  const steps = [{ run: () => (isReadOnly = true) }];
  const checks = [{ atMs: Infinity, run: () => stop.abort() }];
  const { verdict, expectations } = await new FakeCluster().run({ workloads: [workload], steps, checks }, stop);
  expect(verdict).toBe("violated");
  expect(expectations.find(({ id }) => id === "workload-recovery/orders")?.violations).toMatchObject([
    { kind: "no recovery" },
  ]);
});
