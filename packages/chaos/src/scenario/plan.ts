// A scenario with its files read, its defaults filled in, and everything checked that needs no cluster.
import {
  type ComposeProject,
  composeFiles,
  formatDuration,
  type JobSpec,
  namespaceOf,
  OPERATION_KINDS,
  readCompose,
} from "@steppe/cluster";
import { inContext, requireKnown, requireOne } from "../errors.ts";
import { PROBE_EXPECTATIONS } from "../expectations/probes.ts";
import { checkFields } from "../schema/field-types.ts";
import type {
  Check,
  ClusterShape,
  CommandOptions,
  CustomFault,
  Expectations,
  Located,
  Scenario,
  Step,
} from "../schema/scenario.ts";
import { checkScripts } from "../target/scripts.ts";
import { COMMAND_OPTIONS } from "../workloads/command.ts";
import type { PlannedProbe } from "../workloads/probe-kind.ts";
import type { PlannedWorkload } from "../workloads/workload-runner.ts";
import { FIELDS } from "./fields.ts";
import { readJobs } from "./files.ts";
import { PATTERN_NAMES } from "./patterns.ts";
import { planProbe } from "./probes.ts";
import { type PlannedStep, readStep, timeSteps, withCommand } from "./steps.ts";
import { planWorkload } from "./workloads.ts";

export interface Plan extends Pick<Scenario, "seed" | "kinds" | "overlap" | "aim" | "ext4" | "allowHostCommands"> {
  readonly name: string;
  readonly cluster: ClusterShape;
  /** The project that the scenario's `compose` names. A running cluster may have services even without one. */
  readonly project?:
    | (Pick<ComposeProject, "services" | "regions"> & Partial<Pick<ComposeProject, "model" | "trees" | "subnets">>)
    | undefined;
  readonly durationMs: number;
  readonly readyTimeoutMs: number;
  readonly jobs: readonly JobSpec[];
  readonly probes: readonly PlannedProbe[];
  readonly workloads: readonly PlannedWorkload[];
  readonly steps: readonly PlannedStep[];
  readonly faults: readonly CustomFault[];
  readonly checks: readonly Check[];
  readonly expect: Expectations;
}

const DURATION_MS = 30_000;
/** How long a run goes on after its last step, to show the effects. */
export const TAIL_MS = 10_000;
/** A longer tail, for late effects such as the first compaction after a restart. */
export const LONG_TAIL_MS = 30_000;
/** Enough to pull a small image. */
const READY_TIMEOUT_MS = 120_000;

export async function planScenario(scenario: Scenario): Promise<Plan> {
  checkFields(FIELDS.scenario, scenario, [
    "cluster",
    "jobs",
    "probes",
    "workloads",
    "steps",
    "faults",
    "checks",
    "expect",
  ]);
  const { name = "chaos run", cluster: shape = {}, expect = {}, readyTimeoutMs = READY_TIMEOUT_MS } = scenario;
  checkFields(FIELDS.cluster, shape);
  const project = await readCompose(shape);
  const cluster = { ...shape, ...(project && { compose: composeFiles(shape) }) };
  if (cluster.latency !== undefined && cluster.network === false) throw new Error("latency requires network");
  checkFields(FIELDS.expect, expect);
  checkCombination(scenario);
  const untimed = (scenario.steps ?? []).map(readStep);
  const durationMs = scenario.durationMs ?? defaultDuration(scenario, untimed);
  const steps = timeSteps(untimed, durationMs);
  // Each probe records its own place, so a saved scenario needs no `probe_from`.
  const { probeFrom, ...options } = scenario;
  const probes = (scenario.probes ?? []).map((probe) => planProbe(probe, expect, probeFrom));
  if (probeFrom !== undefined && !probes.some(({ from }) => from === probeFrom))
    throw new Error("probe_from requires a URL, service or command probe that names no place of its own");
  const names = new Set(probes.map((probe) => probe.name));
  const workloads = (scenario.workloads ?? []).map(planWorkload);
  rejectNamesakes("probes", probes);
  rejectNamesakes("workloads", workloads);
  const faults = (scenario.faults ?? []).map((it) => inContext(it, `fault "${it.name}"`, () => planFault(it)));
  rejectNamesakes("faults", faults);
  const checks = (scenario.checks ?? []).map((it) => inContext(it, "check", () => planCheck(it, names, durationMs)));
  for (const it of [...probes, ...workloads, ...steps, ...faults, ...checks]) checkCommands(it);
  const read = await readJobs((scenario.jobs ?? []).map((it) => (typeof it === "string" ? { file: it } : it)));
  // A later job replaces an earlier one, as it would in the cluster.
  const jobs = [...new Map(read.map((job) => [`${job.Region ?? ""}/${namespaceOf(job)}/${job.ID}`, job])).values()];
  return {
    ...options,
    name,
    cluster,
    project,
    durationMs,
    readyTimeoutMs,
    jobs,
    probes,
    workloads,
    steps,
    faults,
    checks,
    expect,
  };
}

/** The plan with these steps, which ends `tailMs` after the last of them and of its checks. */
export function withSteps(plan: Plan, steps: readonly PlannedStep[], tailMs = TAIL_MS): Plan {
  const durationMs = lastEventMs({ ...plan, steps }) + tailMs;
  return { ...plan, durationMs, steps: steps.toSorted((a, b) => a.atMs - b.atMs || 0) };
}

export function lastEventMs({ steps, checks }: Plan): number {
  const ends = [...steps.map(({ atMs, forMs = 0 }) => atMs + forMs), ...checks.map(({ atMs }) => atMs)];
  return Math.max(0, ...ends.filter((it) => it !== Infinity));
}

/**
 * The plan without the faults that begin after `positionMs`. Returns the plan itself if dropping them could cause a
 * violation: a later step may repair the service, a check may expect a fault, and some limits are shares of the whole run.
 */
export function endingAt(plan: Plan, positionMs: number): Plan {
  const isLater = ({ atMs }: { readonly atMs: number }): boolean => atMs > positionMs && atMs !== Infinity;
  const later = plan.steps.filter(isLater);
  const hasShares = PROBE_EXPECTATIONS.some(
    ({ needsWholeRun, field: [property] }) =>
      needsWholeRun && [plan.expect, ...plan.probes].some((it) => it[property] !== undefined),
  );
  const isSafe = later.every((it) => it.do && it.forMs) && !plan.checks.some(isLater) && !hasShares;
  const kept = plan.steps.filter((it) => !isLater(it));
  // A replay must last beyond the moment at which the violation appeared.
  const tailMs = Math.max(TAIL_MS, positionMs + TAIL_MS / 2 - lastEventMs({ ...plan, steps: kept }));
  return later.length > 0 && isSafe ? withSteps(plan, kept, tailMs) : plan;
}

function checkCommands(item: Located & CommandOptions): void {
  if (item.inside !== undefined) return;
  for (const [name, command] of Object.entries(item)) {
    if (COMMAND_OPTIONS.includes(name) && typeof command === "string")
      inContext(item, name, () => checkScripts(command, item.dir ?? "."));
  }
}

function rejectNamesakes(noun: string, items: readonly { readonly name: string }[]): void {
  const names = new Set<string>();
  const twice = items.find(({ name }) => names.size === names.add(name).size);
  if (twice !== undefined) throw new Error(`two ${noun} are named ${twice.name}`);
}

function checkCombination(scenario: Scenario): void {
  const { seed, kinds, overlap, aim, jobs = [], steps = [], probes = [], checks = [], expect = {} } = scenario;
  if (seed === undefined) {
    if (kinds !== undefined || overlap || aim)
      throw new Error("kinds, overlap and aim apply only to random faults: set a seed");
    if (steps.length + probes.length + checks.length + (scenario.workloads?.length ?? 0) === 0)
      throw new Error("nothing to test: specify a probe or a workload, and a fault or a seed");
  } else if (steps.length > 0)
    throw new Error("a seed generates random faults: specify either a seed or faults, not both");
  if (
    expect.maxJobRecoveryMs !== undefined &&
    expect.maxJobRecoveryMs !== Infinity &&
    scenario.cluster?.compose === undefined &&
    jobs.length + probes.length === 0
  )
    throw new Error("a limit on the recovery of jobs requires a job or a probe");
  if (probes.length === 0 && PROBE_EXPECTATIONS.some(({ field: [property] }) => expect[property] !== undefined)) {
    throw new Error("limits on outage, availability, latency and recovery require a probe");
  }
}

function defaultDuration({ seed, checks = [] }: Scenario, steps: readonly Step[]): number {
  const times = [...steps.map(({ atMs = 0, forMs = 0 }) => atMs + forMs), ...checks.map(({ atMs = 0 }) => atMs)];
  const ends = times.filter((it) => it !== Infinity);
  const isTimed = seed === undefined && ends.length > 0 && steps.every(({ atMs }) => atMs !== undefined);
  return ends.reduce((longest, end) => Math.max(longest, end + TAIL_MS), isTimed ? 0 : DURATION_MS);
}

function planFault(fault: CustomFault): CustomFault {
  checkFields(FIELDS.fault, fault, ["name"]);
  if (!/^[\w.-]+$/.test(fault.name ?? "")) throw new Error("its name must consist of letters, digits and dashes");
  if ([...OPERATION_KINDS, ...PATTERN_NAMES].includes(fault.name))
    throw new Error("its name is that of a built-in kind");
  if (fault.command === undefined) throw new Error("command is required");
  return withCommand(fault);
}

function planCheck(check: Check, probes: ReadonlySet<string>, durationMs: number): Check {
  checkFields(FIELDS.check, check, ["run"]);
  const { atMs, probe, passes, running, minRunning, job, region, live, command, run } = check;
  requireOne("probe, command, running and min_running", probe, command, running, minRunning, run);
  if (probe !== undefined && !probes.has(probe)) requireKnown("probe", probe, [...probes]);
  if (!(atMs <= durationMs || atMs === Infinity))
    throw new Error(`"at" must be a time within the run's duration of ${formatDuration(durationMs)}, or "end"`);
  if (passes !== undefined && (probe ?? command) === undefined) throw new Error("passes requires probe or command");
  if (live && (running ?? minRunning) === undefined) throw new Error("live requires running or min_running");
  if ((job ?? region) !== undefined && (running ?? minRunning) === undefined) {
    const hint = command === undefined ? "" : "; to run a command inside a region, set from";
    throw new Error(`job and region require running or min_running${hint}`);
  }
  // A copy, because a run identifies its checks by reference, and a scenario may list one twice.
  return { ...withCommand(check) };
}
