// Checks the files in deploy/, as far as is possible without a Docker engine.
import { execFileSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { devConfig, startAgent } from "@steppe/agent";
import { silentLogger } from "@steppe/model";
import { eventually } from "@steppe/runtime/internal";
import { describe, expect, test } from "vitest";
import { call } from "../support/api.ts";
import { dashboardPanels } from "./large/dashboard.ts";

const DEPLOY = join(dirname(fileURLToPath(import.meta.url)), "../../deploy");
const read = (file: string) => readFileSync(join(DEPLOY, file), "utf8");

/** The metric names exported by an agent that is server, leader, worker and node agent at once. */
async function metricNames(): Promise<Set<string>> {
  const { config } = devConfig({ ports: { http: 0, rpc: 0 }, logLevel: "silent" });
  const agent = await startAgent(config, silentLogger, () => undefined);
  try {
    return await eventually("the lease is held, and the broker's figures told", async () => {
      const { text } = await call("GET", `http://${agent.http}/v1/metrics?format=prometheus`);
      const names = new Set(text.match(/^(?:nomad|steppe)_\w+/gm));
      if (!names.has("nomad_nomad_broker_total_ready")) throw new Error([...names].join(" "));
      return names;
    });
  } finally {
    await agent.close();
  }
}

describe("deploy", () => {
  test("the dashboard queries only metrics that /v1/metrics exports", async () => {
    const told = await metricNames();
    const asked = dashboardPanels().flatMap(({ targets }) =>
      targets.flatMap(({ expr }) => expr.match(/(?:nomad|steppe)_\w+/g) ?? []),
    );

    expect(asked.length).toBeGreaterThan(10);
    expect(asked.filter((name) => !told.has(name))).toEqual([]);
  });

  test("each dashboard panel has a data source and a title, and fits the grid", () => {
    for (const panel of JSON.parse(read("monitoring/grafana/steppe.json")).panels) {
      expect(panel).toMatchObject({ title: expect.any(String), datasource: { uid: "prometheus" } });
      expect(panel.gridPos.x + panel.gridPos.w).toBeLessThanOrEqual(24);
    }
  });

  test("the shell scripts have valid syntax", () => {
    for (const script of [
      "entrypoint.sh",
      "certificates.sh",
      "nats/start.sh",
      "local-base/build.sh",
      "local-base/up.sh",
      "../scripts/docker-engine.sh",
    ]) {
      execFileSync("sh", ["-n", join(DEPLOY, script)]);
    }
  });

  test("the Compose file mounts only paths that exist", () => {
    const mounts = read("compose.yaml").match(/^ {6}- \.\/[^:]+/gm) ?? [];

    expect(mounts.length).toBeGreaterThan(3);
    for (const mount of mounts) expect(existsSync(join(DEPLOY, mount.trim().slice(2))), mount).toBe(true);
  });
});
