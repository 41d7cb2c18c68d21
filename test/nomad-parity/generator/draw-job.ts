// Draws a job and its releases from a seed. Pure.
import { type SeededRandom, seededRandom } from "../../../packages/sim/src/kernel/random.ts";
import { drawTasks } from "./draw-tasks.ts";
import { drawMeta, drawTags, PORT_LABELS, type Scope, some } from "./draw-values.ts";
import type { AgentRestarts, Dispatch, Ending, JobPlan, Release, Update } from "./plan.ts";

export function drawJob(seed: number): JobPlan {
  const job = drawOrdinaryJob(seed);
  const random = seededRandom(`chain ${seed}`);
  return mayUpdateQuickly(job) && random.chance(0.5) ? withQuickUpdates(job, random) : job;
}

/** A job whose play restarts the node agents, so that no other job can be played beside it. */
export function drawJobWithAgentRestarts(seed: number): JobPlan {
  const random = seededRandom(`agent restarts ${seed}`);
  let job: JobPlan;
  // A restart would race with the deadlines of a stuck release.
  do job = drawJob(random.below(2 ** 30));
  while (job.releases.some(({ ending }) => ending === "stuck"));
  const modes: AgentRestarts["whenStopping"][] = ["with servers", "without servers", "without servers"];
  const whenStopping = job.releases.at(-1)?.ending === "stopped" ? random.pick(modes) : undefined;
  return { ...job, agentRestarts: { whenSteady: whenStopping === undefined || random.chance(0.5), whenStopping } };
}

function mayUpdateQuickly({ type, releases }: JobPlan): boolean {
  return type === "service" && releases.every(({ ending }) => ending === "stopped");
}

/** Follows the job's last release with up to three that are superseded, and one that stays. */
function withQuickUpdates(job: JobPlan, random: SeededRandom): JobPlan {
  const update = { maxParallel: 1, canary: 0, autoPromote: false, autoRevert: false };
  // One allocation, because which of several an update takes first is not defined.
  const earlier = job.releases.map((it) => ({ ...it, count: 1, update, node: job.isPinned ? undefined : 1 }));
  const last = earlier.at(-1) as Release;
  const next = (name: string): Release => ({ ...last, name, node: last.node && random.pick([1, 2]) });
  // Whether Nomad runs the poststop task of a release that never started is a race.
  const tasks = last.tasks.filter(({ role }) => role !== "poststop");
  const superseded = Array.from({ length: random.pick([1, 1, 2, 3]) }, (_, n) => ({
    ...next(`superseded-${n}`),
    tasks,
    isSuperseded: true,
  }));
  const disk = random.pick([undefined, "sticky", "migrate", "migrate"] as const);
  return { ...job, disk, releases: [...earlier, ...superseded, next("final")] };
}

function drawOrdinaryJob(seed: number): JobPlan {
  const random = seededRandom(`job ${seed}`);
  const type = random.pick([
    "service",
    "service",
    "service",
    "service",
    "batch",
    "batch",
    "batch",
    "system",
    "sysbatch",
  ] as const);
  const isBatch = type.endsWith("batch");
  const dispatch = isBatch && random.chance(0.5) ? drawDispatch(random.child("dispatch")) : undefined;
  const [jobMeta, groupMeta] = [drawMeta(random, "job"), drawMeta(random, "group")];
  const scope = {
    isPinned: type.startsWith("sys") || random.chance(0.5),
    ports: some(random, PORT_LABELS, 0.4),
    metaKeys: [
      ...Object.keys({ ...jobMeta, ...groupMeta }),
      ...(dispatch?.required ?? []),
      ...(dispatch?.optional ?? []),
    ],
  };
  const reschedules = type.startsWith("sys") ? 0 : random.pick([0, 0, 0, 1, 1, 2]);
  const drawReleases = {
    service: serviceReleases,
    system: systemReleases,
    batch: batchRelease,
    sysbatch: batchRelease,
  };
  const releases = drawReleases[type](random.child("releases"), scope, reschedules);
  return {
    id: random.pick(["app", "my-app", "shop.api", "Report_2"]),
    type,
    group: random.pick(["g", "web-tier", "cache.v1"]),
    isPinned: scope.isPinned,
    jobMeta,
    groupMeta,
    ports: scope.ports,
    // Whether Nomad counts a revert as a reschedule depends on how soon it follows the failure.
    reschedules: releases[1]?.ending === "task fails" && releases[1].update?.autoRevert ? 0 : reschedules,
    rulesIn: random.pick(["job", "group"]),
    isPeriodic: isBatch && random.chance(0.2),
    dispatch,
    disk: undefined,
    releases: type === "sysbatch" ? releases.map((it) => ({ ...it, count: 1 })) : releases,
  };
}

function drawDispatch(random: SeededRandom): Dispatch {
  const required = some(random, ["user", "input-file"], 0.5);
  const optional = some(random, ["limit", "dry-run", "out.format", "owner"], 0.5);
  const given = [...required, ...some(random, optional, 0.5)];
  return {
    required,
    optional,
    meta: Object.fromEntries(given.map((key) => [key, random.pick(["ada", "a b", "", "$HOME", "50%"])])),
    payload: random.pick([undefined, "payload\n", '{"ü": 1}']),
  };
}

function batchRelease(random: SeededRandom, scope: Scope, reschedules: number): Release[] {
  const ending = random.pick<Ending>([
    "mains end",
    "mains end",
    "leader ends",
    "leader ends",
    "task fails",
    "task fails",
    "poststop fails",
    "stopped",
  ]);
  const mayHavePoststop = ending !== "task fails" || reschedules === 0;
  const tasks = drawTasks(random, scope, { ending, isBatch: true, mayFailEarly: true, mayHavePoststop });
  return [{ ...tasks, name: "first", count: random.pick([1, 1, 1, 1, 2]), tags: [], update: undefined, isBad: false }];
}

function systemReleases(random: SeededRandom, scope: Scope): Release[] {
  const update = { maxParallel: 1, canary: 0, autoPromote: false, autoRevert: random.chance(0.5) };
  const names = random.chance(0.5) ? ["first"] : ["first", "second"];
  return names.map((name) => lasting(random.child(name), scope, "stopped", { name, count: 1, update, isBad: false }));
}

function serviceReleases(random: SeededRandom, scope: Scope): Release[] {
  const story = random.pick([
    "stop",
    "crash",
    "crash",
    "bad start",
    "in place",
    "update",
    "update",
    "bad update",
    "bad update",
  ]);
  const canary = random.pick([0, 0, 1]);
  const update: Update = {
    maxParallel: random.pick([1, 2]),
    canary,
    autoPromote: canary > 0 && random.chance(0.5),
    autoRevert: random.chance(0.5),
  };
  const count = random.pick([1, 1, 2]);
  const release = (name: string, ending: Ending, more: Partial<Release> = {}) =>
    lasting(random.child(name), scope, ending, { name, count, update, isBad: false, ...more });
  // One allocation at a time, or a second one would be stopped at a moment that nothing defines.
  const bad = { isBad: true, update: { ...update, maxParallel: 1 } };
  if (story === "crash") return [release("first", "task fails")];
  if (story === "bad start") return [release("first", "task fails", { ...bad, count: 1 })];
  const first = release("first", "stopped");
  if (story === "in place") return [first, { ...first, count: random.pick([1, 2]), tags: [...first.tags, "changed"] }];
  if (story === "update")
    return [first, release("second", "stopped", { count: random.pick([count, count, 3 - count]) })];
  if (story === "bad update")
    return [first, release("second", random.pick(["task fails", "task fails", "stuck"]), bad)];
  return [first];
}

function lasting(
  random: SeededRandom,
  scope: Scope,
  ending: Ending,
  rest: Pick<Release, "name" | "count" | "update" | "isBad">,
): Release {
  const wanted = { ending, isBatch: false, mayFailEarly: rest.isBad, mayHavePoststop: ending === "stopped" };
  return { ...drawTasks(random, scope, wanted), tags: drawTags(random, scope), ...rest };
}
