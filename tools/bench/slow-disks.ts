// What clients see of slow disks in a region of three servers, beside Nomad. Each case has a new region.
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { mockTaskJob } from "../../test/support/jobs.ts";
import { ok } from "../../test/support/leader.ts";
import type { Machine } from "../../test/support/machines.ts";
import { SYNC_CALLS, slowSyncs } from "../../test/support/slow-syncs.ts";
import { LEASES_MS } from "../../test/support/steady-writes.ts";
import { NOMAD, Region, STEPPE, type System } from "./nomad/region.ts";
import { figure, median, type Scenario, type Table } from "./scenario.ts";

const WANTED = new RegExp(process.env.BENCH_CASE ?? "");
const DELAYS_MS = [200, 700, 2000];
const CLIENTS = 4;
const PERIOD_MS = 1000;
const HEALTH_EVERY_MS = 250;
/** Writes are measured for `MEASURED_MS`, beginning this long after the disks turn slow. */
const SETTLE_MS = 15_000;
const MEASURED_MS = 15_000;
const TIMEOUT_MS = 60_000;

interface Case {
  readonly system: System;
  readonly name: string;
  readonly isAll: boolean;
  /** The processes of a machine that are slowed, each with its system calls. */
  slowed(machine: Machine): [pid: number | undefined, calls: string][];
}

const store = ({ natsPid }: Machine): [number | undefined, string] => [natsPid, SYNC_CALLS.fsync];
const journal = ({ process }: Machine): [number, string] => [process.pid, SYNC_CALLS.journal];
const raft: Case["slowed"] = ({ process }) => [[process.pid, SYNC_CALLS.fsync]];
const both: Case["slowed"] = (it) => [store(it), journal(it)];

const CASES: readonly Case[] = [
  { system: NOMAD, name: "the leader's disk", isAll: false, slowed: raft },
  { system: STEPPE, name: "the leader's disk", isAll: false, slowed: both },
  { system: STEPPE, name: "the leader's NATS store", isAll: false, slowed: (it) => [store(it)] },
  { system: STEPPE, name: "the leader's journal", isAll: false, slowed: (it) => [journal(it)] },
  { system: NOMAD, name: "all disks", isAll: true, slowed: raft },
  { system: STEPPE, name: "all disks", isAll: true, slowed: both },
];

export const slowDisks: Scenario = {
  name: "slow-disks",
  summary:
    "writes and health while syncs are delayed on the leader or on all servers, beside Nomad; BENCH_CASE selects",
  async run() {
    const rows: Table["rows"] = [];
    for (const delayMs of DELAYS_MS) {
      for (const it of CASES) {
        const title = `${delayMs} ms, ${it.name}, ${it.system.name}`;
        if (!WANTED.test(title)) continue;
        const row = [title, ...(await measure(it, delayMs))];
        console.error(row.join(" | "));
        rows.push(row);
      }
    }
    const columns = ["slow", "usual write, ms", "median write, ms", "failed", "health 200", "new terms", "later terms"];
    return [{ title: "Slow disks", columns, rows }];
  },
};

async function measure({ system, isAll, slowed }: Case, delayMs: number): Promise<string[]> {
  await using region = new Region(system);
  await region.start(3);
  await sleep(LEASES_MS);
  const leader = await region.leader();
  const asked = region.servers.filter((it) => it !== leader);
  const usual = await write(asked, 5 * PERIOD_MS);
  const terms = [await termOf(asked)];

  await using slowdowns = new AsyncDisposableStack();
  const targets = (isAll ? region.servers : [leader]).flatMap(slowed);
  for (const it of await Promise.all(targets.map(([pid, calls]) => slowSyncs(pid, calls, delayMs)))) slowdowns.use(it);
  // A write on slow disks takes several syncs, so settling and measuring take longer.
  const scale = isAll ? Math.max(1, delayMs / 1000) : 1;
  const checking = checkHealth(asked, scale * (SETTLE_MS + MEASURED_MS));
  const early = write(asked, scale * SETTLE_MS);
  await sleep(scale * SETTLE_MS);
  const [term, late, health] = await Promise.all([termOf(asked), write(asked, scale * MEASURED_MS), checking]);
  terms.push(term, await termOf(asked));
  const all = [...(await early), ...late];
  const [first = 0, settled = 0, last = 0] = terms;
  return [
    figure(median(usual).median),
    figure(median(late).median),
    `${all.filter((ms) => ms === Number.POSITIVE_INFINITY).length} of ${all.length}`,
    `${health.filter((status) => status === 200).length} of ${health.length}`,
    String(settled - first),
    String(last - settled),
  ];
}

/** Each client starts a write every period, whether or not its last has ended. A failed write takes infinitely long. */
async function write(servers: readonly Machine[], forMs: number): Promise<number[]> {
  return await repeat(forMs, PERIOD_MS / CLIENTS, async (n) => {
    const body = JSON.stringify({ Job: mockTaskJob(randomUUID(), { count: 0 }) });
    const beganMs = performance.now();
    const status = await statusOf(`${servers[n % servers.length]?.http}/v1/jobs`, { method: "PUT", body });
    return status === 200 ? performance.now() - beganMs : Number.POSITIVE_INFINITY;
  });
}

function checkHealth(servers: readonly Machine[], forMs: number): Promise<number[]> {
  return repeat(forMs, HEALTH_EVERY_MS, (n) => statusOf(`${servers[n % servers.length]?.http}/v1/agent/health`));
}

async function repeat(forMs: number, everyMs: number, act: (n: number) => Promise<number>): Promise<number[]> {
  const begun: Promise<number>[] = [];
  for (let n = 0; n < forMs / everyMs; n++) {
    begun.push(act(n));
    await sleep(everyMs);
  }
  return await Promise.all(begun);
}

/** 0 if there is no response. */
async function statusOf(url: string, init: RequestInit = {}): Promise<number> {
  try {
    const response = await fetch(url, { ...init, signal: AbortSignal.timeout(TIMEOUT_MS) });
    const text = await response.text();
    if (!response.ok && process.env.BENCH_VERBOSE) console.error(new Date().toISOString(), url, text);
    return response.status;
  } catch {
    return 0;
  }
}

/** The term of Nomad's Raft, or of Steppe's lease. */
async function termOf([server]: readonly Machine[]): Promise<number> {
  const { stats } = await ok<{ stats: { raft: { term?: string } } }>("GET", `${server?.http}/v1/agent/self`);
  if (stats.raft.term !== undefined) return Number(stats.raft.term);
  const { Gauges } = await ok<{ Gauges: { Name: string; Value: number }[] }>("GET", `${server?.http}/v1/metrics`);
  return Gauges.find(({ Name }) => Name === "steppe.lease.term")?.Value ?? Number.NaN;
}
