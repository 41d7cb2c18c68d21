// One scenario as a chaos run, under a load whose history is checked at the end.
import { type ChaosResult, describeResult, type Probe, runChaos } from "@steppe/chaos";
import type { Violation } from "@steppe/checkers";
import { type ContainerCluster, FailoverClient, type Region } from "@steppe/cluster";
import { DEADLINE_MS, eventually } from "@steppe/runtime/internal";
import { checkHistory, countWrites, type FaultPeriod, type RegionFigures, regionFigures } from "./figures.ts";
import { clientOptions, type History, Load, select } from "./load.ts";
import { describeTargets, type Scenario } from "./scenarios.ts";

export interface ScenarioResult {
  readonly scenario: Scenario;
  /** `what` describes the injected fault. */
  readonly fault: FaultPeriod & { readonly what: string };
  /** The chaos run's result, whose verdict covers the violations and the cluster's ledger. */
  readonly result: ChaosResult;
  readonly history: History;
  readonly violations: readonly Violation[];
  readonly regions: readonly RegionFigures[];
}

const HISTORY_CHECK = "histories are linearizable, and each dispatch took effect once";

const BEFORE_MS = 5_000;
const AFTER_MS = 3_000;

/** Makes job names unique among the runs on one cluster. */
let runs = 0;

/** Rejects if the scenario could not be carried out and checked. */
export async function runScenario(
  cluster: ContainerCluster,
  scenario: Scenario,
  region: string,
): Promise<ScenarioResult> {
  const { name, holdMs } = scenario;
  const load = new Load(cluster.regions, `run${++runs}`);
  const fault = { region, what: "", start: 0, healed: 0, end: 0 };
  let violations: Violation[] | undefined;

  const inject = async () => {
    const requested = performance.now();
    const { at = requested, what, heal } = await scenario.inject(cluster, cluster.region(region));
    Object.assign(fault, { what, start: at });
    return () => {
      fault.healed = performance.now();
      return heal();
    };
  };
  const recover = async () => {
    await cluster.ready(DEADLINE_MS);
    await untilTasksRun(cluster, load, fault.healed);
  };
  const check = async () => {
    fault.end = performance.now();
    await load.stop();
    violations = checkHistory(load.history, await load.effects());
    if (violations.length > 0) throw new Error(violations.map(({ text }) => text).join("\n"));
  };

  const durationMs = BEFORE_MS + holdMs + AFTER_MS;
  const steps = [{ name, atMs: BEFORE_MS, forMs: holdMs, run: inject }];
  const checks = [
    { name: "all regions and tasks are back", atMs: BEFORE_MS + holdMs + 100, withinMs: 2 * DEADLINE_MS, run: recover },
    { name: HISTORY_CHECK, atMs: durationMs, run: check },
  ];
  const run = { name: `${name} (${region})`, durationMs, probes: cluster.regions.map(readProbe), steps, checks };
  try {
    await load.start();
    await untilTasksRun(cluster, load, performance.now());
    const result = await runChaos(cluster, run);
    if (violations === undefined) throw new Error(describeResult(result));
    await load.purgeJobs();
    const { history } = load;
    const regions = cluster.regions.map((it) => regionFigures(history, it.name, fault));
    return { scenario, fault, result, history, violations, regions };
  } finally {
    await load.stop();
  }
}

/** A probe for the report's plot. It has no outage limit, because times depend on the machine. */
function readProbe(region: Region): Probe {
  const run = async (signal: AbortSignal): Promise<boolean> => {
    const client = new FailoverClient(clientOptions(region), signal);
    return (await client.send("GET", "/v1/jobs?prefix=none&consistent")).outcome === "ok";
  };
  return { name: `consistent read in ${region.name}`, run, timeoutMs: 5_000, maxOutageMs: Number.POSITIVE_INFINITY };
}

/** Waits until each region's latest count, made after `from`, has all tasks of the load. */
async function untilTasksRun({ regions }: ContainerCluster, load: Load, from: number): Promise<void> {
  await eventually("all tasks run", async () => {
    const counts = select(load.history, "count-tasks").filter(({ start }) => start >= from);
    for (const { name } of regions) {
      const last = counts.findLast((it) => it.region === name);
      if (last?.outcome !== "ok") throw new Error(`${name}: ${last?.error ?? "not counted yet"}`);
    }
  });
}

export function describeScenario({ scenario, fault, result, history, violations, regions }: ScenarioResult): string {
  const lines = [
    `fault: ${fault.what}`,
    describeWrites(history, violations),
    ...regions.map(describeRegion),
    ...describeTargets(scenario, regions),
    ...violations.map(({ text }) => `VIOLATION ${text}`),
    describeResult(result),
  ];
  return `== ${scenario.name} (${fault.region})\n${lines.join("\n").replace(/^/gm, "   ")}\n`;
}

function describeWrites(history: History, violations: readonly Violation[]): string {
  const { ok, failed, unknown } = countWrites(history);
  return `writes: ${ok} acknowledged, ${failed} failed, ${unknown} unknown; ${violations.length} violations`;
}

function describeRegion(it: RegionFigures): string {
  const ms = (value: number) => `${Math.round(value)} ms`;
  const figures = [
    `longest without a write ${ms(it.longestGapMs)} (before ${ms(it.longestGapBeforeMs)})`,
    `without an evaluation ${ms(it.longestSchedulingGapMs)}`,
    `all tasks again after ${ms(it.tasksRecoveredMs)}`,
    `p99 ${ms(it.p99BeforeMs)} -> ${ms(it.p99DuringMs)}`,
    ...(it.isFaulted ? [] : [`slowest request for the region ${ms(it.slowestForwardMs)}`, ...it.forwardErrors]),
  ];
  return `${it.region}${it.isFaulted ? " (fault)" : "        "} ${figures.join(", ")}`;
}
