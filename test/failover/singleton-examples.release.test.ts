// The singleton examples, run with the commands from their header comments.
import { spawn } from "node:child_process";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { Cluster } from "@steppe/cluster";
import { steppeCommand } from "@steppe/cluster/internal";
import { eventually } from "@steppe/runtime/internal";
import { expect, onTestFinished, test } from "vitest";
import { EXAMPLES, run, violationsOf } from "../chaos/databases/example.ts";
import { run as shell } from "../cli/session.ts";
import { votersAreReady } from "../support/voters.ts";

const SCENARIO = [join(EXAMPLES, "chaos/singleton.hcl"), "-fault", "partition job:primary|region -at 2s -for 24s"];

test("a primary that is cut off and ignores its kill signal has ended when its successor starts", async () => {
  const { result } = await run(0, ...SCENARIO);
  expect(result.workloads?.[0]?.holderChanges).toBeGreaterThan(1);
});

test("with ordinary failover, the same job runs twice", async () => {
  const { result } = await run(3, ...SCENARIO, "-var", "singleton=false");
  expect(violationsOf(result).primary?.text).toMatch(/in us" and .* both held the role/);
});

test("the consumer's secret follows it, and its store rejects the write of a machine that was frozen", async () => {
  const cwd = join(EXAMPLES, "singleton");
  await using cluster = await Cluster.start();
  const store = spawn(process.execPath, ["store.mjs", "0"], { cwd, env: { PASSWORD: "s3cret" } });
  onTestFinished(() => void store.kill());
  const lines: string[] = [];
  createInterface(store.stdout).on("line", (line) => lines.push(line));
  const env = { ...process.env, NOMAD_ADDR: cluster.region("us").http };
  const command = (await steppeCommand()).join(" ");
  const steppe = async (args: string) => expect(await shell(`${command} ${args}`, { cwd, env })).not.toContain("[exit");
  await eventually(() => expect(lines[0]).toMatch(/^listening/));
  const port = lines[0]?.split(" ").at(-1);

  await votersAreReady(cluster);
  await steppe(`var put -regions=us,eu,ap nomad/jobs/consumer port=${port} password=s3cret`);
  await steppe("job run consumer.nomad.hcl");
  await eventually(() => expect(lines.at(-1)).toMatch(/^us continues at offset 0/));
  await steppe("job handover -to eu consumer");
  await eventually(() => expect(lines.at(-1)).toMatch(/^eu continues/));
  await cluster.apply({ kind: "freeze", target: "eu" });
  await eventually(() => expect(lines.at(-1)).toMatch(/^ap continues/));
  await cluster.apply({ kind: "resume", target: "eu" });
  await eventually(() => expect(lines.at(-1)).toMatch(/^rejected offset \d+ from eu/));
});
