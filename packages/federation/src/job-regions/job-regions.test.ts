import { SteppeError } from "@steppe/model";
import { type GroupReport, JobPart, JobPartsResponse, QueryOptions, UndeliveredWrite } from "@steppe/proto";
import { expect, test } from "vitest";
import type { RegionsAsked } from "../fan-out/ask-regions.ts";
import { gatherParts, type PartSources } from "./gather.ts";
import { joinParts } from "./join.ts";

const DARK = new SteppeError("no-path-to-region", "No path to region");
const OLD = new SteppeError("internal", "gRPC status 12");
const DENIED = new SteppeError("permission-denied", "Permission denied");

/** Of a job with two instances in each of us and eu. */
function part(group: Partial<GroupReport> = {}, fields: Partial<JobPart> = {}): JobPart {
  return JobPart.create({
    ID: "web",
    Rollout: 1,
    Job: { Status: "running" },
    Named: ["us", "eu"].map((Region) => ({ Region, Counts: [{ Name: "web", Count: 2 }] })),
    Groups: [{ Name: "web", Own: 2, Wanted: 2, Running: 2, Healthy: 2, ...group }],
    ...fields,
  });
}

async function viewOf(answers: Record<string, JobPart | Error>, copy?: JobPart, dark?: string) {
  const regions: Partial<RegionsAsked> = { known: () => Object.keys(answers) };
  const sources: PartSources = {
    regions: { ...regions, clock: { monotonicMs: () => 0 } } as RegionsAsked,
    isDark: (region) => region === dark,
    async ask(region) {
      const answer = answers[region];
      if (answer === undefined || answer instanceof Error) throw answer;
      return JobPartsResponse.create({ Parts: [answer] });
    },
    askCopy: async (region) =>
      copy && JobPartsResponse.create({ Parts: [copy], Meta: { LastContact: 7, Regions: { Copied: [region] } } }),
  };
  const call = { signal: new AbortController().signal, timeoutMs: 1 };
  const [job] = joinParts((await gatherParts(sources, QueryOptions.create(), call)).parts);
  return { ...job, ...Object.fromEntries(job?.Regions.map((it) => [it.Region, it]) ?? []) };
}

test.each([
  ["answers", part(), undefined, "healthy", { Contact: "reachable", Running: 2 }],
  ["fails a check", part({ Healthy: 1 }), undefined, "degraded", { Running: 2, Healthy: 1 }],
  ["is dark", DARK, part(), "degraded", { Contact: "unreachable", CopyAge: 7, Running: 0, LastRunning: 2 }],
  ["is dark, without a copy", DARK, undefined, "degraded", { CopyAge: undefined, Own: 2, Differences: [] }],
  ["is older", OLD, part(), "healthy", { Contact: "reachable", CopyAge: 7, Running: 2 }],
  ["is older, without a copy", OLD, undefined, "unknown", { Contact: "unreadable" }],
  ["refuses the token", DENIED, part(), "unknown", { Contact: "unreadable", Job: undefined }],
  ["lacks the job", JobPart.create({ ID: "web" }), undefined, "degraded", { Differences: ["does not have the job"] }],
])("a region that %s", async (_, answer, copy, Status, eu) => {
  expect(await viewOf({ us: part(), eu: answer }, copy)).toMatchObject({ Status, Total: 4, eu });
});

test("a region that is known to be dark is not asked, and what is taken over makes up for it", async () => {
  const us = part({ Wanted: 4, Running: 4, Healthy: 4 });
  const view = await viewOf({ us, eu: new Error("asked") }, part(), "eu");
  expect(view).toMatchObject({ Status: "healthy", Total: 4, Running: 4, us: { TakenOver: 2 } });
});

test("a misspelt region leaves the job below its total", async () => {
  expect(await viewOf({ us: part() })).toMatchObject({ Status: "degraded", eu: { Contact: "unknown" } });
});

test("a batch job stays complete once a region has collected it", async () => {
  const us = JobPart.create({ ...part(), Job: { Status: "dead" }, Groups: [] });
  expect(await viewOf({ us, eu: JobPart.create({ ID: "web", Rollout: 1 }) })).toMatchObject({ Status: "complete" });
});

test("spare instances of one group do not make up for another", async () => {
  const Groups = [...part({ Healthy: 4 }).Groups, ...part({ Name: "db", Healthy: 0 }).Groups];
  expect(await viewOf({ us: part({}, { Groups }), eu: part() })).toMatchObject({ Status: "degraded", Healthy: 6 });
});

test("a registration is undelivered until its region has it, whatever the sender believes", async () => {
  const us = part({}, { Rollout: 2, Owes: [UndeliveredWrite.create({ To: "eu", Since: 2 })] });
  expect(await viewOf({ us, eu: part({ Own: 1 }), ap: part() })).toMatchObject({
    eu: { Own: 2, Differences: ["has an older registration"], Undelivered: [{ From: "us" }] },
    ap: { Own: 0, Differences: ["still runs the job, but is no longer in its multiregion block"] },
  });
  expect(await viewOf({ us, eu: part({}, { Rollout: 2 }) })).toMatchObject({ eu: { Undelivered: [] } });
});
