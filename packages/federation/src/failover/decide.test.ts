import { countIn, SECOND } from "@steppe/model";
import { mockJob } from "@steppe/model/internal";
import { type GroupReport, JobReport, MultiregionRegion, RegionRecord, RegionReport } from "@steppe/proto";
import fc from "fast-check";
import { expect, test } from "vitest";
import { apportion } from "./apportion.ts";
import { decideFailover } from "./decide.ts";
import type { Peer, PeerJob } from "./peers.ts";

const NOW = 1_000 * SECOND;
const COVERED_SINCE = 1;

/** Another region as us sees it. By default it is heard, runs its own count, and covers what us does. */
interface Seen {
  silent?: true;
  /** Seconds for which it has not reached each region. */
  votes?: Record<string, number>;
  draining?: true;
  covers?: string[];
  runs?: number;
  group?: Partial<GroupReport>;
  job?: Partial<PeerJob>;
  rollout?: number;
  /** The drain of us that it has heard of. */
  drain?: number;
}

interface World {
  counts?: Record<string, number>;
  standby?: string;
  us?: Seen & { failed?: string; backSince?: Record<string, number> };
  others?: Record<string, Seen>;
}

/** How many instances us wants. Failover is after 10 s, failback after 30 s. */
function wanted({ counts = { us: 2, eu: 2, ap: 2 }, standby = "", us = {}, others = {} }: World): number {
  const Multiregion = {
    Strategy: undefined,
    Regions: Object.entries(counts).map(([Name, Count]) => MultiregionRegion.create({ Name, Count })),
  };
  const job = mockJob({ Multiregion, Meta: { steppe_failover_after: "10s", steppe_failover_standby: standby } });
  const ownOf = (name: string) => countIn(job, name, { Count: 0 });
  const records = (name: string, { votes = {}, draining = false }: Omit<Seen, "draining"> & { draining?: boolean }) => [
    RegionRecord.create({ Region: name, Draining: draining }),
    ...Object.entries(votes).map(([Region, seconds]) =>
      RegionRecord.create({ Region, Unreachable: true, Since: NOW - seconds * SECOND, Failed: Region === us.failed }),
    ),
  ];
  const report = (name: string, seen: Seen) => {
    const { runs = ownOf(name), covers = us.covers ?? [], group, rollout = 2, drain = COVERED_SINCE } = seen;
    const Groups = [{ Name: "web", Own: ownOf(name), Wanted: runs, Placed: runs, Healthy: runs, ...group }];
    return JobReport.create({ Rollout: rollout, Covers: covers, Groups, Drains: { us: drain } });
  };
  const peer = (name: string, seen: Seen = {}): Peer => ({
    report: seen.silent ? undefined : RegionReport.create({ Now: NOW, Regions: records(name, seen) }),
    job: () => ({ report: report(name, seen), noNodesForMs: undefined, healthyForMs: undefined, ...seen.job }),
  });
  const names = Object.keys(counts);
  const back = Object.entries(us.backSince ?? {}).map(([Region, seconds]) =>
    RegionRecord.create({ Region, Since: NOW - seconds * SECOND }),
  );
  const { Extra } = decideFailover(
    {
      region: "us",
      now: NOW,
      records: new Map([...records("us", us), ...back].map((it) => [it.Region, it])),
      peers: new Map(names.slice(1).map((name) => [name, peer(name, others[name])])),
      majority: Math.floor(names.length / 2) + 1,
    },
    {
      job,
      policy: { afterMs: 10_000, failbackMs: 30_000, standbys: [standby] },
      here: report("us", us),
      counts: new Map(names.map((name) => [name, new Map([["web", ownOf(name)]])])),
      before: {
        Covers: (us.covers ?? []).map((Region) => ({ Region, Reason: "unreachable", Since: COVERED_SINCE, Drain: 0 })),
        Extra: [{ Name: "web", Count: (us.runs ?? ownOf("us")) - ownOf("us") }],
      },
    },
  );
  return ownOf("us") + (Extra[0]?.Count ?? 0);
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
const full = { group: { Wanted: 3, Blocked: true } };

test.each<[string, World, number]>([
  ["nothing is wrong", {}, 2],
  ["eu is lost: half of it", euLost(), 3],
  ["in proportion", { ...euLost(), counts: { us: 3, eu: 4, ap: 1 } }, 6],
  ["a standby, by its region's count", { ...euLost(), standby: "us" }, 1],
  ["count 0, while another has room", { ...euLost(), counts: { us: 0, eu: 2, ap: 2 } }, 0],
  ["count 0, when no other has", { ...euLost(full), counts: { us: 0, eu: 2, ap: 2 } }, 2],
  ["the majority is younger than the job asks", euLost({ votes: { eu: 9 } }), 2],
  ["one bad link", euLost({ votes: {} }), 2],
  ["an old vote of a region that has only just come back", euLost({}, { backSince: { ap: 1 } }), 2],
  ["alone: takes nothing", euLost(silent, { votes: { eu: 99, ap: 99 } }), 2],
  ["alone: stops nothing", euLost(silent, { ...covering, votes: { eu: 99, ap: 99 } }), 3],
  ["of two regions", { ...euLost(), counts: { us: 2, eu: 2 } }, 2],
  ["of two, after the operator's command", { ...euLost({}, { failed: "eu" }), counts: { us: 2, eu: 2 } }, 4],
  ["eu says that it has no node", { others: { eu: { job: { noNodesForMs: 10_000 } } } }, 3],
  ["ap has no room", euLost(full), 4],
  ["ap does not follow", euLost({ covers: [] }, covering), 4],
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
  ["draining, and both are", draining(2, { runs: 3 }), 0],
  ["draining, while the others still cover an earlier loss", draining(2, { runs: 3, drain: 0 }), 2],
  ["draining, while the others still cover an earlier drain", draining(2, { runs: 3, drain: -1 }), 2],
  ["drained, and a task elsewhere restarts", draining(0, { runs: 3, group: { Healthy: 2 } }), 0],
  ["drained, and one link is bad", draining(0, { runs: 3 }, { runs: 3, ...silent }), 0],
  ["drained, and the others lose their room", draining(0, full), 2],
  ["undrained while alone", { us: { covers: ["us"], runs: 0 }, others: { eu: silent, ap: silent } }, 2],
])("%s", (_, world, expected) => {
  expect(wanted(world)).toBe(expected);
});

test("shares: add up as far as there is room, and none shrinks with a larger count or a taker less", () => {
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
