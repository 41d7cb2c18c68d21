import { FailoverRecord, JobFailover, RegionRecord } from "@steppe/proto";
import { expect, test } from "vitest";
import { historyOf, joinHistories } from "./history.ts";

/** The region us. Each call is a decision at a time, with what us has recorded about a region then. */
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

test("a region is lost, covered, returns, and is failed back to", () => {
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

test("an earlier outage is neither the loss nor the return of a region that has no nodes", () => {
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

test("the newest ten are kept", () => {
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
