import { MINUTE, regionalJob } from "@steppe/model";
import { mockJob } from "@steppe/model/internal";
import {
  ClaimLease,
  FailoverRecord,
  JobFailover,
  MultiregionRegion,
  RegionRecord,
  RegisterCopy,
  UpdateLease,
} from "@steppe/proto";
import { decodeSnapshot, encodeSnapshot, LOG_VERSION } from "@steppe/state";
import { Ledger } from "@steppe/state/internal";
import { expect, test } from "vitest";
import { changedDecisions } from "./decisions.ts";
import { historyOf, joinHistories } from "./history.ts";

/** Returns a function that makes one decision in region us, given the time and us's record of another region. */
function decider() {
  let History: FailoverRecord[] = [];
  return (now: number, record: Partial<RegionRecord>, Reason?: string, Count = 1) => {
    const { Region = "eu" } = record;
    const Covers = Reason === undefined ? [] : [{ Region, Reason, Since: now }];
    const decision = JobFailover.create({ Covers, Extra: [{ Name: "web", Count }], History });
    History = historyOf(decision, { region: "us", now, records: new Map([[Region, RegionRecord.create(record)]]) });
    return History;
  };
}

test("the history records a region's loss, cover, return and failback", () => {
  const decide = decider();
  const covered = { Region: "eu", Reason: "unreachable", LostTime: 10, CoverTime: 20, TakenOverBy: ["us"] };
  expect(decide(20, { Unreachable: true, Since: 10 }, "unreachable")).toEqual([
    { ...covered, ReturnTime: 0, EndTime: 0 },
  ]);
  expect(decide(35, { Since: 30 }, "unreachable")).toEqual([{ ...covered, ReturnTime: 30, EndTime: 0 }]);
  expect(decide(45, { Unreachable: true, Since: 40 }, "failed")).toEqual([{ ...covered, ReturnTime: 0, EndTime: 0 }]);
  expect(decide(60, { Since: 50 }, undefined, 0)).toEqual([{ ...covered, ReturnTime: 50, EndTime: 60 }]);
  expect(decide(80, { Unreachable: true, Since: 70 })).toEqual([{ ...covered, ReturnTime: 50, EndTime: 60 }]);
});

test("a failover for lack of nodes does not take its loss or return time from an earlier outage", () => {
  const decide = decider();
  decide(20, { Since: 10 }, "no-nodes", 0);
  expect(decide(30, { Since: 10 })).toMatchObject([{ LostTime: 0, ReturnTime: 0, EndTime: 30, TakenOverBy: [] }]);
});

test.each([
  ["an undrain", false, 30],
  ["a stop of the job", true, 0],
])("a region's own drain is ended by %s", (_, Draining, ReturnTime) => {
  const decide = decider();
  decide(20, { Region: "us", Draining: true }, "draining", -1);
  expect(decide(30, { Region: "us", Draining })).toMatchObject([{ ReturnTime, EndTime: 30 }]);
});

test("the history keeps the newest ten records", () => {
  const decide = decider();
  for (let now = 1; now < 30; now++) decide(now, {}, now % 2 === 1 ? "failed" : undefined);
  expect(decide(30, {}).map(({ EndTime }) => EndTime)).toEqual([12, 14, 16, 18, 20, 22, 24, 26, 28, 30]);
});

test("the regions' records are joined where they overlap, and a failover lasts until the last region ends it", () => {
  const record = (by: string, CoverTime: number, EndTime: number, Region = "eu") =>
    FailoverRecord.create({ Region, CoverTime, EndTime, TakenOverBy: [by] });
  const us = [record("us", 10, 20), record("us", 15, 16, "sa"), record("us", 40, 50)];
  expect(joinHistories([...us, record("ap", 11, 22), record("ap", 41, 0)])).toMatchObject([
    { Region: "eu", CoverTime: 10, EndTime: 22, TakenOverBy: ["ap", "us"] },
    { Region: "sa", CoverTime: 15, EndTime: 16, TakenOverBy: ["us"] },
    { Region: "eu", CoverTime: 40, EndTime: 0, TakenOverBy: ["ap", "us"] },
  ]);
});

test("the joined return time is the earliest that any region saw, unless the region is lost again", () => {
  const returnOf = (...records: [number, number][]) =>
    joinHistories(records.map(([CoverTime, ReturnTime]) => FailoverRecord.create({ CoverTime, ReturnTime })))[0]
      ?.ReturnTime;
  expect([returnOf([10, 50], [11, 20]), returnOf([10, 20], [11, 0])]).toEqual([20, 20]);
  expect([returnOf([10, 20], [11, 0], [30, 0]), returnOf([10, 20], [11, 41], [30, 40])]).toEqual([0, 40]);
});

/** Region us with a failover job, at the last log version without failover history. */
function region() {
  const ledger = new Ledger(11);
  const raise = (Version: number) => ledger.run({ $case: "RaiseLogVersion", value: { Version } });
  const Regions = ["us", "eu"].map((Name) => MultiregionRegion.create({ Name }));
  const Job = mockJob({
    ID: "web",
    Meta: { steppe_failover_after: "5s" },
    Multiregion: { Strategy: undefined, Regions },
  });
  const copy = RegisterCopy.create({ Register: { Job: regionalJob(Job, "us") }, First: true, Rollout: 1 });
  ledger.run({ $case: "RegisterCopy", value: copy });
  const { Term } = ledger.run({ $case: "ClaimLease", value: ClaimLease.create({ Holder: "a", TTL: MINUTE }) });
  const restored = () => decodeSnapshot(Buffer.concat([...encodeSnapshot(ledger.state)]));
  return { ledger, Term, raise, restored };
}

test("a failover that was stored without a history gets one", () => {
  const { ledger, Term, raise, restored } = region();
  const uncover = (now: number) => {
    const plan = { counts: { Covers: [], Extra: [] }, step: undefined, holder: undefined };
    const view = { region: "us", now, records: new Map(), peers: new Map(), majority: 2 };
    const Jobs = changedDecisions(ledger.state, view, new Map([["default/web", plan]]));
    ledger.run({ $case: "SetFailovers", value: { Term, Jobs, Index: 0 } });
    return Jobs.map(({ History }) => History);
  };
  const Covers = [{ Region: "eu", Reason: "unreachable", Since: 30 }];
  const stored = JobFailover.create({ Namespace: "default", JobID: "web", Covers });
  ledger.run({ $case: "SetFailovers", value: { Term, Jobs: [stored], Index: 0 } });
  raise(LOG_VERSION);
  uncover(40);
  expect(uncover(50), "a history alone is no reason to write").toEqual([]);
  expect([...restored().failovers.values()]).toMatchObject([{ History: [{ CoverTime: 30, EndTime: 40 }] }]);
});

test("a singleton's last ten leases are recorded, once the log version is raised", () => {
  const { ledger, Term, raise, restored } = region();
  const holdAndEnd = (Epoch: number) => {
    for (const Status of ["held", "held", "ended"]) {
      const lease = { Namespace: "default", JobID: "one", Ballot: { Holder: "us", Epoch }, Status, Reason: Status };
      ledger.run({ $case: "UpdateLease", value: UpdateLease.create({ Term, ...lease }) });
    }
    return [...restored().singletons.values()].flatMap(({ History }) => History);
  };
  expect(holdAndEnd(1)).toEqual([]);
  raise(LOG_VERSION);
  expect(holdAndEnd(2)).toEqual([{ Holder: "us", Epoch: 2, Time: ledger.now, Reason: "held", EndReason: "ended" }]);
  for (let epoch = 3; epoch < 12; epoch++) holdAndEnd(epoch);
  expect(holdAndEnd(12).map(({ Epoch }) => Epoch)).toEqual([3, 4, 5, 6, 7, 8, 9, 10, 11, 12]);
});
