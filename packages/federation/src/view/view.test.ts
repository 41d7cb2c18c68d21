import { SECOND } from "@steppe/model";
import { RegionRecord, RegionReport } from "@steppe/proto";
import { expect, test } from "vitest";
import { lostForMs, type Peer } from "./view.ts";

const NOW = 1_000 * SECOND;

test.each([
  ["a good link", 0, 60_000],
  ["a poor link, on which they take longer to be withdrawn", 7_000, 6_000],
])("the old votes of a region that returned 6 s ago, over %s", (_, slackMs, lostMs) => {
  const vote = RegionRecord.create({ Region: "eu", Unreachable: true, Since: NOW - 60 * SECOND });
  const back = RegionRecord.create({ Region: "ap", Since: NOW - 6 * SECOND });
  const ap = { report: RegionReport.create({ Now: NOW, Regions: [vote] }), isRelayed: false } as Peer;
  const records = new Map([vote, back].map((it) => [it.Region, it]));

  const view = { region: "us", now: NOW, records, peers: new Map([["ap", ap]]), majority: 2, slackMs };

  expect(lostForMs(view, "eu")).toBe(lostMs);
});
