// The scenarios of test/docker/large on one region of ten containers. It has the machine for itself, so the pauses are not
// those of thirty containers on two cores.
import { setTimeout as sleep } from "node:timers/promises";
import { type ContainerCluster, until } from "@steppe/cluster";
import { DEADLINE_MS } from "@steppe/runtime/internal";
import { buildImages, findEngine } from "../../test/docker/engine.ts";
import { type Scenario as Fault, type Pauses, SCENARIOS } from "../../test/docker/large/scenarios.ts";
import { startRegions } from "../../test/docker/large/three-regions.ts";
import { evaluationWriter, jobWriter } from "../../test/support/writers.ts";
import { ROUNDS, rounds } from "./live/rounds.ts";
import type { Scenario, Table } from "./scenario.ts";

const WANTED = new RegExp(process.env.BENCH_CASE ?? "");
const REGION = "us";
const BEFORE_MS = 3_000;
const AFTER_MS = 3_000;

export const faults: Scenario = {
  name: "faults",
  summary: "a region of ten containers: the longest pause of writes and of scheduling under each fault (needs Docker)",
  async run() {
    // The faults of a whole region are about what other regions see.
    const chosen = SCENARIOS.filter(({ name }) => WANTED.test(name) && !name.includes("region"));
    if (chosen.length === 0) throw new Error("BENCH_CASE matches no fault of a single part");
    process.env.DOCKER_HOST = findEngine();
    buildImages();
    await using cluster = await startRegions("ha", { regions: [REGION], onProgress: console.error });
    const rows: Table["rows"] = [];
    for (const fault of chosen) {
      const { beforeMs, longestGapMs, longestSchedulingGapMs } = await rounds(ROUNDS, (n) =>
        measure(cluster, fault, n),
      );
      const medians = { longestGapMs: longestGapMs.median, longestSchedulingGapMs: longestSchedulingGapMs.median };
      rows.push([fault.name, beforeMs, longestGapMs, longestSchedulingGapMs, verdicts(fault, medians)]);
    }
    const columns = ["fault", "no write, before it", "no write", "no evaluation", "targets"];
    return [{ title: "The longest pause that any client saw, ms", columns, rows }];
  },
};

function verdicts({ targets }: Fault, pauses: Pauses): string {
  return targets
    .filter((it) => it.of === "faulted")
    .map(({ what, figure, most }) => `${figure(pauses) <= most ? "met" : "MISSED"}: ${what} at most ${most}`)
    .join("; ");
}

async function measure(
  cluster: ContainerCluster,
  fault: Fault,
  round: number,
): Promise<Record<keyof Pauses | "beforeMs", number>> {
  const region = cluster.region(REGION);
  const urls = region.servers.map(({ http }) => http);
  // One begins at each server, so that one is at whichever is lost.
  const writers = urls.map((_, first) => jobWriter(`writer-${first}-${round}`, urls, { first }));
  await using prober = evaluationWriter(`probe-${round}`, urls);
  try {
    const isWarm = () => writers.every((it) => it.acknowledged.length >= 20) && prober.acknowledged.length >= 5;
    await until("all clients write", isWarm);
    const from = performance.now();
    await sleep(BEFORE_MS);
    const asked = performance.now();
    const { at = asked, heal } = await fault.inject(cluster, region);
    await sleep(fault.holdMs);
    await heal();
    await cluster.ready(DEADLINE_MS);
    await sleep(AFTER_MS);
    const end = performance.now();
    const worst = (since: number, to: number) => Math.max(...writers.map((it) => it.longestGap(since, to)));
    return {
      beforeMs: worst(from, at),
      longestGapMs: worst(at, end),
      longestSchedulingGapMs: prober.longestGap(at, end),
    };
  } finally {
    for (const writer of writers) await writer.stop();
  }
}
