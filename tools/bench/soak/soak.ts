// An hour, or the minutes given, of churn on a replicated region: does anything grow, and does anything stay?
import { setMaxListeners } from "node:events";
import { setTimeout } from "node:timers/promises";
import { until } from "@steppe/cluster";
import type { LogLine } from "@steppe/cluster/internal";
import type { Machine } from "../../../test/support/machines.ts";
import { mean, peakResidentMb } from "../live/footprint.ts";
import { percentile } from "../live/rounds.ts";
import { figure, type Scenario, type Table } from "../scenario.ts";
import { Churn } from "./churn.ts";
import { type Figures, OTHER_REGION, REGION, Site } from "./site.ts";

const MINUTES = Number(process.env.BENCH_MINUTES ?? 60);
/** Rounds a second. `Churn` says what a round is. */
const RATE = Number(process.env.BENCH_RATE ?? 0.25);
const SLICES = 12;
const SLICE_MS = (MINUTES * 60_000) / SLICES;
/** Garbage collection and snapshots make saw teeth, so a slice shows the mean of several samples. */
const SAMPLES = Math.min(7, Math.ceil(SLICE_MS / 30_000));
/** What ended is garbage after a tenth of the time, so that there is a level for it to stay at. */
const GARBAGE_SECONDS = Math.ceil(MINUTES * 6);
/** Each attempt forces a garbage collection, which is a write. */
const COLLECTING = { timeoutMs: 300_000, pauseMs: 2_000 };

/** A figure is flat if the last quarter's mean exceeds the third quarter's by no more than this share, or its `NOISE`. */
const GROWTH_MAX = 0.05;
/** By the end of a figure's name. Disks hold journal segments of 16 MiB. Resident memory is shown, but not judged. */
const NOISE: readonly (readonly [RegExp, number])[] = [
  [/heap MB$/, 2],
  [/disk MB$/, 16],
  [/: (descriptors|jobs|evaluations|allocations|deployments|nodes|acl\/tokens)$/, 5],
];
/** The event buffer's limit: the only one of the manual's limits that this churn reaches. */
const BUFFERS_MB = 64;

export const soak: Scenario = {
  name: "soak",
  summary: "BENCH_MINUTES=60 of large jobs, restarted nodes and dropped watchers: fails if heap, state or disk grow",
  async run() {
    await using site = new Site();
    await site.start(GARBAGE_SECONDS);
    const atRest = await site.measure();
    // What servers warn of while they look for each other is no finding.
    const atStart = new Set(site.machines.flatMap((it) => it.process.lines));
    const churn = new Churn(site);
    const stop = new AbortController();
    setMaxListeners(0, stop.signal);
    const churning = churn.run(RATE, stop.signal).catch((error) => churn.errors.push(`setup: ${error}`));
    const slices: Figures[] = [];
    while (slices.length < SLICES) {
      const slice = await measureSlice(site, churn);
      slices.push(slice);
      const figures = Object.entries(slice).map(([name, value]) => `${name} ${figure(value)}`);
      console.error(`minute ${minuteOf(slices.length)}: ${figures.join("; ")}`);
    }
    stop.abort();
    await churning;
    const left = await collectAll(site);
    const tables = [levels(slices), afterwards(site, atRest, await site.measure()), left];
    const judged = tables.map((table) => ({ ...table, hasFailed: table.rows.some((row) => row.at(-1) === "NO") }));
    return [...judged, problems(churn.errors, site.machines, atStart)];
  },
};

async function measureSlice(site: Site, churn: Churn): Promise<Figures> {
  const [fromMs, errorsBefore] = [performance.now(), churn.errors.length];
  const samples: Figures[] = [];
  for (let n = 1; n <= SAMPLES; n++) {
    await setTimeout(Math.max(0, fromMs + (n * SLICE_MS) / SAMPLES - performance.now()));
    await site.measure().then(
      (sample) => samples.push(sample),
      (error) => churn.errors.push(`measuring: ${error}`),
    );
  }
  const timesMs = churn.timesMs.splice(0);
  return {
    requests: timesMs.length,
    errors: churn.errors.length - errorsBefore,
    "p99 ms": percentile(timesMs, 0.99),
    ...Object.fromEntries(namesOf(samples).map((name) => [name, mean(samples.flatMap((it) => it[name] ?? []))])),
  };
}

/** Stops the jobs that are left, and runs garbage collection until nothing of any job remains. */
async function collectAll(site: Site): Promise<Table> {
  const rows: string[][] = [];
  for (const region of [REGION, OTHER_REGION]) {
    const api = site.apis[0].with({ region });
    let left: (readonly [string, number])[] = [["unknown", 1]];
    const collect = async () => {
      for (const { ID, Stop } of await api.call("GET /v1/jobs")) {
        if (!Stop) await api.call("DELETE /v1/job/{id}", { id: ID });
      }
      await api.call("PUT /v1/system/gc");
      const { nodes: _nodes, "acl/tokens": _tokens, ...ofJobs } = await site.count(region);
      left = Object.entries(ofJobs).filter(([, count]) => count > 0);
      return left.length === 0;
    };
    await until("an empty state", collect, COLLECTING).catch(() => undefined);
    rows.push([region, left.map(([kind, count]) => `${count} ${kind}`).join(", "), verdict(left.length === 0)]);
  }
  return { title: "After all jobs were stopped and collected", columns: ["region", "left", "empty"], rows };
}

function levels(slices: readonly Figures[]): Table {
  const row = (name: string) => {
    const values = slices.map((it) => it[name] ?? Number.NaN);
    const third = mean(values.slice(SLICES / 2, 0.75 * SLICES));
    const growth = mean(values.slice(0.75 * SLICES)) - third;
    const noise = NOISE.find(([pattern]) => pattern.test(name))?.[1];
    const isFlat = noise === undefined ? "" : verdict(growth <= Math.max(noise, GROWTH_MAX * third));
    return [name, ...[...values, growth].map(figure), isFlat];
  };
  return {
    title: `Soak: ${figure(MINUTES)} minutes at ${figure(RATE)} rounds/s, garbage after ${GARBAGE_SECONDS} s`,
    columns: ["minute", ...slices.map((_, i) => minuteOf(i + 1)), "last quarter less third", "flat"],
    rows: namesOf(slices).map(row),
  };
}

function afterwards({ servers, other }: Site, atRest: Figures, collected: Figures): Table {
  const row = ({ name, process }: Machine) => {
    const [before = Number.NaN, after = Number.NaN] = [atRest, collected].map((it) => it[`${name}: heap MB`]);
    const limit = 2 * before + BUFFERS_MB;
    const resident = [atRest[`${name}: resident MB`] ?? Number.NaN, peakResidentMb(process.pid)];
    return [name, ...[...resident, before, after, limit].map(figure), verdict(after <= limit)];
  };
  return {
    title: "Memory of the servers, in MB",
    columns: [
      "server",
      "resident at rest",
      "resident at the peak",
      "heap at rest",
      "heap at the end",
      "limit",
      "within",
    ],
    rows: [...servers, other].map(row),
  };
}

function problems(errors: readonly string[], machines: readonly Machine[], ignored: ReadonlySet<LogLine>): Table {
  const isWarning = (line: LogLine) => /warn|error|fatal/.test(String(line.level)) && !ignored.has(line);
  const logged = machines.flatMap(({ name, process }) => [
    ...process.lines.filter(isWarning).map(({ msg }) => `${name}: ${msg}`),
    ...(process.isOver ? [`${name} ended`] : []),
  ]);
  const counted = [...Map.groupBy([...errors, ...logged], (text) => text)];
  return {
    title: "Failed tasks, and warnings among the agents' last 5,000 log lines",
    columns: ["what", "times"],
    rows: counted.map(([text, all]) => [text, figure(all.length)]),
  };
}

const verdict = (holds: boolean) => (holds ? "yes" : "NO");

const namesOf = (all: readonly Figures[]) => [...new Set(all.flatMap(Object.keys))];

const minuteOf = (slice: number) => figure((MINUTES * slice) / SLICES);
