// What copies of other regions cost the server that keeps them, and how soon there is one.
import { Cluster } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { call, type Json, watchUntil } from "../../test/support/api.ts";
import { mockTaskJob } from "../../test/support/jobs.ts";
import { simulateNodes } from "../../test/support/simulate-nodes.ts";
import { variableWriter } from "../../test/support/writers.ts";
import { childrenOf, residentMb } from "./live/processes.ts";
import { firstServer } from "./live/region.ts";
import { ROUNDS, rounds, SECONDS } from "./live/rounds.ts";
import { needWrk, wrk } from "./live/wrk.ts";
import type { Scenario, Table } from "./scenario.ts";

const SMALL = { natsNodes: 0, clients: 0 } as const;
const WRITES_PER_SECOND = 100;
const JOBS = 100;
const COUNT = 1_000;
const LINE = { rate: 10e6 };

export const copies: Scenario = {
  name: "copies",
  summary: "p99 of a server with and without a copy of another region; the first copy of 100,000 allocations",
  async run() {
    needWrk();
    return [
      {
        title: "Copies of other regions",
        columns: ["what", "figure"],
        rows: [...(await cost()), ...(await firstContact())],
      },
    ];
  },
};

async function cost(): Promise<Table["rows"]> {
  const { on, off, ratio } = await rounds(ROUNDS, async () => {
    const [on, off] = [await localP99(["there"]), await localP99([])];
    return { on, off, ratio: on / off };
  });
  return [
    [`p99 of local reads while a followed region takes ${WRITES_PER_SECOND} writes a second, ms`, on],
    ["the same, not followed, ms", off],
    ["ratio", ratio],
  ];
}

async function localP99(follow: readonly string[]): Promise<number> {
  const config = ({ id }: { readonly id: string }) => ({
    federation: { follow: id.startsWith("here/") ? follow : [] },
  });
  await using cluster = await Cluster.start({ ...SMALL, regions: ["here", "there"], config });
  const { directHttp: http } = firstServer(cluster.region("here"));
  await call("PUT", `${http}/v1/jobs`, { Job: mockTaskJob("web", { count: 0 }) });
  if (follow.length > 0) await untilCopied(http, 0);
  await using _writer = variableWriter([firstServer(cluster.region("there")).directHttp], WRITES_PER_SECOND);
  const load = { url: `${http}/v1/job/web`, concurrency: 32, seconds: SECONDS };
  await wrk(load);
  return (await wrk(load)).p99Ms;
}

async function firstContact(): Promise<Table["rows"]> {
  const config = ({ id }: { readonly id: string }) => (id.startsWith("there/") ? { federation: { follow: [] } } : {});
  await using cluster = await Cluster.start({ ...SMALL, regions: ["here", "there"], config });
  const [here, there] = [firstServer(cluster.region("here")), firstServer(cluster.region("there"))];
  await simulateNodes(cluster, cluster.region("there"), 500);
  for (let n = 0; n < JOBS; n++)
    await call("PUT", `${there.directHttp}/v1/jobs`, { Job: mockTaskJob(`job-${n}`, { count: COUNT, cpu: 20 }) });
  const allRun = (jobs: Json[]) => jobs.every(({ JobSummary }) => JobSummary.Summary.group.Running === COUNT);
  const { index } = await watchUntil(`${there.directHttp}/v1/jobs`, allRun);
  cluster.slow("here", "there", LINE);
  // A copy is kept in memory only: each start is a first contact.
  const { seconds, mb } = await rounds(ROUNDS, async () => {
    await here.stop();
    await here.start();
    const begun = performance.now();
    await untilCopied(here.directHttp, index);
    return { seconds: (performance.now() - begun) / 1000, mb: residentMb(childrenOf(here.pid)[0] ?? 0) };
  });
  return [
    ["from a server's start to its copy of 100,000 allocations at 10 MB/s, s", seconds],
    ["memory of the process that keeps it, MB", mb],
  ];
}

function untilCopied(http: string, least: number): Promise<void> {
  return eventually("a copy answers", async () => {
    const { headers, index, text } = await call("GET", `${http}/v1/jobs?region=there&max_stale=5s&per_page=1`);
    if (headers["steppe-copied-regions"] !== "there" || index < least) throw new Error(text);
  });
}
