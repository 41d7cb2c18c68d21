// A region under far more writers than it can serve, beside Nomad. The writers ignore `Retry-After`.
import { setTimeout as sleep } from "node:timers/promises";
import { eventually } from "@steppe/runtime/internal";
import { NOMAD_VERSION, needNomad } from "../../test/nomad-parity/systems.ts";
import type { Json } from "../../test/support/api.ts";
import { mockTaskJob } from "../../test/support/jobs.ts";
import { ok } from "../../test/support/leader.ts";
import { BareConnection } from "./live/bare-connection.ts";
import { needWrk, wrkCounts } from "./live/wrk.ts";
import { JOB, NOMAD, Region, STEPPE, type System } from "./nomad/region.ts";
import { figure, type Scenario } from "./scenario.ts";

/** The best rate is that of one of these. */
const WRITERS = [40, 400];
/** Ten times the most of those, for which `SHARE_MIN` is promised, and far more. */
const FLOODS = [4_000, 10_000];
const SECONDS = { warmUp: 8, best: 5, flood: 15, crowd: 5 };
const CROWD = { writers: 90, connections: 400 };
/** A node is marked down after 7 s of silence at most, so well within a flood. */
const HCL = `
  server {
    min_heartbeat_ttl = "2s"
    heartbeat_grace   = "3s"
  }
  limits { http_max_conns_per_client = 0 }`;

const SHARE_MIN = 0.8;
const NEW_CALLER_MAX_S = 2;

export interface Figure {
  readonly what: string;
  readonly value: number;
  readonly isMissed?: boolean;
}

export const overload: Scenario = {
  name: "overload",
  summary: `three servers under thousands of writers, and new connections to a busy server, beside Nomad ${NOMAD_VERSION}`,
  async run() {
    needNomad();
    needWrk();
    const [theirs, ours] = [await underOverload(NOMAD), await underOverload(STEPPE)];
    const rows = ours.map(({ what, value }, n) => [what, figure(theirs[n]?.value ?? Number.NaN), figure(value)]);
    const hasFailed = ours.some(({ isMissed }) => isMissed);
    return [{ title: "Overload", columns: ["what", `Nomad ${NOMAD_VERSION}`, "Steppe"], rows, hasFailed }];
  },
};

export async function underOverload(system: System): Promise<Figure[]> {
  await using region = new Region({ ...system, hcl: HCL });
  await region.start(3);
  await region.addNodeAgent();
  const { http } = await region.leader();
  await write(http, "warm", CROWD.writers, SECONDS.warmUp);
  const figures = await crowd(http);
  let best = 0;
  for (const writers of WRITERS) {
    await region.rest();
    const { perSecond } = await write(http, "best", writers, SECONDS.best);
    figures.push({ what: `${writers} writers: writes/s`, value: perSecond });
    best = Math.max(best, perSecond);
  }
  for (const writers of FLOODS) {
    await region.rest();
    figures.push(...(await flood(http, writers, best)));
  }
  const [{ ID }] = await eventually(() => ok<Json>("GET", `${http}/v1/nodes`));
  const { Events } = await ok<Json>("GET", `${http}/v1/node/${ID}`);
  const downs = Events.filter(({ Message }: Json) => Message === "Node heartbeat missed").length;
  return [...figures, { what: "times that the node was marked down", value: downs, isMissed: downs > 0 }];
}

async function write(http: string, phase: string, concurrency: number, seconds: number) {
  const register = { prefix: `${phase}-${concurrency}`, body: JSON.stringify({ Job: mockTaskJob("@", { count: 0 }) }) };
  const {
    requests,
    refused = 0,
    durationUs,
  } = await wrkCounts({ url: `${http}/v1/jobs`, concurrency, seconds, register });
  return { perSecond: ((requests - refused) * 1e6) / durationUs, refusedPerSecond: (refused * 1e6) / durationUs };
}

async function flood(http: string, writers: number, best: number): Promise<Figure[]> {
  const { perSecond, refusedPerSecond } = await write(http, "flood", writers, SECONDS.flood);
  const body = JSON.stringify({ Job: mockTaskJob(`after-${writers}`, { count: 0 }) });
  const servedS = await secondsOf(() =>
    eventually(async () => ask(await BareConnection.open(http), "PUT", "/v1/jobs", body)),
  );
  return [
    { what: "writes/s", value: perSecond },
    {
      what: "share of the best rate, %",
      value: (100 * perSecond) / best,
      isMissed: writers === FLOODS[0] && perSecond < SHARE_MIN * best,
    },
    { what: "error responses/s", value: refusedPerSecond },
    { what: "a new caller's write after the end, s", value: servedS, isMissed: servedS > NEW_CALLER_MAX_S },
  ].map((it) => ({ ...it, what: `${figure(writers)} writers: ${it.what}` }));
}

/** As after a failover: many clients read at once from a server that is busy. */
async function crowd(http: string): Promise<Figure[]> {
  const { writers, connections } = CROWD;
  const connect = () => Array.from({ length: connections }, () => BareConnection.open(http));
  const readAll = (all: readonly Promise<BareConnection>[]) =>
    Promise.all(all.map(async (it) => ask(await it, "GET", `/v1/job/${JOB}`)));
  const connected = connect();
  await Promise.all(connected.map(async (it) => (await it).send("GET", "/v1/regions").ended));
  const writing = write(http, "crowd", writers, SECONDS.crowd);
  await sleep(1_000);
  const [oldS, newS] = [await secondsOf(() => readAll(connected)), await secondsOf(() => readAll(connect()))];
  await writing;
  return [
    { what: `beside ${writers} writers: ${connections} connected clients are answered, s`, value: oldS },
    { what: `beside ${writers} writers: ${connections} new connections are answered, s`, value: newS },
  ];
}

/** Sends a connection's last request. Rejects unless it succeeds. */
async function ask(connection: BareConnection, method: string, path: string, body?: string): Promise<void> {
  const { head } = await connection.send(method, path, body).ended.finally(() => connection.close());
  if (!head.startsWith("HTTP/1.1 200")) throw new Error(`${method} ${path}: ${head}`);
}

async function secondsOf(work: () => Promise<unknown>): Promise<number> {
  const fromMs = performance.now();
  await work();
  return (performance.now() - fromMs) / 1000;
}
