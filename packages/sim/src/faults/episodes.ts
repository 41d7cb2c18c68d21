// Building blocks for episodes. An episode is a related set of regional faults and operator commands.
import type { SeededRandom } from "../kernel/random.ts";
import type { RegionShape } from "../world/world.ts";
import type { Fault } from "./faults.ts";

/** The first region is the victim: the target of the episode. */
export type Regions = readonly [RegionShape, RegionShape, RegionShape, ...RegionShape[]];
export type When = Pick<Fault, "atMs" | "forMs">;
export type Episode<Command = never> = (regions: Regions, when: When, random: SeededRandom) => (Fault | Command)[];

export const REGION_NAMES = ["eu", "us", "ap", "sa", "af"] as const;
export const AUTHORITATIVE = REGION_NAMES[0];
export const WAYS = ["out", "in", "both"] as const;

export const crash: Episode = ([region], when) => [...down(region, "server", when), ...down(region, "node", when)];
export const noNodes: Episode = ([region], when) => down(region, "node", when);
export const isolate: Episode = ([{ name }], when, random) => [
  { kind: "regions-apart", region: name, way: random.pick(WAYS), ...when },
];
export const cutLink: Episode = ([one, other], when, random) => [cut(one, other, when, random)];
export const partialCut: Episode = ([one, ...others], when, random) =>
  others.slice(1).map((other) => cut(one, other, when, random));
export const split: Episode = (regions, when, random) =>
  regions.slice(0, 2).flatMap((one) => regions.slice(2).map((other) => cut(one, other, when, random)));

export function all<C>(...episodes: Episode<C>[]): Episode<C> {
  return (...given) => episodes.flatMap((episode) => episode(...given));
}

/** Delays the episode's start by `ms`, without moving its end. */
export function later<C>(ms: number, episode: Episode<C>): Episode<C> {
  return (regions, { atMs, forMs }, random) => episode(regions, { atMs: atMs + ms, forMs: forMs - ms }, random);
}

/** Makes the episode target the second region instead of the first. */
export function next<C>(episode: Episode<C>): Episode<C> {
  return ([first, second, third, ...rest], ...given) => episode([second, third, first, ...rest], ...given);
}

/** Applies the episode to every region except the first, which is the usual target. */
export function others<C>(episode: Episode<C>): Episode<C> {
  return (regions, ...given) => regions.slice(1).flatMap((region) => episode([region, ...regions], ...given));
}

/**
 * Repeats the episode. Some repeats last long enough for a failover (`steppe_failover_after`); no gap between them is
 * long enough for a failback (`steppe_failback_after`).
 */
export function flapping(episode: Episode): Episode {
  return (regions, when, random) => {
    const events: Fault[] = [];
    for (let { atMs } = when; atMs < when.atMs + when.forMs; ) {
      const forMs = random.pick([500, 2000, 6000, 14_000]);
      events.push(...episode(regions, { atMs, forMs }, random));
      atMs += forMs + 1000 + random.below(7000);
    }
    return events;
  };
}

export function down(region: RegionShape, kind: "server" | "node", when: When): Fault[] {
  const length = region[`${kind}s`];
  return Array.from({ length }, (_, n) => ({ kind: "crash", machine: `${region.name}-${kind}${n}`, ...when }));
}

export function cut(one: RegionShape, other: RegionShape, when: When, random: SeededRandom): Fault {
  return { kind: "link-cut", region: one.name, other: other.name, way: random.pick(WAYS), ...when };
}

/** A period between the two times that is longer than the leader's lease, and long enough for dozens of writes. */
export function drawWindow(random: SeededRandom, fromMs: number, untilMs: number): When {
  const forMs = Math.round(Math.min(untilMs - fromMs, random.between(4000, 15_000)));
  return { atMs: Math.round(random.between(fromMs, untilMs - forMs)), forMs };
}

export function shuffled(regions: readonly RegionShape[], random: SeededRandom): Regions {
  const ranked = regions.map((region) => ({ region, rank: random.fraction() })).sort((a, b) => a.rank - b.rank);
  return ranked.map(({ region }) => region) as unknown as Regions;
}

export function lasting<Command>(forMs: number, episode: Episode<Command>): Episode<Command> {
  return (regions, { atMs }, random) => episode(regions, { atMs, forMs }, random);
}

export function oneOf<C>(...episodes: Episode<C>[]): Episode<C> {
  return (regions, when, random) => random.pick(episodes)(regions, when, random);
}

/** The time from an update until the fault that follows it is healed. */
export const COMPARED_MS = 110_000;

/**
 * A job update, then a fault that outlasts the update's progress deadlines. `checks/same-end.ts` compares such a run
 * with a run without the update.
 */
export function faultAfter<C>(update: Episode<C>, fault: Episode<C>, delaysMs: readonly number[]): Episode<C> {
  return (regions, when, random) => [
    ...update(regions, when, random).map((it) => ({ ...it, isOfUpdate: true })),
    ...lasting(COMPARED_MS, later(random.pick(delaysMs), fault))(regions, when, random),
  ];
}
