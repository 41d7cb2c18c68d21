/** The checks that run once all faults have ended and the regions have had time to settle. */

import { checkExactlyOnce, checkLinearizable, jobRegister } from "@steppe/checkers";
import { LOG_VERSION } from "@steppe/state";
import { PERIOD_S } from "../workload/jobs.ts";
import type { Workload } from "../workload/workload.ts";
import { TIMES } from "../world/machine.ts";
import type { Region, World } from "../world/world.ts";

/** Returns one line for each piece of work that is still unfinished. */
export function unsettled(world: World): string[] {
  return world.regions.flatMap((region) => {
    const down = region.machines.filter(({ life }) => life === undefined).map(({ name }) => `${name} is down`);
    return [
      ...down,
      ...unserved(region),
      ...(region.witness.state.logVersion === LOG_VERSION ? [] : [`${region.name} has not raised its log version`]),
      ...queuedWrites(region),
      ...(globalTokens(region) === globalTokens(world.authoritative) ? [] : [`${region.name} has other global tokens`]),
      ...openEvaluations(region),
      ...unfinishedJobs(region),
    ];
  });
}

/** Returns the reasons why the region is not yet fully available to its clients. */
export function unserved({ name, logs, servers }: Region): string[] {
  const idle = servers.filter(({ serves }) => !serves).map((server) => `${server.name} does not serve`);
  // If NATS lost records but all of them were appended again, the servers match the log, which needs no rebuild.
  const { newest } = logs;
  const isWhole = servers.every(
    ({ held }) => held?.epoch === newest?.identity.epoch && held?.index === newest?.lastIndex,
  );
  return logs.isLost && !isWhole ? [`${name} has not rebuilt its log`, ...idle] : idle;
}

/** Whether the region's lease is longer than configured, as a leader asks for while the log is slow. */
export function hasStretchedLease({ witness: { state } }: Region): boolean {
  return (state.lease?.Expires ?? 0) - state.time > (TIMES.leaseTtlMs + 1) * 1e6;
}

function globalTokens({ witness }: Region): string {
  return [...witness.state.acl.tokens.values()]
    .flatMap(({ Global, SecretID }) => (Global ? [SecretID] : []))
    .sort()
    .join();
}

function queuedWrites({ name, witness }: Region): string[] {
  return [...witness.state.queuedWrites.values()]
    .filter(({ Queued }) => Queued?.Status !== "done")
    .map(({ Queued }) => `${name}: write ${Queued?.ID} for ${Queued?.Region} is ${Queued?.Status}`);
}

function openEvaluations({ name, witness }: Region): string[] {
  return [...witness.state.evaluations.byId.values()]
    .filter(({ Status }) => Status === "pending")
    .map(({ ID, JobID, TriggeredBy }) => `${name}: evaluation ${ID} of ${JobID} (${TriggeredBy}) is still pending`);
}

/** Lists the jobs that have not reached their desired state. The nodes have capacity for all jobs. */
function unfinishedJobs({ name, witness }: Region): string[] {
  return [...witness.state.jobs.byKey.values()].flatMap(({ job, allocations }) => {
    const here = `${name}: job ${job.ID} version ${job.Version}`;
    const live = [...allocations].filter(({ terminal }) => !terminal);
    if (job.Stop) return live.length === 0 ? [] : [`${here} is stopped and has ${live.length} live allocations`];
    if (job.Periodic !== undefined) return [];
    // A periodic job always has a child that has only just started, so children get 15 s to finish.
    if (job.ParentID !== "" && witness.state.time - job.SubmitTime < 15e9) return [];
    if (job.Type === "batch") return job.Status === "dead" ? [] : [`${here} is ${job.Status}, not dead`];
    return job.TaskGroups.flatMap((group) => {
      const running = live.filter(
        ({ TaskGroup, ClientStatus }) => TaskGroup === group.Name && ClientStatus === "running",
      );
      const statuses = live
        .map(({ Name, DesiredStatus, ClientStatus }) => `${Name} ${DesiredStatus}/${ClientStatus}`)
        .join(", ");
      return running.length === group.Count && live.length === running.length
        ? []
        : [`${here} has ${running.length} of ${group.Count} running (${statuses})`];
    });
  });
}

/** Checks the whole run, and records failures in `world`. `calmMs` is the start of the fault-free period. */
export function judge(world: World, workload: Workload, calmMs: number): void {
  for (const { witness, logs } of world.regions) witness.show(logs.newest?.tip);
  for (const text of unsettled(world)) world.fail("settled", text);
  if (!workload.isDone) world.fail("settled", "a client still waits for an answer");
  world.blocking.judgeOpen();
  const effects = world.regions.flatMap(({ witness }) => witness.effects.map(({ mark }) => mark));
  for (const { text } of checkExactlyOnce(workload.history, effects)) world.fail("exactly once", text);
  for (const region of world.regions) judgeTicks(world, region, calmMs);
  for (const { text } of checkLinearizable(workload.history, jobRegister)) world.fail("linearizable", text);
}

/** Every periodic tick since the leadership settled must have been launched. `Witness` checks for duplicates. */
function judgeTicks(world: World, { name, witness, servers }: Region, calmMs: number): void {
  // The newest ticks get 3 s to launch, by the clock that is furthest behind. That is the region's own if a lone
  // server's has just jumped ahead.
  const wallsNs = world.regions.flatMap(({ servers }) => servers.map(({ life }) => life?.clock.wallNs() ?? 0));
  const regionNs = servers.length === 1 ? servers[0]?.server?.opened.replica.clock.wallNs() : undefined;
  const toMs = Math.min(...wallsNs, regionNs ?? Infinity) / 1e6 - 3000;
  const elapsedMs = world.kernel.nowMs - calmMs;
  for (const { job } of witness.state.jobs.periodic) {
    if (job.Stop) continue;
    const launched = new Set(
      witness.launches.filter((launch) => launch.job === job.ID).map(({ tickNs }) => tickNs / 1e6),
    );
    const last = Math.max(0, ...launched);
    // The region gets 15 s after the faults to settle on a leader.
    const fromMs = Math.max(toMs - elapsedMs + 15_000, job.SubmitTime / 1e6);
    // A leader whose clock ran ahead may have launched future ticks, so the job cannot be checked.
    if (last > toMs + 2 * PERIOD_S * 1000) continue;
    for (let tick = Math.ceil(fromMs / 1000 / PERIOD_S) * PERIOD_S * 1000; tick <= toMs; tick += PERIOD_S * 1000) {
      if (!launched.has(tick)) world.fail("periodic", `${name}: tick ${tick / 1000} of ${job.ID} was not launched`);
    }
  }
}
