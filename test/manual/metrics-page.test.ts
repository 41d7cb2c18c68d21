// docs/reference/metrics.md lists exactly the metrics that the source can emit. No agent runs: names are read from the source, and
// those that are put together at run time come from the functions that make them.
import { globSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { Node } from "@steppe/proto";
import { expect, test } from "vitest";
import { jobGauges } from "../../packages/agent/src/agent-readings.ts";
import type { AllocRunner } from "../../packages/node-agent/src/alloc/runner.ts";
import { type NodeGauge, nodeGauges, taskGauges } from "../../packages/node-agent/src/node/metrics.ts";
import type { HostStats } from "../../packages/node-agent/src/requests/host-stats.ts";
import { SECTIONS } from "../../tools/docs/metrics-list.ts";
import { metricsPage } from "../../tools/docs/metrics-page.ts";
import { unpadded } from "./table-rows.ts";

const ROOT = resolve(import.meta.dirname, "../..");

/** A name as the `name` of a gauge, or as the first argument of a method of `Meter`. */
const NAMED = /(?:\b[nN]ame:|\.(counter|count|timer|sample)\()\s*["`]((?:nomad|steppe)\.[^"`]+)["`]/g;
const TYPES: Readonly<Record<string, string>> = {
  counter: "counter",
  count: "counter",
  timer: "timer",
  sample: "timer",
};

const listed = SECTIONS.flatMap(({ labels = [], metrics }) =>
  metrics.map((metric) => ({ ...metric, labels: [...labels, ...metric.labels] })),
);

function productSources(): string[] {
  return globSync("packages/*/src/**/*.ts", { cwd: ROOT })
    .filter((path) => !/\.test\.ts$|\/testing\/|^packages\/(proto|sim|ui)\//.test(path))
    .map((path) => readFileSync(join(ROOT, path), "utf8"));
}

/** The gauges of a node with one core, one disk and one running task that has a `memory_max`. */
async function gaugesOfNode(): Promise<NodeGauge[]> {
  const host = { Memory: {}, CPU: [{}], DiskStats: [{}] } as unknown as HostStats;
  const runner = {
    job: { Name: "job", ParentID: "" },
    assigned: {},
    requests: { stats: async () => ({ Tasks: { task: { ResourceUsage: { MemoryStats: {}, CpuStats: {} } } } }) },
    tasks: () => [{ name: "task", state: "running", resources: { memoryMaxMb: 1 } }],
  } as unknown as AllocRunner;
  return [...nodeGauges(Node.create(), host, []), ...(await taskGauges(runner))];
}

test("docs/reference/metrics.md is up to date (npm run docs writes it)", () => {
  expect(unpadded(readFileSync(join(ROOT, "docs/reference/metrics.md"), "utf8"))).toBe(unpadded(metricsPage()));
});

test("tools/docs/metrics-list.ts has each metric of the source once, with its type, and no other", async () => {
  const written = productSources()
    .flatMap((text) => [...text.matchAll(NAMED)])
    .filter(([, , name = ""]) => !name.startsWith("nomad.client.$"))
    .map(([, method = "", name = ""]) => {
      const shown = name.replaceAll(/\$\{(\w+)\}/g, (_, variable: string) => variable.toUpperCase());
      return `${shown} ${TYPES[method] ?? "gauge"}`;
    });
  const made = [...jobGauges(undefined, "").Names, ...(await gaugesOfNode()).map(({ name }) => name)];
  const emitted = new Set([...written, ...made.map((name) => `${name} gauge`)]);
  expect(listed.map(({ name, type }) => `${name} ${type}`).sort()).toEqual([...emitted].sort());
});

test("a meter is given each name as a literal, which the test above can find", () => {
  const calls = productSources().flatMap(
    (text) => text.match(/[mM]eter\.(?:counter|count|timer|sample)\([^)]*/g) ?? [],
  );
  expect(calls.length).toBeGreaterThan(10);
  expect(calls.filter((call) => call.match(NAMED) === null)).toEqual([]);
});

test("the gauges of nodes and tasks have the listed labels", async () => {
  for (const { name, labels } of await gaugesOfNode()) {
    expect(listed.find((it) => it.name === name)?.labels.toSorted(), name).toEqual(Object.keys(labels).sort());
  }
});
