// The liveness checks: when and where a singleton must run. Running nothing would satisfy the safety checks.
import { MILLISECOND } from "@steppe/model";
import type { MissedLaunch } from "@steppe/proto";
import { START_NS } from "../../kernel/life.ts";
import { describeRun, isRunning, type TaskRun } from "../../world/lease-node.ts";
import type { Region, World } from "../../world/world.ts";
import { crashes, isFlawed, JOB_ID, launchMs, PERIOD_MS, revisionOf } from "../job.ts";
import { NODE_DRAIN_MS } from "../operator.ts";
import type { Scenario } from "../plan.ts";

/**
 * The required outcome of an episode. `successionMs` has the exact time limits.
 *
 * - "stays": no task is stopped.
 * - "fails over": the next region starts after the TTL, and within 5 s more.
 * - "moves": the next region starts once the holder, which cannot run the job, has given up the lease.
 * - "tries again and moves": like "moves", but the holder first has one TTL to try another of its nodes.
 * - "hands over": the next region starts as soon as the old tasks have stopped.
 * - "gives up": like "hands over", but after one TTL.
 * - "waits": no other region starts.
 */
export type Expectation =
  | "stays"
  | "fails over"
  | "moves"
  | "tries again and moves"
  | "hands over"
  | "gives up"
  | "waits";

const FAILOVER_MS = 5000;
const HANDOVER_MS = 3000;
/**
 * A voting region times the lease's TTL from the last renewal, which can be shortly before the holder is lost, so a
 * failover may seem this much too early.
 */
const IN_FLIGHT_MS = 200;

export function* firstHolder({ runs }: World, { spec }: Scenario): Iterable<string> {
  const [first] = runs;
  if (first === undefined) yield "no task has started";
  else if (first.region !== spec.regions[0]) yield `${describeRun(first)} is not in the job's first region`;
}

/** Checks the scenario's `Expectation`, at the end of a run with a single episode of faults and commands. */
export function* asExpected(world: World, scenario: Scenario): Iterable<string> {
  const { expects, spec, beginMs } = scenario;
  const stranger = world.runs.find(({ region }) => region !== spec.regions[0]);
  if (expects === "waits") return yield* stranger ? [`${describeRun(stranger)} has started`] : [];
  const starts = world.runs.filter((run, n) => run.epoch !== world.runs[n - 1]?.epoch);
  const regions = starts.map(({ region }) => region).join();
  const expected = spec.regions.slice(0, expects === "stays" ? 1 : 2).join();
  if (regions !== expected) return yield `the holders were ${regions}, and should have been ${expected}`;
  const last = starts.at(-1) as TaskRun;
  const disturbed = world.runs.find(
    (it) => it.epoch === last.epoch && !it.hasCompleted && (it.isStopping || !isRunning(it)),
  );
  if (disturbed !== undefined) yield `${describeRun(disturbed)} was stopped`;
  if (expects === "stays") return;
  const [leastMs, mostMs] = successionMs(world, scenario);
  const tookMs = Math.round(last.startMs - beginMs);
  if (tookMs < leastMs || tookMs > mostMs)
    yield `${describeRun(last)} started after ${tookMs} ms, not after ${Math.round(leastMs)} to ${Math.round(mostMs)} ms`;
}

/**
 * The earliest and latest time at which the next region may start the job, counted from the scenario's `beginMs`,
 * allowing for fast and slow clocks.
 */
function successionMs({ options, runs }: World, scenario: Scenario): [number, number] {
  const { expects, spec, beginMs, runsMs, killTimeoutMs } = scenario;
  const { drift, skewMs } = options;
  const slowTtlMs = spec.ttlMs / (1 - drift);
  // A periodic job also waits for its next scheduled launch, by a clock that may be behind the last holder's.
  const untilLaunchMs = runsMs === undefined ? 0 : PERIOD_MS + 2 * (skewMs + drift * (beginMs + 3 * spec.ttlMs));
  if (expects === "fails over")
    return [spec.ttlMs * (1 - drift) - IN_FLIGHT_MS, slowTtlMs + FAILOVER_MS + untilLaunchMs];
  if (expects === "moves") return [0, 2 * slowTtlMs + FAILOVER_MS + untilLaunchMs];
  if (expects === "tries again and moves") return [0, 3 * slowTtlMs + FAILOVER_MS + untilLaunchMs];
  if (expects === "gives up") return [spec.ttlMs * (1 - drift), slowTtlMs + killTimeoutMs / (1 - drift) + FAILOVER_MS];
  const stoppedMs = Math.max(
    beginMs,
    ...runs.filter(({ region }) => region === spec.regions[0]).map(({ endMs }) => endMs),
  );
  // A node drain may let the tasks run until its deadline.
  const drainMs = scenario.commands.some(({ kind }) => kind === "drain node") ? NODE_DRAIN_MS + skewMs : 0;
  return [0, Math.min(stoppedMs - beginMs, (drainMs + killTimeoutMs) / (1 - drift)) + HANDOVER_MS + untilLaunchMs];
}

/** Returns the newest task if its region runs the job as specified and no task is being stopped. */
export function steadyRun({ runs, regions, kernel }: World, { runsMs }: Scenario): TaskRun | undefined {
  const last = runs.at(-1);
  const state = regions.find(({ name }) => name === last?.region)?.witness.state;
  const job = state?.jobs.get("default", JOB_ID)?.job;
  const running = runs.filter(isRunning);
  if (last === undefined || job === undefined || running.some(({ isStopping }) => isStopping)) return undefined;
  // A periodic job may run nothing between launches, so a recent launch is enough.
  if (runsMs !== undefined) return kernel.nowMs - last.startMs < 1.5 * PERIOD_MS ? last : undefined;
  // If an update has failed or is held back, the region runs the last version that was healthy in some region, which
  // lacks the task group `large` that an update may add.
  const { Status, Holds = [] } = state?.deployments.latest("default", JOB_ID)?.deployment ?? {};
  const isHalted = Status === "failed" || Holds.length > 0 || (Status === "blocked" && regions.some(hasFailed));
  const isRight = (it: TaskRun) => !crashes(it.job) && (isHalted || revisionOf(it.job) === revisionOf(job));
  const isOwed = (group: string) => !isHalted || group !== "large";
  const count = job.TaskGroups.filter(({ Name }) => isOwed(Name)).reduce((sum, { Count = 1 }) => sum + Count, 0);
  return count > 0 && running.filter(({ group }) => isOwed(group)).length === count && running.every(isRight)
    ? last
    : undefined;
}

function hasFailed({ witness }: Region): boolean {
  return [...witness.state.deployments.byId.values()].some(({ deployment }) => deployment.Status === "failed");
}

export function endOf({ runs }: World): string {
  const good = runs.filter((it) => isRunning(it) && !isFlawed(it.job));
  return `good tasks run in [${good.map(({ region }) => region)}]`;
}

/** A version that crashes or fits no node is never marked stable, or proved (successfully deployed in some region). */
export function* stableVersions({ regions }: World): Iterable<string> {
  for (const { name, witness } of regions) {
    const trusted = witness.state.jobs
      .get("default", JOB_ID)
      ?.versions.find((it) => (it.Stable || it.Proved) && isFlawed(it));
    if (trusted !== undefined) yield `${name} trusts revision ${revisionOf(trusted)}, which cannot run`;
  }
}

/**
 * Yields the scheduled times, up to the last launch before `untilMs`, that are unaccounted for. A time is accounted for
 * if its launch completed, still runs, had a count of 0, or was reported as missed.
 */
export function* unaccounted(
  { runs, options, regions }: World,
  missed: readonly MissedLaunch[],
  untilMs: number,
): Iterable<{ readonly text: string; readonly isQueued: boolean }> {
  const times = runs.filter(({ startMs }) => startMs <= untilMs).map(({ job }) => launchMs(job));
  // A scheduled time is not required if, by the fastest clock, it precedes the job's submission: only a region whose
  // clock is behind launches it.
  const submittedMs = (runs[0]?.startMs ?? 0) * (1 + options.drift) + options.skewMs;
  for (let ms = Math.min(...times); ms < Math.max(...times); ms += PERIOD_MS) {
    if (ms < submittedMs) continue;
    const ns = START_NS + ms * MILLISECOND;
    const launches = regions.map(({ witness }) => witness.state.jobs.get("default", `${JOB_ID}/periodic-${ns / 1e9}`));
    if (launches.some((it) => it?.job.TaskGroups.every(({ Count }) => Count === 0))) continue;
    const tasks = runs.filter((run) => launchMs(run.job) === ms);
    if (tasks.some((it) => it.hasCompleted || isRunning(it)) || missed.some(({ From, To }) => From <= ns && ns <= To))
      continue;
    yield {
      text: `the launch for ${ms / 1000} s ${tasks.length > 0 ? "was cut short" : "did not run"}, and is not reported as missed`,
      isQueued: launches.some((it) => it?.job.Status === "pending"),
    };
  }
}
