import { TestCluster } from "@steppe/leader/internal";
import { type Call, type RegionServices, regionalJob, regionsOf, SteppeError } from "@steppe/model";
import { mockBatchJob, mockJob, mockSystemJob } from "@steppe/model/internal";
import {
  AllocationUpdate,
  DeregisterJob,
  type Job,
  JobRegisterResponse,
  MultiregionRegion,
  OwedCopies,
  type RegionReport,
  type RegionReportRequest,
  RegisterJob,
  RevertJob,
  ScaleJob,
} from "@steppe/proto";
import { schedule } from "@steppe/scheduler";
import { describe, expect, test } from "vitest";
import { runFederation } from "../loop.ts";
import { runOutbox } from "../outbox/delivery.ts";
import { ALL_HEARD, contextOf } from "../testing/context.ts";
import { regionReportOf } from "../view/report.ts";

const NAMES = ["us", "eu", "asia"];

function job(version: string, onFailure = "", base = mockJob()): Job {
  const given = { ...base, ID: "web", Meta: { version } };
  for (const group of given.TaskGroups) {
    group.Count = given.Type.startsWith("sys") ? 1 : 2;
    Object.assign(group.Update ?? {}, { MaxParallel: 2, AutoRevert: true, ProgressDeadline: 0 });
  }
  const Regions = NAMES.map((Name) => MultiregionRegion.create({ Name }));
  return { ...given, Multiregion: { Strategy: { MaxParallel: 1, OnFailure: onFailure }, Regions } };
}

/** Three connected regions, each with a leader and the real scheduler. `health` decides what their nodes report. */
async function world(health: (region: string, version: string | undefined) => boolean) {
  const clusters = new Map(NAMES.map((name) => [name, new TestCluster()]));
  const cut = new Set<string>();
  const refusing = new Set<string>();
  /** The region that made each request for a report. */
  const polls: string[] = [];
  const of = (name: string) => clusters.get(name) as TestCluster;
  /** `cut` has regions, links such as "eu us", and calls such as "from us". */
  const isOpen = (from: string, to: string) =>
    ![from, to, `from ${from}`, [from, to].sort().join(" ")].some((it) => cut.has(it));
  const route = (from: string, name: string): RegionServices => {
    if (!isOpen(from, name)) {
      const gone = async () => Promise.reject(new SteppeError("no-path-to-region", "No path to region"));
      return { jobs: { takeCopy: gone }, federation: { report: gone } } as unknown as RegionServices;
    }
    const takeCopy = async ({ Owed }: { Owed: OwedCopies }) => {
      if (refusing.has(name)) throw new SteppeError("refused", "no such namespace");
      const Register = { ...RegisterJob.create(), Job: regionalJob(Owed.Job as Job, name) };
      const value = { Register, Rollout: Owed.Rollout, First: false, Owed: { ...Owed, Regions: [] } };
      await of(name).write({ $case: "RegisterCopy", value });
      return JobRegisterResponse.create();
    };
    const report = async (request: RegionReportRequest, call: Call): Promise<RegionReport> => {
      polls.push(from);
      if (request.RelayTo)
        return await route(name, request.RelayTo).federation.report({ ...request, RelayTo: "" }, call);
      const { view, clock } = of(name).client;
      return regionReportOf(name, view, { now: clock.wallNs(), nodes: ALL_HEARD }, request, {
        report: () => expect.unreachable(),
      });
    };
    return { jobs: { takeCopy }, federation: { report } } as unknown as RegionServices;
  };
  let started = 0;
  const serve = (region: string) =>
    of(region).server(`${region}-${++started}`, undefined, (member, term, signal) => {
      const context = contextOf(member, {
        region,
        route: (to) => route(region, to),
        knownRegions: () => NAMES,
        liveRegions: () => NAMES.filter((to) => isOpen(region, to)),
      });
      return Promise.all([runFederation(term, context, signal), runOutbox(term, context, signal)]);
    });
  const leaders = new Map(NAMES.map((name) => [name, serve(name)]));
  /** Permanently cuts the region's leader off from the log, and starts another server. */
  const loseLeader = (name: string) => {
    const { member } = leaders.get(name) ?? {};
    if (member !== undefined) member.cut = true;
    leaders.set(name, serve(name));
  };
  for (const [name, cluster] of clusters) {
    cluster.worker(`${name}-w`, {
      schedule: (evaluation, _, member) =>
        schedule(member.view, evaluation, { now: member.clock.wallNs(), random: member.random }),
    });
    await cluster.region.clock.advance(1_000);
    await cluster.nodes(4);
  }
  const report = async (name: string) => {
    const live = [...(of(name).client.view.jobs.get("default", "web")?.allocations ?? [])].filter((it) => !it.terminal);
    const open = live.filter((it) => it.DeploymentStatus?.Healthy === undefined);
    const Updates = open.map((it) => {
      const Healthy = health(name, it.Job.Meta.version);
      const DeploymentStatus = { Healthy, Timestamp: 0, Canary: false, ModifyIndex: 0 };
      const isOver = it.Job.Type.endsWith("batch") && it.ClientStatus === "running";
      const ClientStatus = Healthy ? (isOver ? "complete" : "running") : "failed";
      if (it.DeploymentID === "") return AllocationUpdate.create({ ID: it.ID, ClientStatus });
      return AllocationUpdate.create({ ID: it.ID, ClientStatus, DeploymentID: it.DeploymentID, DeploymentStatus });
    });
    if (Updates.length > 0) await of(name).write({ $case: "UpdateAllocations", value: { Updates } });
  };
  /** The regions' deployment statuses, sampled each second. */
  const seen: string[][] = [];
  const statuses = () =>
    NAMES.map((name) => of(name).client.view.deployments.latest("default", "web")?.deployment.Status);
  const allocationsIn = (name: string) => [...(of(name).client.view.jobs.get("default", "web")?.allocations ?? [])];
  /** The versions of each region's live allocations, one letter per allocation, such as "aab". */
  const versions = () =>
    NAMES.map((name) =>
      allocationsIn(name)
        .filter((it) => !it.terminal)
        .map(({ Job }) => Job.Meta.version)
        .sort()
        .join(""),
    );
  const seenLive: string[][] = [];
  const pass = async (seconds: number, reporting = NAMES) => {
    for (let n = 0; n < seconds; n++) {
      for (const name of reporting) await report(name);
      for (const cluster of clusters.values()) await cluster.region.clock.advance(1_000);
      seenLive.push(versions());
      seen.push(statuses().map((it) => it ?? "none"));
    }
  };
  const register = async (name: string, given: Job) => {
    const Regions = regionsOf(given).filter((it) => it !== name);
    const Owed = OwedCopies.create({ Namespace: "default", JobID: "web", Regions, Job: { ...given, Region: name } });
    const Register = { ...RegisterJob.create(), Job: regionalJob(given, name) };
    const value = { Register, Rollout: of(name).client.clock.wallNs(), First: true, Owed };
    await of(name).write({ $case: "RegisterCopy", value });
  };
  return { of, cut, refusing, polls, pass, statuses, seen, register, loseLeader, allocationsIn, versions, seenLive };
}

describe("a rollout over three regions", () => {
  test("deploys one region at a time, and succeeds in all", async () => {
    const it = await world(() => true);
    await it.register("us", job("a"));
    await it.pass(60);
    expect(it.statuses()).toEqual(["successful", "successful", "successful"]);
    for (const now of it.seen) expect(now.filter((status) => status === "running").length).toBeLessThan(2);
    expect(it.seen.some(([us, eu]) => us === "blocked" && eu === "running")).toBe(true);
    expect(it.of("us").client.view.owed.byJob.size).toBe(0);
    for (const name of NAMES) expect(it.of(name).live("web")).toBe(2);
  });

  test("a region polls often while its turn is near, but not through a long wait", async () => {
    const it = await world(() => true);
    const pollsIn = async (seconds: number) => {
      it.polls.length = 0;
      await it.pass(seconds, []);
      return NAMES.map((name) => Math.round(it.polls.filter((from) => from === name).length / 2 / seconds));
    };
    await it.register("us", job("a"));
    await it.pass(5, []);
    expect(it.statuses()).toEqual(["running", "pending", "pending"]);
    expect(await pollsIn(5)).toEqual([2, 10, 10]);
    await it.pass(15, []);
    expect(await pollsIn(5)).toEqual([2, 2, 2]);
  });

  test("scaling does not retry a version that has failed in that region alone", async () => {
    const it = await world((region, version) => region !== "asia" || version === "a");
    const update = job("b", "fail_local");
    for (const { Update } of update.TaskGroups) Object.assign(Update ?? {}, { AutoRevert: false });
    for (const given of [job("a"), update]) {
      await it.register("us", given);
      await it.pass(30);
    }
    const value = ScaleJob.create({ Namespace: "default", JobID: "web", Group: "web", Count: 3 });
    await it.of("asia").write({ $case: "ScaleJob", value });
    await it.pass(10);
    expect([it.statuses(), it.versions()]).toEqual([
      ["blocked", "blocked", "pending"],
      ["bb", "bb", "aaa"],
    ]);
  });

  test("a partitioned region is skipped, and gets the job from the outbox when it returns", async () => {
    const it = await world(() => true);
    it.cut.add("eu");
    await it.register("us", job("a"));
    await it.pass(90);
    expect(it.statuses()).toEqual(["successful", undefined, "successful"]);
    expect(it.of("us").client.view.owed.get("default", "web")?.Regions).toEqual(["eu"]);
    it.cut.delete("eu");
    await it.pass(60);
    expect(it.statuses()).toEqual(["successful", "successful", "successful"]);
    expect(it.of("us").client.view.owed.byJob.size).toBe(0);
  });

  test("a region refuses the job: the deployment says why, and succeeds only once the region accepts it", async () => {
    const it = await world(() => true);
    it.refusing.add("eu");
    await it.register("us", job("a"));
    await it.pass(30);
    it.loseLeader("us");
    await it.pass(60);
    const { view } = it.of("us").client;
    expect(view.deployments.latest("default", "web")?.deployment).toMatchObject({
      Status: "blocked",
      StatusDescription: expect.stringContaining('region "eu" refused the job: no such namespace'),
    });
    it.refusing.clear();
    await it.pass(60);
    expect(it.statuses()).toEqual(["successful", "successful", "successful"]);
    expect([...view.queuedWrites.values()].map(({ Queued }) => Queued?.Status)).toEqual(["done"]);
  });

  test("a region refuses the job, with fail_all: the deployment fails with the reason", async () => {
    const it = await world(() => true);
    it.refusing.add("eu");
    await it.register("us", job("a", "fail_all"));
    await it.pass(40);
    expect(it.of("us").client.view.deployments.latest("default", "web")?.deployment).toMatchObject({
      Status: "failed",
      StatusDescription: expect.stringContaining("no such namespace"),
    });
  });

  test("if the second region fails, it and the third roll back without waiting for another region", async () => {
    const it = await world((region, version) => region !== "eu" || version === "a");
    await it.register("us", job("a"));
    await it.pass(60);
    await it.register("us", job("b"));
    await it.pass(90);
    expect(it.statuses()).toEqual(["blocked", "successful", "successful"]);
    const blocked = it.of("us").client.view.deployments.latest("default", "web")?.deployment.ID ?? "";
    await it.of("us").write({ $case: "UnblockDeployment", value: { DeploymentID: blocked } });
    await it.pass(2);
    expect(it.statuses()[0]).toBe("successful");
  });

  test("with fail_all, all regions roll back to the previous version", async () => {
    const it = await world((region, version) => region !== "eu" || version === "a");
    await it.register("us", job("a", "fail_all"));
    await it.pass(60);
    await it.register("us", job("b", "fail_all"));
    await it.pass(90);
    expect(it.statuses()).toEqual(["successful", "successful", "successful"]);
    for (const name of NAMES) {
      expect(it.of(name).client.view.jobs.get("default", "web")?.job).toMatchObject({
        Version: 2,
        Meta: { version: "a" },
      });
    }
  });

  test("while a region waits for its turn, a lost node's allocations are replaced with the old version", async () => {
    const it = await world((region, version) => version === "a" || region !== "us");
    await it.register("us", job("a"));
    await it.pass(60);
    const slow = job("b");
    it.cut.add("us");
    await it.register("eu", slow);
    await it.pass(3);
    const eu = it.of("eu");
    expect(it.statuses()[1]).toBe("pending");
    const lost = [...(eu.client.view.jobs.get("default", "web")?.allocations ?? [])].find((a) => !a.terminal);
    const NodeIDs = [lost?.NodeID ?? ""];
    await eu.write({ $case: "UpdateNodeStatus", value: { NodeIDs, Status: "down", Message: "gone", Term: 0 } });
    await it.pass(2);
    expect(it.statuses()[1]).toBe("pending");
    const live = [...(eu.client.view.jobs.get("default", "web")?.allocations ?? [])].filter((a) => !a.terminal);
    expect(live.map(({ Job, NodeID }) => [Job.Meta.version, NodeIDs.includes(NodeID)])).toEqual([
      ["a", false],
      ["a", false],
    ]);
  });
});

describe("an unproved version", () => {
  async function running(health: (region: string, version: string | undefined) => boolean = () => true) {
    const it = await world(health);
    await it.register("us", job("a"));
    await it.pass(60);
    const describe = (name: string) =>
      it.of(name).client.view.deployments.latest("default", "web")?.deployment.StatusDescription;
    return { ...it, describe };
  }
  const withCanary = (version: string) => {
    const given = job(version);
    for (const group of given.TaskGroups) Object.assign(group.Update ?? {}, { Canary: 1 });
    return given;
  };

  test("waits for another region's canary even if the link to that region is broken", async () => {
    const it = await running();
    it.cut.add("eu us");
    await it.register("asia", withCanary("b"));
    await it.pass(90);
    expect(it.versions()).toEqual(["aab", "aa", "aa"]);
  });

  test("is rolled out in order despite a broken link", async () => {
    const it = await running();
    it.cut.add("eu us");
    await it.register("us", job("b"));
    await it.pass(90);
    expect([it.versions(), it.statuses()]).toEqual([Array(3).fill("bb"), Array(3).fill("successful")]);
    for (const now of it.seen) expect(now.filter((status) => status === "running").length).toBeLessThan(2);
  });

  test("is held in a region that has lost its majority, unless it was submitted there", async () => {
    const it = await running();
    it.cut.add("eu us");
    await it.register("asia", withCanary("b"));
    await it.pass(10);
    it.cut.add("eu");
    it.loseLeader("eu");
    await it.pass(90);
    expect([it.versions()[1], it.describe("eu")]).toEqual(["aa", expect.stringContaining("is held")]);
    await it.register("eu", job("c"));
    await it.pass(90);
    expect(it.versions()[1]).toBe("cc");
  });

  test("is held once a region has reverted it", async () => {
    const it = await running();
    await it.register("us", withCanary("b"));
    await it.pass(20);
    await it.of("us").write({ $case: "RevertJob", value: RevertJob.create({ Namespace: "default", JobID: "web" }) });
    await it.pass(60);
    expect(it.versions()).toEqual(["aa", "aa", "aa"]);
    expect(it.describe("eu")).toContain('region "us" has reverted it');
  });

  test("does not start in a returning first region that receives it before the others' reports", async () => {
    const it = await running();
    it.cut.add("us").add("from us");
    await it.pass(5);
    await it.register("asia", withCanary("b"));
    await it.pass(60);
    it.cut.delete("us");
    while (it.statuses()[0] === "successful") await it.pass(1);
    await it.pass(5);
    it.cut.clear();
    await it.pass(30);
    expect(it.versions()).toEqual(["aa", "aab", "aa"]);
  });

  test("is held in a first region that receives it but cannot call the others", async () => {
    const it = await running();
    it.cut.add("from us");
    await it.register("asia", job("b"));
    while (it.statuses()[0] === "successful") await it.pass(1);
    it.cut.add("us");
    await it.pass(60);
    expect([it.versions()[0], it.describe("us")]).toEqual(["aa", expect.stringContaining("is held")]);
    it.cut.clear();
    await it.pass(90);
    expect([it.versions(), it.statuses()]).toEqual([Array(3).fill("bb"), Array(3).fill("successful")]);
  });

  test("is held in a region that was skipped, once it has failed in a later one", async () => {
    const it = await running((_, version) => version === "a");
    it.cut.add("us");
    await it.pass(5);
    const bad = job("b");
    for (const group of bad.TaskGroups) Object.assign(group.Update ?? {}, { AutoRevert: false });
    await it.register("asia", bad);
    await it.pass(60);
    it.cut.clear();
    await it.pass(60);
    expect([it.versions()[0], it.describe("us")]).toEqual(["aa", expect.stringContaining('failed in region "eu"')]);
  });
});

describe("region by region", () => {
  test("a region starts its canaries only after the earlier regions are promoted and rolled out", async () => {
    const it = await world(() => true);
    await it.register("us", job("a"));
    await it.pass(60);
    const next = job("b");
    for (const group of next.TaskGroups) Object.assign(group.Update ?? {}, { Canary: 1 });
    await it.register("us", next);
    for (const [at, name] of NAMES.entries()) {
      await it.pass(30);
      expect(it.versions()).toEqual([...Array(at).fill("bb"), "aab", ...Array(2 - at).fill("aa")]);
      const { ID = "", StatusDescription } =
        it.of(name).client.view.deployments.latest("default", "web")?.deployment ?? {};
      expect(StatusDescription).toBe("Deployment is running but requires manual promotion");
      await it
        .of(name)
        .write({ $case: "PromoteDeployment", value: { Term: 0, DeploymentID: ID, All: true, Groups: [] } });
    }
    await it.pass(30);
    expect(it.statuses()).toEqual(["successful", "successful", "successful"]);
  });

  test.each([0, 2, 4, 6, 8])("new leaders continue in order when all are lost after %i s", async (seconds) => {
    const it = await world(() => true);
    await it.register("us", job("a"));
    await it.pass(seconds);
    expect(it.statuses()[0]).not.toBe("successful");
    for (const name of NAMES) it.loseLeader(name);
    await it.pass(90);
    expect(NAMES.map((name) => it.of(name).client.view.lease?.Term)).toEqual([2, 2, 2]);
    expect(it.statuses()).toEqual(["successful", "successful", "successful"]);
    for (const now of it.seen) expect(now.filter((status) => status === "running").length).toBeLessThan(2);
    expect(NAMES.map((name) => it.allocationsIn(name).length)).toEqual([2, 2, 2]);
  });

  test("a system job's version starts in a region only after all nodes of the previous region have it", async () => {
    const it = await world(() => true);
    for (const version of ["a", "b"]) {
      it.seenLive.length = 0;
      await it.register("us", job(version, "", mockSystemJob()));
      await it.pass(60);
      const all = version.repeat(4);
      expect(it.versions()).toEqual([all, all, all]);
      expect(it.statuses()).toEqual(["successful", "successful", "successful"]);
      expect(it.seenLive.some(([us, eu]) => us === all && !eu?.includes(version))).toBe(true);
      for (const [, eu, asia] of it.seenLive) if (asia?.includes(version)) expect(eu).toBe(all);
    }
  });

  test("a system job that fails in the second region never reaches the third", async () => {
    const it = await world((region) => region !== "eu");
    await it.register("us", job("a", "", mockSystemJob()));
    await it.pass(60);
    expect(it.statuses()).toEqual(["blocked", "failed", "failed"]);
    expect(it.allocationsIn("asia")).toEqual([]);
  });

  describe.each([
    ["batch", 2],
    ["sysbatch", 4],
  ])("a %s job", (Type, count) => {
    const batch = (onFailure = "") => job("a", onFailure, mockBatchJob({ Type }));

    test("runs to its end in one region before it begins in the next, once in each", async () => {
      const it = await world(() => true);
      await it.register("us", batch());
      await it.pass(60);
      const order = it.seenLive.map((now) => NAMES.filter((_, at) => now[at] !== "").join()).filter(Boolean);
      expect([...new Set(order)]).toEqual(NAMES);
      for (const name of NAMES) {
        expect(it.allocationsIn(name).map(({ ClientStatus }) => ClientStatus)).toEqual(Array(count).fill("complete"));
        expect(it.of(name).client.view.jobs.get("default", "web")?.job.Status).toBe("dead");
      }
    });

    test.each([
      ["", ["blocked", "failed", "failed"], 0],
      ["fail_all", ["failed", "failed", "failed"], 0],
      ["fail_local", ["blocked", "failed", "blocked"], count],
    ])("follows on_failure %j when it fails in the second region", async (onFailure, statuses, inThird) => {
      const it = await world((region) => region !== "eu");
      await it.register("us", batch(onFailure));
      await it.pass(90);
      expect(it.statuses()).toEqual(statuses);
      expect(it.allocationsIn("asia")).toHaveLength(inThird);
    });

    test("without max_parallel begins everywhere at once, with no deployment", async () => {
      const it = await world(() => true);
      const given = batch();
      Object.assign(given.Multiregion?.Strategy ?? {}, { MaxParallel: 0 });
      await it.register("us", given);
      await it.pass(20);
      expect(it.statuses()).toEqual([undefined, undefined, undefined]);
      expect(NAMES.map((name) => it.allocationsIn(name).length)).toEqual([count, count, count]);
    });
  });
});

describe("a region gives up a version that it is trying", () => {
  const names = { Namespace: "default", JobID: "web" };
  const stop = (Purge: boolean) =>
    ({ $case: "DeregisterJob", value: DeregisterJob.create({ ...names, Purge }) }) as const;
  const holdsIn = ({ client }: TestCluster) => client.view.deployments.latest("default", "web")?.deployment.Holds;
  async function inTurnOfUs() {
    const it = await world(() => true);
    await it.register("us", job("a"));
    await it.pass(20);
    await it.register("us", job("b"));
    await it.pass(10, []);
    expect(it.statuses()).toEqual(["running", "pending", "pending"]);
    expect(it.versions()).toEqual(["bb", "aa", "aa"]);
    return it;
  }

  test("a purge holds the rollout, also for a new leader behind a broken link", async () => {
    const it = await inTurnOfUs();
    it.cut.add("eu us");
    it.loseLeader("eu");
    await it.of("us").write(stop(true));
    await it.pass(40);
    expect([it.versions(), holdsIn(it.of("eu"))]).toEqual([["", "aa", "aa"], [{ Region: "us", Reason: "stopped" }]]);
  });

  test("a purge in a region that still waits for its turn does not hold the rollout", async () => {
    const it = await inTurnOfUs();
    await it.of("eu").write(stop(true));
    await it.pass(8);
    expect(it.versions()).toEqual(["bb", "", "bb"]);
  });

  test("a revert still holds the proved version after a stop", async () => {
    const it = await inTurnOfUs();
    await it.of("asia").write({ $case: "RevertJob", value: RevertJob.create({ ...names, JobVersion: 0 }) });
    await it.of("asia").write(stop(false));
    await it.pass(10);
    expect([it.versions(), holdsIn(it.of("eu"))]).toEqual([["bb", "aa", ""], [{ Region: "asia", Reason: "reverted" }]]);
  });
});
