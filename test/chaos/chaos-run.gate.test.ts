import { type ChildProcess, spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { steppeCommand } from "@steppe/cluster/internal";
import { removeTreeSync } from "@steppe/runtime/remove-tree";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { ONLY_IN_EU, SHOP, steppeIn } from "../support/chaos-command.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { newFolder } from "./databases/example.ts";
import { chaos, expectExit, interruptedAt, resultIn, SMALL } from "./run-command.ts";

const CRASH_EU = ["-fault", "crash eu", "-duration", "1s"];
const QUICK = ["-max-outage", "500ms", "-max-job-recovery", "unlimited"];

test.each([
  [1, 0, "Passed"],
  [2, 3, "read returned 2"],
])("`chaos check` of a write of 1 and a read of %d exits with %d", async (result, code, output) => {
  const file = join(newFolder(), "history.jsonl");
  const calls = [{ call: { op: "write", value: 1 } }, { call: { op: "read" }, result }];
  const lines = calls.map((it, n) => JSON.stringify({ client: "c", key: "x", start: n, end: n, outcome: "ok", ...it }));
  writeFileSync(file, lines.join("\n"));
  const [program = "", ...args] = [...(await steppeCommand()), "chaos", "check", "-model", "register", file];
  expect(spawnSync(program, args, { encoding: "utf8" })).toMatchObject({
    status: code,
    stdout: expect.stringContaining(output),
  });
});

test.each([
  [["-fault", "crash", "eu"], "must be quoted"],
  [["-fault", "crash mars"], "unknown region mars"],
  [[...SHOP, "-probe-from", "mars"], "unknown region or node mars"],
  [["-seed", "1", "-duration", "5"], "-duration must be a duration"],
  [[...SHOP, "-var", "region=eu"], "unknown variable region: expected one of regions"],
])("%j is refused before anything is created", async (args, message) => {
  const cwd = newFolder();
  expectExit(await chaos(cwd, ...args), 1, message);
  expect(existsSync(join(cwd, "out"))).toBe(false);
});

describe("on a running cluster with access control", () => {
  const cwd = mkdtempSync(join(tmpdir(), "steppe-chaos-test-"));
  const faults = async (): Promise<unknown> =>
    JSON.parse((await steppeIn(cwd, ["cluster", "status", "-json"])).stdout).faults;
  beforeAll(async () =>
    expectExit(await steppeIn(cwd, ["cluster", "up", ...SMALL, "-acl", "-http-port", "0"]), 0, "Ready"),
  );
  afterAll(async () => {
    await steppeIn(cwd, ["cluster", "down"]);
    removeTreeSync(cwd);
  });

  test("a service in us and eu survives `crash eu`, which is undone afterwards", async () => {
    const command = 'test -n "$NOMAD_TOKEN" && test "$NOMAD_ADDR" = "$NOMAD_ADDR_US"';
    const ended = await chaos(cwd, ...SHOP, "-probe", command, ...CRASH_EU, "-max-outage", "1m", "-json");
    expectExit(ended, 0, '"verdict": "passed"');
    expect(JSON.parse(ended.stdout).probes[0].samples.at(-1).detail).toMatch(/ in us$/);
    expect(await faults()).toEqual([]);
  });

  test("a run with the service only in eu stops the job that the previous run left in us", async () => {
    const ended = await chaos(cwd, ...SHOP, ...ONLY_IN_EU, "-fault", "crash job:shop", "-duration", "1s", ...QUICK);
    expectExit(ended, 3, /hit shop.web\[0\] \(web\) on eu\/client-1[\s\S]*Job shop was stopped in us/);
  });

  test("a job that the user has since replaced is reported, and not stopped", async () => {
    const { regions, token } = JSON.parse((await steppeIn(cwd, ["cluster", "status", "-json"])).stdout);
    const body = JSON.stringify({ Job: { ...mockTaskJob("shop"), Region: "eu" } });
    await fetch(`${regions[1].parts[0].http}/v1/jobs`, { method: "PUT", body, headers: { "x-nomad-token": token } });
    const ended = await chaos(cwd, ...SHOP, "-var", 'regions=["us"]', "-duration", "200ms");
    expectExit(ended, 0, "not part of the scenario, and may have answered its probes: shop in eu.");
  });

  test("a second run is refused until the first is killed", async () => {
    const isTesting = Promise.withResolvers<ChildProcess>();
    const first = steppeIn(
      cwd,
      ["chaos", "run", "-probe", "true", "-duration", "1h", "-report", "first"],
      (stderr, child) => {
        if (stderr.includes("Ready")) isTesting.resolve(child);
      },
    );
    const child = await isTesting.promise;
    const second = await chaos(cwd, ...CRASH_EU).finally(() => child.kill("SIGKILL"));
    await first;
    expectExit(second, 1, "another chaos run is using this cluster");
    expectExit(await chaos(cwd, "-probe", "true", "-duration", "200ms"), 0, "Passed");
  });

  test("flags for a new cluster are refused", async () => {
    expectExit(await chaos(cwd, ...CRASH_EU, "-servers", "3"), 1, "-servers cannot be applied to the cluster");
  });

  test("Ctrl-C undoes the faults and leaves a report", async () => {
    expectExit(await interruptedAt("freeze eu", cwd, "-fault", "freeze eu -at 0s"), 130, "Interrupted");
    expect(resultIn(cwd)).toMatchObject({ verdict: "interrupted", faults: [{ text: "freeze eu" }] });
    expect(await faults()).toEqual([]);
  });

  test("a wipe loses writes, for which the next run is not blamed", async () => {
    writeFileSync(
      join(cwd, "job.json"),
      JSON.stringify({ Job: { ...mockTaskJob("kept"), Region: "eu", Namespace: "shop" } }),
    );
    const wipe = [...CRASH_EU, "-fault", "wipe eu", "-fault", "restart eu"];
    const ended = await chaos(cwd, "-job", "job.json", ...wipe, "-max-job-recovery", "0s");
    expectExit(ended, 3, /VIOLATED +job kept in eu[\s\S]*VIOLATED +no lost writes to Steppe's own state/);
    expectExit(await chaos(cwd, "-probe", "true", "-duration", "200ms"), 0, "Passed");
  });

  test("a stopped cluster is refused, and its data is kept", async () => {
    await steppeIn(cwd, ["cluster", "down", "-keep"]);
    expectExit(await chaos(cwd, ...CRASH_EU), 1, "contains a stopped cluster");
    expect(existsSync(join(cwd, "cluster/us/server-1"))).toBe(true);
  });
});
