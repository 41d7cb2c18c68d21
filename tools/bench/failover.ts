// How long after `crash eu` the total count runs again, beyond what the jobs themselves ask to wait.
import { mkdtempDisposable, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type ChaosResult, describeResult, runChaos } from "@steppe/chaos";
import { Cluster, until } from "@steppe/cluster";
import type { Json } from "../../test/support/api.ts";
import { EXAMPLES, steppeIn } from "../../test/support/chaos-command.ts";
import { mockTaskJob } from "../../test/support/jobs.ts";
import { simulateNodes } from "../../test/support/simulate-nodes.ts";
import { ROUNDS, rounds } from "./live/rounds.ts";
import type { Scenario } from "./scenario.ts";

const REGIONS = ["us", "eu", "ap"];
/** Both as in the example's job. */
const AFTER_SECONDS = 5;
const COUNT = 2;
const TOTAL = COUNT * REGIONS.length;
const JOBS = 1_000;
const WRITERS = 10;
const NODES = 50;
/** Far above the targets, so that a miss still gives a figure. */
const PATIENCE_MS = 180_000;

const ONE_JOB = `
duration = "4s"
check {
  at      = "3s"
  within  = "${PATIENCE_MS}ms"
  running = ${TOTAL}
  live    = true
}`;

export const failover: Scenario = {
  name: "failover",
  summary: "from the crash of one of three regions until the total count runs again, for 1 and 1,000 jobs",
  async run() {
    const { one, many } = await rounds(ROUNDS, async () => ({
      one: secondsBeyond(await oneJob()),
      many: secondsBeyond(await manyJobs()),
    }));
    const rows = [
      ["1 job of 6 processes", one, "5"],
      ["1,000 jobs of 6 instances on simulated nodes", many, "15"],
    ];
    return [{ title: "Regional failover", columns: ["what", "s beyond steppe_failover_after", "target"], rows }];
  },
};

function secondsBeyond(result: ChaosResult): number {
  const [crashedAtMs, heldAtMs] = [result.faults[0]?.startMs, result.expectations[0]?.heldAtMs];
  if (result.verdict !== "passed" || crashedAtMs === undefined || heldAtMs === undefined) {
    throw new Error(describeResult(result));
  }
  return (heldAtMs - crashedAtMs) / 1000 - AFTER_SECONDS;
}

function oneJob(): Promise<ChaosResult> {
  const flags = ["-job", join(EXAMPLES, "failover.nomad.hcl"), "-fault", "crash eu -at 3s"];
  return chaosRun(["crash.hcl", ...flags], { "crash.hcl": ONE_JOB });
}

/** `steppe chaos run` in a folder with these files. A violated expectation is a result too. */
async function chaosRun(args: readonly string[], files: Record<string, string>): Promise<ChaosResult> {
  await using folder = await mkdtempDisposable(join(tmpdir(), "steppe-bench-"));
  for (const [name, text] of Object.entries(files)) await writeFile(join(folder.path, name), text);
  const { code, stdout, stderr } = await steppeIn(folder.path, ["chaos", "run", ...args, "-json", "-report", "out"]);
  if (code !== 0 && code !== 3) throw new Error(stderr);
  return JSON.parse(stdout);
}

/** By the library, because the command's clusters have no simulated nodes. */
async function manyJobs(): Promise<ChaosResult> {
  await using cluster = await Cluster.start({ regions: REGIONS, clients: 0, logFolder: false });
  await Promise.all(cluster.regions.map((region) => simulateNodes(cluster, region, NODES)));
  await Promise.all(Array.from({ length: WRITERS }, (_, first) => registerFrom(cluster, first)));
  for (const region of cluster.regions) {
    const isDeployed = async () => {
      const { body } = await region.requestDirect<Json[]>("GET", "/v1/deployments");
      return body.filter(({ Status }) => Status === "successful").length >= JOBS;
    };
    await until(`${region.name} has deployed all jobs`, isDeployed, { timeoutMs: PATIENCE_MS, pauseMs: 1_000 });
  }
  return await runChaos(cluster, {
    durationMs: 2_000,
    steps: ["crash eu -at 1s"],
    checks: [{ atMs: 1_000, withinMs: PATIENCE_MS, run: () => allRunWithoutEu(cluster) }],
  });
}

/** Job by job, since one job's surplus must not hide another's lack. */
async function allRunWithoutEu(cluster: Cluster): Promise<boolean> {
  const running = new Map<string, number>();
  for (const name of ["us", "ap"]) {
    const { body } = await cluster.region(name).requestDirect<Json[]>("GET", "/v1/jobs");
    for (const { ID, JobSummary } of body) running.set(ID, (running.get(ID) ?? 0) + JobSummary.Summary.group.Running);
  }
  return [...running.values()].filter((count) => count >= TOTAL).length === JOBS;
}

async function registerFrom(cluster: Cluster, first: number): Promise<void> {
  const job = {
    Meta: { steppe_failover_after: `${AFTER_SECONDS}s` },
    Multiregion: { Regions: REGIONS.map((Name) => ({ Name, Count: COUNT })) },
  };
  for (let n = first; n < JOBS; n += WRITERS) {
    const Job = mockTaskJob(`job-${n}`, { count: 0, group: { Update: { MinHealthyTime: 1e9 } }, job });
    const { status, text } = await cluster.region("us").requestDirect("PUT", "/v1/jobs", { Job });
    if (status !== 200) throw new Error(text);
  }
}
