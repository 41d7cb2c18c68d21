// Plays a singleton run: starts the job, applies faults and commands, and checks that exactly one region ends up
// running the job.
//
// The checks in `checks/` judge by the true start and end times of the simulated tasks. The simulation does not cover
// the real watchdog or drivers, frozen machines, forced launches, `region remove`, or regions on different releases.
import type { Job, SingletonStatus } from "@steppe/proto";
import type { JobView } from "@steppe/state";
import { hasUpdate } from "../checks/same-end.ts";
import type { Faults } from "../faults/faults.ts";
import type { Played } from "../run.ts";
import { describeRun, isRunning, type TaskRun } from "../world/lease-node.ts";
import type { World } from "../world/world.ts";
import { oneHolder, oneLaunch, risingEpochs } from "./checks/exclusive.ts";
import { asExpected, endOf, firstHolder, stableVersions, steadyRun, unaccounted } from "./checks/liveness.ts";
import { describeStatus, Viewer } from "./checks/status.ts";
import { isFlawed, JOB_ID } from "./job.ts";
import { type CommandName, Operator } from "./operator.ts";
import { BEGIN_MS, FIRST_RUN_MS, type Scenario } from "./plan.ts";

const SAFETY = { "one holder": oneHolder, epoch: risingEpochs, "one launch": oneLaunch };

const STEP_MS = 500;
/** How long the final holder must keep the lease: long enough to see whether another region takes the lease back. */
const STEADY_MS = 6000;
/**
 * How long after the faults one region must run the job steadily. The regions may have to wait out a lease whose TTL
 * the operator has doubled, then a lease holder that cannot place the job, and then a progress deadline.
 */
const CALM_MOST_MS = 165_000;
const REMEDIES_MAX = 2;

export async function playSingleton(world: World, faults: Faults, scenario: Scenario, calmMs: number): Promise<Played> {
  const { kernel, runs } = world;
  const operator = new Operator(world, scenario);
  const viewer = new Viewer(world, FIRST_RUN_MS);
  const expect = (check: string, wrongs: Iterable<string>) => {
    if (world.failures.length === 0) for (const wrong of wrongs) world.fail(check, wrong);
  };
  let judged = 0;
  const hasFailed = () => {
    for (; judged < runs.length; judged++)
      for (const [name, check] of Object.entries(SAFETY))
        for (const wrong of check(runs[judged] as TaskRun, runs.slice(0, judged))) world.fail(name, wrong);
    return world.failures.length > 0;
  };
  const runUntil = async (untilMs: number) => {
    if (!hasFailed()) await kernel.runUntil(untilMs, hasFailed);
  };

  // The job's first region must get the first lease, unless a fault begins during the first registration.
  if (scenario.beginMs >= BEGIN_MS) {
    await runUntil(BEGIN_MS - 1);
    expect("first holder", firstHolder(world, scenario));
  }
  await runUntil(calmMs - 1);
  const during = endOf(world);
  await runUntil(Math.max(calmMs, scenario.expects === undefined ? 0 : scenario.beginMs + scenario.spec.ttlMs));
  if (!hasFailed()) faults.heal();

  let steady = { epoch: 0, sinceMs: kernel.nowMs };
  const isSettled = () => {
    const { Status, Epoch } = viewer.status ?? {};
    return (
      steady.epoch > 0 && kernel.nowMs - steady.sinceMs >= STEADY_MS && Status === "held" && Epoch === steady.epoch
    );
  };
  let remedies = 0;
  while (!hasFailed() && !isSettled() && kernel.nowMs < calmMs + CALM_MOST_MS) {
    await runUntil(kernel.nowMs + STEP_MS);
    expect("stable", stableVersions(world));
    const epoch = operator.pending > 0 ? 0 : (steadyRun(world, scenario)?.epoch ?? 0);
    if (epoch !== steady.epoch) steady = { epoch, sinceMs: kernel.nowMs };
    // Random commands can leave a job that cannot run. The operator may repair the job, unless the scenario requires a
    // particular outcome.
    const isIdle = operator.pending === 0 && kernel.nowMs > Math.max(calmMs, operator.doneMs) + STEADY_MS / 2;
    const remedy = isIdle && scenario.expects === undefined ? remedyOf(world, operator, viewer.status) : undefined;
    if (remedy !== undefined && remedies < REMEDIES_MAX) {
      remedies += 1;
      operator.give({ kind: remedy, region: operator.spec.regions[0] as string });
    }
  }
  const running = runs.filter(isRunning).map(describeRun).join(", ") || "nothing";
  expect(
    "settled",
    // A run with a failed or held job update is instead compared with a run without it, by the `same end` check.
    isSettled() || hasUpdate(scenario)
      ? []
      : [`after healing, ${running} runs, and the status is ${describeStatus(viewer.status)}`],
  );
  if (scenario.expects !== undefined) expect(scenario.expects, asExpected(world, scenario));
  // Check a periodic job for missed launches. But a data loss can erase the record of launches, and a stopped job
  // launches nothing.
  if (scenario.runsMs !== undefined && !scenario.losesData && !operator.hasStopped) {
    // A launch that waits for capacity behind earlier launches has until `CALM_MOST_MS` after the faults. A known false
    // alarm: a former lease holder that is still rebuilding its log reports its missed launch too late.
    const settledMs = kernel.nowMs;
    const open = () => [...unaccounted(world, viewer.missed, settledMs)];
    const areAllQueued = () => open().length > 0 && open().every(({ isQueued }) => isQueued);
    while (!hasFailed() && areAllQueued() && kernel.nowMs < calmMs + CALM_MOST_MS)
      await runUntil(kernel.nowMs + STEP_MS);
    const wrong = open().map(({ text }) => text);
    expect("missed launch", wrong);
  }
  viewer.close();
  return { operations: runs.length, copiesBehindAtMs: [], ends: [during, endOf(world)] };
}

/**
 * The command, if one is needed, with which the operator repairs the job before the `settled` check. `mend` registers a
 * good version.
 */
function remedyOf(world: World, operator: Operator, status: SingletonStatus | undefined): CommandName | undefined {
  if (hasNothingToRun(world, operator)) return "mend";
  // The operator's change of the regions that vote on the lease has failed halfway, and the status advises a global
  // stop.
  return operator.hasFailedToChangeVoters && status?.Reason.includes("stop the job with -global")
    ? "stop -global"
    : undefined;
}

/**
 * Whether the job was stopped or scaled to 0 somewhere, is left in no region, or has a bad version in a region that
 * cannot fall back on a proved version.
 */
function hasNothingToRun({ regions }: World, { spec, hasStopped }: Operator): boolean {
  const entries = regions
    .filter(({ name }) => spec.regions.includes(name))
    .map(({ witness }) => witness.state.jobs.get("default", JOB_ID));
  const mayRun = (job: Job) => !isFlawed(job) && job.TaskGroups.every(({ Name }) => Name !== "large");
  const cannotRun = ({ job, versions }: JobView) =>
    job.TaskGroups.some(({ Count }) => Count === 0) ||
    !(mayRun(job) || mayRun(versions.findLast(({ Proved }) => Proved) ?? job));
  const stopped = entries.filter((it) => it?.job.Stop !== false);
  return entries.some((it) => it && cannotRun(it)) || stopped.length >= (hasStopped ? 1 : entries.length);
}
