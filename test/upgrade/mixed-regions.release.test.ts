// Failover and rollouts among regions of 3dc1b24a and of this version. The tests share four regions, and run in order.
import { startNats } from "@steppe/log/internal";
import { eventually } from "@steppe/runtime/internal";
import { LOG_VERSION } from "@steppe/state";
import { afterAll, beforeAll, expect, test } from "vitest";
import { call, type Json } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";
import type { Process } from "../support/process.ts";
import { CURRENT, LOG_VERSIONS, releaseCommand } from "./releases.ts";
import { Site } from "./site.ts";
import { api, saveSnapshot } from "./written.ts";

const RELEASE = releaseCommand("3dc1b24a");
/** `upgraded` has the release's data, and `fresh` joins with none. */
const REGIONS = ["old-1", "old-2", "upgraded", "fresh"];
/** Each job names three regions, and is submitted through the first. So a loss has old, new and mixed survivors. */
const JOBS: Record<string, string[]> = {
  "old-and-upgraded": ["old-1", "old-2", "upgraded"],
  "old-and-fresh": ["fresh", "old-1", "old-2"],
  "new-and-old-1": ["upgraded", "fresh", "old-1"],
  "new-and-old-2": ["old-2", "upgraded", "fresh"],
};
/** Longer than a stall of a busy machine, which would add a failover. */
const FAILOVER = { steppe_failover_after: "8s", steppe_failback_after: "1s" };

const site = new Site();
const agents = new Map<string, Process>();

async function start(region: string, steppe = region.startsWith("old") ? RELEASE : CURRENT, more = {}) {
  const server = { enabled: true, bootstrap_expect: 1, join: region === "old-1" ? [] : [site.rpc("old-1")] };
  const agent = await site.start(region, steppe, { region, server, client: { enabled: true }, ...more });
  agents.set(region, agent);
  return agent;
}

function jobOf(id: string, regions: readonly string[], { version = "0", Strategy = {} } = {}): object {
  const Multiregion = { Strategy, Regions: regions.map((Name) => ({ Name, Count: 2 })) };
  const group = { Meta: { version }, Update: { MaxParallel: 2, MinHealthyTime: 5e8 } };
  return { Job: mockTaskJob(id, { count: 0, job: { Meta: FAILOVER, Multiregion }, group }) };
}

async function running(region: string, id: string): Promise<Json[]> {
  const allocations: Json[] = await api(site.http(region), `job/${id}/allocations`);
  return allocations.filter((it) => it.ClientStatus === "running");
}

/** Every job runs two allocations in each region, or three in each survivor if it names the `absent` one. */
async function untilSpread(absent?: string): Promise<void> {
  await eventually(`the jobs run without ${absent ?? "a loss"}`, async () => {
    for (const [id, regions] of Object.entries(JOBS)) {
      const survivors = regions.filter((region) => region !== absent);
      for (const region of survivors) {
        const versions = (await running(region, id)).map((it) => it.JobVersion);
        expect(versions, `${id} in ${region}`).toEqual(Array(6 / survivors.length).fill(0));
      }
    }
  });
}

async function raisedTo(agent: Process | undefined, version: number): Promise<void> {
  await agent?.line((line) => line.msg === "raised the log version" && line.version === version);
}

async function untilReplicated(reader: string, region: string, id: string): Promise<void> {
  await eventually(`${reader}'s read replica of ${region} has ${id}`, async () => {
    const { status, headers } = await call("GET", `${site.http(reader)}/v1/job/${id}?region=${region}&max_stale=5s`);
    expect([status, headers["steppe-copied-regions"]]).toEqual([200, region]);
  });
}

beforeAll(async () => {
  await start("old-1");
  await start("old-2");
  await raisedTo(await start("upgraded", RELEASE), LOG_VERSIONS["3dc1b24a"]);
  await start("upgraded");
  await start("fresh");
  await eventually("all take part", async () => {
    for (const region of REGIONS) {
      const statuses = await api(site.http(region), "operator/regions/status");
      expect(statuses, region).toMatchObject(REGIONS.map(() => ({ Status: "reachable", Problem: "" })));
    }
  });
  for (const [id, regions] of Object.entries(JOBS)) {
    expect((await api(site.http(regions[0] ?? ""), "jobs", jobOf(id, regions))).Warnings).toBe("");
  }
  await untilSpread();
});
afterAll(() => site[Symbol.asyncDispose]());

test("old and new regions keep read replicas of each other", async () => {
  await untilReplicated("old-1", "fresh", "old-and-fresh");
  await untilReplicated("old-1", "upgraded", "old-and-upgraded");
  await untilReplicated("fresh", "old-1", "old-and-fresh");
});

test.each(["upgraded", "fresh", "old-2"])("jobs fail over and back when %s is lost", async (region) => {
  await agents.get(region)?.kill();
  await untilSpread(region);
  await start(region);
  await untilSpread();
});

test.each([
  ["fresh", "old-1"],
  ["old-1", "upgraded"],
])("%s is drained through %s, and undrained", async (region, through) => {
  await api(site.http(through), `operator/region/${region}/drain`, {});
  await untilSpread(region);
  await eventually("it is drained", async () => {
    for (const id of Object.keys(JOBS)) expect(await running(region, id), id).toEqual([]);
    for (const asked of REGIONS) {
      expect(await api(site.http(asked), `operator/region/${region}`), asked).toMatchObject({ Status: "drained" });
    }
  });
  await api(site.http(through), `operator/region/${region}/undrain`, {});
  await untilSpread();
});

test.each(["old-2", "upgraded", "fresh"])("an update through %s takes one region at a time", async (through) => {
  const id = `update-${through}`;
  // In this order, a new region waits for an old one and for a new one, and an old region waits for a new one.
  const order = ["old-1", "upgraded", "fresh", "old-2"];
  for (const JobVersion of [0, 1]) {
    const job = jobOf(id, order, { version: String(JobVersion), Strategy: { MaxParallel: 1 } });
    await api(site.http(through), "jobs", job);
    await eventually(`version ${JobVersion} is deployed`, async () => {
      for (const region of order) {
        const deployment = await api(site.http(region), `job/${id}/deployment`);
        expect(deployment, region).toMatchObject({ JobVersion, Status: "successful" });
      }
    });
  }

  let healthyBefore = 0;
  for (const region of order) {
    const updated = (await running(region, id)).filter((it) => it.JobVersion === 1);
    expect(updated, region).toHaveLength(2);
    expect(Math.min(...updated.map((it) => it.CreateTime)) / 1e6, region).toBeGreaterThanOrEqual(healthyBefore);
    healthyBefore = Math.max(...updated.map((it) => Date.parse(it.DeploymentStatus.Timestamp)));
  }
});

test("a fresh region on NATS takes the release's log version, and its snapshots stay readable", async () => {
  await using nats = await startNats();
  const config = { nats: { servers: [nats.url], replicas: 1 }, client: { enabled: false } };
  await raisedTo(await start("late", CURRENT, config), LOG_VERSIONS["3dc1b24a"]);
  await api(site.http("late"), "jobs", jobOf("late", ["late", "old-1", "fresh"]));
  await saveSnapshot(site.http("late"));

  // After a restart, old-2 rebuilds its read replicas from snapshots.
  await start("old-2");
  await untilReplicated("old-2", "late", "late");
  await site.stop("late");
});

const SINGLETON = { steppe_singleton: "true", steppe_failover_after: "15s" };

function singletonOf(regions: readonly string[], meta = {}): object {
  const job = { Meta: { ...SINGLETON, ...meta }, Multiregion: { Regions: regions.map((Name) => ({ Name })) } };
  return { Job: mockTaskJob("one", { driver: "raw_exec", config: { command: "sleep", args: ["600"] }, job }) };
}

const rejectionOf = async (region: string, path: string, body: object) =>
  (await call("PUT", `${site.http(region)}/v1/${path}`, body)).text;

test("a singleton is rejected beside older regions, also when it is addressed to one", async () => {
  const regions = ["fresh", "upgraded", "old-1"];
  for (const path of ["jobs", "jobs?region=old-1"])
    expect(await rejectionOf("fresh", path, singletonOf(regions))).toMatch(/region "old-." runs an older release/);
  const named = singletonOf(regions, { steppe_failover_voters: regions.join() });
  expect(await rejectionOf("old-1", "jobs", named)).toContain("Unknown meta key");
  for (const region of regions) expect((await call("GET", `${site.http(region)}/v1/job/one`)).status).toBe(404);
});

test("all raise the log version once the last old region is upgraded, and still fail over", async () => {
  await start("old-1", CURRENT);
  await start("old-2", CURRENT);
  for (const region of REGIONS) await raisedTo(agents.get(region), LOG_VERSION);

  await agents.get("fresh")?.kill();
  await untilSpread("fresh");
  // Failovers from before the log version was raised are not stored.
  const { FailoverHistory } = await api(site.http("upgraded"), "job/new-and-old-1/regions");
  expect(FailoverHistory.filter((it: Json) => it.Region === "fresh")).toMatchObject([
    { TakenOverBy: ["old-1", "upgraded"], EndTime: 0 },
  ]);
});

test("a singleton is rejected for a region of older node agents, and not placed on one beside a newer agent", async () => {
  const regions = ["fresh", "old-1", "upgraded"];
  const client = { region: "fresh", client: { enabled: true, servers: [site.rpc("fresh")] } };
  await start("fresh", CURRENT, { client: { enabled: false } });
  const older = async () => (await api(site.http("fresh"), "nodes")).filter((it: Json) => it.Name === "older-node");
  for (const { ID } of await api(site.http("fresh"), "nodes")) await api(site.http("fresh"), `node/${ID}/purge`, {});
  await site.start("older-node", RELEASE, client);
  await eventually("the older node is ready", async () => expect(await older()).toMatchObject([{ Status: "ready" }]));
  await eventually("it is rejected", async () => {
    expect(await rejectionOf("upgraded", "jobs", singletonOf(regions))).toContain(
      'node agents of region "fresh" run an older',
    );
  });

  await site.start("newer-node", CURRENT, client);
  const job = singletonOf(regions) as Json;
  job.Job.TaskGroups[0].Count = 4;
  job.Job.Spreads = [{ Attribute: `\${node.unique.id}` }];
  await eventually("it is accepted", () => api(site.http("upgraded"), "jobs", job));
  await eventually("it runs", async () => {
    expect((await running("fresh", "one")).map((it) => it.NodeName)).toEqual(Array(4).fill("newer-node"));
  });
  await api(site.http("fresh"), "job/one/handover", {});
  await eventually("it moves", async () => expect(await running("old-1", "one")).toHaveLength(4));
  await call("DELETE", `${site.http("fresh")}/v1/job/one?global=true`);
  await eventually("it ends", async () => expect(await running("old-1", "one")).toEqual([]));
});
