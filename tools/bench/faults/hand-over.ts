// Servers and workers that leave, in order or not: how long no evaluation is dealt with.

import { percentile } from "@steppe/checkers";
import { Cluster, type Region, until } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { evaluationWriter } from "../../../test/support/writers.ts";

const OBSERVED_MS = 12_000;

type Way = "stop" | "kill -9";

export async function handOver(rounds: number): Promise<void> {
  await using cluster = await Cluster.start({ regions: ["us"], servers: 3, workers: 2, clients: 0 });
  const region = cluster.region("us");
  const gaps = new Map<string, number[]>();
  for (let n = 1; n <= rounds; n++) {
    for (const way of ["stop", "kill -9"] as const) {
      for (const whom of ["the leader", "a worker"] as const) {
        const gap = await one(region, way, whom);
        const name = `${way} ${whom}`;
        gaps.set(name, [...(gaps.get(name) ?? []), gap]);
        process.stdout.write(`${name}, round ${n}: ${gap.toFixed(0)} ms without an evaluation\n`);
      }
    }
  }
  for (const [name, all] of gaps) {
    const [median, most] = [percentile(all, 0.5) ?? 0, Math.max(...all)].map((ms) => `${ms.toFixed(0)} ms`);
    process.stdout.write(`${name}, ${all.length} rounds: median ${median}, most ${most}\n`);
  }
}

async function one(region: Region, way: Way, whom: "the leader" | "a worker"): Promise<number> {
  const leader = await until("somebody leads", () => region.leader());
  const victim = region.parts.find(({ id }) => id === (whom === "a worker" ? "us/worker-1" : leader));
  if (victim === undefined) throw new Error(`no ${whom}`);
  const others = region.servers.filter((server) => server !== victim);
  await using prober = evaluationWriter(
    "probe",
    others.map(({ directHttp }) => directHttp),
  );
  await eventually("evaluations are dealt with", async () => {
    if (prober.acknowledged.length < 20) throw new Error(`${prober.acknowledged.length}`);
  });
  const from = performance.now();
  await (way === "stop" ? victim.stop() : victim.kill());
  const tookMs = performance.now() - from;
  if (way === "stop") process.stdout.write(`   it ended after ${tookMs.toFixed(0)} ms\n`);
  await new Promise((resolve) => setTimeout(resolve, OBSERVED_MS - tookMs));
  const gap = prober.longestGap(from, performance.now());
  await victim.start();
  return gap;
}
