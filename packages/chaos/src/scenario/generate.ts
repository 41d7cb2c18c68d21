// Random faults as a pure function of the seed, the duration, the cluster's processes and, if they are aimed, the jobs.
import { createHash } from "node:crypto";
import {
  isFault,
  isSingleton,
  type JobSpec,
  OPERATION_KINDS,
  OPERATIONS,
  type Operation,
  type OperationKind,
  readOperation,
  regionsOf,
} from "@steppe/cluster";
import { requireKnown } from "../errors.ts";
import { countIn, leaseMsOf } from "../schema/job.ts";
import type { Scenario } from "../schema/scenario.ts";
import { type Layout, regionNames } from "../target/target.ts";
import { LEAD_IN_MS, leadIn, type PlannedStep } from "./steps.ts";

export interface RandomOptions extends Pick<Scenario, "kinds" | "overlap" | "aim"> {
  readonly jobs?: readonly JobSpec[];
  readonly seed: number;
  readonly durationMs: number;
}

type Choose = <T>(items: readonly T[]) => T;

/** The longest outlast a node's heartbeat, so that its allocations are replaced. */
const FAULT_SECONDS: readonly number[] = [6, 8, 10, 12, 15, 20, 30];
/** Long enough for most systems to fail over. */
const SWEEP_SECONDS: readonly number[] = [10, 12, 15];
/** With a singleton, faults are measured in leases. They end before its tasks do, around its expiry, or well after. */
const FAULT_LEASES: readonly number[] = [0.6, 0.8, 1, 1.2, 1.6, 1.6, 2];
const SWEEP_LEASES = 1.6;
const CALM_SECONDS: readonly number[] = [4, 6, 8];
/** Values of parameters, by their field or else by their type. Other parameters keep their defaults. */
const VALUES = new Map<string, readonly unknown[]>([
  ["switch", [false, false, true]],
  ["latency", [50, 150, 400]],
  // Never above the latency.
  ["jitterMs", [0, 10, 40]],
  ["share", [0, 0.02, 0.1]],
  ["offset", [-90_000, -10_000, 10_000, 90_000]],
]);

export function randomSteps(options: RandomOptions, layout: Layout): PlannedStep[] {
  const choose = chooser(options.seed);
  const regions = regionsToHit(options, layout);
  const lanes = options.overlap ? regions.map((region) => [region]) : [regions];
  return lanes.flatMap((lane) => drawLane(options, layout, lane, choose)).sort((a, b) => a.atMs - b.atMs);
}

/**
 * One fault of the kind on each region in turn or, if the jobs run in only one, on that and on each of their allocations.
 * A singleton is hit wherever it runs at the time.
 */
export function sweepSteps(kind: OperationKind, options: RandomOptions, layout: Layout): PlannedStep[] {
  const choose = chooser(options.seed);
  const all = regionsToHit(options, layout);
  const regions = all.filter((it) => instancesIn(it, options, layout).length > 0);
  const hasInstances = regions.length === 1 && OPERATIONS[kind].scope !== "region";
  const targets = regions.flatMap((region) => {
    const instances = hasInstances ? instancesIn(region, options, layout) : [];
    // A lone region has no links to others.
    const isPointless = OPERATIONS[kind].scope === "links" && regionNames(layout.processes).length === 1;
    return [...(isPointless ? [] : [region]), ...instances].map((target) => ({ region, target }));
  });
  targets.push(...holderTargets(kind, options).map((target) => ({ region: all[0] ?? "", target })));
  const leaseMs = longestLeaseMs(options);
  const next = dealer(targets, choose);
  let atMs = LEAD_IN_MS;
  return targets.flatMap((_, n) => {
    const { region, target } = next();
    const drawn = drawOperation(kind, region, { ...options, overlap: true }, layout, choose);
    const forMs = Math.max(choose(SWEEP_SECONDS) * 1000, Math.round(leaseMs * SWEEP_LEASES));
    const timing = { atMs, forMs, ...(n > 0 && { settle: true }) };
    atMs += timing.forMs + choose(CALM_SECONDS) * 1000;
    return stepsOf({ ...aimedAt(target, drawn, options), ...("oneWay" in drawn && { oneWay: false }) }, timing);
  });
}

/** 0 without a singleton. */
export function longestLeaseMs(options: Pick<RandomOptions, "jobs">): number {
  return Math.max(0, ...singletonsOf(options).map(leaseMsOf));
}

/** Those that keep allocations running. */
function singletonsOf({ jobs = [] }: Pick<RandomOptions, "jobs">): JobSpec[] {
  return jobs.filter((job) => isSingleton(job) && regionsOf(job, []).some((region) => countIn(job, region) > 0));
}

/** Selectors for the region that holds each singleton when the fault begins, for its node, and for its servers. */
function holderTargets(kind: OperationKind, options: RandomOptions): string[] {
  const { scope } = OPERATIONS[kind];
  const extents = scope === "processes" || scope === "links" ? ["|region", "#1", "|servers"] : ["|region"];
  return singletonsOf(options).flatMap(({ ID }) => extents.map((it) => `job:${ID}${it}`));
}

function aimedAt(target: string, drawn: Operation, options: RandomOptions): Operation {
  // The region that was drawn as the other end may be the holder by then.
  const needsPeer = "from" in drawn && drawn.from !== undefined && holderTargets(drawn.kind, options).includes(target);
  return { ...drawn, target, ...(needsPeer && { from: "*" }) } as Operation;
}

function regionsToHit(options: RandomOptions, layout: Layout): string[] {
  const all = regionNames(layout.processes);
  const candidates = singletonsOf(options).flatMap((job) => regionsOf(job, all));
  const regions = all.filter(
    (it) => !options.aim || candidates.includes(it) || instancesIn(it, options, layout).length > 0,
  );
  if (regions.length === 0)
    throw new Error("aim requires a service or system job, or a Compose service, at which to aim the faults");
  return regions;
}

/** A `wipe` needs a crash around it. */
function stepsOf(operation: Operation, timing: Pick<PlannedStep, "atMs" | "forMs" | "settle">): PlannedStep[] {
  if (!OPERATIONS[operation.kind].isDestructive || !("target" in operation)) return [{ ...timing, do: operation }];
  return [
    { ...timing, do: { kind: "crash", target: operation.target } },
    { atMs: timing.atMs, do: operation },
  ];
}

/** One fault after another in these regions, each undone before the next and before the end. */
function drawLane(options: RandomOptions, layout: Layout, regions: readonly string[], choose: Choose): PlannedStep[] {
  const { durationMs, overlap } = options;
  const nextKind = dealer(kindsOf(options, layout), choose);
  const nextRegion = dealer(regions, choose);
  // Runs below 30 s get shorter faults rather than none.
  const secondMs = Math.min(1_000, Math.ceil(durationMs / 30));
  const endMs = durationMs - 4 * secondMs;
  const leaseMs = longestLeaseMs(options);
  const lengthsMs =
    leaseMs > 0 ? FAULT_LEASES.map((it) => Math.round(it * leaseMs)) : FAULT_SECONDS.map((it) => it * secondMs);
  const steps: PlannedStep[] = [];
  for (let atMs = leadIn(durationMs); atMs + 6 * secondMs <= endMs; ) {
    const forMs = Math.min(choose(lengthsMs), endMs - atMs);
    const drawn = drawOperation(nextKind(), nextRegion(), options, layout, choose);
    // While faults overlap, a singleton may run nowhere. The faults that are not aimed at it hit its voters.
    const holders = options.aim && !overlap ? holderTargets(drawn.kind, options) : [];
    const hitsHolder = holders.length > 0 && choose([true, true, false]);
    const operation = hitsHolder ? aimedAt(choose(holders), drawn, options) : drawn;
    const timing = { atMs, forMs, ...(!overlap && steps.length > 0 && { settle: true }) };
    steps.push(...stepsOf(operation, timing));
    atMs += forMs + choose(CALM_SECONDS) * secondMs;
  }
  return steps;
}

export function kindsOf({ kinds, aim }: Pick<RandomOptions, "kinds" | "aim">, { shape }: Layout): OperationKind[] {
  const possible = OPERATION_KINDS.filter(
    (kind) => (isFault(kind) || OPERATIONS[kind].isDestructive) && (shape.docker || !OPERATIONS[kind].needsContainers),
  );
  for (const kind of kinds ?? []) requireKnown("kind of random fault", kind, possible);
  if (kinds?.length) return possible.filter((kind) => kinds.includes(kind));
  return possible.filter((kind) => OPERATIONS[kind].isRandomByDefault && (!aim || OPERATIONS[kind].reachesTasks));
}

/** A selector for each allocation that the jobs keep running in the region, and each Compose container. A singleton may be elsewhere. */
function instancesIn(region: string, { jobs = [] }: RandomOptions, { processes, services }: Layout): string[] {
  const numbered = (name: string, length: number): string[] => Array.from({ length }, (_, n) => `${name}#${n + 1}`);
  return [
    ...jobs
      .filter((job) => !isSingleton(job) && regionsOf(job, regionNames(processes)).includes(region))
      .flatMap((job) => numbered(`job:${job.ID}@${region}`, countIn(job, region))),
    ...services
      .filter((it) => it.region === region && !it.completes)
      .flatMap((it) => numbered(`service:${it.name}`, it.replicas)),
  ];
}

function drawOperation(
  kind: OperationKind,
  region: string,
  options: RandomOptions,
  layout: Layout,
  choose: Choose,
): Operation {
  const { parameters, scope, reachesTasks } = OPERATIONS[kind];
  // On a process without tasks these would be no more than `kill` and `pause`.
  const roles = reachesTasks && isFault(kind) ? ["client"] : OPERATIONS[kind].roles;
  const processes = layout.processes.filter((it) => it.region === region && (roles?.includes(it.role) ?? true));
  // Overlapping faults do not wait for recovery, so a particular instance may not be back yet.
  const instances = options.overlap ? [] : instancesIn(region, options, layout);
  const candidates = options.aim ? instances : processes.map(({ id }) => id);
  const rest = regionNames(layout.processes).filter((name) => name !== region);
  const peers = options.aim ? rest.filter((it) => instancesIn(it, options, layout).length > 0) : [];
  const others = peers.length > 0 ? peers : rest;
  // A lone region has no links to others.
  const isWhole =
    scope === "region" ||
    candidates.length === 0 ||
    ((scope !== "links" || others.length > 0) && choose([true, false]));
  const target = isWhole ? region : choose(candidates.sort());
  const fields = parameters.map(({ field, type, isRequired }) => {
    if (field === "target") return [field, target];
    if (type === "name" && isRequired) return [field, isWhole && others.length > 0 ? choose(others) : "*"];
    return [field, choose(VALUES.get(field) ?? VALUES.get(type) ?? [undefined])];
  });
  return readOperation({ kind, ...Object.fromEntries(fields) });
}

/** Deals every item once before any comes again, so that a short run is varied too. */
export function dealer<T>(items: readonly T[], choose: Choose): () => T {
  let deck: readonly T[] = [];
  return () => {
    if (deck.length === 0) deck = items;
    const item = choose(deck);
    deck = deck.filter((it) => it !== item);
    return item;
  };
}

/** The same choices for the same seed, on every machine. */
export function chooser(seed: number): Choose {
  let draws = 0;
  return <T>(items: readonly T[]) =>
    items[createHash("sha256").update(`${seed}/${draws++}`).digest().readUInt32BE() % items.length] as T;
}
