// One scenario as a chaos run, under a load whose history the simulator's checkers judge.
import { type ChaosResult, describeResult, type Probe, runChaos } from "@steppe/chaos";
import { type ContainerCluster, FailoverClient, type Region } from "@steppe/cluster";
import { eventually } from "../kit/api.ts";
import { type Figures, figuresOf, type Moments } from "./figures.ts";
import { clientOptions, type Done, Load, STEADY, type Steadiness, type Step } from "./load.ts";
import { judgeTargets, type Scenario } from "./scenarios.ts";

export interface Outcome {
  readonly name: string;
  readonly region: string;
  /** Its verdict covers the checkers' objections and the cluster's ledger. */
  readonly result: ChaosResult;
  readonly figures: Figures;
  readonly targets: ReturnType<typeof judgeTargets>;
  readonly moments: Moments;
  readonly timeline: readonly { readonly at: number; readonly text: string }[];
  readonly history: readonly Step[];
}

export const HISTORY_CHECK = "histories are linearizable, and each dispatch took effect once";

const BEFORE_MS = 5_000;
const AFTER_MS = 3_000;
const RECOVERY_MS = 120_000;

export interface RunOptions {
  /** False: for versions without. */
  readonly dispatches?: boolean;
  /** A folder. Default: a temporary one, if the run does not pass. */
  readonly report?: string;
}

/** Names jobs that no earlier run on the same cluster can have left behind. */
let runs = 0;

/** Rejects if the scenario could not be carried out and judged. */
export async function runScenario(
  cluster: ContainerCluster,
  scenario: Scenario,
  region: string,
  { dispatches, report }: RunOptions = {},
): Promise<Outcome> {
  const load = new Load(cluster.regions, `run${++runs}`, dispatches);
  try {
    await load.start();
    await steady(cluster, load, performance.now());
    const outcome = await underLoad(cluster, load, scenario, region, report);
    await load.cleanUp();
    return outcome;
  } finally {
    await load.stop();
  }
}

async function underLoad(
  cluster: ContainerCluster,
  load: Load,
  scenario: Scenario,
  region: string,
  report: string | undefined,
): Promise<Outcome> {
  const { name, holdMs } = scenario;
  const timeline: { at: number; text: string }[] = [];
  const tell = (text: string, at = performance.now()) => timeline.push({ at, text });
  const moments = { fault: 0, healed: 0, end: 0 };
  let figures: Figures | undefined;

  const inject = async () => {
    const asked = performance.now();
    const { at = asked, what, heal } = await scenario.inject(cluster, cluster.region(region));
    moments.fault = at;
    tell(`fault: ${what}`, at);
    return () => {
      moments.healed = performance.now();
      tell("healing");
      return heal();
    };
  };
  const recover = async () => {
    await cluster.ready(RECOVERY_MS);
    await steady(cluster, load, moments.healed);
    tell("all regions ready, all tasks running");
  };
  const judge = async () => {
    moments.end = performance.now();
    await load.stop();
    figures = figuresOf(
      load,
      await load.effects(),
      [region],
      cluster.regions.map((it) => it.name),
      moments,
    );
    if (figures.objections.length > 0) throw new Error(figures.objections.join("\n"));
  };

  const durationMs = BEFORE_MS + holdMs + AFTER_MS;
  const steps = [{ name, atMs: BEFORE_MS, forMs: holdMs, run: inject }];
  const checks = [
    { name: "all regions and tasks are back", atMs: BEFORE_MS + holdMs + 100, withinMs: 2 * RECOVERY_MS, run: recover },
    { name: HISTORY_CHECK, atMs: durationMs, run: judge },
  ];
  const probes = cluster.regions.map(readProbe);
  const result = await runChaos(
    cluster,
    { name: `${name} (${region})`, durationMs, probes, steps, checks },
    { report },
  );
  if (figures === undefined) throw new Error(describeResult(result));

  timeline.push(...changes(load.steadiness), ...forwardChanges(load.done.filter(({ to }) => to === region)));
  timeline.sort((a, b) => a.at - b.at);
  const targets = judgeTargets(scenario, figures);
  return { name, region, result, figures, targets, moments, timeline, history: load.history };
}

/** For the report's plot. Times depend on the machine, so it has no limit. */
function readProbe(region: Region): Probe {
  const run = async (signal: AbortSignal): Promise<boolean> => {
    const client = new FailoverClient(clientOptions(region), signal);
    return (await client.send("GET", "/v1/jobs?prefix=none&consistent")).outcome === "ok";
  };
  return { name: `consistent read in ${region.name}`, run, timeoutMs: 5_000, maxOutageMs: Number.POSITIVE_INFINITY };
}

/** All tasks of the load run in all regions, as seen after `from`. */
async function steady({ regions }: ContainerCluster, load: Load, from: number): Promise<void> {
  await eventually("all tasks run", RECOVERY_MS, async () => {
    for (const { name } of regions) {
      const last = load.steadiness.findLast((it) => it.region === name);
      if (last === undefined || last.at < from || last.running < STEADY)
        throw new Error(`${name}: ${last?.running} run`);
    }
  });
}

function changes(steadiness: readonly Steadiness[]): { at: number; text: string }[] {
  const last = new Map<string, number>();
  return steadiness.flatMap(({ region, at, running }) => {
    if (last.get(region) === running) return [];
    last.set(region, running);
    return [{ at, text: `${region}: ${running} of ${STEADY} tasks run` }];
  });
}

/** When requests between regions began and ceased to be answered. */
function forwardChanges(done: readonly Done[]): { at: number; text: string }[] {
  const last = new Map<string, string>();
  return done.flatMap(({ kind, region, to, outcome, text, end }) => {
    const told = outcome === "ok" ? "answers" : (text ?? "");
    if (kind !== "forward" || last.get(`${region} ${to}`) === told) return [];
    last.set(`${region} ${to}`, told);
    return [{ at: end, text: `from ${region}, ${to}: ${told}` }];
  });
}

/** As it is printed. */
export function describeOutcome({ name, region, result, figures, targets, moments, timeline }: Outcome): string {
  const at = (time: number) => `${((time - moments.fault) / 1000).toFixed(1).padStart(7)} s`;
  const { tried, acknowledged, refused, unknown, lost, doubled, objections } = figures;
  const lines = [
    `== ${name} (${region})`,
    ...timeline.map((event) => `${at(event.at)}  ${event.text}`),
    `   writes: tried ${tried}, acknowledged ${acknowledged}, refused ${refused}, unknown ${unknown}, lost ${lost}, doubled ${doubled}`,
    ...figures.regions.map(
      (it) =>
        `   ${it.region}${it.faulted ? " (fault)" : "        "} longest without a write ${ms(it.longestGapMs)} (before ${ms(it.longestGapBeforeMs)}), without an evaluation ${ms(it.longestSchedulingGapMs)}, ` +
        `all tasks again after ${ms(it.allRunAgainMs)}, p99 ${ms(it.p99BeforeMs)} -> ${ms(it.p99DuringMs)}` +
        (it.slowestForwardMs > 0
          ? `, slowest request for the region ${ms(it.slowestForwardMs)} ${it.forwardAnswers.join(" | ")}`
          : ""),
    ),
    ...targets.map(({ line }) => `   ${line}`),
    ...objections.map((objection) => `   OBJECTION ${objection}`),
    describeResult(result).replace(/^/gm, "   "),
  ];
  return `${lines.join("\n")}\n`;
}

function ms(value: number): string {
  return `${Math.round(value)} ms`;
}
