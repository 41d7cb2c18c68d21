// What one server needs for a state of a given size: the figures behind the sizing rule in docs/operating/operations.md.
import { mockTaskJob } from "../../test/support/jobs.ts";
import { simulateNodes } from "../../test/support/simulate-nodes.ts";
import { pause, running } from "./evaluation.ts";
import { ownResidentMb } from "./live/footprint.ts";
import { PeakMemory } from "./live/processes.ts";
import { regionOn } from "./live/region.ts";
import { inParallel, registerJob } from "./live/requests.ts";
import { atRest } from "./live/rest.ts";
import { figure, type Scenario } from "./scenario.ts";

interface Size {
  readonly nodes: number;
  readonly jobs: number;
  /** Allocations of each job. */
  readonly count: number;
}

const SIZES: readonly Size[] = [
  { nodes: 0, jobs: 0, count: 0 },
  { nodes: 0, jobs: 10_000, count: 0 },
  { nodes: 1_000, jobs: 0, count: 0 },
  { nodes: 1_000, jobs: 100, count: 1_000 },
  { nodes: 1_000, jobs: 10_000, count: 10 },
  { nodes: 1_000, jobs: 500, count: 1_000 },
];
/** V8 returns memory to the system only after it has been idle for a while. */
const SETTLE_MS = 30_000;

export const sizing: Scenario = {
  name: "sizing",
  summary: "resident memory of one server, at rest and at its peak, by the number of nodes, jobs and allocations",
  async run() {
    const rows: string[][] = [];
    for (const size of SIZES) rows.push(await measure(size));
    const columns = ["nodes", "jobs", "allocations", "MB at rest", "MB at the peak", "snapshot, MB"];
    return [{ title: "Memory of a server", columns, rows }];
  },
};

/** The peak includes the snapshot process, and covers the load and one `snapshot save` of the whole state. */
async function measure({ nodes, jobs, count }: Size): Promise<string[]> {
  await using live = await regionOn("embedded");
  const { cluster, region, server } = live;
  const http = server.directHttp;
  using peak = new PeakMemory([server.pid]);
  if (nodes > 0) await simulateNodes(cluster, region, nodes);
  await inParallel(jobs, 8, (n) => registerJob(http, mockTaskJob(`job-${n}`, { count })));
  while ((await running(http)) < jobs * count) await pause(2_000);
  await atRest(server);
  const snapshot = await (await fetch(`${http}/v1/operator/snapshot`)).arrayBuffer();
  await pause(SETTLE_MS);
  const row = [nodes, jobs, jobs * count, ownResidentMb(server.pid), peak.mb, snapshot.byteLength / 2 ** 20].map(
    figure,
  );
  console.error(row.join(" | "));
  return row;
}
