import { expect, test } from "vitest";
import { Client } from "../client.ts";
import { fakeAgent } from "../testing/fake-agent.ts";
import { follow } from "./follow.ts";

const NAMES = ["us", "eu", "ap"];
const CHANGE = { id: "web", jobModifyIndex: 10 };
const LONG = 30_000;
const JOB = { Region: "us", Type: "service", Version: 1, CreateIndex: 5, JobModifyIndex: 10 };

/** An agent that answers each path under the job's with its entry, and any other with an empty list. */
async function agentWith(bodies: Record<string, unknown>) {
  const agent = await fakeAgent("us", (response, { url = "" }) => {
    const path = url.replace(/^\/v1\/job\/web|\?.*/g, "");
    response.setHeader("X-Nomad-Index", 7).end(JSON.stringify({ "": JOB, ...bodies }[path] ?? []));
  });
  return { agent, client: new Client({ address: agent.address, env: {} }) };
}

/** A string is the status of the region's rollout. */
type Given = string | Readonly<Record<string, unknown>>;

async function firstLook(regions: readonly Given[], stoodStillMs = 0, fields = {}) {
  const Regions = regions.map((it, at) => {
    const given = typeof it === "string" ? rollout(it) : it;
    return { Region: NAMES[at], Contact: "reachable", Own: 2, Running: 2, ...given };
  });
  const { client } = await agentWith({ "/regions": { Regions, ...fields } });
  return (await follow(client, { ...CHANGE, globalFrom: "us" }, { standstillMs: LONG - stoodStillMs }).next()).value;
}

const rollout = (Status: string, JobModifyIndex = 10) => ({ Rollout: { Status, JobModifyIndex } });
const full = (status: string) => ({ ...rollout(status), Blocked: true, Running: 1 });
const LOST = { ...rollout("successful"), Contact: "unreachable" };
const REFUSES = { ...rollout("undelivered"), Undelivered: [{ Kind: "registration", Status: "refused" }] };
const FAILED_BY_PEER = { Rollout: { Status: "failed", Description: "Failed because of an error in peer region" } };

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
  ["the rollout is held", ["blocked", LOST, "pending"], LONG, "incomplete", "eu"],
  ["no region has proved the version", ["blocked", "blocked"], LONG, "incomplete", "us eu"],
  ["a region has no worker", ["blocked", "initializing", "pending"], LONG, "incomplete", "eu"],
  ["a region is misspelled", ["running", { Contact: "unknown" }], 0, "incomplete", "eu"],
  ["a region failed only for another", ["blocked", "failed", FAILED_BY_PEER], 0, "failed", "eu"],
  ["a region refuses the job", ["blocked", REFUSES], LONG, "incomplete", "eu"],
  ["a turn has no room", ["blocked", full("running")], LONG, "incomplete", "eu"],
  ["only room is lacking", ["none", full("none")], 0, "incomplete", "eu"],
  ["only a takeover lacks room", ["successful", { ...full("successful"), Running: 2 }], 0, "successful", ""],
  ["a later registration succeeded", [rollout("successful", 11), "successful"], 0, "superseded", ""],
  ["a later registration dropped the origin", ["dropped", "successful"], 0, "superseded", ""],
  ["a later registration is on its way", ["undelivered", "successful"], 0, "waiting", ""],
])("%s", async (_, regions, stoodStillMs, outcome, causes) => {
  const look = await firstLook(regions, stoodStillMs);
  expect([look.outcome, look.causes.map(({ region }) => region).join(" ")]).toEqual([outcome, causes]);
});

const STARTING = { ...rollout("successful"), Job: {}, Wanted: 1, Healthy: 0 };

test.each<[string, Given[], string]>([
  ["held", ["successful", "successful", LOST], "successful"],
  ["held", ["successful", "running", "successful"], "deploying"],
  ["held", [LOST, "successful", "successful"], "waiting"],
  ["held", ["successful", STARTING, "successful"], "waiting"],
  ["held", ["successful", full("running"), "successful"], "incomplete"],
  ["free", ["successful", "successful", "successful"], "waiting"],
])(
  "a singleton needs a healthy holder, and an origin that confirms the registration (%#)",
  async (Status, regions, outcome) => {
    expect((await firstLook(regions, 0, { Singleton: { Status, Holder: "eu" } })).outcome).toBe(outcome);
  },
);

const allocation = (ClientStatus: string, Name = "a") => ({
  ID: Name,
  Name,
  ClientStatus,
  JobVersion: 1,
  JobType: "batch",
  DesiredStatus: "run",
  CreateIndex: 11,
  TaskGroup: "group",
});
const BLOCKED = { Status: "blocked", ModifyIndex: 11, FailedTGAllocs: { group: { CoalescedFailures: 0 } } };
const LATER = { JobModifyIndex: 12 };
const BATCH = { Type: "batch", TaskGroups: [{ Count: 1 }] };
const CANARY = { DesiredCanaries: 1, HealthyAllocs: 1, PlacedAllocs: 1 };

interface Region {
  readonly job?: object;
  readonly deployment?: string;
  readonly group?: object;
  readonly allocations?: readonly object[];
  readonly evaluations?: readonly object[];
}

function regionWith({ job, deployment, group = {}, allocations, evaluations }: Region) {
  return agentWith({
    "": { ...JOB, ...job },
    "/deployments": deployment && [
      { Status: deployment, JobVersion: 1, JobSpecModifyIndex: 10, TaskGroups: { group } },
    ],
    "/allocations": allocations,
    "/evaluations": evaluations,
  });
}

test.each<[string, Region, string]>([
  ["the deployment runs", { deployment: "running", allocations: [allocation("running")] }, "deploying running"],
  ["it is paused", { deployment: "paused" }, "deploying paused"],
  ["it succeeded before a later registration", { deployment: "successful", job: LATER }, "successful successful"],
  ["it failed, and the job was reverted", { deployment: "failed", job: LATER }, "failed failed"],
  ["a later registration cancelled it", { deployment: "cancelled", job: LATER }, "superseded superseded"],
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
  ["a batch job runs", { job: BATCH, allocations: [allocation("running")] }, "deploying running"],
  ["it has completed", { job: BATCH, allocations: [allocation("complete")] }, "successful none"],
  ["it may be rescheduled", { job: BATCH, allocations: [allocation("failed")] }, "deploying running"],
  ["it is dead", { job: { ...BATCH, Status: "dead" }, allocations: [allocation("failed")] }, "failed failed"],
  ["it is dead, and its allocation was stopped", { job: { ...BATCH, Status: "dead" } }, "failed failed"],
  ["it was dispatched", { job: { ...BATCH, ParameterizedJob: {}, Dispatched: true } }, "deploying running"],
  [
    "a stopped job's task still runs",
    { job: { Stop: true }, allocations: [allocation("running")] },
    "deploying stopping",
  ],
  ["canaries are healthy", { deployment: "running", group: CANARY }, "promotable promotable"],
  ["one is not", { deployment: "running", group: { ...CANARY, DesiredCanaries: 2 } }, "deploying running"],
  ["they promote themselves", { deployment: "running", group: { ...CANARY, AutoPromote: true } }, "deploying running"],
  ["one has failed", { allocations: [allocation("running"), allocation("failed", "b")] }, "failed failed"],
  ["an evaluation is pending", { evaluations: [{ Status: "pending" }] }, "waiting initializing"],
  ["one is delayed", { evaluations: [{ Status: "pending", WaitUntil: "2100-01-01T00:00:00Z" }] }, "successful none"],
])("in one region: %s", async (_, region, expected) => {
  const { outcome, regions, causes } = (await follow((await regionWith(region)).client, CHANGE).next()).value;
  expect(`${outcome} ${regions[0]?.state}`).toBe(expected);
  expect(causes).toEqual(["failed", "incomplete", "promotable"].includes(outcome) ? regions : []);
});

test.each<[string, Region, string[]]>([
  ["evaluations", { evaluations: [{ Status: "pending" }] }, ["/allocations"]],
  ["deployments", { deployment: "running", group: { PlacedAllocs: 1 } }, []],
  ["allocations", { allocations: [allocation("pending")] }, ["/allocations"]],
])(
  "between two looks, a change waits for its %s, and reads allocations only if it must",
  async (list, region, more) => {
    const { agent, client } = await regionWith(region);
    const looks = follow(client, CHANGE, { recheckMs: 50 });
    await looks.next();
    await looks.next();
    const look = ["/evaluations", "/deployments", "", ...more];
    const urls = agent.requests.map(({ url }) => url?.replace("/v1/job/web", ""));
    expect(urls).toEqual([...look, `/${list}?index=7&wait=50ms`, ...look]);
  },
);

test("a deployment that fails and is rolled back between two reads has failed, and is not superseded", async () => {
  const statuses = ["running", "failed"];
  const agent = await fakeAgent("us", (response, { url = "" }) => {
    const deployments = url.endsWith("/deployments") && [
      { Status: statuses.shift() ?? "failed", JobSpecModifyIndex: 10 },
    ];
    response.end(JSON.stringify(deployments || (url.endsWith("/web") ? { ...JOB, ...LATER } : [])));
  });
  const { value } = await follow(new Client({ address: agent.address, env: {} }), CHANGE).next();
  expect(value.outcome).toBe("failed");
});
