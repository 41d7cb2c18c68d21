// From the PUT of a job to the end of its evaluation, on 5,000 simulated nodes.
import { mockTaskJob } from "../../test/support/jobs.ts";
import { simulateNodes } from "../../test/support/simulate-nodes.ts";
import { regionOn, type Server } from "./live/region.ts";
import { apiAt, gauge, inParallel, registerJob } from "./live/requests.ts";
import { atRest } from "./live/rest.ts";
import { percentile, ROUNDS } from "./live/rounds.ts";
import { median, type Scenario, type Table } from "./scenario.ts";

const NODES = 5_000;
const COUNT = 10;
/** The p99 of a hundred is the second worst, and says more of the machine than of the server. */
const SAMPLES = 300;
/** V8 has compiled what they run through by then; the first ones take twice as long. */
const WARM_UP = 2_000;
const PLACED = 100_000;

export const evaluation: Scenario = {
  name: "evaluation",
  summary: "PUT of a job of 10 to its evaluation complete, 5,000 nodes, R3; empty, and with 100,000 in place",
  async run() {
    await using live = await regionOn("R3");
    const { cluster, region, server } = live;
    await simulateNodes(cluster, region, NODES);
    const rows: Table["rows"] = [];
    await series(server.directHttp, "warm", WARM_UP);
    rows.push(["empty", ...(await spread(server, "empty"))]);
    await inParallel(PLACED / 1_000, 4, (n) =>
      registerJob(server.directHttp, mockTaskJob(`base-${n}`, { count: 1_000, cpu: 20 })),
    );
    while ((await running(server.directHttp)) < PLACED) await pause(500);
    rows.push([`${PLACED.toLocaleString("en-US")} in place`, ...(await spread(server, "full"))]);
    return [{ title: "PUT to evaluation complete, ms", columns: ["allocations", "p50", "p99"], rows }];
  },
};

async function spread(server: Server, prefix: string) {
  const all: number[][] = [];
  // All reported healthy too, and no snapshot being made: what is measured is not to compete with that.
  await atRest(server);
  for (let round = 0; round < ROUNDS; round++) {
    all.push(await series(server.directHttp, `${prefix}-${round}`, SAMPLES));
  }
  return [0.5, 0.99].map((share) => median(all.map((times) => percentile(times, share))));
}

/** One after the other; milliseconds each. */
async function series(http: string, prefix: string, samples: number): Promise<number[]> {
  const times: number[] = [];
  for (let n = 0; n < samples; n++) {
    const Job = mockTaskJob(`${prefix}-${n}`, { count: COUNT, cpu: 1 });
    const from = performance.now();
    const { EvalID } = await registerJob(http, Job);
    await evaluated(http, EvalID);
    times.push(performance.now() - from);
  }
  return times;
}

/** Until the evaluation is complete, by blocking queries. */
export async function evaluated(http: string, id: string): Promise<void> {
  for await (const { Status } of apiAt(http).watch("GET /v1/evaluation/{id}", { id })) {
    if (Status === "complete") return;
    if (Status !== "pending") throw new Error(`evaluation ${id} is ${Status}`);
  }
}

/** Allocations told running, by the summaries of all jobs. */
export async function running(http: string): Promise<number> {
  const jobs = await apiAt(http).call("GET /v1/jobs", { query: { stale: true } });
  const groups = jobs.flatMap(({ JobSummary }) => Object.values(JobSummary?.Summary ?? {}));
  return groups.reduce((sum, { Running }) => sum + Running, 0);
}

/** Until so many allocations are in the state. */
export async function placed(http: string, count: number): Promise<void> {
  while ((await gauge(http, "state.allocations")) < count) await pause(50);
}

export const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));
