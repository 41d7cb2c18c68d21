// The trials of a search, as a pure function of the scenario, the seed and the trial's number.
//
// After the scenario's own steps comes a sweep for each kind of fault, which hits every region of the jobs once. Most
// violations need only one fault in the right place, which random faults would take many trials to try. Each
// pattern has a sweep too. Then random trials without patterns alternate with random trials with patterns. So a seed
// with patterns still gives every trial that it gives without them.
import { fitPlan, newLayout, withRequirements } from "../scenario/fit.ts";
import {
  kindsOf,
  longestLeaseMs,
  patternSweepSteps,
  patternsOf,
  possiblePatterns,
  randomSteps,
  sweepSteps,
} from "../scenario/generate.ts";
import { LONG_TAIL_MS, type Plan, TAIL_MS, withSteps } from "../scenario/plan.ts";
import { isFaultStep, type PlannedStep } from "../scenario/steps.ts";

/** In the order of their sweeps. By default, a search also has every pattern that it can use. */
export const SEARCH_KINDS: readonly string[] = ["partition", "crash", "freeze"];
const RANDOM_TRIAL_MS = 60_000;
/** Room for some faults that outlast a singleton's lease. */
const RANDOM_TRIAL_LEASES = 5;
/** Faults overlap in one in this many random trials. */
const OVERLAP_EVERY = 3;
/** The sweeps of these kinds restart a service, so they watch it for longer after the last fault. */
const LONG_TAIL_KINDS: readonly string[] = ["crash", "power-loss", "corrupt", "all-at-once"];
/** One in this many random trials also watches for longer. */
const LONG_TAIL_EVERY = 5;

/** Returns the plan of each trial, counted from 0. Throws if the scenario cannot be searched. */
export function planTrials(scenario: Plan, seed: number, asked?: readonly string[]): (n: number) => Plan {
  if (scenario.jobs.length === 0 && scenario.project === undefined)
    throw new Error("a search requires a job or a Compose file, at whose services to aim the faults");
  if (scenario.workloads.length + scenario.probes.length + scenario.checks.length === 0)
    throw new Error("nothing to test: specify a workload or a probe");
  const { cluster } = withRequirements({ ...scenario, kinds: asked ?? SEARCH_KINDS });
  const base = { ...scenario, cluster };
  const layout = newLayout(base);
  const { jobs, workloads, faults } = scenario;
  const durationMs = Math.max(RANDOM_TRIAL_MS, RANDOM_TRIAL_LEASES * longestLeaseMs(scenario));
  // Far apart, so that searches with the seeds 1, 2 and 3 share no trial.
  const optionsOf = (n: number) => ({ jobs, workloads, faults, aim: true, seed: seed + n * 2 ** 32, durationMs });
  const given = asked ?? [...SEARCH_KINDS, ...possiblePatterns(optionsOf(0), layout), ...patternsOf({ faults })];
  const kinds = kindsOf({ kinds: given, faults }, layout).sort((a, b) => given.indexOf(a) - given.indexOf(b));
  const patterns = patternsOf({ kinds: given, faults });
  const hasFaults = scenario.steps.some(isFaultStep);
  // Steps and checks between the start and the end are timed for the scenario's own faults, so other trials omit them.
  const applies = ({ atMs }: { readonly atMs: number }): boolean => !hasFaults || atMs === 0 || atMs === Infinity;
  const steps = scenario.steps.filter((it) => applies(it) && !isFaultStep(it));
  const common = { ...base, steps, checks: scenario.checks.filter(applies) };
  const ofOperations = (n: number): PlannedStep[] => {
    const kind = kinds[n];
    if (kind !== undefined) return sweepSteps(kind, { ...optionsOf(n), kinds }, layout);
    return randomSteps({ ...optionsOf(n), kinds, overlap: (n - kinds.length + 1) % OVERLAP_EVERY === 0 }, layout);
  };
  const withPatterns = (n: number): PlannedStep[] => {
    const [pattern, options] = [patterns[n], { ...optionsOf(n + 0.5), kinds: given }];
    return pattern === undefined ? randomSteps(options, layout) : patternSweepSteps(pattern, options, layout);
  };
  const generate = (n: number): PlannedStep[] => {
    const random = n - kinds.length - patterns.length;
    if (n < kinds.length || patterns.length === 0) return ofOperations(n);
    if (random < 0 || kinds.length === 0) return withPatterns(n - kinds.length);
    const turn = Math.floor(random / 2);
    return random % 2 === 0 ? ofOperations(kinds.length + turn) : withPatterns(patterns.length + turn);
  };
  const hasLongTail = (n: number): boolean => {
    const sweeps = [...kinds, ...patterns];
    return n < sweeps.length ? LONG_TAIL_KINDS.includes(sweeps[n] ?? "") : (n - sweeps.length) % LONG_TAIL_EVERY === 0;
  };
  const trial = (n: number): Plan => {
    if (hasFaults && n === 0) return base;
    const index = hasFaults ? n - 1 : n;
    return withSteps(common, [...steps, ...generate(index)], hasLongTail(index) ? LONG_TAIL_MS : TAIL_MS);
  };
  // Rejects a kind that the cluster does not support before the first trial, and not at its turn.
  for (let n = 0; n <= kinds.length + patterns.length; n++) fitPlan(trial(n), layout);
  return trial;
}
