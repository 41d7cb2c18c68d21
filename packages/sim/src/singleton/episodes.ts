// The episodes (related faults and commands) of a singleton run. A run's first episode targets the region that holds
// the lease first. Wrapped in `next(...)`, an episode targets the region that would succeed that holder.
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
  split,
  WAYS,
} from "../faults/episodes.ts";
import type { Fault } from "../faults/faults.ts";
import { ELECTION_MS } from "../log/cut-off-node.ts";
import type { RegionShape } from "../world/world.ts";
import type { Expectation } from "./checks/liveness.ts";
import type { Settings } from "./job.ts";
import type { Command, CommandName } from "./operator.ts";

export type Episode = EpisodeOf<Command>;

const powerLoss: Episode = (...given) => crash(...given).map((fault) => ({ ...fault, kind: "power-loss" }) as Fault);
const noServers: Episode = ([region], when) => down(region, "server", when);
const apart =
  (...ways: (typeof WAYS)[number][]): Episode =>
  ([{ name }], when, random) => [{ kind: "regions-apart", region: name, way: random.pick(ways), ...when }];
const cutNodes: Episode = ([region], when, random) =>
  nodesOf(region).map((machine) => ({ kind: "cut-off", machine, way: random.pick(WAYS), ...when }));
const pauseAgents: Episode = ([region], when) =>
  nodesOf(region).map((machine) => ({ kind: "pause", machine, ...when }));
const pauseLeader: Episode = ([{ name }], when) => [{ kind: "pause", machine: `${name}-leader`, ...when }];
const crashLeader: Episode = ([{ name }], when) => [{ kind: "crash", machine: `${name}-leader`, ...when }];
const stallLog: Episode = ([{ name }], when, random) => [
  { kind: "leader-change", region: name, kept: random.fraction(), lag: random.below(5), ...when },
];
const cutFromLog: Episode = ([{ name }], when, random) => [
  { kind: "cut-from-nats", machine: `${name}-leader`, way: random.pick(WAYS), ...when },
];
const delays: Episode = (_, when, random) => [
  { kind: "bad-network", loss: 0, late: random.between(0.02, 0.3), lateMs: random.pick([500, 2000, 6000]), ...when },
];

/** A wiped region regains its ACL tokens by replication. The authoritative region needs a new bootstrap instead. */
const wipe: Episode = ([{ name: region }], { atMs }, random) => {
  const fault: Fault = { kind: "wipe", region, keepsNodes: random.chance(0.7), atMs, forMs: random.pick([300, 3000]) };
  return region === AUTHORITATIVE ? [fault, { kind: "bootstrap", region, atMs: atMs + fault.forMs + 10 }] : [fault];
};
/** The snapshot is taken after the ACL tokens exist, but possibly before the job does. */
const restore: Episode = ([{ name: region }], { atMs }, random) => [
  { kind: "restore", region, savedMs: Math.round(random.between(4000, atMs - 500)), atMs, forMs: 0 },
];
const loseData: Episode = (regions, when, random) => random.pick([wipe, wipe, restore])(regions, when, random);

/** Delays the response to a node's last successful lease renewal until just before the request times out. */
const lateGrant: Episode = all<Command>(
  ([region], { atMs }) =>
    nodesOf(region).map((machine) => ({ kind: "cut-off", machine, way: "in", atMs, forMs: 1100 })),
  later(1000, all(lasting(3600, pauseAgents), apart("both"))),
);

/**
 * The region that holds the lease stalls while its vote for its own lease is being appended to its log. It resumes once
 * the next holder's lease has expired too.
 */
const sleepThroughSuccessor: Episode = all<Command>(
  ([{ name }], { atMs }) => [{ kind: "bad-log", region: name, slowMs: 1500, atMs: atMs - 1500, forMs: 1500 }],
  lasting(42_000, all(oneOf(stallLog, pauseLeader, noServers), apart("both"))),
);
const loseLog: Episode = ([{ name }], { atMs }, random) => [
  { kind: "log-loss", region: name, how: random.pick(["tail", "gone"]), share: random.fraction(), atMs, forMs: 1000 },
];
const jumpClock: Episode = ([{ name }], { atMs }, random) => [
  { kind: "clock-jump", machine: `${name}-leader`, ms: Math.round(random.between(-20_000, 20_000)), atMs, forMs: 0 },
];

const drain = between("drain", "undrain");
const brief = (episode: Episode): Episode => lasting(2000, episode);

const deafNodes: Episode = ([region], when) =>
  nodesOf(region).map((machine) => ({ kind: "cut-off", machine, way: "in", ...when }));

const anyFault = oneOf(powerLoss, apart("both"), drain, give("hand over"), between("drain node", "undrain node"));
/** Delays from an update to the fault, both before and after the update's progress deadline. */
const ANY_TIME = [4000, 9000, 55_000];

/**
 * Each of these episodes runs without other faults, and then again without its job update. The `same end` check
 * requires both runs to end alike.
 */
export const AFTER_UPDATE = {
  "fault after a crashing update": [faultAfter(give("bad update"), anyFault, ANY_TIME)],
  "fault after an unplaceable update": [faultAfter(give("unplaceable update"), anyFault, ANY_TIME)],
  "loss after an unplaceable update": [faultAfter(give("unplaceable update"), powerLoss, ANY_TIME)],
  "fault after an unplaceable rename": [
    faultAfter(all(give("unplaceable update"), later(1000, give("rename a group"))), anyFault, ANY_TIME),
  ],
} satisfies Record<string, readonly [Episode]>;

/** Each episode, with the outcome that is expected when it runs alone. */
export const EPISODES = {
  crash: [powerLoss, "fails over"],
  "crash beside live tasks": [crash, "fails over"],
  "no servers": [noServers, "fails over"],
  isolate: [apart("out", "both"), "fails over"],
  "deaf holder": [apart("in"), "moves"],
  "dead agents": [noNodes, "moves"],
  "paused agents": [pauseAgents, "moves"],
  "nodes cut off": [cutNodes, "moves"],
  "late grant": [lateGrant, "moves"],
  "stalled log": [stallLog],
  "bad link": [cutLink, "stays"],
  "lost minority": [minority(oneOf(crash, isolate, loseData)), "stays"],
  "log election": [
    (regions, { atMs }, random) => stallLog(regions, { atMs, forMs: random.between(...ELECTION_MS) }, random),
    "stays",
  ],
  "leader election": [lasting(4000, oneOf(crashLeader, pauseLeader, cutFromLog)), "stays"],
  "agent restart": [brief(noNodes), "stays"],
  "short partition": [lasting(6000, isolate), "stays"],
  "partition of about the TTL": [
    (regions, { atMs }, random) => isolate(regions, { atMs, forMs: random.between(10_000, 18_000) }, random),
  ],
  "partial cut": [partialCut],
  split: [split],
  "isolated successor": [next(isolate), "stays"],
  "lost majority": [others(oneOf(crash, isolate))],
  "flapping region": [flapping(isolate)],
  "flapping links": [all(flapping(cutLink), next(flapping(cutLink)), next(next(flapping(cutLink))))],
  "two losses": [all(lasting(22_000, isolate), later(16_000, next(oneOf(crash, isolate))))],
  "restarts of the voters": [
    all(isolate, later(8000, next(brief(noServers))), later(14_000, next(next(brief(noServers))))),
  ],
  "long pause of a server": [pauseLeader],
  "lost log": [loseLog],
  "clock jump": [all(jumpClock, soon(oneOf(isolate, give("hand over"))))],
  delays: [delays],
  "delays and isolation": [all(delays, isolate)],
  "wiped holder": [loseData],
  "wiped holder behind a partition": [all(isolate, later(2000, loseData))],
  "wiped voter": [wipeLastVoters(17_000)],
  "wiped voter of a longer TTL": [all(wipeLastVoters(34_000), later(1000, next(give("change TTL"))))],
  "old holder meets a wiped voter": [
    lasting(48_000, all(sleepThroughSuccessor, later(20_000, all(next(apart("both")), next(next(loseData)))))),
  ],
  "wiped majority": [
    (regions, when, random) =>
      regions.slice(0, -1).flatMap((region) => later(random.below(6000), loseData)([region, ...regions], when, random)),
  ],
  "wiped successor": [all(isolate, later(19_000, next(loseData)))],
  handover: [give("hand over"), "hands over"],
  drain: [drain, "hands over"],
  "handover into a partition": [all(give("hand over"), soon(oneOf(isolate, next(isolate), crash, cutNodes, noNodes)))],
  "handover and data loss": [all(give("hand over"), soon(oneOf(loseData, next(loseData))))],
  "handover without agents": [all(oneOf(noNodes, cutNodes), soon(give("hand over")))],
  "handovers in a row": [all(give("hand over"), later(2500, next(give("hand over"))), later(5000, give("hand over")))],
  "drain of all": [all(drain, soon(next(drain)), soon(next(next(drain))))],
  "node drain": [between("drain node", "undrain node")],
  update: [give("update", "stop allocation", "scale")],
  "update without agents": [all(oneOf(noNodes, cutNodes, pauseAgents), soon(give("update", "stop allocation")))],
  "stop and start": [all(give("stop -global", "purge -global"), later(8000, give("start")))],
  "local stop": [give("stop", "purge")],
  "purge beside live tasks": [
    all(oneOf(noNodes, cutNodes, isolate), soon(give("purge -global", "purge")), later(4000, next(give("start")))),
  ],
  "new TTL": [all(give("change TTL"), soon(oneOf(isolate, noNodes)))],
  "new TTL behind a partition": [all(isolate, soon(oneOf(give("change TTL"), next(give("change TTL")))))],
  "new voters": [
    all(give("stop -global", "purge -global"), later(4000, all(give("change regions"), soon(oneOf(isolate, split))))),
  ],
  "new voters beside live tasks": [
    all(oneOf(noNodes, cutNodes), give("stop -global", "purge -global"), soon(give("change regions"))),
  ],
  "new voters behind a partition": [
    all(oneOf(isolate, split), next(next(all(give("purge -global"), soon(give("change regions")))))),
  ],
  "deaf nodes": [deafNodes, "moves"],
  "renamed group": [give("rename a group")],
  "holder is dropped": [next(give("drop the first region")), "hands over"],
  "only node is drained": [between("drain node", "undrain node"), "hands over"],
  "half of the job fits": [give("add a large group"), "gives up"],
  "tasks crash in the holder": [
    ([{ name }], when) => [{ kind: "bad-tasks", region: name, flaw: "crashes", ...when, forMs: 70_000 }],
    "gives up",
  ],
  "handover during a bad update": [all(give("bad update"), later(8000, oneOf(give("hand over"), drain)))],
  "loss of a paused holder": [all(give("scale to 0"), later(3000, crash), later(36_000, give("scale"))), "waits"],
  "ordinary job after a local stop": [all(give("stop", "purge"), later(8000, give("run without steppe_singleton")))],
  ...AFTER_UPDATE,
} satisfies Record<string, readonly [Episode, Expectation?]>;

export type EpisodeName = keyof typeof EPISODES;
export const EPISODE_NAMES = Object.keys(EPISODES) as EpisodeName[];

interface Needs {
  readonly ttlMs?: number;
  readonly hasSpares?: true;
  /** The number of nodes in the region that holds the lease first, and in the region that would succeed it. */
  readonly nodes?: readonly number[];
  readonly settings?: Partial<Settings>;
}

const SERVICE = { runsMs: undefined };
/** `movesUnhealthy` is off, or a crashing update could move the job out of the region that the fault targets. */
const UPDATED = { ...SERVICE, hasDeployments: true, movesUnhealthy: false, killTimeoutMs: 2000 };

/** The settings that an episode needs in order to test anything. */
export const NEEDS: Partial<Record<EpisodeName, Needs>> = {
  ...Object.fromEntries(Object.keys(AFTER_UPDATE).map((name) => [name, { settings: UPDATED }])),
  "only node is drained": { nodes: [1], settings: SERVICE },
  "half of the job fits": { nodes: [1, 2], settings: SERVICE },
  "tasks crash in the holder": { settings: { ...SERVICE, movesUnhealthy: true } },
  "handover during a bad update": {
    settings: { ...SERVICE, hasDeployments: true, autoReverts: true, killTimeoutMs: 2000 },
  },
  "wiped voter of a longer TTL": { ttlMs: 30_000 },
  "new voters": { hasSpares: true },
  "new voters beside live tasks": { hasSpares: true },
  "new voters behind a partition": { hasSpares: true },
};

/**
 * The region that holds the lease is cut off from a minority of the voters, and renews with a bare majority for
 * `afterMs`, until the votes of that minority have expired. Then the holder is cut off from the remaining voters too,
 * and those voters lose their data.
 */
function wipeLastVoters(afterMs: number): Episode {
  return (regions, { atMs }, random) => {
    const [holder, ...rest] = regions;
    return rest.flatMap((other, n) => {
      const link = { kind: "link-cut", region: holder.name, other: other.name, way: "both" } as const;
      if (n < (rest.length - 1) / 2) return { ...link, atMs, forMs: 2 * afterMs };
      const when = { atMs: atMs + afterMs, forMs: afterMs };
      return [{ ...link, ...when }, ...loseData([other, ...regions], when, random)];
    });
  };
}

/** The operator gives one of the commands `kinds`, chosen at random. */
function give(...kinds: CommandName[]): Episode {
  return ([{ name: region }], { atMs }, random) => [{ kind: random.pick(kinds), region, atMs }];
}

function between(first: CommandName, last: CommandName): Episode {
  return ([{ name: region }], { atMs, forMs }) => [
    { kind: first, region, atMs },
    { kind: last, region, atMs: atMs + forMs },
  ];
}

/** Delays the episode by up to 3 s, so that it begins while the preceding command or fault is in progress. */
function soon(episode: Episode): Episode {
  return (regions, when, random) => later(random.below(random.pick([300, 3000])), episode)(regions, when, random);
}

/** Applies the episode to the largest possible minority of regions, sparing the first region: the usual target. */
function minority(episode: Episode): Episode {
  return (regions, ...given) =>
    regions.slice(1, Math.ceil(regions.length / 2)).flatMap((region) => episode([region, ...regions], ...given));
}

function nodesOf({ name, nodes }: RegionShape): string[] {
  return Array.from({ length: nodes }, (_, n) => `${name}-node${n}`);
}
