import { countIn, SECOND } from "@steppe/model";
import { mockJob } from "@steppe/model/internal";
import { type GroupReport, JobReport, MultiregionRegion, RegionRecord, RegionReport } from "@steppe/proto";
import fc from "fast-check";
import { expect, test } from "vitest";
import type { ObservedJob } from "../view/observed-jobs.ts";
import { type Peer, PROBLEMS } from "../view/view.ts";
import { apportion } from "./apportion.ts";
import { type Plan, planJob } from "./plan.ts";

const NOW = 1_000 * SECOND;
const COVERED_SINCE = NOW - SECOND;

/** Another region as region us sees it. By default it responds, runs its own count, and has the same covers as us. */
interface Seen {
  silent?: true;
  /** How many seconds each region has been unreachable from this region. */
  votes?: Record<string, number>;
  draining?: true;
  covers?: string[];
  runs?: number;
  group?: Partial<GroupReport>;
  job?: Partial<ObservedJob>;
  rollout?: number;
  /** The ID of the drain of region us that this region knows about. */
  drain?: number;
  /** How many instances the region has lacked for longer than the failover time. */
  short?: number;
  reverted?: true;
  removed?: true;
  /** The region that rejects this region's token. */
  rejectedBy?: string;
}

type Added = "startable" | "unproved";

interface World {
  counts?: Record<string, number>;
  standby?: string;
  movesUnhealthy?: boolean;
  unproved?: true;
  rolledBack?: true;
  hasFallback?: true;
  /** The job has a second group, which an update has added and which eu lacks. Whether region us can start it. */
  added?: Added;
  /** The other regions have had time to notice the covers that region us has decided. */
  settled?: true;
  /** The reason recorded in the covers of region us. */
  reason?: string;
  us?: Seen & { failed?: string; backSince?: Record<string, number> };
  others?: Record<string, Seen>;
}

const COUNTS = { us: 2, eu: 2, ap: 2 };

/** The counts that region us plans. Failover is after 10 s, failback after 30 s. */
function planned({ counts = COUNTS, standby = "", us = {}, others = {}, ...world }: World): Plan["counts"] {
  const { movesUnhealthy = false, reason: Reason = "unreachable" } = world;
  const Multiregion = {
    Strategy: undefined,
    Regions: Object.entries(counts).map(([Name, Count]) => MultiregionRegion.create({ Name, Count })),
  };
  const job = mockJob({
    Multiregion,
    Meta: { steppe_failover_after: "10s", steppe_failover_standby: standby },
  });
  const ownOf = (name: string) => countIn(job, name, { Count: 0 });
  const records = (name: string, { votes = {}, draining, rejectedBy }: Seen) => [
    ...(rejectedBy ? [RegionRecord.create({ Region: rejectedBy, Problem: PROBLEMS.token })] : []),
    RegionRecord.create({ Region: name, Draining: !!draining }),
    ...Object.entries(votes).map(([Region, seconds]) =>
      RegionRecord.create({ Region, Unreachable: true, Since: NOW - seconds * SECOND, Failed: Region === us.failed }),
    ),
  ];
  const report = (name: string, seen: Seen) => {
    const { runs = ownOf(name), covers = us.covers ?? [], group, rollout = 2, drain = COVERED_SINCE } = seen;
    const Healthy = runs - (seen.short ?? 0);
    const Groups = [{ Name: "web", Own: ownOf(name), Wanted: runs, Placed: runs, Healthy, Current: Healthy, ...group }];
    const added = { Name: "added", Own: 2, Wanted: 2, Placed: 2, Healthy: name === "eu" ? 0 : 2, Added: name === "eu" };
    return JobReport.create({
      Rollout: rollout,
      Reverted: !!seen.reverted,
      Covers: covers,
      Groups: world.added ? [...Groups, added] : Groups,
      Drains: { us: drain },
    });
  };
  const observed = (name: string, seen: Seen): ObservedJob => ({
    report: report(name, seen),
    noNodesForMs: undefined,
    healthyForMs: undefined,
    shortfall: (group) => (group === "added" && name === "eu" ? 2 : (seen.short ?? 0)),
    ...seen.job,
  });
  const peer = (name: string, seen: Seen = {}): Peer => ({
    report: seen.silent ? undefined : RegionReport.create({ Now: NOW, Regions: records(name, seen) }),
    silentForMs: seen.silent && 10_000,
    heardForMs: 0,
    isRelayed: false,
    isPolled: true,
    registrations: undefined,
    progress: () => undefined,
    job: () => observed(name, seen),
  });
  const names = Object.keys(counts);
  const back = Object.entries(us.backSince ?? {}).map(([Region, seconds]) =>
    RegionRecord.create({ Region, Since: NOW - seconds * SECOND }),
  );
  const known = names.filter((name) => !others[name]?.removed);
  const Since = world.settled ? 1 : COVERED_SINCE;
  const startable = world.added === "startable" ? ["web", "added"] : ["web"];
  return planJob(
    {
      region: "us",
      now: NOW,
      records: new Map([...records("us", us), ...back].map((it) => [it.Region, it])),
      peers: new Map(known.slice(1).map((name) => [name, peer(name, others[name])])),
      majority: Math.floor(known.length / 2) + 1,
    },
    {
      key: "default/web",
      regions: names.map((name) => ({
        name,
        membership: known.includes(name) ? "known" : "removed",
        own: new Map(report(name, {}).Groups.map(({ Name, Own }) => [Name, Own])),
        weight: name === standby ? counts[name] : undefined,
      })),
      submitTime: 0,
      here: observed("us", us),
      inForce: us.rollout ?? 2,
      isProved: !world.unproved,
      reverted: us.reverted && !world.rolledBack ? [us.rollout ?? 2] : [],
      versions: new Map(startable.map((name) => [name, { version: 0, isEarlier: !!world.hasFallback }])),
      needsProof: true,
      restored: new Map(),
      failover: { afterMs: 10_000, failbackMs: 30_000, standbys: [standby], movesUnhealthy },
      decided: {
        Covers: (us.covers ?? []).map((Region) => ({ Region, Reason, Since, Drain: 0 })),
        Extra: [{ Name: "web", Count: (us.runs ?? ownOf("us")) - ownOf("us") }],
      },
      rollout: undefined,
      singleton: undefined,
    },
  ).counts;
}

/** How many instances region us wants. */
function wanted(world: World): number {
  const own = world.standby === "us" ? 0 : ((world.counts ?? COUNTS).us ?? 0);
  return own + (planned(world).Extra[0]?.Count ?? 0);
}

const silent = { silent: true } as const;
const votes = { eu: 10 };
const euLost = (ap: Seen = {}, us: World["us"] = {}): World => ({
  us: { votes, ...us },
  others: { eu: silent, ap: { votes, ...ap } },
});
const covering = { covers: ["eu"], runs: 3 };
const euBack = (eu: Seen, ap: Seen = covering): World => ({ us: covering, others: { eu, ap } });
const draining = (runs: number, eu: Seen, ap = eu): World => ({
  us: { draining: true, covers: ["us"], runs },
  others: { eu, ap },
});
const optedIn = (others: Record<string, Seen>, us: Seen = {}): World => ({ movesUnhealthy: true, us, others });
const full = { group: { Wanted: 3, Blocked: true } };

test.each<[string, World, number]>([
  ["nothing is wrong", {}, 2],
  ["takes half of the count of the lost eu", euLost(), 3],
  ["takes a share in proportion to its own count", { ...euLost(), counts: { us: 3, eu: 4, ap: 1 } }, 6],
  ["a standby is weighted by its region block's count", { ...euLost(), standby: "us" }, 1],
  ["count 0 takes nothing while ap has capacity", { ...euLost(), counts: { us: 0, eu: 2, ap: 2 } }, 0],
  ["count 0 takes over when ap is full", { ...euLost(full), counts: { us: 0, eu: 2, ap: 2 } }, 2],
  ["the majority's votes are younger than the failover time", euLost({ votes: { eu: 9 } }), 2],
  ["one broken link causes no failover", euLost({ votes: {} }), 2],
  ["a stale vote of a region that has just returned is ignored", euLost({}, { backSince: { ap: 1 } }), 2],
  ["takes nothing over while isolated", euLost(silent, { votes: { eu: 99, ap: 99 } }), 2],
  ["stops nothing while isolated", euLost(silent, { ...covering, votes: { eu: 99, ap: 99 } }), 3],
  ["two regions do not fail over automatically", { ...euLost(), counts: { us: 2, eu: 2 } }, 2],
  ["two regions fail over after `region fail`", { ...euLost({}, { failed: "eu" }), counts: { us: 2, eu: 2 } }, 4],
  ["eu reports that it has no node", { others: { eu: { job: { noNodesForMs: 10_000 } } } }, 3],
  ["ap has no capacity for its share", euLost(full), 4],
  ["ap does not take its share", { ...euLost({ covers: [] }, covering), settled: true }, 4],
  ["ap still has time to take its share", euLost({ covers: [] }, covering), 3],
  ["ap has found room, and is starting", euLost({ runs: 3, group: { Healthy: 2 } }, { ...covering, runs: 4 }), 4],
  ["ap runs its share at last", euLost({ runs: 3 }, { ...covering, runs: 4 }), 3],
  ["eu is back, but not healthy", euBack({}), 3],
  ["eu is healthy, not for long enough", euBack({ job: { healthyForMs: 29_000 } }), 3],
  ["eu is healthy on an older version", euBack({ rollout: 1, job: { healthyForMs: 99_000 } }), 3],
  ["ap has failed back first", euBack({ job: { healthyForMs: 29_000 } }, { covers: [] }), 3],
  ["eu has been healthy for long enough", euBack({ job: { healthyForMs: 30_000 } }), 2],
  [
    "eu has only just returned, and takes a share of ap's drain",
    {
      us: { covers: ["eu", "ap"], runs: 6 },
      others: { eu: { runs: 3, job: { healthyForMs: 1_000 } }, ap: { draining: true, runs: 0 } },
    },
    6,
  ],
  ["eu drains", { others: { eu: { draining: true } } }, 3],
  ["draining, while the others start", draining(2, { runs: 3, group: { Healthy: 2 } }), 2],
  ["draining, and one of them is healthy", draining(2, { runs: 3 }, full), 1],
  ["draining, and both others are healthy", draining(2, { runs: 3 }), 0],
  ["draining, while the others still cover an earlier loss", draining(2, { runs: 3, drain: 0 }), 2],
  ["draining, while the others report an earlier registration", draining(2, { runs: 3, rollout: 1 }), 2],
  ["draining, while the others still cover an earlier drain", draining(2, { runs: 3, drain: -1 }), 2],
  ["drained, and a task elsewhere restarts", draining(0, { runs: 3, group: { Healthy: 2 } }), 0],
  ["drained, and one link is bad", draining(0, { runs: 3 }, { runs: 3, ...silent }), 0],
  ["drained, and the others run out of capacity", draining(0, full), 2],
  ["undrained while alone", { us: { covers: ["us"], runs: 0 }, others: { eu: silent, ap: silent } }, 2],
  ["drained, and the extras elsewhere stay unhealthy", draining(0, { runs: 3, short: 1 }), 2],
  [
    "drained, and the only other region is failed",
    {
      counts: { us: 2, eu: 2 },
      us: { draining: true, covers: ["us"], runs: 0, votes, failed: "eu" },
      others: { eu: silent },
    },
    4,
  ],
  [
    "eu rejects the token of a majority",
    { us: { rejectedBy: "eu" }, others: { eu: silent, ap: { rejectedBy: "eu" } } },
    3,
  ],
  ["eu rejects only this region's token", { us: { rejectedBy: "eu" }, others: { eu: silent } }, 2],
  ["ap cannot keep its share healthy", euLost({ runs: 3, short: 1 }, covering), 4],
  ["neither ap nor us can keep its share healthy", euLost({ runs: 3, short: 1 }, { ...covering, short: 1 }), 3],
  [
    "ap knows a lower count of eu",
    { ...euLost({ runs: 3 }, covering), settled: true, counts: { us: 2, eu: 6, ap: 2 } },
    7,
  ],
  ["no failback while ap is short", euBack({ job: { healthyForMs: 30_000 } }, { covers: [], short: 1 }), 3],
  [
    "reverted here: failback to the version before",
    { us: { ...covering, reverted: true }, others: { eu: { rollout: 1, job: { healthyForMs: 30_000 } } } },
    2,
  ],
  [
    "rolled back here: failback to a region in which that version is healthy",
    { us: { ...covering, reverted: true }, rolledBack: true, others: { eu: { job: { healthyForMs: 30_000 } } } },
    2,
  ],
  [
    "reverted here: no failback to the reverted version",
    { us: { ...covering, reverted: true }, others: { eu: { job: { healthyForMs: 30_000 } }, ap: covering } },
    3,
  ],
  [
    "counts have moved to eu, which is still starting",
    { counts: { us: 1, eu: 6 }, us: { runs: 6 }, others: { eu: { group: { Healthy: 3 } } } },
    4,
  ],
  [
    "eu has just reported a raised count, which is still starting",
    { us: { runs: 4 }, others: { eu: { runs: 4, group: { Own: 4, Healthy: 2, Starting: 2 } } } },
    4,
  ],
  ["ap is short, and the job does not opt in", { others: { ap: { short: 2 } } }, 2],
  ["ap is short", optedIn({ ap: { short: 2 } }), 3],
  ["ap is short of one instance", optedIn({ ap: { short: 1 } }), 3],
  ["ap and eu are short", optedIn({ ap: { short: 2 }, eu: { short: 1 } }), 5],
  ["ap and this region are short", optedIn({ ap: { short: 2 } }, { short: 1 }), 2],
  [
    "ap is short, and eu runs the share that us cannot keep healthy",
    { ...optedIn({ ap: { short: 2 }, eu: { runs: 4 } }, { covers: ["ap"], runs: 3, short: 1 }), reason: "unhealthy" },
    3,
  ],
  [
    "a standby, and the version is healthy nowhere",
    { ...optedIn({ ap: { short: 2 }, eu: { short: 2 } }), standby: "us", unproved: true },
    0,
  ],
  [
    "a standby, and a proved version fails elsewhere",
    { ...optedIn({ ap: { short: 2 }, eu: { short: 2 } }), standby: "us" },
    4,
  ],
  [
    "eu is lost, ap has no capacity for its share, and this region is short",
    euLost({ runs: 3, group: { Placed: 2, Healthy: 2, Blocked: true } }, { ...covering, short: 1 }),
    4,
  ],
  ["eu is lost, and then ap is failed", euLost(silent, { ...covering, votes: { eu: 99, ap: 1 }, failed: "ap" }), 6],
  ["eu was not covered yet when ap was failed", euLost(silent, { votes: { eu: 10, ap: 1 }, failed: "ap" }), 6],
  ["eu is removed before it is covered", { others: { eu: { removed: true } } }, 3],
  ["ap has renamed the group", { ...euLost({ runs: 3, group: { Name: "api" } }, covering), settled: true }, 3],
  [
    "eu is lost, and ap's raised count waits for its turn",
    { ...euLost({ runs: 3, group: { Placed: 2, Healthy: 2, Held: 1 } }, covering), settled: true, hasFallback: true },
    4,
  ],
  [
    "eu is lost, and ap's count of an added group waits for its turn",
    { ...euLost({ group: { Placed: 0, Healthy: 0, Held: 2 } }, covering), settled: true },
    4,
  ],
  [
    "eu is lost, and ap's count of a group in the proved version waits for its turn",
    { ...euLost({ group: { Placed: 0, Healthy: 0, Held: 2 } }, covering), settled: true, hasFallback: true },
    6,
  ],
  [
    "counts have moved to eu before those of us could start",
    { us: { runs: 4, group: { Placed: 0, Healthy: 0, Held: 4 } }, others: { eu: { group: { Healthy: 0 } } } },
    2,
  ],
  [
    "a standby, and nobody has capacity for a stable version",
    { ...optedIn({ eu: { short: 2, group: { Blocked: true } } }), standby: "us", counts: { us: 1, eu: 2 } },
    2,
  ],
  [
    "ap is no longer short, not for long enough",
    { ...optedIn({ ap: { job: { healthyForMs: 0 } } }, { covers: ["ap"], runs: 3 }), reason: "unhealthy" },
    3,
  ],
])("the planned count of region us: %s", (_, world, expected) => {
  expect(wanted(world)).toBe(expected);
});

test.each<[string, Added, number, string[], Record<string, number>]>([
  ["ends the cover if this region cannot start the group", "unproved", 30_000, [], {}],
  ["keeps only that group's extras if this region can start it", "startable", 30_000, ["eu"], { added: 1 }],
  ["still waits for the failback time", "startable", 29_000, ["eu"], { web: 1, added: 1 }],
])("a failback to a region that lacks only an added group %s", (_, added, healthyForMs, covers, extra) => {
  const world = optedIn({ eu: { job: { healthyForMs } }, ap: { covers: [] } }, covering);
  const { Covers, Extra } = planned({ ...world, reason: "unhealthy", added });
  expect(Covers.map(({ Region }) => Region)).toEqual(covers);
  expect(Object.fromEntries(Extra.map(({ Name, Count }) => [Name, Count]))).toEqual(extra);
});

test("shares add up to the count or the capacity, and none shrinks with a larger count or one region fewer", () => {
  const takers = fc.array(fc.record({ weight: fc.nat(9), limit: fc.nat(30) }), { minLength: 1, maxLength: 5 });
  fc.assert(
    fc.property(fc.nat(40), takers, (count, given) => {
      const all = given.map((it, at) => ({ ...it, region: String(at) }));
      const shares = apportion(count, all);
      const room = all.reduce((sum, it) => sum + it.limit, 0);
      expect([...shares.values()].reduce((a, b) => a + b)).toBe(Math.min(count, room));
      for (const [region, share] of [...apportion(count + 1, all), ...apportion(count, all.slice(1))]) {
        expect(share).toBeGreaterThanOrEqual(shares.get(region) ?? Infinity);
      }
    }),
  );
});
