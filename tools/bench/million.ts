// Many allocations through the whole path, as Nomad's challenge of 2016 (C1M) had it:
// HTTP, log, broker, worker, plan, apply, and simulated node agents that report them running.
import type { Region } from "@steppe/cluster";
import { mockTaskJob } from "../../test/support/jobs.ts";
import { simulateNodes } from "../../test/support/simulate-nodes.ts";
import { pause, running } from "./evaluation.ts";
import { cpuMs, PeakMemory } from "./live/processes.ts";
import { firstServer, type Log, pidsOf, regionOn } from "./live/region.ts";
import { apiAt, gauge, inParallel, registerJob } from "./live/requests.ts";
import { figure, type Scenario, type Table } from "./scenario.ts";

/** Allocations of one job, and jobs sent at once. */
const COUNT = 1_000;
const AT_ONCE = 8;
const CPU = 20;
const NODE_CPU = 16_000;

/** How much of it: 1 = as the challenge had it; smaller for a first look. */
const SCALE = Number(process.env.BENCH_SCALE ?? 1);
/** What is not done by then is left, and the row tells what was. */
const LIMIT_MS = Number(process.env.BENCH_LIMIT_SECONDS ?? 300) * 1e3;
/** Processes that schedule on R3, so that the server does not; none: it does, as on the embedded log. */
const WORKERS = Number(process.env.BENCH_WORKERS ?? 1);
const LOGS = ["R3", "embedded"] as const;
const TYPES = ["service", "batch"] as const;
/** Default: all. */
const chosen = <T extends string>(all: readonly T[], name: string) =>
  all.filter((it) => (process.env[name] ?? it).split(",").includes(it));

export const c1m: Scenario = {
  name: "c1m",
  summary:
    "1,000 jobs × 1,000 on 5,000 simulated nodes through the whole path (BENCH_SCALE=0.1: a tenth; BENCH_LOG=R3|embedded, BENCH_TYPE=service|batch: those alone; BENCH_WORKERS=1: worker processes on R3, 0: the server schedules; BENCH_LIMIT_SECONDS=300 each)",
  async run() {
    const rows: Table["rows"] = [];
    for (const log of chosen(LOGS, "BENCH_LOG")) {
      for (const type of chosen(TYPES, "BENCH_TYPE")) rows.push(await million(log, type, Math.round(1_000 * SCALE)));
    }
    return [
      {
        title: `C1M: ${figure(1_000 * SCALE)} jobs × ${figure(COUNT)} on 5,000 nodes`,
        columns: [
          "log",
          "type",
          "s until all placed",
          "placed/s",
          "s until all told running",
          "told running/s",
          "CPU µs an allocation, servers",
          "workers",
          "NATS",
          "agents",
          "server peak MB",
          "invariants",
        ],
        rows,
      },
    ];
  },
};

async function million(log: Log, type: string, jobs: number): Promise<Table["rows"][0]> {
  await using live = await regionOn(log, { workers: log === "embedded" ? 0 : WORKERS });
  const { cluster, region, server } = live;
  const agents = await simulateNodes(cluster, region, 5_000);
  const parts = [pidsOf(region.servers), pidsOf(region.workers), pidsOf(region.nats), [agents.pid]];
  const cpu = () => parts.map((pids) => cpuMs(pids));
  using peak = new PeakMemory([server.pid]);
  const [before, from] = [cpu(), performance.now()];
  const reached = await fill(region, type, jobs, from);
  const after = cpu();
  const each = after.map((ms, i) => figure(((ms - (before[i] ?? 0)) * 1e3) / reached.placed.count));
  const invariants = await verify(server.directHttp, reached.running.isAll ? jobs : undefined);
  return [log, type, ...cells(reached.placed), ...cells(reached.running), ...each, figure(peak.mb), invariants];
}

/** How far it came, in how long. */
interface Reached {
  readonly count: number;
  readonly ms: number;
  readonly isAll: boolean;
}

/** Seconds (what was reached, when that is not all), and the rate. */
function cells({ count, ms, isAll }: Reached): [string, string] {
  return [isAll ? figure(ms / 1e3) : `${figure(count)} in ${figure(ms / 1e3)}`, figure((count * 1e3) / ms)];
}

/** Sends the jobs, and waits until all are placed, and until all are told running; no longer than the limit. */
async function fill(region: Region, Type: string, jobs: number, from: number) {
  const { directHttp: http } = firstServer(region);
  const total = jobs * COUNT;
  const isOver = () => performance.now() - from > LIMIT_MS;
  const reached = async (what: string, count: () => Promise<number>, everyMs: number): Promise<Reached> => {
    for (let toldMs = performance.now(); ; ) {
      const now = await count();
      if (now >= total || isOver()) return { count: now, ms: performance.now() - from, isAll: now >= total };
      if (performance.now() - toldMs > TELL_MS) {
        toldMs = performance.now();
        console.error(`${region.name}: ${figure(now)} ${what} after ${figure((toldMs - from) / 1e3)} s`);
      }
      await pause(everyMs);
    }
  };
  await inParallel(jobs, AT_ONCE, async (n) => {
    if (isOver()) return;
    await registerJob(http, mockTaskJob(`${region.name}-${n}`, { count: COUNT, cpu: CPU, type: Type }));
  });
  const placed = await reached("placed", () => gauge(http, "state.allocations"), Math.max(50, jobs));
  return { placed, running: await reached("told running", () => running(http), 1_000) };
}

/** Between two words on how far it is. */
const TELL_MS = 10_000;

/**
 * Every name once, no node over-committed, and when so many `jobs` are to be whole, every allocation running. Tells
 * how many it looked at; throws otherwise.
 */
async function verify(http: string, jobs: number | undefined): Promise<string> {
  const taken = new Map<string, number>();
  let seen = 0;
  const ids = (await apiAt(http).call("GET /v1/jobs")).map(({ ID }) => ID);
  if (jobs !== undefined && ids.length !== jobs) throw new Error(`${ids.length} jobs instead of ${jobs}`);
  await inParallel(ids.length, 2, async (n) => {
    const allocations = await apiAt(http).call("GET /v1/job/{id}/allocations", { id: ids[n] as string });
    const live = allocations.filter((it) => it.DesiredStatus === "run");
    const running = live.filter((it) => it.ClientStatus === "running");
    const names = new Set(live.map(({ Name }) => Name));
    if (live.length !== names.size || live.length > COUNT || (jobs !== undefined && running.length !== COUNT)) {
      const counts = `${live.length} allocations of ${names.size} names, ${running.length} running`;
      throw new Error(`job ${ids[n]} has ${counts}`);
    }
    for (const { NodeID } of live) taken.set(NodeID, (taken.get(NodeID) ?? 0) + CPU);
    seen += live.length;
  });
  const most = Math.max(...taken.values());
  if (most > NODE_CPU) throw new Error(`a node of ${NODE_CPU} MHz was given ${most}`);
  return `hold (${figure(seen)} looked at)`;
}
