// The episodes (scripted events) of a simulation that tests failover: faults, operator commands, and combinations of
// both.

import {
  AUTHORITATIVE,
  all,
  crash,
  cutLink,
  down,
  type Episode as EpisodeOf,
  faultAfter,
  flapping,
  isolate,
  lasting,
  later,
  next,
  noNodes,
  oneOf,
  others,
  partialCut,
  REGION_NAMES,
  split,
  WAYS,
  type When,
} from "../faults/episodes.ts";
import type { Fault } from "../faults/faults.ts";
import type { SeededRandom } from "../kernel/random.ts";
import { FLAWS } from "../world/task-node.ts";
import type { Settings } from "./job.ts";
import type { Command, JobCommandName } from "./operator.ts";

export type Episode = EpisodeOf<Command>;

/**
 * Cuts the link between the first two regions in rollout order. No third region deploys before them, so none can have
 * proved the version by running it healthy.
 */
const cutFirstLink: Episode = (_, when, random) => [
  { kind: "link-cut", region: REGION_NAMES[0], other: REGION_NAMES[1], way: random.pick(WAYS), ...when },
];
const badTasks: Episode = ([{ name }], when, random) => [
  { kind: "bad-tasks", region: name, flaw: random.pick(FLAWS), ...when },
];
const drain: Episode = ([{ name: region }], { atMs, forMs }) => [
  { kind: "drain", region, atMs },
  { kind: "undrain", region, atMs: atMs + forMs },
];
const fail: Episode = ([victim, { name }], { atMs }) => [{ kind: "fail", region: name, other: victim.name, atMs }];
const remove: Episode = ([victim, { name }], { atMs }) => [{ kind: "remove", region: name, other: victim.name, atMs }];

const lostNode: Episode = ([{ name }], when) => [{ kind: "crash", machine: `${name}-node0`, ...when }];
const anyFault = oneOf(crash, isolate, drain, noNodes, lostNode, lasting(20_000, crash));
const shortLoss = lasting(20_000, oneOf(crash, noNodes));
/** Delays from an update to the fault, both before and after the update's progress deadline. */
const ANY_TIME = [4000, 9000, 35_000];
const reject = later(6000, inRegion(0, give("fail the deployment")));
/** Fails the deployment in the second or third region, during or after the turns of the earlier regions. */
const failLater: Episode = (regions, when, random) =>
  later(1000 + random.below(9000), inRegion(1 + random.below(2), give("fail the deployment")))(regions, when, random);
/** The region's servers restart with empty disks, and accept requests while they are still replaying the log. */
const slowRestart: Episode = ([region], { atMs }) => [
  ...down(region, "server", { atMs, forMs: 25_000 }).map((it) => ({ ...it, kind: "disk-loss" }) as Fault),
  { kind: "bad-log", region: region.name, recordMs: 400, atMs: atMs + 25_000, forMs: 45_000 },
];

/**
 * Each of these episodes runs without other faults, and then again without its job update. The `same end` check
 * requires both runs to end alike.
 */
export const AFTER_UPDATE = {
  "fault after a crashing update": faultAfter(give("bad update"), anyFault, ANY_TIME),
  "fault after an unplaceable update": faultAfter(give("unplaceable update"), anyFault, ANY_TIME),
  "fault after a failed rename": faultAfter(give("rename a group in a bad update"), anyFault, ANY_TIME),
  "fault beside a waiting canary": faultAfter(give("update"), anyFault, ANY_TIME),
  "fault after a rejected canary": faultAfter(all(give("update"), reject), anyFault, [9000]),
  "rejected canary without failover": faultAfter(all(give("update"), reject), inRegion(0, shortLoss), [9000]),
  "fault after a partial rollback": faultAfter(
    all(give("move counts and update"), failLater),
    anyFault,
    [11_000, 35_000],
  ),
  "fault after a rollback of all": faultAfter(all(give("update"), failLater), anyFault, [11_000, 35_000]),
  "counts that wait for a canary": faultAfter(give("move counts and update"), shortLoss, ANY_TIME),
  "scaling during a hold": faultAfter(
    inRegion(0, give("bad update")),
    all(inRegion(0, crash), later(20_000, inRegion(1, give("scale")))),
    [4000],
  ),
} satisfies Record<string, Episode>;

export const EPISODES = {
  crash,
  isolate,
  "bad link": cutLink,
  "partial cut": partialCut,
  split,
  "flapping region": flapping(isolate),
  "flapping link": flapping(cutLink),
  "no nodes": noNodes,
  "lost node": lostNode,
  "return without nodes": ([region], when) => [
    ...down(region, "server", { ...when, forMs: Math.round(when.forMs * 0.3) }),
    ...down(region, "node", when),
  ],
  "two losses": all(crash, later(12_000, next(crash))),
  wipe: (_, when, random) => wipe(random.pick(REGION_NAMES.slice(0, 3)), when, random),
  "wipe of the authoritative region": (_, when, random) => wipe(AUTHORITATIVE, when, random),
  "region fail": all(crash, later(3000, fail)),
  "bad tasks": badTasks,
  "loss beside bad tasks": all(crash, next(badTasks)),
  drain,
  "drain into bad tasks": all(later(1000, drain), others(badTasks)),
  "loss beside drains": all(others(drain), later(5000, crash), later(8000, fail)),
  "stop and start": (regions, when, random) =>
    all(give(random.pick(["stop", "stop -global"])), later(8000, give("start")))(regions, when, random),
  "GET and PUT": all(next(give("scale")), later(10_000, give("GET and PUT")), later(20_000, give("GET, edit and PUT"))),
  "preserved counts": all(next(give("scale")), later(10_000, give("update with PreserveCounts"))),
  "moved counts": give("move counts"),
  "changed setting": all(crash, later(15_000, next(give("change failback")))),
  "loss after scaling": all(give("scale"), later(8000, crash)),
  "scaling behind a bad link": all(cutLink, later(5000, give("scale")), later(12_000, crash)),
  "bad update": all(give("bad update"), later(35_000, give("revert -global"))),
  "bad update everywhere": all(give("bad update"), later(35_000, give("update"))),
  "repeated bad update": all(give("bad update"), later(20_000, give("move counts")), later(40_000, give("update"))),
  "reverted bad update": all(give("bad update"), later(10_000, give("revert"))),
  "stopped bad update": all(give("bad update"), later(10_000, give("stop"))),
  "bad update over a bad link": all(cutFirstLink, later(2000, give("bad update"))),
  "update over a bad link": all(cutFirstLink, later(2000, give("update"))),
  "update without nodes": all(noNodes, later(20_000, next(give("update")))),
  "revert during a loss": all(crash, later(15_000, next(give("update"))), later(35_000, others(give("revert")))),
  promotion: all(give("update"), later(8000, others(give("promote"))), later(16_000, give("promote -global"))),
  "renamed group": all(give("rename a group"), later(2000, next(crash))),
  "renamed group that crashes": all(give("rename a group in a bad update"), later(3000, next(crash))),
  "added or removed group": all(give("add or remove a group"), later(2000, next(crash))),
  "changed regions": all(give("add or drop a region"), later(8000, next(crash))),
  "second loss": all(crash, later(16_000, next(crash)), later(20_000, next(fail))),
  "region remove": all(crash, later(9000, remove)),
  purge: all(give("purge"), later(8000, next(crash))),
  "rollback and wipe": all(
    give("bad update"),
    later(32_000, (regions, when, random) => wipe(regions[0].name, when, random)),
  ),
  "drains during a bad update": all(give("bad update"), later(3000, all(drain, others(drain)))),
  "scaling after a bad update": all(
    give("bad update"),
    later(4000, all(give("fail the deployment"), others(give("fail the deployment")))),
    later(8000, give("scale")),
  ),
  "revert after a stop": all(
    give("stop -global"),
    later(3000, lasting(30_000, next(crash))),
    later(8000, give("update")),
    later(22_000, all(give("revert"), others(give("revert")))),
  ),
  "loss while counts move": all(give("move counts and update"), later(2000, next(crash))),
  "canary after a bad update": all(give("bad update"), later(6000, give("update")), later(9000, next(crash))),
  "second try after a partial rollback": all(
    give("move counts and update"),
    failLater,
    later(30_000, inRegion(0, give("update"))),
  ),
  "drain during a turn": all(give("bad update"), later(3000, inRegion(0, drain))),
  "slow restart during a hold": all(give("bad update"), later(3000, inRegion(0, slowRestart))),
  ...AFTER_UPDATE,
} satisfies Record<string, Episode>;

export type EpisodeName = keyof typeof EPISODES;
export const EPISODE_NAMES = Object.keys(EPISODES) as EpisodeName[];

export const NO_FAILOVER = { lacksFailover: true, standby: undefined, movesUnhealthy: false };

/** The job settings that an episode needs in order to test anything. */
export const NEEDS: Partial<Record<EpisodeName, Partial<Settings>>> = {
  "bad tasks": { movesUnhealthy: true },
  "bad update": { movesUnhealthy: true },
  "bad update everywhere": { movesUnhealthy: true, rollout: "at once" },
  "repeated bad update": { movesUnhealthy: true, rollout: "in turn" },
  "stopped bad update": { rollout: "in turn" },
  "reverted bad update": { rollout: "in turn" },
  "bad update over a bad link": { rollout: "in turn" },
  "update over a bad link": { rollout: "in turn" },
  "update without nodes": { rollout: "in turn" },
  promotion: { rollout: "canary" },
  "renamed group": { rollout: "in turn" },
  "renamed group that crashes": { rollout: "in turn" },
  "rollback and wipe": { rollout: "rolling", autoReverts: true },
  "drains during a bad update": { rollout: "rolling" },
  "scaling after a bad update": { rollout: "in turn", autoReverts: false },
  "loss while counts move": { rollout: "canary" },
  "canary after a bad update": { rollout: "canary" },
  "second try after a partial rollback": { rollout: "in turn", autoReverts: true, ...NO_FAILOVER },
  "drain during a turn": { rollout: "in turn", standby: undefined },
  "slow restart during a hold": { rollout: "in turn", standby: undefined },
  "fault beside a waiting canary": { rollout: "canary" },
  "fault after a rejected canary": { rollout: "canary", standby: undefined },
  "rejected canary without failover": { rollout: "canary", autoReverts: false, ...NO_FAILOVER },
  "fault after a partial rollback": { rollout: "in turn", autoReverts: true, standby: undefined, lacksFailover: false },
  "fault after a rollback of all": { rollout: "in turn", autoReverts: true, onFailure: "fail_all" },
  "counts that wait for a canary": { rollout: "canary", ...NO_FAILOVER },
  "scaling during a hold": { rollout: "in turn", standby: undefined },
};

/** Applies the episode to the region at `position` in the rollout order. */
function inRegion(position: number, episode: Episode): Episode {
  return (regions, ...given) =>
    episode([regions.find(({ name }) => name === REGION_NAMES[position]) ?? regions[0], ...regions], ...given);
}

function give(kind: JobCommandName): Episode {
  return ([{ name: region }], { atMs }) => [{ kind, region, atMs }];
}

/** A wiped region regains its ACL tokens by replication. The authoritative region needs a new bootstrap instead. */
function wipe(region: string, { atMs, forMs }: When, random: SeededRandom): (Fault | Command)[] {
  const fault: Fault = { kind: "wipe", region, atMs, forMs: random.pick([2000, 15_000]) };
  return region === AUTHORITATIVE ? [fault, { kind: "bootstrap", region, atMs: atMs + forMs }] : [fault];
}
