// Scenarios of the chaos run on one region of the ha shape that has the machine for itself: what is measured then is
// not what thirty containers do to two cores. Nothing is judged here; the chaos run does that.

import { percentile } from "@steppe/checkers";
import type { ContainerCluster } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { buildImages, findEngine } from "../../../test/docker/engine.ts";
import { scraped, seriesOfDashboard, startPrometheus } from "../../../test/docker/large/dashboard.ts";
import { SCENARIOS, type Scenario } from "../../../test/docker/large/scenarios.ts";
import { startRegions } from "../../../test/docker/large/three-regions.ts";
import { evaluationWriter, jobWriter } from "../../../test/support/writers.ts";

const REGION = "us";
const BEFORE_MS = 3_000;
const AFTER_MS = 3_000;

interface Gaps {
  /** Longest time without a write of the worst client before the fault, and from it on; milliseconds. */
  readonly before: number;
  readonly writes: number;
  readonly evaluations: number;
}

/** `only`: of scenarios whose name has this text. `monitoring`: first, what Prometheus gets from it. */
export async function regionAlone(only: string, rounds: number, monitoring: boolean): Promise<void> {
  const scenarios = SCENARIOS.filter(({ name }) => name.includes(only));
  process.env.DOCKER_HOST = findEngine();
  buildImages();
  await using cluster = await startRegions("ha", { regions: [REGION] });
  if (monitoring) await watched(cluster);
  for (const scenario of scenarios) {
    const seen: Gaps[] = [];
    for (let n = 1; n <= rounds; n++) {
      const gaps = await one(cluster, scenario, n);
      seen.push(gaps);
      process.stdout.write(
        `${scenario.name}, round ${n}: no write for ${ms(gaps.writes)} (before: ${ms(gaps.before)}), no evaluation for ${ms(gaps.evaluations)}\n`,
      );
    }
    const shown = (pick: (gaps: Gaps) => number) =>
      `median ${ms(percentile(seen.map(pick), 0.5) ?? 0)}, most ${ms(Math.max(...seen.map(pick)))}`;
    process.stdout.write(
      `${scenario.name}, a region alone, ${rounds} rounds: no write for ${shown((it) => it.writes)}; no evaluation for ${shown((it) => it.evaluations)}\n`,
    );
  }
}

async function watched(cluster: ContainerCluster): Promise<void> {
  using prometheus = await startPrometheus(cluster);
  const agents = cluster.parts.filter(({ http }) => http !== "").map(({ name }) => `${name}:4646`);
  const targets = await scraped(prometheus.url, agents);
  for (const target of targets.filter((it) => it.startsWith(REGION))) process.stdout.write(`Prometheus: ${target}\n`);
  for (const [query, count] of await seriesOfDashboard(prometheus.url))
    process.stdout.write(`Prometheus: ${String(count).padStart(3)} series  ${query}\n`);
}

async function one(cluster: ContainerCluster, scenario: Scenario, n: number): Promise<Gaps> {
  const urls = cluster.region(REGION).servers.map(({ http }) => http);
  // One begins at each server, so that one is at whichever is lost.
  const writers = urls.map((_, first) => jobWriter(`writer-${first}-${n}`, urls, { first }));
  await using prober = evaluationWriter(`probe-${n}`, urls);
  try {
    await eventually("all write", async () => {
      if (writers.some(({ acknowledged }) => acknowledged.length < 20) || prober.acknowledged.length < 5)
        throw new Error("not yet");
    });
    const from = performance.now();
    await sleep(BEFORE_MS);
    const asked = performance.now();
    const injected = await scenario.inject(cluster, cluster.region(REGION));
    const fault = injected.at ?? asked;
    await sleep(scenario.holdMs);
    await injected.heal();
    await cluster.ready();
    await sleep(AFTER_MS);
    const end = performance.now();
    const worst = (since: number, until: number) => Math.max(...writers.map((it) => it.longestGap(since, until)));
    return { before: worst(from, fault), writes: worst(fault, end), evaluations: prober.longestGap(fault, end) };
  } finally {
    for (const writer of writers) await writer.stop();
  }
}

function ms(value: number): string {
  return `${value.toFixed(0)} ms`;
}

function sleep(value: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, value));
}
