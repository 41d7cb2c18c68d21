import { type ChildProcess, spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { steppeCommand } from "@steppe/cluster/internal";
import { removeTreeSync } from "@steppe/runtime/remove-tree";
import { type ChaosResult, Cluster, describeResult, runChaos } from "steppe/testing";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { type Ended, EXAMPLES, ONLY_IN_EU, SHOP, steppeIn } from "../support/chaos-command.ts";
import { mockTaskJob } from "../support/jobs.ts";

const SMALL = ["-regions", "us,eu", "-nats-nodes", "0"];
const CRASH_EU = ["-fault", "crash eu", "-duration", "1s"];
const QUICK = ["-max-outage", "500ms", "-max-job-recovery", "unlimited"];
const SLOW = { tags: ["slow"] };

const root = mkdtempSync(join(tmpdir(), "steppe-chaos-test-"));
afterAll(() => removeTreeSync(root));

const newFolder = (): string => mkdtempSync(join(root, "run-"));
const chaos = (cwd: string, ...args: string[]): Promise<Ended> =>
  steppeIn(cwd, ["chaos", "run", "-report", "out", ...args]);
const resultIn = (cwd: string): ChaosResult => JSON.parse(readFileSync(join(cwd, "out/result.json"), "utf8"));

function expectExit({ code, stdout, stderr }: Ended, expected: number, output: string | RegExp): void {
  expect(code, `${stderr}${stdout}`).toBe(expected);
  expect(expected === 1 ? stderr : stdout).toMatch(output);
}

function interruptedAt(line: string, cwd: string, ...args: string[]): Promise<Ended> {
  return steppeIn(cwd, ["chaos", "run", "-report", "out", "-duration", "1h", ...args], (stderr, child) => {
    if (stderr.includes(line) && !child.killed) child.kill("SIGINT");
  });
}

test("a service only in eu fails `crash eu`, on a cluster that is started and removed", async () => {
  const cwd = newFolder();
  const ended = await chaos(cwd, ...SMALL, ...SHOP, ...ONLY_IN_EU, ...CRASH_EU, ...QUICK);
  expectExit(ended, 3, /VIOLATED +service:shop\/health: no outage longer than 500ms[\s\S]*at .*still down at the end/);
  const { regions, logs, ledger } = resultIn(cwd);
  expect(regions[0]?.samples).toContainEqual({ atMs: expect.any(Number), leader: "us/server-1", allocations: 0 });
  expect(logs.map(({ name }) => name)).toContain("eu/server-1");
  expect(ledger).toMatchObject({ lost: 0, unchecked: 0 });
  expect(existsSync(join(cwd, "cluster"))).toBe(false);
});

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
  [["-seed", "1", "-duration", "5"], "-duration must be a duration"],
  [[...SHOP, "-var", "region=eu"], "unknown variable region: expected one of regions"],
])("%j is refused before anything is created", async (args, message) => {
  const cwd = newFolder();
  expectExit(await chaos(cwd, ...args), 1, message);
  expect(existsSync(join(cwd, "out"))).toBe(false);
});

test("a job that cannot start is reported with its task's standard error", SLOW, async () => {
  const cwd = newFolder();
  const task = { Name: "db", Driver: "raw_exec", Config: { command: "sh", args: ["-c", "echo bad flag >&2; exit 2"] } };
  const policies = { RestartPolicy: { Attempts: 1, Delay: 1e8 }, ReschedulePolicy: { Attempts: 0, Unlimited: false } };
  writeFileSync(
    join(cwd, "db.json"),
    JSON.stringify({ ID: "db", TaskGroups: [{ Name: "db", ...policies, Tasks: [task] }] }),
  );
  // Without a probe, the test could begin in the moment that the task runs.
  const ended = await chaos(cwd, ...SMALL, "-job", "db.json", "-probe", "false");
  expectExit(ended, 1, "task db: standard error ends with: bad flag\n");
});

describe("on a running cluster with access control", () => {
  const cwd = newFolder();
  const faults = async (): Promise<unknown> =>
    JSON.parse((await steppeIn(cwd, ["cluster", "status", "-json"])).stdout).faults;
  beforeAll(async () =>
    expectExit(await steppeIn(cwd, ["cluster", "up", ...SMALL, "-acl", "-http-port", "0"]), 0, "Ready"),
  );
  afterAll(async () => void (await steppeIn(cwd, ["cluster", "down"])));

  test("a service in us and eu survives `crash eu`, which is undone afterwards", async () => {
    const command = 'test -n "$NOMAD_TOKEN" && test "$NOMAD_ADDR" = "$NOMAD_ADDR_US"';
    const ended = await chaos(cwd, ...SHOP, "-probe", command, ...CRASH_EU, "-max-outage", "1m", "-json");
    expectExit(ended, 0, '"verdict": "passed"');
    expect(JSON.parse(ended.stdout).probes[0].samples.at(-1).detail).toMatch(/ in us$/);
    expect(await faults()).toEqual([]);
  });

  test("the copy that this left in us does not carry a run of the service in eu alone", async () => {
    const ended = await chaos(cwd, ...SHOP, ...ONLY_IN_EU, "-fault", "crash job:shop", "-duration", "1s", ...QUICK);
    expectExit(ended, 3, /hit shop.web\[0\] \(web\) on eu\/client-1[\s\S]*Job shop was stopped in us/);
  });

  test("a job that the user has submitted since is not stopped, but named", SLOW, async () => {
    const { regions, token } = JSON.parse((await steppeIn(cwd, ["cluster", "status", "-json"])).stdout);
    const body = JSON.stringify({ Job: { ...mockTaskJob("shop"), Region: "eu" } });
    await fetch(`${regions[1].parts[0].http}/v1/jobs`, { method: "PUT", body, headers: { "x-nomad-token": token } });
    const ended = await chaos(cwd, ...SHOP, "-var", 'regions=["us"]', "-duration", "200ms");
    expectExit(ended, 0, "not part of the scenario, and may have answered its probes: shop in eu.");
  });

  test("a second run is refused until the first is killed", SLOW, async () => {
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

  test("once it is stopped, it is refused and not erased", SLOW, async () => {
    await steppeIn(cwd, ["cluster", "down", "-keep"]);
    expectExit(await chaos(cwd, ...CRASH_EU), 1, "contains a stopped cluster");
    expect(existsSync(join(cwd, "cluster/us/server-1"))).toBe(true);
  });
});

test("jobs that cannot run end the run with their reasons, long before its timeout", SLOW, async () => {
  await using cluster = await Cluster.start({ regions: ["eu"], natsNodes: 0, logFolder: false });
  const job = (ID: string, task: object) => ({
    job: {
      ID,
      TaskGroups: [
        {
          Name: "g",
          RestartPolicy: { Attempts: 0, Mode: "fail" },
          Tasks: [{ Name: "t", Driver: "raw_exec", Config: { command: "/no/such/program" }, ...task }],
        },
      ],
    },
  });
  const errorOf = async (source: { job: object }) =>
    (
      await runChaos(
        cluster,
        { jobs: [source], steps: ["crash eu"], readyTimeoutMs: 3_600_000 },
        { report: newFolder() },
      )
    ).error;
  const jobs = [
    job("huge", { Resources: { MemoryMB: 99_000_000 } }),
    job("broken", {}),
    job("invalid", { Driver: "" }),
  ];
  const errors = [];
  for (const it of jobs) errors.push(await errorOf(it));
  expect(errors).toEqual([
    expect.stringContaining('group g cannot be placed: "memory" is exhausted'),
    expect.stringMatching(/task t: .*\/no\/such\/program/),
    expect.stringMatching(/^job invalid: .*driver/is),
  ]);
});

test.each(["Starting", "freeze eu"])("Ctrl-C at %j removes a cluster that the run started", SLOW, async (line) => {
  const cwd = newFolder();
  expectExit(await interruptedAt(line, cwd, ...SMALL, ...SHOP, "-fault", "freeze eu"), 130, "Interrupted");
  expect([resultIn(cwd).verdict, existsSync(join(cwd, "cluster"))]).toEqual(["interrupted", false]);
});

test("a seeded run replays from another folder", SLOW, async () => {
  const [first, second] = [newFolder(), newFolder()];
  expectExit(await chaos(first, ...SMALL, ...SHOP, "-seed", "7", "-duration", "5s"), 0, "Passed");
  expectExit(await chaos(second, join(first, "out/scenario.hcl")), 0, "Passed");
  const [drawn, replayed] = [first, second].map((cwd) => resultIn(cwd).faults.map(({ text }) => text));
  expect(replayed).toEqual(drawn);
});

test("the example scenario passes", SLOW, async () => {
  await using cluster = await Cluster.start({ regions: ["us", "eu"] });
  const result = await runChaos(cluster, join(EXAMPLES, "scenario.hcl"));
  expect(result.verdict, describeResult(result)).toBe("passed");
});

test.each([
  [[], 0, /partition eu at .* hit shop.web\[0\] \(web\) on eu\/client-1\n[\s\S]*Passed/],
  [ONLY_IN_EU, 3, /VIOLATED +checkout: no outage/],
])("the example of a partition with %j exits with %d", SLOW, async (args, code, output) => {
  expectExit(await chaos(newFolder(), join(EXAMPLES, "partition.hcl"), "-nats-nodes", "0", ...args), code, output);
});

test("command probes run on the cluster's network, and under a partition only with a region", SLOW, async () => {
  const cwd = newFolder();
  // The address is kept from before the partition, so that only the request to the task can fail.
  const script = String.raw`
    test -s "$1" || curl -fsS "$NOMAD_ADDR/v1/service/shop?region=eu" | sed -nE 's/.*"Address":"([^"]+)".*"Port":([0-9]+).*/\1:\2/p' >"$1"
    test -s "$1" && curl -fsS -m 2 "http://$(cat "$1")/"`;
  writeFileSync(join(cwd, "probe.sh"), script);
  const probes = Object.entries({ outside: "", us: 'region = "us"', eu: 'region = "eu"' }).map(
    ([name, region]) => `probe "${name}" {\ncommand = "sh probe.sh ${name}"\nmax_outage = "unlimited"\n${region}\n}`,
  );
  const checks = ["outside", "us", "eu"].map((it) => `check {\nat = "1s"\nprobe = "${it}"\npasses = ${it !== "us"}\n}`);
  writeFileSync(join(cwd, "probes.hcl"), [...probes, ...checks].join("\n"));
  const partition = ["-fault", "partition job:shop -at 500ms", "-duration", "1s"];
  expectExit(await chaos(cwd, "probes.hcl", ...SMALL, ...SHOP, ...ONLY_IN_EU, ...partition), 0, "Passed");
  expect(resultIn(cwd).scenario).toMatch(/network += true/);
});
