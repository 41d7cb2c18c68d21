// Tries every order of commands and faults on the model in `small-world.ts`, and checks these invariants:
//
// 1. Total: once nothing changes, a connected majority of the regions that has a node runs the job's total count,
//    healthy, except for the instances on which a region is trying the bad version, which never becomes healthy.
// 2. Make before break: no region stops healthy instances if that leaves the job with fewer than its total, as far as
//    any region could know.
// 3. Proved: the bad version never counts as proved (successfully deployed), and starts in one region at a time.
// 4. Rest: the regions stop changing, and with nothing wrong each runs its own count.
//
// The model has no singleton, and its scheduler is not the real one.
import { hash } from "node:crypto";
import { majorityOf, sum } from "@steppe/model/arithmetic";
import type { planJob } from "../plan/plan.ts";
import {
  copyOf,
  deploymentOf,
  firstWorld,
  GROUPS,
  keyOf,
  knownCount,
  NAMES,
  ownOf,
  playRound,
  type Region,
  reaches,
  register,
  setVersion,
  type Version,
  type World,
} from "./small-world.ts";

const ROUNDS_TO_REST = 40;

/** Applies a command or fault to the world. Returns false if the event is impossible in this state. */
type Event = (world: World) => boolean;

const EVENTS: Record<string, Event> = {
  ...Object.fromEntries(NAMES.map((name) => [`${name} crashes or returns`, inRegion(name, crashOrReturn, true)])),
  "us is cut off or connected": inRegion("us", (it) => Object.assign(it, { isCut: !it.isCut })),
  "us loses or regains its nodes": inRegion("us", (it) =>
    Object.assign(it, { hasNodes: !it.hasNodes, instances: [[], []] }),
  ),
  "drain or undrain us": inRegion("us", (it) => Object.assign(it, { isDraining: !it.isDraining })),
  "drain or undrain eu": inRegion("eu", (it) => Object.assign(it, { isDraining: !it.isDraining })),
  "fail the last region that is down": ({ regions }) => {
    const [here, down] = [regions.findLast(({ isUp }) => isUp), regions.findLast((it) => !it.isUp && !it.isRemoved)];
    if (here === undefined || down === undefined || here.failed.includes(down.name)) return false;
    here.failed = [...here.failed, down.name];
    return true;
  },
  "remove eu": inRegion("eu", (it) => !it.isUp && !it.isRemoved && Object.assign(it, { isRemoved: true }), true),
  "good update": update("good"),
  "bad update": update("bad"),
  "revert us": inRegion("us", (it) => {
    if (it.version === "first") return false;
    setVersion(it, "first");
    return Object.assign(it, { isReverted: true, isStopped: false, proved: ["first"], deployment: cancelled(it) });
  }),
  "scale eu": inRegion(
    "eu",
    (it) => it.deployment.status === "successful" && it.own[0] === 1 && Object.assign(it, { own: [3, 1] }),
  ),
  "stop ap": inRegion(
    "ap",
    (it) => !it.isStopped && Object.assign(it, { isStopped: true, instances: [[], []], deployment: cancelled(it) }),
  ),
};

export interface Exploration {
  readonly states: number;
  /** The first violation found. The search is breadth-first, so no violation has fewer events. */
  readonly violation?: { readonly events: readonly string[]; readonly problem: string };
}

/**
 * Checks `plan` under every sequence of up to `depth` events. With `isHasty`, events are one planning round apart, too
 * soon for regions to react. Otherwise the regions settle between events.
 */
export function explore(plan: typeof planJob, depth: number, isHasty: boolean): Exploration {
  const digestOf = (world: World) => hash("md5", keyOf(world), "latin1");
  const [seen, resting] = [new Set<string>(), new Set<string>()];

  /**
   * Plays rounds until nothing changes. With `isHasty` the search does not continue from the final state, so this stops
   * at any state already checked.
   */
  const rest = (world: World, digest: string): { readonly digest: string; readonly problem?: string | undefined } => {
    for (let [rounds, last] = [0, digest]; rounds < ROUNDS_TO_REST; rounds++) {
      const problem = roundProblem(copyOf(world), world, plan);
      const next = digestOf(world);
      if (problem !== undefined || next === last) return { digest: next, problem: problem ?? restProblem(world) };
      if (isHasty && resting.has(next)) return { digest: next };
      if (isHasty) resting.add(next);
      last = next;
    }
    return { digest, problem: "the regions do not come to rest" };
  };

  const first = firstWorld();
  rest(first, "");
  let frontier = [{ world: first, events: [] as string[] }];
  for (let level = 1; level <= depth; level++) {
    const next: typeof frontier = [];
    for (const from of frontier) {
      for (const [name, event] of Object.entries(EVENTS)) {
        const [world, events] = [copyOf(from.world), [...from.events, name]];
        if (!event(world)) continue;
        const early = roundProblem(from.world, world, plan);
        const digest = digestOf(world);
        if (early === undefined && seen.has(digest)) continue;
        const rested = isHasty ? copyOf(world) : world;
        const end = rest(rested, digest);
        const problem = early ?? end.problem;
        if (problem !== undefined) return { states: seen.size, violation: { events, problem } };
        const isNew = isHasty || end.digest === digest || !seen.has(end.digest);
        seen.add(digest);
        if (!isHasty) seen.add(end.digest);
        if (isNew && level < depth) next.push({ world, events });
      }
    }
    frontier = next;
  }
  return { states: seen.size };
}

/**
 * Lets every running region plan and act once, and returns any violated invariant. `before` is the state of the model
 * as the regions' last reports showed it.
 */
function roundProblem(before: World, world: World, plan: typeof planJob): string | undefined {
  const healthyInAll = ({ regions }: World, group: number) => sum(regions.map((it) => healthyIn(it, group)));
  const justLost = GROUPS.map((group) => healthyInAll(before, group) - healthyInAll(world, group));
  const changes = playRound(world, plan);
  for (const { region, group, stopped, started } of changes) {
    const was = before.regions.find(({ name }) => name === region.name) as Region;
    const isAsked = ownOf(region, group) < ownOf(was, group);
    // Excuse the instances that were just lost, or that an update replaced in this round: no plan could know of them.
    const unknown = (justLost[group] ?? 0) + sum(changes.map((it) => (it.group === group ? it.replaced : 0)));
    // Total each region's lowest known count, since a lost region may have reported a scaling to only some regions.
    const knowers = [was, ...world.regions.filter((it) => reaches(region, it))];
    const total = sum(NAMES.map((_, n) => Math.min(...knowers.map((it) => knownCount(it, n, group)))));
    const healthy = healthyInAll(world, group) + unknown;
    if (stopped > 0 && !isAsked && healthy < total)
      return `${region.name} stopped healthy instances, leaving ${healthy} of ${total}`;

    if (region.proved.includes("bad") || (region.version === "bad" && region.deployment.status === "successful"))
      return `${region.name} trusts the bad version`;
    // The bad version starts in one region at a time, except that the region where it was submitted does not wait for
    // an unreachable region.
    const isOrigin = world.writes[region.write - 1]?.origin === region.name;
    const rival = world.regions.find(
      (it, n) =>
        it !== region &&
        !it.isRemoved &&
        !it.isDraining &&
        triesBad(it) &&
        !(isOrigin && (was.seen[n]?.silentFor ?? -1) >= 0),
    );
    if (started.includes("bad") && !was.deployment.hasPlaced && rival)
      return `${region.name} starts the bad version beside ${rival.name}`;
  }
  return undefined;
}

function restProblem({ regions }: World): string | undefined {
  const side = regions.filter((it) => it.isUp && !it.isCut);
  const known = regions.filter(({ isRemoved }) => !isRemoved);
  const failed = known.filter(({ name }) => side.some((it) => it.failed.includes(name)));
  const isAble = side.some((it) => it.hasNodes && !it.isStopped);
  for (const group of GROUPS) {
    const total = sum(NAMES.map((_, n) => Math.min(...side.map((it) => knownCount(it, n, group)))));
    const onTrial = (it: Region) =>
      (it.version === "bad" ? it.instances[group]?.filter(({ isHealthy }) => !isHealthy).length : 0) ?? 0;
    const running = sum(side.map((it) => healthyIn(it, group) + onTrial(it)));
    if (isAble && side.length + failed.length >= majorityOf(known.length) && running < total)
      return `${side.map(({ name }) => name)} run ${running} of ${total}`;
    const isWell = (it: Region) =>
      regions.every((other) => reaches(it, other) && other.write === it.write && other.version === it.version) &&
      it.hasNodes &&
      !it.isDraining &&
      it.instances.flat().every(({ version, isHealthy }) => isHealthy && version === it.version);
    const surplus = regions.find((it) => it.instances[group]?.length !== ownOf(it, group));
    if (surplus && regions.every(isWell)) return `${surplus.name} does not return to its own count`;
  }
  return undefined;
}

function healthyIn({ instances }: Region, group: number): number {
  return instances[group]?.filter(({ isHealthy }) => isHealthy).length ?? 0;
}

function triesBad({ version, instances }: Region): boolean {
  return version === "bad" && instances.flat().some((it) => it.version === "bad");
}

function inRegion(name: string, change: (region: Region) => unknown, evenIfDown = false): Event {
  return ({ regions }) => {
    const region = regions.find((it) => it.name === name) as Region;
    return (region.isUp || evenIfDown) && change(region) !== false;
  };
}

/** Undoes an operator's removal of a returning region, which starts with no current reports from the others. */
function crashOrReturn(region: Region): void {
  Object.assign(region, { isUp: !region.isUp, isRemoved: false, instances: [[], []] });
  region.seen = region.seen.map((it, n) =>
    NAMES[n] === region.name ? it : { ...it, silentFor: 0, healthyFor: -1, noNodesFor: -1, short: [] },
  );
}

/** An event that submits the version to the last region that is up. */
function update(version: Version): Event {
  return (world) => {
    const origin = world.regions.findLast(({ isUp }) => isUp);
    if (origin === undefined || world.writes.some((it) => it.version === version)) return false;
    world.writes = [...world.writes, { version, origin: origin.name }];
    register(world, origin, world.writes.length);
    return true;
  };
}

function cancelled({ deployment }: Region): Region["deployment"] {
  const hasEnded = deployment.status === "successful" || deployment.status === "failed";
  return hasEnded ? deployment : { ...deploymentOf("cancelled"), hasPlaced: deployment.hasPlaced };
}
