// What both systems are given to do.
import { setTimeout as sleep } from "node:timers/promises";
import { eventually } from "@steppe/runtime/internal";
import type { Json } from "../../../test/support/api.ts";
import { mockTaskJob } from "../../../test/support/jobs.ts";
import { ok, STUCK_MS } from "../../../test/support/leader.ts";
import { HUNG, KILLED, LEASES_MS, type Loss, loseUnderLoad } from "../../../test/support/steady-writes.ts";
import { watch } from "../../watch.ts";
import { proportionalMb } from "../live/processes.ts";
import { wrk } from "../live/wrk.ts";
import { figure, median } from "../scenario.ts";
import { evaluate, JOB, OTHER_REGION, REGION, type Region } from "./region.ts";

/** Fewer than in other scenarios, since there are so many rows. */
export const SECONDS = Number(process.env.BENCH_SECONDS ?? 3);
/** On two busy cores, V8 takes about ten seconds to optimize a path. */
export const WARM_UP_SECONDS = 4 * SECONDS;
export const CONNECTIONS = 32;
/** Servers start their child processes meanwhile. */
const SETTLE_MS = 3_000;
const TASKS = { warmUp: 1, measured: 5 };
/** Nomad's node agent reports once a second. Each start at another point of that second makes the median typical. */
const REPORT_MS = 1_000;
const NODES = 5_000;
const SMALL_JOBS = { warmUp: 70, measured: 31, count: 10 };
const LARGE_JOBS = { measured: 5, count: 1_000 };

export interface Case {
  readonly rows: readonly string[];
  /** A figure for each row. */
  measure(region: Region): Promise<number[]>;
}

/** Cases that follow each other in one new region. */
export interface Stage {
  readonly name: string;
  prepare(region: Region): Promise<void>;
  readonly cases: readonly Case[];
}

type Asked = "leader" | "follower";

const memory: Case = {
  rows: ["memory at rest (PSS, all processes), MB"],
  async measure(region) {
    await sleep(SETTLE_MS);
    await region.rest();
    return [proportionalMb(region.pids)];
  },
};

/** As behind a load balancer: a third of the connections to each server. */
const spreadReads: Case = {
  rows: ["reads, spread over all three, requests/s"],
  async measure(region) {
    const load = (seconds: number) =>
      Promise.all(
        region.servers.map(({ http }, n, { length }) =>
          wrk({ url: `${http}/v1/job/${JOB}`, concurrency: Math.floor((CONNECTIONS + n) / length), seconds }),
        ),
      );
    await load(WARM_UP_SECONDS);
    await region.rest();
    return [(await load(SECONDS)).reduce((sum, { perSecond }) => sum + perSecond, 0)];
  },
};

/** Reads come before writes, which leave the faster system with the larger state. */
export const STAGES: readonly Stage[] = [
  {
    name: "one server",
    prepare: (region) => region.start(1),
    cases: [memory, ...rates("reads", "leader"), ...rates("writes", "leader")],
  },
  {
    name: "replicated",
    async prepare(region) {
      await region.start(3);
      await region.addOtherRegion();
    },
    cases: [
      memory,
      ...rates("reads", "leader", ", leader"),
      ...rates("reads", "follower", ", follower"),
      spreadReads,
      rate("reads through another region", "leader", CONNECTIONS, `/v1/job/${JOB}?region=${OTHER_REGION}`),
      ...rates("writes", "leader", ", leader"),
      ...rates("writes", "follower", ", follower"),
    ],
  },
  {
    name: "replicated",
    prepare: (region) => region.start(3),
    cases: [
      {
        rows: ["registration to task started (node agent, raw_exec), ms", "registration to task reported running, ms"],
        measure: startTasks,
      },
      outage("is killed", KILLED),
    ],
  },
  { name: "replicated", prepare: (region) => region.start(3), cases: [outage("hangs", HUNG)] },
  {
    name: `replicated, ${figure(NODES)} nodes that only register`,
    async prepare(region) {
      await region.start(3);
      const { http, ports } = await region.leader();
      // Nomad refuses nodes until it has a key to sign their identities with, which also encrypts variables.
      await eventually("the keyring is ready", () => ok("PUT", `${http}/v1/var/ready`, { Items: { a: "b" } }));
      await region.system.registerNodes(ports.rpc, REGION, NODES);
      const ready = (await ok<Json[]>("GET", `${http}/v1/nodes`)).filter(({ Status }) => Status === "ready").length;
      if (ready !== NODES) throw new Error(`${region.system.name} has ${ready} of ${NODES} nodes ready`);
    },
    cases: [
      { rows: [`placement of a service of ${SMALL_JOBS.count}, PUT to evaluation complete, ms`], measure: placeSmall },
      {
        rows: [`placement of ${LARGE_JOBS.measured} batch jobs of ${figure(LARGE_JOBS.count)}, allocations/s`],
        measure: placeLarge,
      },
    ],
  },
];

function outage(what: string, loss: Loss): Case {
  return {
    rows: ["writes", "scheduling"].map((work) => `the leader's machine ${what}, no ${work} for, s`),
    async measure(region) {
      await sleep(LEASES_MS);
      const { writesMs, schedulingMs } = await loseUnderLoad(loss, region.servers, await region.leader());
      return [writesMs / 1000, schedulingMs / 1000];
    },
  };
}

function rates(what: "reads" | "writes", asked: Asked, label = ""): Case[] {
  const path = what === "reads" ? `/v1/job/${JOB}` : undefined;
  return [rate(`${what}${label}`, asked, CONNECTIONS, path), rate(`${what}${label}, one client`, asked, 1, path)];
}

/** Reads `path`, or without one registers distinct jobs. */
function rate(title: string, asked: Asked, connections: number, path?: string): Case {
  const body = JSON.stringify({ Job: mockTaskJob("@", { count: 0 }) });
  return {
    rows: [`${title}, requests/s`],
    async measure(region) {
      const url = `${(await region[asked]()).http}${path ?? "/v1/jobs"}`;
      const load = (phase: string, concurrency: number, seconds: number) => {
        const register = { prefix: `${asked}-${phase}-${concurrency}`, body };
        return wrk({ url, concurrency, seconds, ...(path === undefined && { register }) });
      };
      if (!region.warm.has(url)) await load("warm", CONNECTIONS, WARM_UP_SECONDS);
      region.warm.add(url);
      await region.rest();
      return [(await load("measured", connections, SECONDS)).perSecond];
    },
  };
}

async function startTasks(region: Region): Promise<number[]> {
  await region.addNodeAgent();
  const { http } = await region.leader();
  const runs = ([allocation]: Json[]) => allocation?.ClientStatus === "running";
  const [started, reported]: [number[], number[]] = [[], []];
  for (let n = 0; n < TASKS.warmUp + TASKS.measured; n++) {
    await sleep((n * REPORT_MS) / TASKS.measured);
    const Job = mockTaskJob(`task-${n}`, { driver: "raw_exec", config: { command: "/bin/sleep", args: ["600"] } });
    const from = Date.now();
    await ok("PUT", `${http}/v1/jobs`, { Job });
    const { body } = await watch(`${http}/v1/job/${Job.ID}/allocations`, runs, STUCK_MS);
    reported.push(Date.now() - from);
    started.push(Date.parse(body[0].TaskStates.task.StartedAt) - from);
  }
  return [started, reported].map((times) => median(times.slice(TASKS.warmUp)).median);
}

async function placeSmall(region: Region): Promise<number[]> {
  const { warmUp, measured, count } = SMALL_JOBS;
  const leader = await region.leader();
  await region.rest();
  const times: number[] = [];
  for (let n = 0; n < warmUp + measured; n++) {
    const from = performance.now();
    await evaluate(leader, mockTaskJob(`small-${n}`, { count }));
    times.push(performance.now() - from);
  }
  return [median(times.slice(warmUp)).median];
}

async function placeLarge(region: Region): Promise<number[]> {
  const { measured, count } = LARGE_JOBS;
  const { http } = await region.leader();
  const place = async (id: string) => {
    await ok("PUT", `${http}/v1/jobs`, { Job: mockTaskJob(id, { count, type: "batch" }) });
    await watch(`${http}/v1/job/${id}/summary`, ({ Summary }) => Summary.group.Starting >= count, STUCK_MS);
  };
  await place("large-warm");
  await region.rest();
  const from = performance.now();
  await Promise.all(Array.from({ length: measured }, (_, n) => place(`large-${n}`)));
  return [(measured * count * 1000) / (performance.now() - from)];
}
