// How long a region of three machines is out when it starts, loses a machine, or is restarted; often enough to meet rare cases.
import { rmSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { eventually } from "@steppe/runtime/internal";
import { FreshReads } from "../../test/support/fresh-reads.ts";
import { leaderOf, NEW_LOG_LEADER, ok, replicated } from "../../test/support/leader.ts";
import { cutLink, type Machine, Machines } from "../../test/support/machines.ts";
import {
  cutOff,
  HUNG,
  KILLED,
  LEASES_MS,
  type Loss,
  loseUnderLoad,
  type Registration,
  SteadyWrites,
} from "../../test/support/steady-writes.ts";
import { percentile } from "./live/rounds.ts";
import { type Cell, figure, median, type Scenario, type Table } from "./scenario.ts";
import { saveStuckRegion } from "./stuck-region.ts";

const WANTED = new RegExp(process.env.BENCH_CASE ?? "");
/** The least time after which NATS elects by itself. Early elections and transfers are meant to come sooner. */
const NATS_TIMEOUT_MS = 4000;

interface Case {
  readonly name: string;
  readonly count: number;
  /** Whether each run begins with empty servers that are not started. */
  readonly isCold?: true;
  readonly rows: readonly { readonly title: string; readonly goalMs?: number }[];
  /** Milliseconds for each row. Leaves all servers running, or rejects when the region is stuck. */
  run(servers: readonly Machine[], acknowledged: Registration[]): Promise<number[]>;
}

const CASES: readonly Case[] = [
  {
    name: "cold start",
    count: 100,
    isCold: true,
    rows: [{ title: "launch to a write on each server" }, { title: "launch to an evaluation complete" }],
    async run(servers, acknowledged) {
      await Promise.all(servers.map((it) => it.launch()));
      await using writes = new SteadyWrites(servers, acknowledged);
      const { writesMs, schedulingMs } = await writes.resumed();
      return [writesMs, schedulingMs];
    },
  },
  lossCase("crash", 100, KILLED),
  lossCase("hang", 20, HUNG),
  lossCase("dropped packets", 20, cutOff("drop")),
  lossCase("rejected packets", 20, cutOff("reject")),
  {
    name: "bad link",
    count: 20,
    rows: [{ title: "no writes on some server for" }, { title: "until another node leads", goalMs: NATS_TIMEOUT_MS }],
    async run(servers, acknowledged) {
      await sleep(LEASES_MS);
      const leader = await leaderOf(servers);
      await using writes = new SteadyWrites(servers, acknowledged);
      await writes.resumed();
      using _ = cutLink(leader, servers.find((it) => it !== leader) as Machine);
      const cutAt = Date.now();
      const { writesMs } = await writes.resumed();
      return [writesMs, electedAt(servers, cutAt) - cutAt];
    },
  },
  {
    name: "rolling restart",
    count: 10,
    rows: [{ title: "longest pause of writes", goalMs: 500 }],
    async run(servers, acknowledged) {
      const pauses: number[] = [];
      for (const server of servers) pauses.push(await restartUnderLoad(servers, server, acknowledged));
      return [Math.max(...pauses)];
    },
  },
];

function lossCase(name: string, count: number, loss: Loss): Case {
  return {
    name,
    count,
    rows: [
      { title: "no writes for" },
      { title: "until NATS has a leader", goalMs: NATS_TIMEOUT_MS },
      { title: "no scheduling for" },
    ],
    async run(servers, acknowledged) {
      await sleep(LEASES_MS);
      const leader = await leaderOf(servers);
      const { lostAt, writesMs, schedulingMs } = await loseUnderLoad(loss, servers, leader, acknowledged);
      const electionMs = electedAt(servers, lostAt) - lostAt;
      if (leader.process.isOver) await leader.start();
      await replicated(servers);
      return [writesMs, electionMs, schedulingMs];
    },
  };
}

export const outages: Scenario = {
  name: "outages",
  summary: "three machines: cold starts, losses of the leader, bad links, rolling restarts; BENCH_COUNT times each",
  async run() {
    const cases = CASES.filter(({ name }) => WANTED.test(name));
    if (cases.length === 0) throw new Error(`BENCH_CASE matches none of: ${CASES.map(({ name }) => name).join(", ")}`);
    // The same machines throughout, since the ports of a process are never given back.
    await using machines = new Machines();
    const servers = await machines.three();
    const times: Table["rows"] = [];
    const safety: Table["rows"] = [];
    for (const it of cases) {
      const { runs, stuck, checked, missing, reads, stale } = await repeat(it, servers);
      for (const [n, { title, goalMs }] of it.rows.entries()) {
        const values = runs.flatMap((run) => run[n] ?? []);
        times.push([`${it.name}: ${title}`, ...cells(values, goalMs)]);
      }
      safety.push([it.name, ...[runs.length + stuck, stuck, checked, missing, reads, stale].map(figure)]);
    }
    return [
      { title: "Outages of three machines, ms", columns: ["what", "median", "p95", "goal", "over it"], rows: times },
      {
        title: "Recovery",
        columns: ["what", "runs", "stuck", "acknowledged writes checked", "missing", "default reads", "stale"],
        rows: safety,
      },
    ];
  },
};

function cells(values: readonly number[], goalMs: number | undefined): Cell[] {
  const over = (goal: number) => `${values.filter((ms) => ms > goal).length} of ${values.length}`;
  const goal = goalMs === undefined ? ["", ""] : [figure(goalMs), over(goalMs)];
  return [median(values), figure(percentile(values, 0.95)), ...goal];
}

/** A region that is stuck is replaced by an empty one; its writes cannot be checked. */
async function repeat(it: Case, servers: readonly Machine[]) {
  const count = Number(process.env.BENCH_COUNT ?? it.count);
  const result = { runs: [] as number[][], stuck: 0, checked: 0, missing: 0, reads: 0, stale: 0 };
  let acknowledged: Registration[] | undefined;
  for (let n = 1; n <= count; n++) {
    try {
      if (acknowledged === undefined) await reset(servers, it);
      acknowledged ??= [];
      const written = acknowledged;
      await using reads = new FreshReads(servers, () => written.at(-1)?.jobId);
      const run = await it.run(servers, written);
      result.reads += reads.answered;
      result.stale += reads.stale.length;
      if (it.isCold || n === count) {
        result.missing += await countMissing(servers, acknowledged);
        result.checked += acknowledged.length;
        acknowledged = undefined;
      }
      result.runs.push(run);
      console.error(`${it.name} ${n} of ${count}: ${run.map(Math.round).join(", ")} ms`);
    } catch (error) {
      result.stuck++;
      acknowledged = undefined;
      console.error(
        `${it.name} ${n} of ${count}: stuck, see ${await saveStuckRegion(`${it.name} ${n}`, servers, error)}`,
      );
    }
  }
  return result;
}

async function reset(servers: readonly Machine[], { isCold }: Case): Promise<void> {
  await Promise.all(servers.map((it) => it.crash()));
  for (const { dataDir } of servers) rmSync(dataDir, { recursive: true, force: true, maxRetries: 3 });
  if (isCold) return;
  await Promise.all(servers.map((it) => it.start()));
  await replicated(servers);
}

/** The longest pause that clients of the other servers see, until this one has caught up again. */
async function restartUnderLoad(
  servers: readonly Machine[],
  server: Machine,
  acknowledged: Registration[],
): Promise<number> {
  const others = servers.filter((it) => it !== server);
  await using writes = new SteadyWrites(others, acknowledged);
  await writes.resumed();
  const from = performance.now();
  await server.stop();
  await server.start();
  await replicated(servers);
  await writes.resumed();
  return writes.longestPauseMs(from);
}

/** When the log's stream first had a leader again. */
function electedAt(servers: readonly Machine[], since: number): number {
  const times = servers
    .flatMap(({ process }) => process.lines)
    .filter(({ nats, msg }) => nats && NEW_LOG_LEADER.test(msg))
    .map(({ time }) => Date.parse(String(time)))
    .filter((time) => time >= since);
  if (times.length === 0) throw new Error("writes resumed, but no nats-server logged an election");
  return Math.min(...times);
}

/** Acknowledged jobs that any of the servers lacks. */
async function countMissing(servers: readonly Machine[], acknowledged: readonly Registration[]): Promise<number> {
  const jobsOf = async ({ name, http }: Machine) => {
    const list = () => ok<{ ID: string }[]>("GET", `${http}/v1/jobs?consistent`);
    return new Set((await eventually(`${name} lists its jobs`, list)).map(({ ID }) => ID));
  };
  const held = await Promise.all(servers.map(jobsOf));
  return acknowledged.filter(({ jobId }) => !held.every((ids) => ids.has(jobId))).length;
}
