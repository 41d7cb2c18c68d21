// Whether three servers that are launched together on a loaded machine always come to serve, and how soon.
import { rmSync } from "node:fs";
import { availableParallelism, loadavg } from "node:os";
import { until } from "@steppe/cluster";
import { mockTaskJob } from "../../test/support/jobs.ts";
import { ok } from "../../test/support/leader.ts";
import { type Machine, Machines } from "../../test/support/machines.ts";
import { loadAllCores } from "./busy.ts";
import { percentile } from "./live/rounds.ts";
import { type Cell, figure, median, type Scenario } from "./scenario.ts";
import { saveStuckRegion } from "./stuck-region.ts";

const COUNT = Number(process.env.BENCH_COUNT ?? 100);
const WANTED = new RegExp(process.env.BENCH_CASE ?? "");
/** Every so many starts, the region then loses power, and starts again on its data. */
const AGAIN_EVERY = 10;
/** On an overloaded machine, a start that meets no obstacle can take two minutes. */
const STUCK_MS = 300_000;
const PAUSE_MS = 250;
const SETBACK = /trying again|killing it|restarting it|^restarting|^resetting/;

interface Case {
  readonly name: string;
  hcl(server: Machine): string;
}

/** Servers that listen beyond loopback, and have no key, must exchange certificates before their nodes connect. */
const CASES: readonly Case[] = [
  { name: "shared key", hcl: () => "" },
  { name: "own certificates", hcl: ({ gossip }) => `addresses { serf = "0.0.0.0" }\nadvertise { serf = "${gossip}" }` },
];

interface Start {
  /** Undefined: it was stuck. */
  readonly seconds: number | undefined;
  readonly load: number;
}

export const coldStarts: Scenario = {
  name: "cold-starts",
  summary: "three machines with all cores loaded: whether any start is stuck; BENCH_COUNT times with each credential",
  async run() {
    using _ = load() > availableParallelism() ? undefined : loadAllCores();
    const rows: Cell[][] = [];
    for (const it of CASES.filter(({ name }) => WANTED.test(name))) rows.push(...(await repeat(it)));
    const columns = ["what", "starts", "stuck", "median, s", "p95, s", "load average"];
    return [{ title: "From the launch of three servers to a write on each", columns, rows }];
  },
};

async function repeat({ name, hcl }: Case): Promise<Cell[][]> {
  await using machines = new Machines();
  const servers = await machines.three();
  for (const it of servers) it.configure("global", 3, servers, `log_level = "debug"\n${hcl(it)}`);
  const [empty, again]: [Start[], Start[]] = [[], []];
  for (let n = 1; n <= COUNT; n++) {
    empty.push(await start(`${name} cold start ${n}`, servers));
    if (n % AGAIN_EVERY === 0) again.push(await start(`${name} restart ${n}`, servers));
    for (const { dataDir } of servers) rmSync(dataDir, { recursive: true, force: true, maxRetries: 3 });
  }
  return [row(`${name}: empty`, empty), row(`${name}: after a crash of all three`, again)];
}

/** Leaves the servers crashed. */
async function start(run: string, servers: readonly Machine[]): Promise<Start> {
  await Promise.all(servers.map((it) => it.launch()));
  const launchedMs = performance.now();
  const takesWrite = ({ name, http }: Machine) => {
    const write = () => ok("PUT", `${http}/v1/jobs`, { Job: mockTaskJob(name, { count: 0 }) });
    return until(`${name} takes a write`, write, { timeoutMs: STUCK_MS, pauseMs: PAUSE_MS });
  };
  try {
    await Promise.all(servers.map(takesWrite));
    const seconds = (performance.now() - launchedMs) / 1000;
    const setbacks = servers.flatMap(({ process }) =>
      process.lines.map(({ msg }) => msg).filter((it) => SETBACK.test(it)),
    );
    console.error([`${run}: ${figure(seconds)} s at a load of ${figure(load())}`, ...new Set(setbacks)].join("\n  "));
    return { seconds, load: load() };
  } catch (error) {
    console.error(`${run}: stuck, see ${await saveStuckRegion(run, servers, error)}`);
    return { seconds: undefined, load: load() };
  } finally {
    await Promise.all(servers.map((it) => it.crash()));
  }
}

function row(title: string, starts: readonly Start[]): Cell[] {
  const times = starts.flatMap(({ seconds }) => seconds ?? []);
  const counts = [starts.length, starts.length - times.length].map(figure);
  return [title, ...counts, median(times), figure(percentile(times, 0.95)), median(starts.map((it) => it.load))];
}

function load(): number {
  return loadavg()[0] ?? 0;
}
