// An hour, or the minutes given, of churn on a replicated region with access control and copies: does anything grow?
import { randomUUID } from "node:crypto";
import { setMaxListeners } from "node:events";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import type { ApiClient } from "@steppe/api-client";
import type { LogLine } from "@steppe/cluster/internal";
import { eventually } from "../kit/api.ts";
import { type Machine, Machines } from "../kit/machines.ts";
import { Churn } from "./churn.ts";
import { folderMb, mean, openDescriptors, ownResidentMb, processesOf, sum } from "./live/footprint.ts";
import { cpuMs } from "./live/processes.ts";
import { apiAt } from "./live/requests.ts";
import { percentile } from "./live/rounds.ts";
import { figure, type Scenario, type Table } from "./scenario.ts";

const MINUTES = Number(process.env.BENCH_MINUTES ?? 60);
/** Rounds a second. Each is two deployments, a dispatch, a token and six jobs in the other region. */
const RATE = Number(process.env.BENCH_RATE ?? 0.5);
const SLICES = 12;
const SLICE_MS = (MINUTES * 60_000) / SLICES;
/** Garbage collection and snapshots make saw teeth, so a slice shows the mean of several samples. */
const SAMPLES = Math.min(10, Math.ceil(SLICE_MS / 10_000));
/** What ended is garbage after a tenth of the time, so that there is a level for it to stay at. */
const GARBAGE_SECONDS = Math.ceil(MINUTES * 6);
const TIMEOUT_MS = 30_000;
const [REGION, OTHER_REGION] = ["main", "other"];

type Figures = Record<string, number>;

export const soak: Scenario = {
  name: "soak",
  summary: "BENCH_MINUTES=60 of deployments, dispatches, nodes and tokens on three servers: memory, handles, disk",
  async run() {
    await using machines = new Machines();
    const { servers, other, apis } = await startRegions(machines);
    const churn = new Churn({ apis, addresses: servers.map(rpcAddress), otherRegion: OTHER_REGION });
    const stop = new AbortController();
    setMaxListeners(0, stop.signal);
    // What servers warn of while they look for each other is no finding.
    const atStart = new Set([...servers, other].flatMap((it) => it.process.lines));
    const churning = churn.run(RATE, stop.signal).catch((error) => churn.errors.push(`setup: ${error}`));
    const slices: Figures[] = [];
    while (slices.length < SLICES) {
      const slice = await measureSlice(churn, servers, other, apis[0] as ApiClient);
      slices.push(slice);
      const figures = Object.entries(slice).map(([name, value]) => `${name} ${figure(value)}`);
      console.error(`minute ${minuteOf(slices.length)}: ${figures.join("; ")}`);
    }
    stop.abort();
    await churning;
    return [levels(slices), problems(churn.errors, [...servers, other], atStart)];
  },
};

async function startRegions(machines: Machines) {
  const token = randomUUID();
  const servers = await machines.three(REGION, settings(token, []));
  const other = await machines.add(OTHER_REGION);
  other.configure(OTHER_REGION, 1, [], settings(token, servers));
  await Promise.all([...servers, other].map((it) => it.start()));
  const { http } = servers[0];
  await eventually("a leader", TIMEOUT_MS, () => apiAt(http).call("GET /v1/status/leader"));
  await apiAt(http).call("PUT /v1/acl/bootstrap", { body: { BootstrapSecret: token } });
  const apis = servers.map((it) => apiAt(it.http).with({ token, timeoutMs: TIMEOUT_MS }));
  for (const api of apis) {
    await eventually("a copy answers", 2 * TIMEOUT_MS, async () => {
      const { copied } = await api.reply("GET /v1/jobs", { region: OTHER_REGION, query: { max_stale: "10s" } });
      if (copied.length === 0) throw new Error("the region itself answered");
    });
  }
  return { servers, other, apis };
}

const rpcAddress = ({ ports }: Machine) => `127.0.0.1:${ports.rpc}`;

function settings(token: string, joined: readonly Machine[]): string {
  const thresholds = ["job", "eval", "batch_eval", "deployment", "node", "acl_token"];
  return `
    acl {
      enabled           = true
      replication_token = "${token}"
    }
    server {
      authoritative_region = "${REGION}"
      join                 = ${JSON.stringify(joined.map(rpcAddress))}
      min_heartbeat_ttl    = "5s"
      heartbeat_grace      = "5s"
      # By default, nodes that leave as the leader changes stay ready for five minutes, and deployments wait for them.
      failover_heartbeat_ttl = "15s"
      snapshot_age         = "${Math.ceil(GARBAGE_SECONDS / 2)}s"
      job_gc_interval      = "${Math.ceil(GARBAGE_SECONDS / 6)}s"
      ${thresholds.map((kind) => `${kind}_gc_threshold = "${GARBAGE_SECONDS}s"`).join("\n")}
    }`;
}

async function measureSlice(churn: Churn, servers: Machine[], other: Machine, api: ApiClient): Promise<Figures> {
  const pids = [...servers, other].map((it) => it.process.pid);
  const [fromMs, cpuBefore, errorsBefore] = [performance.now(), cpuMs(pids), churn.errors.length];
  const samples: Figures[] = [];
  while (samples.length < SAMPLES) {
    await setTimeout(Math.max(0, fromMs + ((samples.length + 1) * SLICE_MS) / SAMPLES - performance.now()));
    const counts = await countObjects(api).catch((error) => void churn.errors.push(`counting: ${error}`));
    samples.push({ ...footprint(servers, other), ...counts });
  }
  const timesMs = churn.timesMs.splice(0);
  return {
    requests: timesMs.length,
    errors: churn.errors.length - errorsBefore,
    "p99 ms": percentile(timesMs, 0.99),
    "CPU of all machines, % of a core": (100 * (cpuMs(pids) - cpuBefore)) / (performance.now() - fromMs),
    ...Object.fromEntries(namesOf(samples).map((name) => [name, mean(samples.flatMap((it) => it[name] ?? []))])),
  };
}

/** Of the machine that has the most: a leak on the leader alone would be a third as steep in a mean. */
function footprint(servers: readonly Machine[], other: Machine): Figures {
  const far = processesOf([other]);
  const kinds = Object.entries({ ...processesOf(servers), "other's server": far.server, "other's copies": far.copies });
  const most = (values: number[]) => Math.max(0, ...values);
  const disk = (folder: string, pattern?: RegExp) =>
    most(servers.map(({ dataDir }) => folderMb(join(dataDir, "server", folder), pattern)));
  return {
    ...Object.fromEntries(kinds.map(([kind, pids]) => [`${kind} MB`, most(pids.map(ownResidentMb))])),
    ...Object.fromEntries(kinds.map(([kind, pids]) => [`${kind} descriptors`, most(pids.map(openDescriptors))])),
    "journal MB": disk("journal"),
    "snapshots MB": disk("snapshots"),
    "NATS store MB": disk("nats"),
    "stream MB": disk("nats", new RegExp(`/streams/STEPPE_${REGION}/msgs/`)),
  };
}

async function countObjects(api: ApiClient): Promise<Figures> {
  const { Gauges } = await api.call("GET /v1/metrics");
  const states = Gauges.filter(({ Name }) => Name.startsWith("steppe.state."));
  return {
    ...Object.fromEntries(states.map(({ Name, Value }) => [Name.replace("steppe.state.", ""), Value])),
    deployments: (await api.call("GET /v1/deployments")).length,
    tokens: (await api.call("GET /v1/acl/tokens")).length,
  };
}

function levels(slices: readonly Figures[]): Table {
  return {
    title: `Soak: ${figure(MINUTES)} minutes at ${figure(RATE)} rounds/s, garbage after ${GARBAGE_SECONDS} s; sizes of the largest machine; least-squares slope over the second half`,
    columns: ["minute", ...slices.map((_, i) => minuteOf(i + 1)), "slope a minute"],
    rows: namesOf(slices).map((name) => {
      const values = slices.map((it) => it[name] ?? Number.NaN);
      return [name, ...[...values, slope(values.slice(SLICES / 2)) / (MINUTES / SLICES)].map(figure)];
    }),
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
    title: "Failed tasks, and warnings among the servers' last 5,000 log lines",
    columns: ["what", "times"],
    rows: counted.map(([text, all]) => [text, figure(all.length)]),
  };
}

const namesOf = (all: readonly Figures[]) => [...new Set(all.flatMap(Object.keys))];

const minuteOf = (slice: number) => figure((MINUTES * slice) / SLICES);

function slope(values: readonly number[]): number {
  const middle = (values.length - 1) / 2;
  return sum(values.map((it, i) => (i - middle) * it)) / sum(values.map((_, i) => (i - middle) ** 2));
}
