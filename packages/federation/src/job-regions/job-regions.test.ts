import { type Clock, SteppeError } from "@steppe/model";
import {
  type GroupReport,
  JobPart,
  JobPartsResponse,
  QueryOptions,
  RegionalJob,
  RegionRollout,
  UndeliveredWrite,
} from "@steppe/proto";
import { expect, test } from "vitest";
import { gatherStatuses, type StatusSources } from "./gather.ts";
import { joinStatuses } from "./join.ts";

const LOST = new SteppeError("no-path-to-region", "No path to region");
const BROKEN = new SteppeError("internal", "internal error");
const DENIED = new SteppeError("permission-denied", "Permission denied");

/** One region's status of a job that has two instances in each of us and eu. */
function status(group: Partial<GroupReport> = {}, fields: Partial<JobPart> = {}): JobPart {
  return JobPart.create({
    ID: "web",
    Rollout: 1,
    Job: { Status: "running" },
    Named: ["us", "eu"].map((Region) => ({ Region, Counts: [{ Name: "web", Count: 2 }] })),
    Groups: [{ Name: "web", Own: 2, Wanted: 2, Running: 2, Healthy: 2, ...group }],
    ...fields,
  });
}

async function viewOf(responses: Record<string, JobPart | Error>, replica?: JobPart, unreachable?: string) {
  const sources: StatusSources = {
    known: () => Object.keys(responses),
    clock: { monotonicMs: () => 0 } as Clock,
    isUnreachable: (region) => region === unreachable,
    async ask(region) {
      const response = responses[region];
      if (response === undefined || response instanceof Error) throw response;
      return JobPartsResponse.create({ Parts: [response] });
    },
    askReplica: async (region) =>
      replica && JobPartsResponse.create({ Parts: [replica], Meta: { LastContact: 7, Regions: { Copied: [region] } } }),
  };
  const call = { signal: new AbortController().signal, timeoutMs: 1 };
  const [job] = joinStatuses((await gatherStatuses(sources, QueryOptions.create(), call)).regions);
  return { ...job, ...Object.fromEntries(job?.Regions.map((it) => [it.Region, it]) ?? []) };
}

test.each([
  ["responds", status(), undefined, "healthy", { Contact: "reachable", Running: 2 }],
  ["fails a check", status({ Healthy: 1 }), undefined, "degraded", { Running: 2, Healthy: 1 }],
  ["is unreachable", LOST, status(), "degraded", { Contact: "unreachable", CopyAge: 7, Running: 0, LastRunning: 2 }],
  [
    "is unreachable, without a read replica",
    LOST,
    undefined,
    "degraded",
    { CopyAge: undefined, Own: 2, Differences: [] },
  ],
  ["fails as it crashes", BROKEN, status(), "unknown", { Contact: "unreadable", Running: 0, Healthy: 0 }],
  ["rejects the token", DENIED, status(), "unknown", { Contact: "unreadable", Job: undefined }],
  ["lacks the job", JobPart.create({ ID: "web" }), undefined, "degraded", { Differences: ["does not have the job"] }],
])("the job status reflects a region that %s", async (_, response, replica, Status, eu) => {
  expect(await viewOf({ us: status(), eu: response }, replica)).toMatchObject({ Status, Total: 4, eu });
});

test("an unreachable region is not queried, and instances that were taken over count towards the total", async () => {
  const us = status({ Wanted: 4, Running: 4, Healthy: 4 });
  const view = await viewOf({ us, eu: new Error("asked") }, status(), "eu");
  expect(view).toMatchObject({ Status: "healthy", Total: 4, Running: 4, us: { TakenOver: 2 } });
});

test("a misspelt region leaves the job below its total", async () => {
  expect(await viewOf({ us: status() })).toMatchObject({ Status: "degraded", eu: { Contact: "unknown" } });
});

test("a batch job stays complete after a region has garbage collected it", async () => {
  const us = JobPart.create({ ...status(), Job: { Status: "dead" }, Groups: [] });
  expect(await viewOf({ us, eu: JobPart.create({ ID: "web", Rollout: 1 }) })).toMatchObject({ Status: "complete" });
});

test("spare instances of one group do not make up for another", async () => {
  const Groups = [...status({ Healthy: 4 }).Groups, ...status({ Name: "db", Healthy: 0 }).Groups];
  expect(await viewOf({ us: status({}, { Groups }), eu: status() })).toMatchObject({ Status: "degraded", Healthy: 6 });
});

test("a registration is undelivered until its region has it, whatever the sender believes", async () => {
  const us = status({}, { Rollout: 2, Owes: [UndeliveredWrite.create({ To: "eu", Since: 2 })] });
  expect(await viewOf({ us, eu: status({ Own: 1 }), ap: status() })).toMatchObject({
    eu: { Own: 2, Differences: ["has an older registration"], Undelivered: [{ From: "us" }] },
    ap: { Own: 0, Differences: ["still runs the job, but is no longer in its multiregion block"] },
  });
  expect(await viewOf({ us, eu: status({}, { Rollout: 2 }) })).toMatchObject({ eu: { Undelivered: [] } });
});

test("a lost region's count is the largest that any other region has recorded for it", async () => {
  const knowing = (Count: number, group: Partial<GroupReport>) =>
    status(group, {
      Failover: true,
      Named: ["us", "eu", "ap"].map((Region) => ({
        Region,
        Standby: false,
        Counts: [{ Name: "web", Count: Region === "eu" ? Count : 2 }],
      })),
    });
  const covering = { Wanted: 3, Running: 3, Healthy: 3 };
  for (const replica of [undefined, knowing(2, {})]) {
    const view = await viewOf({ us: knowing(2, covering), eu: LOST, ap: knowing(4, covering) }, replica);
    expect(view).toMatchObject({ Status: "degraded", Total: 8, Healthy: 6, eu: { Own: 4 } });
  }
});

test("only healthy instances make up for another region's shortfall", async () => {
  const eu = status({ Healthy: 0 });
  const covering = (Healthy: number) => status({ Wanted: 4, Running: 4, Healthy });
  expect(await viewOf({ us: covering(3), eu })).toMatchObject({ Status: "degraded", Total: 4, Running: 6 });
  expect(await viewOf({ us: covering(4), eu })).toMatchObject({ Status: "healthy", Total: 4, Healthy: 4 });
});

const job = (fields: Partial<RegionalJob>) => ({
  Job: RegionalJob.create({ Status: "running", Version: 1, StartVersions: [0], DeploymentID: "abc", ...fields }),
});

test.each<[string, JobPart | Error, string[], string]>([
  ["is still lost", LOST, [], "unreachable"],
  ["cannot be reached by the covering region", status(), ["eu"], "unreachable"],
  ["is back without nodes", status({ Healthy: 0 }, { NoNodes: true }), [], "no-nodes"],
  ["is back and healthy", status(), [], "recovering"],
])("a cover shows the current reason for a region that %s", async (_, eu, Unreachable, Reason) => {
  const Covers = [{ Region: "eu", Reason: "unreachable", Since: 1, Drain: 0 }];
  expect(await viewOf({ us: status({}, { Covers, Unreachable }), eu })).toMatchObject({ us: { Covers: [{ Reason }] } });
});

const NEEDS_LESS = "add a node, or register a version that needs less";

test.each([
  ["successful", 1, "add a node, or lower the count with `steppe job scale -region=us web web 1`"],
  ["successful", 0, NEEDS_LESS],
  ["running", 1, NEEDS_LESS],
])(
  "a full region whose deployment is %s, with room for %i, gets a remedy that it accepts",
  async (DeploymentStatus, Count, Remedy) => {
    const FittingCounts = Count === 0 ? [] : [{ Name: "web", Count }];
    const us = status(
      { Placed: Count, Running: Count, Healthy: Count, Blocked: true },
      { ...job({ DeploymentStatus }), FittingCounts },
    );
    expect(await viewOf({ us, eu: status() })).toMatchObject({ us: { Reason: "no-capacity", Remedy } });
  },
);

test.each<[string, Partial<JobPart>, Partial<JobPart>, RegExp]>([
  ["its own version", { RevertVersion: 4 }, { RevertVersion: 7 }, /revert -global -region=us web 4`$/],
  ["another region's version, if it has none", {}, { RevertVersion: 7 }, /revert -global -region=eu web 7`$/],
  ["no revert, if no region has a version", {}, {}, /register a corrected version$/],
  ["a retry", {}, {}, /: run the job again to retry it, or register/],
])("the remedy for a failure names %s", async (_, us, eu, remedy) => {
  const failed = { ...job({ DeploymentStatus: "failed" }), Progress: RegionRollout.create({ Status: "failed" }) };
  const view = await viewOf({ us: status({}, { ...failed, ...us }), eu: status({}, { ...failed, ...eu }) });
  expect(view).toMatchObject({ us: { Remedy: expect.stringMatching(remedy) } });
});

test.each<[Partial<JobPart>, Partial<JobPart>, string, RegExp]>([
  [job({ DeploymentStatus: "blocked" }), {}, "healthy", /^$/],
  [job({ Unplaceable: true }), {}, "degraded", /fits no node, and new allocations run version 0/],
  [
    { ...job({ DeploymentStatus: "failed" }), RevertVersion: 0 },
    {},
    "healthy",
    /has failed.*job revert -global -region=us web 0`/,
  ],
  [job({ DeploymentStatus: "paused" }), {}, "healthy", /deployment resume -region=us abc/],
  [{ ...job({}), Awaits: "unblock" }, {}, "healthy", /is held.*deployment unblock -region=us abc/],
  [
    job({ DeploymentStatus: "blocked", StartVersions: [1] }),
    { GivenUpBy: "rollback" },
    "healthy",
    /failed in eu.*unblock/,
  ],
  [job({ DeploymentStatus: "blocked" }), { GivenUpBy: "rollback" }, "healthy", /failed in eu: run the job again/],
])("the status suggests a remedy for a state that will not resolve by itself (%#)", async (us, eu, Status, remedy) => {
  const [inUs, inEu] = [status({}, { ...us, Namespace: "default" }), status({}, { ...eu, Namespace: "default" })];
  expect(await viewOf({ us: inUs, eu: inEu })).toMatchObject({ Status, us: { Remedy: expect.stringMatching(remedy) } });
});

test("the status suggests `region fail` for a loss that no majority can confirm", async () => {
  expect(await viewOf({ us: status({}, { Failover: true }), eu: LOST })).toMatchObject({
    eu: { Remedy: expect.stringContaining("steppe region fail eu") },
  });
});
