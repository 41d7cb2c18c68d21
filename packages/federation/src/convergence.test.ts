import { mockJob } from "@steppe/model/internal";
import { DeregisterJob, MultiregionRegion, OwedCopies, RegisterJob } from "@steppe/proto";
import { decodeSnapshot, encodeSnapshot, type JobView, type StateView, tableDigests } from "@steppe/state";
import { Ledger } from "@steppe/state/internal";
import { expect, test } from "vitest";
import { missingIn, standInsFor, withdrawals } from "./convergence.ts";
import { localDifferences } from "./regional-jobs/differences.ts";
import { registrationsOf } from "./view/progress.ts";

const Regions = ["us", "eu"].map((Name) => MultiregionRegion.create({ Name }));
const NOW = 1.8e18;
const names = { Namespace: "default", JobID: "web" };

function region(logVersion?: number) {
  const ledger = new Ledger(logVersion);
  const { state } = ledger;
  const register = (Rollout: number, Priority = 50, First = false, undelivered: string[] = []) => {
    const job = () => mockJob({ ID: "web", Priority, Multiregion: { Strategy: undefined, Regions } });
    const Owed = OwedCopies.create({ ...names, Job: job(), Regions: undelivered });
    return ledger.run({
      $case: "RegisterCopy",
      value: { Register: RegisterJob.create({ Job: job() }), Rollout, First, Owed },
    });
  };
  const Deregister = DeregisterJob.create({ ...names, Purge: true });
  const purgeEverywhere = (Rollout: number, JobRegions: string[] = [], Region = "us") =>
    ledger.run({
      $case: "StopCopy",
      value: { Deregister, Rollout, First: false, Owed: OwedCopies.create({ ...Deregister, JobRegions }), Region },
    });
  const purgeHere = () => ledger.run({ $case: "DeregisterJob", value: Deregister });
  const lacked = (name: string, other: { state: StateView }) => [
    ...missingIn(
      name,
      new Map(registrationsOf(other.state, "").Rollouts.map((it) => [it.Key, it.Rollout])),
      state,
    ).values(),
  ];
  return { ledger, state, register, purgeEverywhere, purgeHere, lacked };
}

test("a registration is missing only in regions that the job names and that have no version or an older one", () => {
  const [us, eu] = [region(), region()];
  us.register(NOW);
  expect([us.lacked("eu", eu), us.lacked("ap", eu)]).toEqual([[NOW], []]);
  eu.register(NOW - 1e9);
  expect([us.lacked("eu", eu), eu.lacked("us", us)]).toEqual([[NOW], []]);
});

test("a global purge wins over an older update that arrives later, and is sent only to regions with the job", () => {
  const [us, eu] = [region(), region()];
  us.purgeEverywhere(NOW);
  expect(us.lacked("eu", eu)).toEqual([]);
  for (const it of [us, eu]) it.register(NOW - 1e9);
  expect([us.state.jobs.byKey.size, us.lacked("eu", eu)]).toEqual([0, [NOW]]);
});

test("a global purge is not passed on to a region that the purged job did not name", () => {
  const [ap, eu] = [region(), region()];
  eu.register(NOW - 1e9);
  ap.purgeEverywhere(NOW, ["ap", "sa"], "ap");
  expect([ap.lacked("eu", eu), ap.lacked("sa", eu)]).toEqual([[], [NOW]]);
});

test("a global purge blocks a late registration only in the regions of the purged job", () => {
  const jobsAfter = (purgedIn: string[]) => {
    const us = region();
    us.purgeEverywhere(NOW, purgedIn);
    us.register(NOW - 1e9);
    return us.state.jobs.byKey.size;
  };
  expect([jobsAfter(["us", "eu"]), jobsAfter(["ap", "sa"])]).toEqual([0, 1]);
});

test("below log version 8, a global purge ignores its region list", () => {
  const digests = [[], ["ap"]].map((JobRegions) => {
    const us = region(7);
    us.register(NOW - 1e9);
    us.purgeEverywhere(NOW, JobRegions);
    return [us.state.digest.value, tableDigests(us.state)];
  });
  expect(digests[1]).toEqual(digests[0]);
});

test("multiregion jobs are indexed from their registration to their purge, in a snapshot too", () => {
  const { ledger, state, register, purgeHere } = region();
  const indexed = ({ jobs }: StateView) => [...jobs.multiregion].map(({ job }) => job.ID);
  for (const ID of ["web", "local"])
    ledger.run({ $case: "RegisterJob", value: RegisterJob.create({ Job: mockJob({ ID }) }) });
  expect(indexed(state)).toEqual([]);
  register(NOW);
  expect(indexed(state)).toEqual(["web"]);
  expect(indexed(decodeSnapshot(Buffer.concat([...encodeSnapshot(state)])))).toEqual(["web"]);
  purgeHere();
  expect(indexed(state)).toEqual([]);
});

test("a purge in one region is neither undone nor spread", () => {
  const [us, eu] = [region(), region()];
  for (const it of [us, eu]) it.register(NOW);
  eu.purgeHere();
  expect([us.lacked("eu", eu), eu.lacked("us", region())]).toEqual([[], []]);
});

test("a registration in a region whose clock is behind still counts as the later one", () => {
  const us = region();
  us.register(NOW);
  expect(us.register(NOW - 1e9, 60, true).Rollout).toBeGreaterThan(NOW);
});

test("a revert in one region is shown as a difference", () => {
  const { register, ledger, state } = region();
  register(NOW - 1e9);
  register(NOW, 60);
  const differences = () => localDifferences(state, state.jobs.get("default", "web") as JobView);
  expect(differences()).toEqual([]);
  ledger.run({ $case: "RevertJob", value: { ...names, JobVersion: 0 } });
  expect(differences()).toEqual(["was reverted or changed in this region alone"]);
});

test("a region does not spread a registration that it has reverted or stopped", () => {
  const [us, eu] = [region(), region()];
  for (const it of [us, eu]) {
    it.register(NOW - 1e9);
    it.register(NOW, 60);
  }
  us.ledger.run({ $case: "RevertJob", value: { ...names, JobVersion: 0 } });
  eu.ledger.run({ $case: "DeregisterJob", value: DeregisterJob.create(names) });
  expect([us.lacked("eu", region()), eu.lacked("us", region())]).toEqual([[], []]);
});

test("an undelivered registration is withdrawn once it is reverted here", () => {
  const { ledger, state, register } = region();
  register(NOW - 1e9);
  register(NOW, 60, true, ["eu"]);
  expect([state.owed.byJob.size, withdrawals(state)]).toEqual([1, []]);
  ledger.run({ $case: "RevertJob", value: { ...names, JobVersion: 0 } });
  expect(withdrawals(state)).toMatchObject([{ Rollout: NOW, Regions: ["eu"] }]);
});

test("after a revert, a region without the job gets the version that was reverted to", () => {
  const { ledger, state, register, purgeEverywhere } = region();
  const [good, stop, bad] = [NOW - 2e9, NOW - 1e9, NOW];
  register(good);
  register(bad, 60);
  const offered = (has: number) =>
    standInsFor("eu", new Map([["default/web", has]]), state).map((it) => [it.Rollout, it.Job?.Priority]);
  expect(offered(0)).toEqual([]);
  ledger.run({ $case: "RevertJob", value: { ...names, JobVersion: 0 } });
  expect(offered(0), "it is not proved yet").toEqual([]);
  ledger.run({ $case: "SetJobStability", value: { ...names, JobVersion: 2, Stable: true } });
  expect([0, good, stop, bad - 512, bad].map(offered)).toEqual([[[good, 50]], [], [[bad - 512, 50]], [], []]);
  purgeEverywhere(NOW + 1e9);
  expect(offered(0)).toEqual([]);
});
