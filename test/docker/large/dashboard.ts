// Checks that Prometheus, as deploy/ configures it, scrapes the metrics that the dashboard shows.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { ContainerCluster } from "@steppe/cluster/testing";
import { eventually } from "@steppe/runtime/internal";
import { call } from "../../support/api.ts";
import { ROOT } from "../engine.ts";
import { docker } from "../sleepers.ts";

interface Panel {
  readonly title: string;
  readonly targets: readonly { readonly expr: string }[];
}

interface Answer {
  readonly status: string;
  readonly error?: string;
  readonly data: { readonly result: readonly unknown[] };
}

export async function startPrometheus(cluster: ContainerCluster): Promise<{ readonly url: string } & Disposable> {
  const config = `--volume=${join(ROOT, "deploy/monitoring/prometheus.yaml")}:/etc/prometheus/prometheus.yml:ro`;
  const { container, port } = await cluster.runContainer(
    "prometheus",
    config,
    "--publish=127.0.0.1::9090",
    "steppe-local/prometheus",
  );
  return { url: `http://127.0.0.1:${port}`, [Symbol.dispose]: () => void docker("stop", container) };
}

export function dashboardPanels(): readonly Panel[] {
  return JSON.parse(readFileSync(join(ROOT, "deploy/monitoring/grafana/steppe.json"), "utf8")).panels;
}

/** Waits until the expected targets are up, and returns each target's state, such as `us-server-1:4646 up`. */
export async function scraped(prometheus: string, expected: readonly string[]): Promise<readonly string[]> {
  return await eventually("all targets are up", async () => {
    const { body } = await call("GET", `${prometheus}/api/v1/targets?state=active`);
    const targets: { labels: { instance: string }; health: string; lastError: string }[] = body.data.activeTargets;
    const missing = expected.filter((name) => !targets.some((it) => it.labels.instance === name && it.health === "up"));
    if (missing.length > 0) throw new Error(`not up: ${JSON.stringify(targets)}`);
    return targets.map((it) => `${it.labels.instance} ${it.health}`);
  });
}

/** Waits until every query of the dashboard returns series, and counts each query's series over all regions. */
export async function seriesOfDashboard(prometheus: string): Promise<ReadonlyMap<string, number>> {
  const queries = dashboardPanels().flatMap(({ targets }) => targets.map(({ expr }) => expr));
  return await eventually("every query has series", async () => {
    const counts = new Map<string, number>();
    for (const query of queries) {
      const asked = encodeURIComponent(query.replaceAll("$region", ".*"));
      const { body } = await call<Answer>("GET", `${prometheus}/api/v1/query?query=${asked}`);
      if (body.status !== "success") throw new Error(`${query}: ${body.error}`);
      counts.set(query, body.data.result.length);
    }
    const empty = [...counts].filter(([, count]) => count === 0).map(([query]) => query);
    if (empty.length > 0) throw new Error(`without series: ${empty.join(" | ")}`);
    return counts;
  });
}
