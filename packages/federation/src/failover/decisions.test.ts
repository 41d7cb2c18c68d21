import { HOUR } from "@steppe/model";
import { mockJob } from "@steppe/model/internal";
import { ClaimLease, JobReport, MultiregionRegion, OwedCopies, RegisterJob, SetFailovers } from "@steppe/proto";
import type { JobView } from "@steppe/state";
import { Ledger } from "@steppe/state/internal";
import { expect, test } from "vitest";
import { ownCounts } from "../regional-jobs/counts.ts";
import type { Peer } from "../view/view.ts";
import { changedDecisions } from "./decisions.ts";

const KEY = "default/web";

/** The region us, with the first registration of a job that gives eu 2 instances. */
function us() {
  const ledger = new Ledger();
  const { state } = ledger;
  const { Term } = ledger.run({ $case: "ClaimLease", value: ClaimLease.create({ Holder: "us", TTL: HOUR }) });
  const job = (Priority: number) => {
    const Regions = ["us", "eu"].map((Name) => MultiregionRegion.create({ Name }));
    const Meta = { steppe_failover_after: "10s" };
    const it = mockJob({ ID: "web", Region: "us", Priority, Meta, Multiregion: { Strategy: undefined, Regions } });
    for (const group of it.TaskGroups) group.Count = 2;
    return it;
  };
  const register = (Rollout: number, Counts: OwedCopies["Counts"] = []) => {
    const Owed = OwedCopies.create({ Namespace: "default", JobID: "web", Job: job(Rollout), Counts });
    const Register = RegisterJob.create({ Job: job(Rollout) });
    ledger.run({ $case: "RegisterCopy", value: { Register, Rollout, First: false, Owed } });
  };
  /** Records eu's report. Without a report, eu is treated as a removed region. */
  const decide = (report?: JobReport) => {
    const peers = new Map(report && [["eu", { job: () => ({ report }) } as unknown as Peer]]);
    const view = { region: "us", now: ledger.now, records: new Map(), peers, majority: 1 };
    const plan = { counts: { Covers: [], Extra: [] }, step: undefined, holder: undefined };
    const Jobs = changedDecisions(state, view, new Map([[KEY, plan]]));
    ledger.run({ $case: "SetFailovers", value: SetFailovers.create({ Term, Jobs }) });
  };
  const countsOfEu = () => Object.fromEntries(ownCounts(state, state.jobs.byKey.get(KEY) as JobView, "eu"));
  register(1);
  return { register, decide, countsOfEu };
}

const reportOf = (counts: Record<string, number>, Stopped = false) =>
  JobReport.create({ Rollout: 1, Stopped, Groups: Object.entries(counts).map(([Name, Own]) => ({ Name, Own })) });

test("a region that is removed keeps the count that it was scaled to", () => {
  const { decide, countsOfEu } = us();
  decide(reportOf({ web: 5 }));
  decide();
  expect(countsOfEu()).toEqual({ web: 5 });
});

test("a region's counts include a group that only its version has", () => {
  const { decide, countsOfEu } = us();
  decide(reportOf({ web: 2, side: 1 }));
  expect(countsOfEu()).toEqual({ web: 2, side: 1 });
});

test.each([
  ["keeps a scaling to 0", false, 0],
  ["ends a local stop", true, 2],
])("a registration that preserves counts %s", (_, isStopped, web) => {
  const { register, decide, countsOfEu } = us();
  decide(reportOf({ web: 0 }, isStopped));
  expect(countsOfEu()).toEqual({ web: 0 });
  register(2, [{ Region: "eu", Group: "web", Count: 2, Since: 1 }]);
  expect(countsOfEu()).toEqual({ web });
});
