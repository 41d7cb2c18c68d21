// The regions, job, faults and operator commands of a failover run, drawn from its seed.
import type { Fault } from "../faults/faults.ts";
import { type SeededRandom, seededRandom } from "../kernel/random.ts";
import type { Plan } from "../run.ts";
import type { RegionShape } from "../world/world.ts";

export interface JobRegion {
  readonly name: string;
  /** A standby's count is only its weight. */
  readonly count: number;
  readonly isStandby: boolean;
}

export interface Command {
  readonly kind: "update" | "drain" | "undrain";
  readonly region: string;
  readonly atMs: number;
}

export interface Scenario {
  readonly regions: readonly JobRegion[];
  readonly afterMs: number;
  readonly failbackMs: number;
  /** Whether updates go through deployments. */
  readonly isRolling: boolean;
  readonly commands: readonly Command[];
}

/** By then the job runs everywhere. */
export const BEGIN_MS = 20_000;
export const TASK_CPU = 250;

type When = Pick<Fault, "atMs" | "forMs">;
/** The first region is the victim. */
type Episode = (regions: Regions, when: When, random: SeededRandom) => (Fault | Command)[];
type Regions = readonly [RegionShape, RegionShape, ...RegionShape[]];

const WAYS = ["out", "in", "both"] as const;

const isolate: Episode = ([{ name }], when, random) => [
  { kind: "regions-apart", region: name, way: random.pick(WAYS), ...when },
];
const cutLink: Episode = ([one, other], when, random) => [
  { kind: "link-cut", region: one.name, other: other.name, way: random.pick(WAYS), ...when },
];

const EPISODES = {
  crash: ([region], when) => [...crash(region, "server", when), ...crash(region, "node", when)],
  isolate,
  "bad link": cutLink,
  "partial cut": ([one, ...others], when, random) =>
    others.slice(1).flatMap((other) => cutLink([one, other], when, random)),
  split: (regions, when, random) =>
    regions.slice(0, 2).flatMap((one) => regions.slice(2).flatMap((other) => cutLink([one, other], when, random))),
  "flapping region": flapping(isolate),
  "flapping link": flapping(cutLink),
  "no nodes": ([region], when) => crash(region, "node", when),
  "return without nodes": ([region], when) => [
    ...crash(region, "server", { ...when, forMs: Math.round(when.forMs * 0.4) }),
    ...crash(region, "node", when),
  ],
  drain: ([{ name: region }], { atMs, forMs }) => [
    { kind: "drain", region, atMs },
    { kind: "undrain", region, atMs: atMs + forMs },
  ],
} satisfies Record<string, Episode>;

/** Seeds take the episodes in turn, so that any ten in a row have them all. `only`: that one, and nothing else. */
export function failoverPlanOf(seed: number, only?: keyof typeof EPISODES): Plan {
  const random = seededRandom(`failover plan ${seed}`);
  const names = ["eu", "us", "ap", "sa", "af"].slice(0, only === undefined && random.chance(0.35) ? 5 : 3);
  const regions = names.map((name) => ({
    name,
    servers: random.pick([1, 1, 2]),
    workers: 0,
    nodes: random.pick([1, 2]),
  }));
  const draw = (episode: Episode, atMs: number) =>
    episode(shuffled(regions, random), { atMs, forMs: 35_000 + random.below(15_000) }, random);
  const all: Episode[] = Object.values(EPISODES);
  const events = draw(only ? EPISODES[only] : (all[seed % all.length] ?? isolate), BEGIN_MS);
  const meanwhile = () => BEGIN_MS + random.below(30_000);
  if (only === undefined) {
    if (random.chance(0.5)) events.push(...draw(random.pick(all), meanwhile()));
    if (random.chance(0.5)) events.push({ kind: "update", region: random.pick(names), atMs: meanwhile() });
    for (let n = random.below(3); n > 0; n--) {
      const machine = `${random.pick(names)}-leader`;
      events.push({ kind: "crash", machine, atMs: meanwhile(), forMs: 500 + random.below(5000) });
    }
  }
  events.sort((a, b) => a.atMs - b.atMs);
  const standby = random.chance(0.3) ? random.pick(names) : undefined;
  return {
    seed,
    world: {
      seed,
      regions,
      // With three instances a node, some regions have no room for their share.
      nodeCpu: TASK_CPU * random.pick([3, 16]),
      server: { snapshotEntries: random.pick([40, 100_000]), numSchedulers: 1, durability: "log" },
      skewMs: random.pick([0, 50, 5000]),
      drift: random.pick([0, 0.001]),
    },
    calmMs: Math.max(...events.map((it) => it.atMs + ("forMs" in it ? it.forMs : 0))),
    faults: events.filter((it) => "forMs" in it),
    failover: {
      regions: names.map((name) => ({ name, count: 1 + random.below(3), isStandby: name === standby })),
      afterMs: random.pick([5000, 10_000]),
      failbackMs: random.pick([10_000, 15_000]),
      isRolling: random.chance(0.7),
      commands: events.flatMap((it) => ("forMs" in it ? [] : it)),
    },
  };
}

function crash(region: RegionShape, kind: "server" | "node", when: When): Fault[] {
  const length = region[`${kind}s`];
  return Array.from({ length }, (_, n) => ({ kind: "crash", machine: `${region.name}-${kind}${n}`, ...when }));
}

/** Some cuts outlast the failover time; no pause between them lasts the failback time. */
function flapping(episode: Episode): Episode {
  return (regions, when, random) => {
    const events: ReturnType<Episode> = [];
    for (let { atMs } = when; atMs < when.atMs + when.forMs; ) {
      const forMs = random.pick([500, 2000, 6000, 14_000]);
      events.push(...episode(regions, { atMs, forMs }, random));
      atMs += forMs + 1000 + random.below(7000);
    }
    return events;
  };
}

function shuffled(regions: readonly RegionShape[], random: SeededRandom): Regions {
  const first = random.pick(regions);
  const others = regions.filter((it) => it !== first);
  const second = random.pick(others);
  return [first, second, ...others.filter((it) => it !== second)];
}
