/** One simulation run. The seed determines the world, its faults and its clients, and the checks report violations. */

import { hasStretchedLease, judge, unserved, unsettled } from "./checks/end.ts";
import { differences, type Ends, withoutUpdate } from "./checks/same-end.ts";
import type { Scenario } from "./failover/plan.ts";
import { playFailover } from "./failover/play.ts";
import { drawFaults, type Fault, Faults } from "./faults/faults.ts";
import { drawLostResponses } from "./faults/lost-responses.ts";
import { drawSlowDisks } from "./faults/slow-disks.ts";
import { drawUpgrades } from "./faults/upgrades.ts";
import { drawWrongClocks } from "./faults/wrong-clocks.ts";
import { type SeededRandom, seededRandom } from "./kernel/random.ts";
import type { Scenario as SingletonScenario } from "./singleton/plan.ts";
import { playSingleton } from "./singleton/play.ts";
import type { Reached } from "./situations.ts";
import { tearDown } from "./teardown.ts";
import { Workload } from "./workload/workload.ts";
import { startFollowers } from "./world/follower.ts";
import { type Parts, REAL_PARTS } from "./world/parts.ts";
import { type Failure, type RegionShape, World, type WorldOptions } from "./world/world.ts";

export interface Plan {
  readonly seed: number;
  readonly world: Omit<WorldOptions, "parts" | "verbose">;
  /** The time at which the faults end and the clients stop. */
  readonly calmMs: number;
  readonly faults: readonly Fault[];
  /** When many jobs are submitted to the first region at once. */
  readonly rushesMs?: readonly number[];
  /** Runs a failover scenario instead of the usual clients and their checks. */
  readonly failover?: Scenario;
  /** Runs a singleton scenario instead of the usual clients and their checks. */
  readonly singleton?: SingletonScenario;
}

export interface RunResult {
  readonly failures: readonly Failure[];
  /** A hash of all events. Identical runs have the same digest. */
  readonly digest: number;
  readonly events: number;
  /** Virtual milliseconds. */
  readonly tookMs: number;
  readonly entries: number;
  readonly operations: number;
  readonly blockingAnswers: number;
  readonly launches: number;
  readonly terms: number;
  readonly reached: Reached;
  /** For how long regions had no leader, before the teardown. */
  readonly leaderlessMs: number;
  /** For each read replica, the last time at which it lagged behind its region. */
  readonly copiesBehindAtMs: readonly number[];
  /** Summaries of the job's instances, during the faults and after them. Set only for a failover or singleton run. */
  readonly ends?: Ends;
  readonly trace: readonly string[];
}

export type Played = Pick<RunResult, "operations" | "copiesBehindAtMs" | "ends">;

export interface RunOptions {
  readonly parts?: Parts;
  readonly verbose?: boolean;
}

const BEGIN_MS = 2500;
/** The minimum fault-free time before the final checks, so that this time includes periodic launches. */
const CALM_LEAST_MS = 26_000;
const CALM_MOST_MS = 120_000;
const RUSH_MS = 3000;
const STEP_MS = 1000;
/** The time allowed for rebuilding a lost log, once all servers are up. */
const REBUILD_MOST_MS = 40_000;
/** The longest lease that a leader asks for, and time for the next leader's first renewals. */
const STRETCHED_MOST_MS = 70_000;
/** A lone server believes its corrected clock after two minutes. */
const WRONG_TIME_MOST_MS = 140_000;

export function planOf(seed: number): Plan {
  const random = seededRandom(`plan ${seed}`);
  const regions: RegionShape[] = [
    { name: "eu", servers: random.pick([1, 2, 3, 3, 3]), workers: random.below(2), nodes: 3 + random.below(2) },
  ];
  if (random.chance(0.3)) regions.push({ name: "us", servers: 1 + random.below(2), workers: 0, nodes: 2 });
  const durability = random.child("durability").chance(0.6) ? "journal" : "log";
  const calmMs = Math.round(random.between(10_000, 28_000));
  const faults = drawFaults(random.child("faults"), regions, durability, BEGIN_MS, calmMs);
  // No upgrades with a log loss: Steppe does not promise to survive that loss while a server cannot start.
  const isMixed = random.child("mixed").chance(0.35) && !faults.some(({ kind }) => kind === "log-loss");
  const upgrades = isMixed ? drawUpgrades(random.child("upgrades"), regions, BEGIN_MS, calmMs) : [];
  const lost = drawLostResponses(random.child("lost responses"), regions, BEGIN_MS, calmMs);
  const rush = drawRush(random.child("rush"), regions[0] as RegionShape, calmMs);
  const slow = drawSlowDisks(random.child("slow disks"), regions, durability, BEGIN_MS, calmMs);
  // No wrong clocks during an upgrade: the previous release believes every clock, and its rules hold until it has ended.
  const clocks = isMixed ? [] : drawWrongClocks(random.child("wrong clocks"), regions, BEGIN_MS, calmMs);
  return {
    seed,
    world: {
      seed,
      regions,
      hasOutsideNats: seed % 4 === 3,
      // Small nodes make the plans of different workers conflict.
      nodeCpu: random.pick([1500, 1500, 4000]),
      server: {
        snapshotEntries: random.pick([40, 150, 100_000]),
        numSchedulers: random.pick([1, 2]),
        durability,
      },
      skewMs: random.pick([0, 50, 5000]),
      drift: random.pick([0, 0.001, 0.02]),
    },
    calmMs,
    faults: [...faults, ...upgrades, ...lost, ...slow, ...clocks, ...rush].sort((a, b) => a.atMs - b.atMs),
    rushesMs: rush.slice(0, 1).map(({ atMs }) => atMs),
  };
}

/**
 * May slow the region's servers for a rush of jobs. A worker is otherwise done before the next one gets an evaluation,
 * and no two plans ever compete for the same room.
 */
function drawRush(random: SeededRandom, { name, servers }: RegionShape, calmMs: number): Fault[] {
  if (!random.chance(0.5)) return [];
  const slow = {
    kind: "slow",
    byMs: 120,
    atMs: Math.round(random.between(BEGIN_MS, calmMs - RUSH_MS)),
    forMs: RUSH_MS,
  } as const;
  return Array.from({ length: servers }, (_, n) => ({ ...slow, machine: `${name}-server${n}` }));
}

export async function run(plan: Plan, options: RunOptions = {}): Promise<RunResult> {
  const result = await runOnce(plan, options);
  const controlPlan = withoutUpdate(plan);
  if (controlPlan === undefined || result.failures.length > 0) return result;
  const control = await runOnce(controlPlan, options);
  return control.failures.length > 0 ? control : { ...result, failures: differences(result, control) };
}

async function runOnce(plan: Plan, { parts = REAL_PARTS, verbose = false }: RunOptions): Promise<RunResult> {
  const world = new World({ ...plan.world, parts, verbose });
  const faults = new Faults(world, plan.faults);
  const { kernel } = world;
  // An unhandled rejection would end a real Node process, so it fails the run.
  const unhandled = (error: unknown) =>
    world.fail("unhandled rejection", error instanceof Error ? (error.stack ?? "") : String(error));
  process.on("unhandledRejection", unhandled);
  world.start();
  const played = await play(world, faults, plan);
  // The teardown has faults of its own, and stops every job, which must not pass for what the plan has reached.
  const reached = { ...world.reached };
  const { leaderlessMs } = world;
  if (world.failures.length === 0) await tearDown(world);
  for (const { life } of world.machines) life?.end();
  process.off("unhandledRejection", unhandled);
  return {
    failures: world.failures,
    digest: kernel.digest,
    events: kernel.events,
    tookMs: kernel.nowMs,
    entries: world.regions.reduce((sum, { logs }) => sum + (logs.newest?.lastIndex ?? 0), 0),
    ...played,
    blockingAnswers: world.blocking.judged,
    launches: world.regions.reduce((sum, { witness }) => sum + witness.launches.length, 0),
    terms: world.regions.reduce((sum, { witness }) => sum + (witness.state.lease?.Term ?? 0), 0),
    reached,
    leaderlessMs,
    trace: world.trace,
  };
}

function play(world: World, faults: Faults, plan: Plan): Promise<Played> {
  if (plan.failover) return playFailover(world, faults, plan.failover, plan.calmMs);
  if (plan.singleton) return playSingleton(world, faults, plan.singleton, plan.calmMs);
  return playWorkload(world, faults, plan);
}

async function playWorkload(world: World, faults: Faults, plan: Plan): Promise<Played> {
  const { kernel } = world;
  const workload = new Workload(world);
  const hasFailed = () => world.failures.length > 0;
  const followers = startFollowers(world);
  kernel.at(500, "clients begin", () => workload.start(plan.calmMs, plan.rushesMs ?? []));
  await kernel.runUntil(plan.calmMs, hasFailed);
  faults.heal();
  const isServed = () => world.regions.every((region) => unserved(region).length === 0);
  while (!hasFailed() && kernel.nowMs < plan.calmMs + REBUILD_MOST_MS && !isServed()) {
    await kernel.runUntil(kernel.nowMs + STEP_MS, hasFailed);
  }
  // A lease from the time of a slow disk outlasts the fault. If its holder has died, no server may lead until it expires.
  const stretched = () => world.regions.filter(hasStretchedLease);
  while (!hasFailed() && kernel.nowMs < plan.calmMs + STRETCHED_MOST_MS && stretched().length > 0) {
    await kernel.runUntil(kernel.nowMs + STEP_MS, hasFailed);
  }
  if (!hasFailed()) for (const { name } of stretched()) world.fail("lease", `${name}: the lease stays stretched`);
  const wrongTimes = () => world.regions.flatMap(({ time, witness }) => time.errorOf(witness.state) ?? []);
  const untilMs = kernel.nowMs + WRONG_TIME_MOST_MS;
  while (!hasFailed() && kernel.nowMs < untilMs && wrongTimes().length > 0) {
    await kernel.runUntil(kernel.nowMs + STEP_MS, hasFailed);
  }
  if (!hasFailed()) for (const text of wrongTimes()) world.fail("time", text);
  const calmMs = kernel.nowMs;
  workload.restoreNodes();
  await kernel.runUntil(calmMs + CALM_LEAST_MS, hasFailed);
  const isQuiet = () => workload.isDone && unsettled(world).length === 0;
  while (!hasFailed() && kernel.nowMs < calmMs + CALM_MOST_MS && !isQuiet()) {
    await kernel.runUntil(kernel.nowMs + STEP_MS, hasFailed);
  }
  if (!hasFailed()) judge(world, workload, calmMs);
  if (!hasFailed()) for (const follower of followers) follower.judge();
  for (const { life } of followers) life?.end();
  return { operations: workload.history.length, copiesBehindAtMs: followers.map(({ behindAtMs }) => behindAtMs) };
}
