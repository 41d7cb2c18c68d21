// The regions, job, faults and operator commands of a singleton run, drawn from its seed.
import { COMPARED_MS, REGION_NAMES, type Regions, shuffled } from "../faults/episodes.ts";
import type { Fault } from "../faults/faults.ts";
import { drawLostResponses } from "../faults/lost-responses.ts";
import { drawSlowDisks } from "../faults/slow-disks.ts";
import { type SeededRandom, seededRandom } from "../kernel/random.ts";
import type { Plan } from "../run.ts";
import type { RegionShape } from "../world/world.ts";
import type { Expectation } from "./checks/liveness.ts";
import { AFTER_UPDATE, EPISODE_NAMES, EPISODES, type Episode, type EpisodeName, NEEDS } from "./episodes.ts";
import type { Settings, Spec } from "./job.ts";
import { type Command, type CommandName, RANDOM_COMMANDS } from "./operator.ts";

export interface Scenario extends Settings {
  /** The spec of the first registration. */
  readonly spec: Spec;
  readonly commands: readonly Command[];
  /** The time of the first fault or command. */
  readonly beginMs: number;
  /** Set if the run has a single episode, and that episode has a required outcome. */
  readonly expects: Expectation | undefined;
  readonly losesData: boolean;
}

/** Restricts a plan to one episode and nothing else, normally in three regions. */
export interface Only {
  readonly episode: EpisodeName;
  readonly settings?: Partial<Settings>;
}

/**
 * When the job is first registered. By then every region has the management token and has switched its log to the
 * newest format.
 */
export const FIRST_RUN_MS = 5500;
/** When the first episode normally begins. By then the job is running. */
export const BEGIN_MS = 13_000;
export const TTL_MS = 15_000;
/** At this drift, the fastest clock is 10% faster than the slowest. */
const DRIFT_MAX = 0.0476;

/** Consecutive seeds cycle through `EPISODES`, the scripts of related faults and commands. */
export function singletonPlanOf(seed: number, only?: Only): Plan {
  const random = seededRandom(`singleton plan ${seed}`);
  const name = only?.episode ?? (EPISODE_NAMES[seed % EPISODE_NAMES.length] as EpisodeName);
  const [episode, promised]: readonly [Episode, Expectation?] = EPISODES[name];
  const isCompared = name in AFTER_UPDATE;
  const isAlone = only !== undefined || isCompared || random.chance(promised ? 0.5 : 0.25);
  const { hasSpares = false, ttlMs = TTL_MS, nodes = [], settings } = NEEDS[name] ?? {};
  const size = hasSpares ? 5 : only ? 3 : random.pick([3, 3, 3, 3, 3, 4, 5]);
  const running = random.pick([2, 3]);
  const regions = shuffled(
    REGION_NAMES.slice(0, size).map((it) => ({ name: it, servers: 1, workers: 0, nodes: 0 })),
    random,
  ).map((it, n) => ({
    ...it,
    servers: random.chance(n === 0 ? 0.3 : 0.08) ? 2 : 1,
    nodes: nodes[n] ?? (n < running || hasSpares ? random.pick([1, 1, 2]) : 0),
  })) as unknown as Regions;
  const names = regions.map((it) => it.name);
  const spec: Spec = {
    revision: 0,
    regions: names.slice(0, running),
    voters: hasSpares ? names.slice(0, 3) : names,
    groups: ["main"],
    crashes: false,
    count: random.pick([1, 1, 2]),
    ttlMs,
  };
  // In some runs, the faults coincide with the job's first registration, and with the first grant of its lease.
  const beginMs = !isAlone && random.chance(0.15) ? FIRST_RUN_MS + random.below(2500) : BEGIN_MS + random.below(1000);
  const hasSecondNode = regions[0].nodes > 1;
  const forMs = promised === "moves" ? (hasSecondNode ? 55_000 : 40_000) : 24_000 + random.below(6000);
  const drawn = [
    ...episode(regions, { atMs: beginMs, forMs }, random),
    ...(isAlone ? [] : drawMore(regions, beginMs, random)),
  ];
  const events = withinAssumption(drawn, spec, beginMs).sort((a, b) => a.atMs - b.atMs);
  const faults = events.filter((it) => "forMs" in it);
  const losesData = faults.some(isDataLoss);
  // A node that cannot receive still sends heartbeats, so the servers notice the fault only when it fails to start an
  // allocation.
  const triesAgain = hasSecondNode && faults.some((it) => it.kind === "cut-off" && it.way === "in");
  const expects = isAlone ? (promised === "moves" && triesAgain ? "tries again and moves" : promised) : undefined;
  return {
    seed,
    world: {
      seed,
      regions: regions.toSorted((a, b) => indexOf(a) - indexOf(b)),
      tasks: "leased",
      nodeCpu: 4000,
      server: {
        snapshotEntries: random.pick([40, 100_000]),
        numSchedulers: 1,
        durability: "journal",
        failoverHeartbeatTtlMs: random.pick([6000, 300_000]),
      },
      ...drawClocks(regions, losesData, random),
    },
    calmMs: Math.max(
      beginMs + (isCompared ? COMPARED_MS : 0),
      ...events.map((it) => it.atMs + ("forMs" in it ? it.forMs : 0)),
    ),
    faults,
    singleton: {
      ...drawSettings(random),
      ...settings,
      ...only?.settings,
      spec,
      commands: events.flatMap((it) => ("forMs" in it ? [] : it)),
      beginMs,
      expects,
      losesData,
    },
  };
}

/**
 * Draws up to two more `EPISODES`, mostly aimed at regions that have nodes to run the job, plus commands, short
 * faults, lost responses and slow disks.
 */
function drawMore(regions: Regions, beginMs: number, random: SeededRandom): ReturnType<Episode> {
  const events: ReturnType<Episode> = [];
  const meanwhile = () => beginMs + random.below(22_000);
  const withNodes = regions.filter(({ nodes }) => nodes > 0);
  for (let n = random.pick([0, 1, 1, 2]); n > 0; n--) {
    const victim = random.pick(random.chance(0.8) ? withNodes : regions);
    const order = [
      victim,
      ...shuffled(
        regions.filter((it) => it !== victim),
        random,
      ),
    ] as unknown as Regions;
    const [episode] = EPISODES[random.pick(EPISODE_NAMES.filter((it) => !(it in AFTER_UPDATE)))];
    events.push(...episode(order, { atMs: meanwhile(), forMs: 20_000 + random.below(4000) }, random));
  }
  for (let n = random.below(4); n > 0; n--)
    events.push({
      kind: random.pick<CommandName>(RANDOM_COMMANDS),
      region: random.pick(withNodes).name,
      atMs: meanwhile(),
    });
  for (let n = random.below(3); n > 0; n--) {
    const { name, nodes } = random.pick(regions);
    const machine = `${name}-${nodes > 0 && random.chance(0.4) ? "node0" : "leader"}`;
    const when = { machine, atMs: meanwhile(), forMs: 500 + random.below(5000) };
    events.push(
      random.pick<Fault>([
        { kind: "crash", ...when },
        { kind: "power-loss", ...when },
        { kind: "pause", ...when },
        { kind: "die-at-effect", count: 1 + random.below(100), ...when },
      ]),
    );
  }
  const untilMs = beginMs + 22_000;
  events.push(...drawLostResponses(random.child("lost responses"), regions, beginMs, untilMs));
  events.push(...drawSlowDisks(random.child("slow disks"), regions, "journal", beginMs, untilMs));
  return events;
}

/**
 * Removes the events that break the assumptions in docs/using/singletons.md. One voter that knows the job must keep its
 * data, so all data losses are removed if the faults begin before the job runs. After a data loss, the guarantee of one
 * region at a time relies on wall clocks, so such runs get no clock jumps.
 */
function withinAssumption(events: ReturnType<Episode>, { voters }: Spec, beginMs: number): ReturnType<Episode> {
  const losses = (voter: string) =>
    events.filter((it) => isDataLoss(it) && "region" in it && it.region === voter).length;
  const spared = voters.toSorted((a, b) => losses(a) - losses(b))[0];
  const isLeftOut = (it: Fault | Command) =>
    (isDataLoss(it) || it.kind === "bootstrap") && "region" in it && (it.region === spared || beginMs < BEGIN_MS);
  const kept = events.filter((it) => !isLeftOut(it));
  return kept.some(isDataLoss) ? kept.filter(({ kind }) => kind !== "clock-jump") : kept;
}

function isDataLoss({ kind }: Fault | Command): boolean {
  return kind === "wipe" || kind === "restore";
}

/**
 * Limits the skew: after a region that grants the lease loses its data, each new lease gets a higher number (epoch)
 * than the last only if wall clocks, drift included, differ by less than the TTL.
 */
function drawClocks(regions: Regions, losesData: boolean, random: SeededRandom) {
  const drift = random.pick([0, 0.001, DRIFT_MAX, DRIFT_MAX]);
  const isReplicated = regions.some(({ servers }) => servers > 1);
  const skewMs = random.pick(losesData || isReplicated ? [0, 50, 2000] : [0, 50, 2000, 30_000]);
  return { drift, driftsFully: random.chance(0.7), skewMs };
}

function drawSettings(random: SeededRandom): Settings {
  return {
    runsMs: random.chance(0.3) ? random.pick([500, 3000, 9000]) : undefined,
    exitsMs: random.pick([undefined, undefined, 50, 1500]),
    killTimeoutMs: random.pick([2000, 5000, 30_000]),
    hasDeployments: random.chance(0.5),
    autoReverts: random.chance(0.3),
    movesUnhealthy: random.chance(0.3),
  };
}

function indexOf({ name }: RegionShape): number {
  return (REGION_NAMES as readonly string[]).indexOf(name);
}
