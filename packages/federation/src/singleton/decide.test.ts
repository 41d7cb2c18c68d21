import { SECOND } from "@steppe/model";
import { Ballot, SingletonReport } from "@steppe/proto";
import { expect, test } from "vitest";
import { planHolder } from "../plan/holder.ts";
import type { Singleton } from "../plan/whole-job.ts";
import { decideSingleton, type SingletonCase } from "./decide.ts";
import { singletonStatusOf } from "./status.ts";

type Report = Parameters<typeof SingletonReport.create>[0];

const Voters = ["ap", "eu", "us"];
const ballot = (Holder: string, more = {}) => ({ Voters, Holder, Epoch: 5, TTL: 15 * SECOND, ...more });
const voted = (Holder: string, more = {}) => ({
  Job: "singleton",
  Vote: { Founded: true, Ballot: ballot(Holder, more) },
});
const expired = (Holder: string) => ({ ...voted(Holder), Expired: true });
const leased = (Status: string, more = {}) => ({ ...voted("us"), Lease: { Status, Ballot: ballot("us"), ...more } });
const NEW = { Job: "singleton", Expired: true, Rollout: 2 };
const TASK = { Allocations: [{ ID: "a" }] };

const reportsOf = (given: Record<string, Report>) =>
  new Map(Object.entries(given).map(([name, it]) => [name, SingletonReport.create(it)]));

const POLICY = { ttl: 15 * SECOND, voters: Voters, movesUnhealthy: false };
const OPTED_IN = { ...POLICY, movesUnhealthy: true };

type More = Partial<
  SingletonCase &
    Omit<Singleton, "policy"> & { healthy: number; short: number; hasFallback: boolean; triedIn: string[] }
>;

/** The step that `region` takes, given the reports in `heard`. */
function decide(region: string, heard: Record<string, Report>, more: More = {}) {
  const others = reportsOf(heard);
  const own = others.get(region) ?? expect.unreachable();
  const here = { ...own, Regions: ["us", "eu", "ap"] };
  others.delete(region);
  const {
    policy = POLICY,
    hasNoNode = false,
    stuckForMs = 0,
    healthy: Healthy = 0,
    short = 0,
    hasFallback = false,
    triedIn = [],
  } = more;
  const peers = new Map([...others].map(([name, it]) => [name, { report: { Singletons: [it] } }]));
  const job = {
    here: { report: { Groups: [{ Own: 1, Healthy }] }, shortfall: () => short },
    versions: new Map([["web", { isEarlier: hasFallback }]]),
    rollout: { deployment: { Status: "running" }, lastSeen: new Map(triedIn.map((it) => [it, { Placed: true }])) },
  };
  const plan = planHolder({ region, peers } as never, job as never, { policy, report: here, hasNoNode, stuckForMs });
  const quiet = { freeForMs: 0, hasLapsed: false, hasLostAllocation: false, isBusy: false };
  return decideSingleton({ region, policy, plan, here, others, majority: 2, ...quiet, ...more });
}

test.each<[string, Record<string, Report>, string[]]>([
  ["a new job", { us: NEW, eu: NEW, ap: NEW }, ["us"]],
  ["a new job without one voter", { us: NEW, eu: NEW }, []],
  ["a new job on its way to the first region", { us: { Expired: true, Obstacle: "x" }, eu: NEW, ap: NEW }, []],
  ["a first region without nodes", { us: { ...NEW, Obstacle: "x" }, eu: NEW, ap: NEW }, ["eu"]],
  ["a lease that only one voter has waited out", { eu: expired("us"), ap: voted("us") }, []],
  ["a lost second region", { us: expired("eu"), ap: expired("eu") }, ["ap"]],
  [
    "a lost holder that was scaled to 0",
    { eu: { ...voted("us", { Paused: 2 }), Expired: true }, ap: expired("us") },
    [],
  ],
  [
    "a lost holder that was scaled to 0 before a later registration",
    { eu: { ...voted("us", { Paused: 1 }), ...NEW }, ap: { ...expired("us"), ...NEW } },
    ["eu"],
  ],
  [
    "a drained holder that was scaled to 0 before a later registration dropped it",
    {
      us: { ...NEW, ...voted("us", { Released: true, Successor: "us" }), Paused: true, Rollout: 1, Obstacle: "x" },
      eu: { ...NEW, ...voted("us", { Released: true, Successor: "us" }) },
      ap: { ...NEW, ...voted("us", { Released: true, Successor: "us" }) },
    },
    ["eu"],
  ],
  ["a lost last region", { us: expired("ap"), eu: expired("ap") }, ["us"]],
  ["a holder that has another node", { us: expired("eu"), eu: expired("eu"), ap: expired("eu") }, ["eu"]],
  ["a draining successor", { eu: { ...expired("us"), Draining: true }, ap: expired("us") }, ["ap"]],
  [
    "only a draining region",
    { eu: { ...expired("us"), Draining: true }, ap: { ...expired("us"), Obstacle: "x" } },
    ["eu"],
  ],
  [
    "a release",
    { us: leased("stopping"), eu: voted("us"), ap: voted("us", { Released: true, Successor: "ap" }) },
    ["ap"],
  ],
  [
    "a global stop on its way",
    { eu: expired("us"), ap: { ...expired("us"), StoppedGlobally: true, Rollout: 1, Obstacle: "x" } },
    [],
  ],
])("only the next eligible region requests the lease: %s", (_, heard, asking) => {
  expect(Object.keys(heard).filter((name) => decide(name, heard).kind === "acquire")).toEqual(asking);
});

test("a failed request for the lease is not mistaken for a released lease", () => {
  const heard = { eu: voted("eu", { Epoch: 6, Released: true, Successor: "eu" }), ap: expired("us") };
  const reason = 'the lease of region "us" expired';
  const lastFailure = { ballot: Ballot.create(ballot("eu", { Epoch: 6 })), reason };

  expect(decide("eu", heard, { lastFailure })).toEqual({ kind: "acquire", reason });
  expect(decide("eu", heard)).toMatchObject({ reason: expect.stringContaining('request of region "eu" failed') });
});

test("a successor waits up to a second for the report that says why the lease was released", () => {
  const heard = { eu: voted("us"), ap: voted("us", { Released: true, Successor: "ap" }) };
  const reason = 'region "us" released the lease';

  for (const us of [leased("held"), NEW]) {
    expect(decide("ap", { ...heard, us })).toEqual({ kind: "wait" });
    expect(decide("ap", { ...heard, us }, { freeForMs: 1000 })).toEqual({ kind: "acquire", reason });
  }
  const us = leased("stopping", { Reason: "why" });
  expect(decide("ap", { ...heard, us })).toEqual({ kind: "acquire", reason: `${reason}: why` });
  expect(decide("ap", heard)).toEqual({ kind: "acquire", reason });
});

test("a region requests the lease out of turn once the region ahead has had a whole TTL", () => {
  const heard = { eu: expired("us"), ap: expired("us") };
  expect([14_999, 15_000].map((freeForMs) => decide("ap", heard, { freeForMs }).kind)).toEqual(["wait", "acquire"]);
});

test.each<[string, Record<string, Report>, More, object]>([
  ["nothing happens", {}, {}, { kind: "keep" }],
  ["it drains", { us: { ...leased("held"), Draining: true } }, {}, { kind: "stop", successor: "eu" }],
  [
    "it drains, and nobody can take it",
    { us: { ...leased("held"), Draining: true }, eu: { Obstacle: "x" } },
    {},
    { kind: "keep" },
  ],
  ["it cannot place the job", {}, { stuckForMs: 15_000 }, { kind: "stop", successor: "eu", isStuck: true }],
  [
    "it places only some instances, and the other region was stuck too",
    { eu: { WasShort: true } },
    { stuckForMs: 15_000, healthy: 1 },
    { kind: "keep" },
  ],
  [
    "it places nothing, and the other region was stuck too",
    { eu: { WasShort: true } },
    { stuckForMs: 15_000 },
    { kind: "stop" },
  ],
  ["it cannot place an update", {}, { stuckForMs: 15_000, hasFallback: true }, { kind: "stop", successor: "eu" }],
  [
    "it cannot place an update that the other regions have tried",
    {},
    { stuckForMs: 15_000, hasFallback: true, triedIn: ["eu", "ap"] },
    { kind: "keep" },
  ],
  ["it has no node, and runs nothing", {}, { hasNoNode: true }, { kind: "stop", successor: "eu" }],
  [
    "its only node is ineligible, and still runs the job",
    { us: leased("held", TASK) },
    { hasNoNode: true },
    { kind: "keep" },
  ],
  [
    "a later registration has dropped it",
    { eu: { Rollout: 1, Regions: ["eu"] } },
    {},
    { kind: "stop", successor: "eu" },
  ],
  [
    "it was scaled to 0, and a later registration has dropped it",
    { us: { ...leased("held"), Paused: true }, eu: { Rollout: 1, Regions: ["eu"] } },
    {},
    { kind: "stop", successor: "eu" },
  ],
  ["its task crashes", {}, { short: 1 }, { kind: "keep" }],
  ["its task crashes, and the job opts in", {}, { short: 1, policy: OPTED_IN }, { kind: "stop", successor: "eu" }],
  ["its task crashes during an update", {}, { short: 1, policy: OPTED_IN, hasFallback: true }, { kind: "keep" }],
  ["it loses a node", {}, { hasLostAllocation: true }, { kind: "stop", successor: "us" }],
  ["a voter is in a later epoch", { eu: voted("eu", { Epoch: 6 }) }, {}, { kind: "stop" }],
  ["the TTL changes", {}, { policy: { ...POLICY, ttl: 20 * SECOND } }, { kind: "stop", successor: "us" }],
  ["a task has yet to end", { us: leased("stopping", TASK) }, {}, { kind: "wait" }],
  ["a task never reports its end", { us: leased("stopping", TASK) }, { hasLapsed: true }, { kind: "end" }],
  ["all tasks have ended", { us: leased("stopping") }, {}, { kind: "release" }],
])("the holder's next step when %s", (_, heard, more, step) => {
  expect(decide("us", { us: leased("held"), eu: voted("us"), ...heard }, more)).toMatchObject(step);
});

test.each<[Record<string, Report>, string, string]>([
  [{ us: leased("held", { Reason: "why" }), eu: voted("us") }, "held", "why"],
  [{ us: leased("held") }, "unconfirmed", "1 of the 2 votes"],
  [{ us: leased("held"), eu: expired("us"), ap: expired("us") }, "unconfirmed", "1 of the 2 votes"],
  [{ eu: voted("us"), ap: expired("us") }, "unreachable", "has not expired"],
  [{ eu: expired("us") }, "unknown", "only 1 of 3 voters respond"],
  [{ eu: expired("us"), ap: expired("us") }, "free", "acquiring"],
  [{ us: leased("ended"), eu: voted("us"), ap: voted("us") }, "expiring", "yet to expire"],
  [{ eu: NEW, ap: NEW }, "unknown", "the first lease needs all voters"],
])("the singleton's status and reason follow from the voters' reports (%#)", (heard, Status, reason) => {
  expect(singletonStatusOf(Voters, reportsOf(heard))).toMatchObject({
    Status,
    Reason: expect.stringContaining(reason),
  });
});
