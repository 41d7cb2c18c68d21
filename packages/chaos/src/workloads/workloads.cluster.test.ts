// Workloads whose clients are real processes, against a store in a file.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { beforeEach, expect, onTestFinished, test } from "vitest";
import { checkSavedHistory, readSavedHistory } from "../report/history-file.ts";
import { describeResult } from "../report/text.ts";
import { runChaos } from "../run/run-chaos.ts";
import { FakeCluster } from "../run/testing/fake-cluster.ts";
import type { Scenario, Workload } from "../schema/scenario.ts";

let dir: string;
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), "steppe-workload-"));
  writeFileSync(join(dir, "store"), "");
  onTestFinished(() => rmSync(dir, { recursive: true }));
});

/** Lasts until the clients have made that many calls, each of which must add a line to the file `calls`. */
function scenarioOf(workload: Partial<Workload>, calls = 5, scenario: Scenario = {}): Scenario {
  const wait = { atMs: 0, withinMs: 60_000, name: "calls", dir, command: `[ $(wc -l <calls) -ge ${calls} ]` };
  const set = { write: "echo $STEPPE_VALUE | tee -a calls >>store", read: "cat store" };
  const common = { name: "orders", model: "set", dir, rate: 50, timeoutMs: 60_000, recoveryTimeoutMs: 0 } as const;
  return {
    durationMs: 20,
    workloads: [{ ...common, ...(workload.client === undefined && set), ...workload }],
    ...scenario,
    checks: [wait, ...(scenario.checks ?? [])],
  };
}

const run = (...args: Parameters<typeof scenarioOf>) => new FakeCluster().run(scenarioOf(...args));

test("a store that keeps every write passes, also with the values of an earlier run in it", async () => {
  expect(await run({})).toMatchObject({ verdict: "passed" });
  rmSync(join(dir, "calls"));
  const again = await run({});
  expect(again.verdict).toBe("passed");
  expect(again.notes.join()).toContain("values of an earlier run");
});

test("a write that is lost under a fault is explained, and its saved history gets the same verdict", async () => {
  const write = "if [ -e down ]; then echo >>calls; else echo $STEPPE_VALUE >>store; fi";
  const steps = [{ atMs: 0, name: "lose writes", dir, command: "touch down", undo: "rm down" }];
  const report = join(dir, "out");
  const result = await runChaos(new FakeCluster(), scenarioOf({ write }, 3, { steps }), { report });
  expect(describeResult(result)).toMatch(
    /VIOLATED +orders: .*\n.*\n.* eu#1 +write "(r\w+)" was acknowledged, during lose writes\n.* eu#1 +final read .*without "\1"/,
  );
  const saved = checkSavedHistory(await readSavedHistory(join(report, "history.jsonl"), undefined), {});
  expect(saved).toEqual({ verdict: "violated", expectations: result.expectations.slice(0, 1) });
});

test("a write that exits with an error may take effect, unless its exit code says that it did not", async () => {
  const write = "echo $STEPPE_VALUE | tee -a calls >>store; case $STEPPE_VALUE in *v2) exit 7;; esac";
  expect(await run({ write })).toMatchObject({ verdict: "passed", workloads: [{ clients: [{ unknown: 1 }] }] });
  rmSync(join(dir, "calls"));
  expect(await run({ write, failureCodes: [7] })).toMatchObject({ verdict: "violated" });
});

test("setup is repeated until it succeeds, and no more", async () => {
  rmSync(join(dir, "store"));
  const setup = "echo >>setups; [ $(wc -l <setups) = 2 ] && touch store";
  expect(await run({ setup })).toMatchObject({ verdict: "passed" });
  expect(readFileSync(join(dir, "setups"), "utf8")).toBe("\n\n");
});

test("the final read is repeated until a replica has caught up", async () => {
  const read = "[ -e ended ] || exit 0; [ ! -e asked ] || cat store; touch asked";
  const steps = [{ atMs: Infinity, dir, command: "touch ended" }];
  expect(await run({ read, recoveryTimeoutMs: 60_000 }, 2, { steps })).toMatchObject({ verdict: "passed" });
});

test.each<[string, Partial<Workload>, string]>([
  ["no acknowledged write", { write: "echo >>calls; echo read-only; exit 1" }, "last error: exit code 1: read-only"],
  ["no final read", { read: "[ ! -e ended ]" }, "no final read succeeded"],
  ["no final read of a register", { model: "register", read: "[ ! -e ended ] && tail -n 1 store" }, "no final read"],
])("a workload with %s does not pass", async (_, workload, reason) => {
  const result = await run(workload, 5, { steps: [{ atMs: Infinity, dir, command: "touch ended" }] });
  expect(result).toMatchObject({ verdict: "error", error: expect.stringContaining(reason) });
});

test("a register's cas is told what to expect, and a stale read is caught", async () => {
  const cas = '[ "$(tail -n 1 store)" = $STEPPE_EXPECTED ] && echo $STEPPE_VALUE | tee -a calls >>store';
  const register = { model: "register", write: "echo $STEPPE_VALUE >>store", cas } as const;
  expect(await run({ ...register, read: "tail -n 1 store" })).toMatchObject({ verdict: "passed" });
  for (const name of ["store", "calls"]) writeFileSync(join(dir, name), "");
  expect(await run({ model: "register", read: "head -n 1 store" })).toMatchObject({ verdict: "violated" });
});

test("what a service prints stays text in the terminal", async () => {
  const result = await run({ read: String.raw`cat store; printf '\033[2J\302\233<b>\n'` });
  expect(result.verdict).toBe("violated");
  expect(describeResult(result)).toContain("[2J");
  expect(describeResult(result)).not.toMatch(/(?!\n)\p{Cc}/u);
});

test("a long-lived client is replaced when it dies, hangs or prints something else, and nothing is misread", async () => {
  const script = `
    const fs = require("node:fs");
    require("node:readline").createInterface({ input: process.stdin }).on("line", (line) => {
      const { id, op, value } = JSON.parse(line);
      const reply = (it) => console.log(JSON.stringify({ id, outcome: "ok", ...it }));
      if (op === "read") return reply({ result: fs.readFileSync("store", "utf8").split("\\n").filter(Boolean) });
      if (value.endsWith("v2")) process.exit(9);
      if (value.endsWith("v4")) return;
      if (value.endsWith("v6")) return reply({ id: id - 1 });
      if (value.endsWith("v8")) return reply({ outcome: "failed", error: "full" });
      for (const file of ["store", "calls"]) fs.appendFileSync(file, value + "\\n");
      reply();
    });`;
  writeFileSync(join(dir, "client.cjs"), script);
  const report = join(dir, "out");
  const scenario = scenarioOf({ client: `"${process.execPath}" client.cjs`, timeoutMs: 1_000 }, 6);
  expect(await runChaos(new FakeCluster(), scenario, { report })).toMatchObject({ verdict: "passed" });
  const history = readFileSync(join(report, "history.jsonl"), "utf8");
  expect(history).toMatch(/v2".*"unknown","error":"exit code 9"/);
  expect(history).toMatch(/v4".*"unknown","error":"timed out after/);
  expect(history).toMatch(/v6".*"unknown","error":"expected a line such as/);
  expect(history).toMatch(/v8".*"failed","error":"full"/);
});

test("a check at the end runs after the last fault is undone", async () => {
  const steps = [{ atMs: 0, dir, command: "touch down", undo: "rm down" }];
  const checks = [20, Infinity].map((atMs) => ({ atMs, dir, command: "[ ! -e down ]" }));
  const { expectations } = await new FakeCluster().run({ steps, checks });
  expect(expectations.slice(0, 2)).toMatchObject([
    { name: "at 20ms: [ ! -e down ] passes", status: "violated" },
    { name: "at the end: [ ! -e down ] passes", status: "held" },
  ]);
});

test("a command that is not found does not satisfy a check that expects a failure", async () => {
  const result = await new FakeCluster().run({ checks: [{ atMs: 0, command: "./missing", passes: false }] });
  expect(result).toMatchObject({ verdict: "error", error: expect.stringContaining("exit code 127") });
});
