// Chaos runs that cannot start, are interrupted or are replayed, and those of the examples.
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Cluster, describeResult, runChaos } from "steppe/testing";
import { expect, test } from "vitest";
import { EXAMPLES, ONLY_IN_EU, SHOP } from "../support/chaos-command.ts";
import { newFolder } from "./databases/example.ts";
import { chaos, expectExit, interruptedAt, resultIn, SMALL } from "./run-command.ts";

test("a job that cannot start is reported with its task's standard error", async () => {
  const cwd = newFolder();
  const task = { Name: "db", Driver: "raw_exec", Config: { command: "sh", args: ["-c", "echo bad flag >&2; exit 2"] } };
  const policies = { RestartPolicy: { Attempts: 1, Delay: 1e8 }, ReschedulePolicy: { Attempts: 0, Unlimited: false } };
  writeFileSync(
    join(cwd, "db.json"),
    JSON.stringify({ ID: "db", TaskGroups: [{ Name: "db", ...policies, Tasks: [task] }] }),
  );
  // Without a probe, the test could begin in the moment that the task runs.
  const ended = await chaos(cwd, ...SMALL, "-job", "db.json", "-probe", "false");
  expectExit(ended, 1, "); standard error ends with: bad flag\n");
});

test("jobs that cannot run end the run with their reasons, long before its timeout", async () => {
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
    expect.stringContaining('cannot place 1 allocation of task group "g": resources exhausted (memory)'),
    expect.stringMatching(/task "t" of group "g" failed.*\/no\/such\/program/),
    expect.stringMatching(/^job invalid: .*driver/is),
  ]);
});

test.each(["Starting", "freeze eu"])("Ctrl-C at %j removes a cluster that the run started", async (line) => {
  const cwd = newFolder();
  expectExit(await interruptedAt(line, cwd, ...SMALL, ...SHOP, "-fault", "freeze eu"), 130, "Interrupted");
  expect([resultIn(cwd).verdict, existsSync(join(cwd, "cluster"))]).toEqual(["interrupted", false]);
});

test("a seeded run replays the same faults from another directory", async () => {
  const [first, second] = [newFolder(), newFolder()];
  expectExit(await chaos(first, ...SMALL, ...SHOP, "-seed", "7", "-duration", "5s"), 0, "Passed");
  expectExit(await chaos(second, join(first, "out/scenario.hcl")), 0, "Passed");
  const [drawn, replayed] = [first, second].map((cwd) => resultIn(cwd).faults.map(({ text }) => text));
  expect(replayed).toEqual(drawn);
});

test("the example scenario passes", async () => {
  await using cluster = await Cluster.start({ regions: ["us", "eu"] });
  const result = await runChaos(cluster, join(EXAMPLES, "scenario.hcl"));
  expect(result.verdict, describeResult(result)).toBe("passed");
});

test.each([
  [[], 0, /partition eu at .* hit shop.web\[0\] \(web\) on eu\/client-1\n[\s\S]*Passed/],
  [ONLY_IN_EU, 3, /VIOLATED +checkout: no outage/],
])("the example of a partition with %j exits with %d", async (args, code, output) => {
  expectExit(await chaos(newFolder(), join(EXAMPLES, "partition.hcl"), "-nats-nodes", "0", ...args), code, output);
});

test.each([
  ["us", 3, /VIOLATED +service:shop\/health: no outage/],
  ["eu", 0, "Passed"],
])("a service in eu under partition eu, with -probe-from %s, exits with %d", async (from, code, output) => {
  const partition = ["-fault", "partition eu", "-duration", "6s", "-max-outage", "3s"];
  expectExit(
    await chaos(newFolder(), ...SMALL, ...SHOP, ...ONLY_IN_EU, ...partition, "-probe-from", from),
    code,
    output,
  );
});

test("command probes run on the cluster's network, and a partition affects only those with a region", async () => {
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
