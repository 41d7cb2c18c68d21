import { expect, test } from "vitest";
import type { Deployment, JobRegion, JobRegions } from "../../gen/bodies.ts";
import type { JobState } from "../explain/why-not-running.ts";
import { deployResult, regionalResult } from "./deploy-result.ts";

const NAMES = ["us", "eu", "ap"];
const ORIGIN = { region: "us", jobModifyIndex: 10 };
const LONG = 30_000;

type Given = string | Readonly<Record<string, unknown>>;

/** A string is the status of the region's rollout. */
function jobWith(regions: readonly Given[], fields: object = {}): JobRegions {
  const Regions = regions.map((it, at) => {
    const given = typeof it === "string" ? rollout(it) : it;
    return { Region: NAMES[at], Contact: "reachable", Own: 2, Running: 2, ...given } as unknown as JobRegion;
  });
  return { Regions, ...fields } as unknown as JobRegions;
}

const rollout = (Status: string, JobModifyIndex = 10) => ({ Rollout: { Status, JobModifyIndex } });
const full = (status: string) => ({ ...rollout(status), Blocked: true, Running: 1 });
const LOST = { ...rollout("successful"), Contact: "unreachable" };
const REFUSES = { ...rollout("undelivered"), Undelivered: [{ Kind: "registration", Status: "refused" }] };

test.each<[string, Given[], number, string, string]>([
  ["all succeeded", ["successful", "successful", "none"], 0, "successful", ""],
  ["a dropped region still runs the job", ["successful", "successful", "dropped"], 0, "successful", ""],
  ["a turn takes long", ["blocked", "running", "pending"], LONG, "deploying", ""],
  ["a turn is paused", ["blocked", "paused", "pending"], LONG, "deploying", ""],
  ["between turns", ["blocked", "pending", "pending"], 0, "waiting", ""],
  ["the last region has yet to unblock", ["successful", "successful", "unblocking"], 0, "waiting", ""],
  ["a region has not evaluated the job", ["none", "initializing"], 0, "waiting", ""],
  ["the first failed", ["failed", "running", "pending"], 0, "failed", "us"],
  ["the middle one failed", ["blocked", "failed", "failed"], 0, "failed", "eu ap"],
  ["the last failed while another is lost", ["blocked", LOST, "failed"], 0, "failed", "ap"],
  ["stopped or reverted meanwhile", ["blocked", "stopped", "reverted"], 0, "failed", "eu ap"],
  ["a read replica shows a success", ["successful", LOST, "successful"], 0, "waiting", ""],
  ["a region was skipped", ["successful", LOST, "successful"], LONG, "incomplete", "eu"],
  ["the rollout is held", ["blocked", LOST, "pending"], LONG, "incomplete", "eu ap"],
  ["no region has proved the version", ["blocked", "blocked"], LONG, "incomplete", "us eu"],
  ["a region refuses the job", ["blocked", REFUSES], LONG, "incomplete", "eu"],
  ["a turn has no room", ["blocked", full("running")], LONG, "incomplete", "eu"],
  ["only room is lacking", ["none", full("none")], 0, "incomplete", "eu"],
  ["only a takeover lacks room", ["successful", { ...full("successful"), Running: 2 }], 0, "successful", ""],
  ["a later registration succeeded", [rollout("successful", 11), "successful"], 0, "superseded", ""],
  ["a later registration dropped the origin", ["dropped", "successful"], 0, "superseded", ""],
  ["a later registration is on its way", ["undelivered", "successful"], 0, "waiting", ""],
])("%s", (_, regions, standstillMs, outcome, causes) => {
  const result = deployResult(jobWith(regions), ORIGIN, standstillMs);
  expect([result.outcome, result.causes.map(({ region }) => region).join(" ")]).toEqual([outcome, causes]);
  expect(result.isOver).toBe(!["deploying", "waiting"].includes(outcome));
});

test.each<[Given[], string]>([
  [["successful", "successful", LOST], "successful"],
  [["successful", "running", "successful"], "deploying"],
  [[LOST, "successful", "successful"], "waiting"],
])("a singleton needs only its holder, if the origin confirms the registration (%#)", (regions, outcome) => {
  expect(deployResult(jobWith(regions, { Singleton: { Holder: "eu" } }), ORIGIN).outcome).toBe(outcome);
});

const allocation = (ClientStatus: string, Name = "a", JobVersion = 1) => ({
  Name,
  ClientStatus,
  JobVersion,
  JobType: "batch",
  DesiredStatus: "run",
  CreateIndex: 11,
  TaskGroup: "group",
});
const BLOCKED = { Status: "blocked", ModifyIndex: 11, FailedTGAllocs: { group: { CoalescedFailures: 0 } } };
const LATER = { JobModifyIndex: 12 };

interface Region {
  readonly job?: object;
  readonly deployment?: string;
  readonly allocations?: readonly object[];
  readonly evaluations?: readonly object[];
}

test.each<[string, Region, string]>([
  ["the deployment runs", { deployment: "running", allocations: [allocation("running")] }, "deploying running"],
  ["it is paused", { deployment: "paused" }, "deploying paused"],
  ["it succeeded before a later registration", { deployment: "successful", job: LATER }, "successful successful"],
  ["it failed, and the job was reverted", { deployment: "failed", job: LATER }, "failed failed"],
  ["a later registration cancelled it", { deployment: "cancelled", job: LATER }, "superseded cancelled"],
  ["the job was stopped", { deployment: "cancelled", job: { ...LATER, Stop: true } }, "failed stopped"],
  ["it was cancelled otherwise", { deployment: "cancelled" }, "failed cancelled"],
  ["it has no room", { deployment: "running", evaluations: [BLOCKED] }, "incomplete unplaced"],
  ["it succeeded without room", { deployment: "successful", evaluations: [BLOCKED] }, "incomplete unplaced"],
  ["only an earlier version had no room", { evaluations: [{ ...BLOCKED, ModifyIndex: 9 }] }, "successful none"],
  [
    "the job was registered as stopped",
    { job: { Stop: true }, allocations: [allocation("failed")] },
    "successful none",
  ],
  ["one has yet to start", { allocations: [allocation("running"), allocation("pending", "b")] }, "deploying running"],
  ["all have started", { allocations: [allocation("running"), allocation("complete", "b")] }, "successful none"],
  ["one has failed", { allocations: [allocation("running"), allocation("failed", "b")] }, "failed failed"],
  ["an evaluation is pending", { evaluations: [{ Status: "pending" }] }, "deploying running"],
  ["one is delayed", { evaluations: [{ Status: "pending", WaitUntil: "2100-01-01T00:00:00Z" }] }, "successful none"],
])("in one region: %s", (_, { job, deployment, allocations = [], evaluations = [] }, expected) => {
  const state = {
    job: { Type: "batch", Version: 1, CreateIndex: 5, JobModifyIndex: 10, ...job },
    allocations,
    evaluations,
  };
  const ofVersion = deployment === undefined ? undefined : ({ Status: deployment } as Deployment);
  const { outcome, regions, causes } = regionalResult(state as unknown as JobState, ofVersion, ORIGIN);
  expect(`${outcome} ${regions[0]?.state}`).toBe(expected);
  expect(causes).toEqual(["failed", "incomplete"].includes(outcome) ? regions : []);
});
