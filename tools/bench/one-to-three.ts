// Grows one large server to three, by the steps of docs/operating/replicated-region.md.
import { cpSync, existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { until } from "@steppe/cluster";
import { call } from "../../test/support/api.ts";
import { mockTaskJob } from "../../test/support/jobs.ts";
import { type Machine, Machines } from "../../test/support/machines.ts";
import { SteadyWrites } from "../../test/support/steady-writes.ts";
import { cpuMs, PeakMemory } from "./live/processes.ts";
import { apiAt, inParallel, registerJob } from "./live/requests.ts";
import { atRest } from "./live/rest.ts";
import { figure, type Scenario } from "./scenario.ts";

const JOBS = 20_000;
const TEMPLATE_BYTES = 5_000;
const PAUSE_MAX_S = 10;
const MEMORY_FACTOR_MAX = 2;
const PATIENTLY = { timeoutMs: 600_000, pauseMs: 100 };
/** If set, the filled data directory is kept there, and used again by later runs. */
const KEPT = process.env.STEPPE_BENCH_DATA;
/** If set, the servers' logs are written to that directory. */
const LOGS = process.env.STEPPE_BENCH_LOGS;

interface Cost {
  readonly pauseS: number;
  readonly cpuS: number;
  readonly peakMb: number;
}

export const oneToThree: Scenario = {
  name: "one-to-three",
  summary: "the pause of writes, CPU and memory when one server with 20,000 jobs grows to three, beside a restart",
  async run() {
    await using machines = new Machines();
    const three = await machines.three();
    const [first] = three;
    first.configure("global", 1, []);
    const snapshotMb = await fill(first);
    const restarted = await restart(first);
    const grown = await grow(three);
    const row = (name: string, { pauseS, cpuS, peakMb }: Cost) => [name, ...[pauseS, cpuS, peakMb].map(figure)];
    return [
      {
        title: `From one server to three: ${figure(JOBS)} jobs, a snapshot of ${figure(snapshotMb)} MB; the first server with its child processes`,
        columns: ["", "longest pause of writes, s", "CPU s", "peak MB"],
        rows: [row("restart", restarted), row("growth", grown)],
        hasFailed: grown.pauseS > PAUSE_MAX_S || grown.peakMb > MEMORY_FACTOR_MAX * restarted.peakMb,
      },
    ];
  },
};

/** Leaves the server stopped, after the snapshot that is the manual's first step. Resolves with its size in MB. */
async function fill(server: Machine): Promise<number> {
  const isKept = KEPT !== undefined && existsSync(KEPT);
  if (isKept) cpSync(KEPT, server.dataDir, { recursive: true });
  await server.start();
  if (!isKept) {
    await inParallel(JOBS, 64, (n) => registerJob(server.http, jobOf(`job-${n}`)));
    await atRest(server.process);
  }
  let bytes = 0;
  for await (const piece of await apiAt(server.http).stream("GET /v1/operator/snapshot")) bytes += piece.length;
  await server.stop();
  if (KEPT !== undefined && !isKept) cpSync(server.dataDir, KEPT, { recursive: true });
  return bytes / 2 ** 20;
}

function jobOf(id: string): object {
  const Templates = [{ DestPath: "local/config", EmbeddedTmpl: id.padEnd(TEMPLATE_BYTES, "x") }];
  return mockTaskJob(id, { count: 0, task: { Templates } });
}

/** From the start of the process until a write has been evaluated. */
async function restart(server: Machine): Promise<Cost> {
  const fromMs = performance.now();
  const { pid } = await server.launch();
  using peak = new PeakMemory([pid]);
  await using writes = new SteadyWrites([server]);
  await writes.resumed();
  return { pauseS: writes.longestPauseMs(fromMs) / 1000, cpuS: cpuMs([pid]) / 1000, peakMb: peak.mb };
}

/** From the start of the new servers until all three are healthy. */
async function grow(three: readonly [Machine, Machine, Machine]): Promise<Cost> {
  const [first, ...added] = three;
  await first.stop();
  first.configure("global", 3, three);
  await first.start();
  await using writes = new SteadyWrites([first]);
  await writes.resumed();
  const { pid } = first.process;
  const [fromMs, cpuBefore] = [performance.now(), cpuMs([pid])];
  using peak = new PeakMemory([pid]);
  await Promise.all(added.map((it) => it.launch()));
  const isGrown = async () => {
    const { body } = await call("GET", `${added[0]?.http}/v1/operator/autopilot/health`);
    return body.Healthy === true && body.FailureTolerance === 1;
  };
  try {
    await until("three servers are healthy", () => isGrown().catch(() => false), PATIENTLY);
    await writes.resumed();
  } finally {
    if (LOGS !== undefined) for (const machine of three) saveLog(machine, LOGS);
  }
  return { pauseS: writes.longestPauseMs(fromMs) / 1000, cpuS: (cpuMs([pid]) - cpuBefore) / 1000, peakMb: peak.mb };
}

function saveLog({ name, process }: Machine, folder: string): void {
  writeFileSync(join(folder, `${name}.log`), process.lines.map((line) => `${JSON.stringify(line)}\n`).join(""));
}
