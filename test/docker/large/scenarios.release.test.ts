// Thirty containers in three regions with access control on, broken one way after the other while clients write and read.
//
// What must hold everywhere is asserted: nothing lost, nothing doubled, histories linearizable, everything running
// again. Times depend on the machine, which may run thirty processes on two cores: they are printed, met
// or missed, and not asserted.

import { chooser, dealer } from "@steppe/chaos";
import type { ContainerCluster } from "@steppe/cluster";
import { SEED } from "@steppe/runtime/internal";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { call } from "../../support/api.ts";
import { buildImages, findEngine } from "../engine.ts";
import { dashboardPanels, scraped, seriesOfDashboard, startPrometheus } from "./dashboard.ts";
import { countWrites } from "./figures.ts";
import { describeScenario, runScenario } from "./run-scenario.ts";
import { SCENARIOS } from "./scenarios.ts";
import { REGIONS, startRegions } from "./three-regions.ts";

/** The most demanding scenario for each kind of fault. */
const USUAL = [
  "kill -9 the leader",
  "kill -9 a worker in mid-evaluation",
  "kill -9 the stream leader",
  "kill -9 all NATS nodes of a region",
  "kill -9 a node agent",
  "kill -9 a whole region",
  "pause all servers of a region",
  "partition a region from the others",
  "partition the leader from NATS",
  "drain a node",
];

/** The default seed runs the usual scenarios. Any other draws two, to keep a step of `npm run test:search` short. */
function chooseRuns() {
  if (SEED === 1) {
    const usual = SCENARIOS.filter(({ name }) => USUAL.includes(name));
    return usual.map((scenario, n) => ({ scenario, region: REGIONS[n % REGIONS.length] as string }));
  }
  const choose = chooser(SEED);
  const next = dealer(SCENARIOS, choose);
  return Array.from({ length: 2 }, () => ({ scenario: next(), region: choose(REGIONS) }));
}

let cluster: ContainerCluster;
beforeAll(async () => {
  process.env.DOCKER_HOST = findEngine();
  buildImages();
  cluster = await startRegions("ha", { acl: true });
});
afterAll(async () => {
  await cluster?.close();
});

describe("three regions in containers", () => {
  it.each(REGIONS)("%s refuses a request without a token", async (region) => {
    expect(await call("GET", `${cluster.region(region).http}/v1/jobs`)).toMatchObject({ status: 403 });
  });

  it("deploy/'s Prometheus scrapes every server and node agent, and every dashboard query has series", async () => {
    const all = REGIONS.flatMap((region) =>
      ["server-1", "server-2", "server-3", "client-1", "client-2"].map((it) => `${region}-${it}:4646`),
    );
    using prometheus = await startPrometheus(cluster);
    const targets = await scraped(prometheus.url, all);
    const series = await seriesOfDashboard(prometheus.url);
    for (const [query, count] of series) process.stdout.write(`   ${String(count).padStart(3)} series  ${query}\n`);

    expect(targets.toSorted()).toEqual(all.map((it) => `${it} up`).toSorted());
    expect(series.size).toBeGreaterThanOrEqual(dashboardPanels().length);
  });

  for (const { scenario, region } of chooseRuns()) {
    it(`${scenario.name} (${region}): nothing is lost or doubled, and all recovers`, async () => {
      const outcome = await runScenario(cluster, scenario, region);
      process.stdout.write(describeScenario(outcome));

      expect(outcome.violations).toEqual([]);
      expect(outcome.result.verdict).toBe("passed");
      expect(countWrites(outcome.history).ok).toBeGreaterThan(0);
    });
  }
});
