import { expect, test } from "vitest";
import type { JobRegion, JobRegions } from "./bodies.ts";
import { deployResult } from "./deploy-result.ts";

const NAMES = ["us", "eu", "ap"];
const ORIGIN = { region: "us", jobModifyIndex: 10, deploymentId: "d" };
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
const older = (DeploymentStatus: string, ...Differences: string[]) => ({
  Job: { Version: 1, Status: "running", RunningVersions: [0], DeploymentID: "d", DeploymentStatus },
  Differences,
});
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
  ["older regions succeeded", [older("successful"), older("successful")], 0, "successful", ""],
  ["an older region lacks the job", ["none", older("successful", "has an older registration")], 0, "waiting", ""],
  ["an older region has no deployment yet", ["successful", older("")], 0, "waiting", ""],
  [
    "an older region rolled back",
    ["blocked", older("successful", "was rolled back after a failed deployment")],
    0,
    "failed",
    "eu",
  ],
  [
    "an older origin has another deployment",
    [{ Job: { DeploymentID: "e", DeploymentStatus: "successful" } }],
    0,
    "superseded",
    "",
  ],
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
