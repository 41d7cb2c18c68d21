// No command mistakes a regional job for the submitted job. The tests of each suite share one cluster, in order.
import { Cluster } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { call, type Json } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { runSteppe } from "../support/steppe.ts";

const REGIONS = ["us", "eu", "ap"];
const FAILOVER = { steppe_failover_after: "5s", steppe_failback_after: "1s" };
const UPDATE = { MaxParallel: 9, MinHealthyTime: 1e8 };

let cluster: Cluster;
let token = "";

const send = (method: string, region: string, path: string, body?: object, headers: object = {}) =>
  call(method, `${cluster.region(region).http}/v1/${path}`, body, { headers: { "X-Nomad-Token": token, ...headers } });
const get = async (region: string, path: string) => (await send("GET", region, path)).body;

async function put(region: string, path: string, body: object = {}): Promise<Json> {
  const response = await send("PUT", region, path, body);
  expect(response).toMatchObject({ status: 200 });
  return response.body;
}

async function steppe(region: string, line: string): Promise<string> {
  return (await runSteppe(line.split(" "), { NOMAD_ADDR: cluster.region(region).http })).output;
}

interface Shop {
  readonly counts?: readonly number[];
  readonly count?: number;
  readonly meta?: object;
  readonly group?: object;
  readonly strategy?: object;
}

/** Only us has a database, a datacenter list and a meta key of its own. */
function shop(id: string, { counts = [1, 4, 2], count = 0, meta, group, strategy }: Shop = {}) {
  const us = { Meta: { db: "us-db", only: "us" }, Datacenters: ["dc*"] };
  const Regions = REGIONS.map((Name, at) => ({ Name, Count: counts[at], ...(Name === "us" && us) }));
  const job = { Meta: { db: "main", release: "1", ...meta }, Multiregion: { Strategy: strategy, Regions } };
  return mockTaskJob(id, { count, job, group: { Update: UPDATE, ...group } });
}

const inAll = (id: string, regions = REGIONS) => Promise.all(regions.map((region) => get(region, `job/${id}`)));
const countsOf = async (id: string, regions = REGIONS) =>
  (await inAll(id, regions)).map((job) => job.TaskGroups?.[0].Count);

async function expectOwnValues(id: string, counts: readonly number[], release = "1"): Promise<void> {
  const jobs = await inAll(id);
  expect(jobs.map(({ Stop, TaskGroups }) => (Stop ? "stopped" : TaskGroups[0].Count))).toEqual(counts);
  const inherited = [{ db: "main", only: undefined, release }, ["*"]];
  expect(jobs.map(({ Meta: { db, only, release }, Datacenters }) => [{ db, only, release }, Datacenters])).toEqual([
    [{ db: "us-db", only: "us", release }, ["dc*"]],
    inherited,
    inherited,
  ]);
}

async function untilDeployed(id: string, regions = REGIONS): Promise<void> {
  for (const region of regions) {
    const expected = { Status: "successful", JobVersion: (await get(region, `job/${id}`)).Version };
    await eventually(async () => expect(await get(region, `job/${id}/deployment`)).toMatchObject(expected));
  }
}

async function run(Job: { readonly ID: string }, options: object = {}): Promise<void> {
  await put("us", "jobs", { Job, ...options });
  await untilDeployed(Job.ID);
}

/** Scaling is rejected until the last deployment has ended. */
async function scale(region: string, id: string, Count: number): Promise<void> {
  const body = { Count, Target: { Group: "group" } };
  await eventually(async () =>
    expect(await send("PUT", region, `job/${id}/scale`, body)).toMatchObject({ status: 200 }),
  );
}

/** Reads the job in one region, and sends it back edited. Resolves with the warnings. */
async function edit(region: string, id: string, change: (job: Json) => unknown, to = region): Promise<string> {
  const Job = await get(region, `job/${id}`);
  change(Job);
  return (await put(to, `job/${id}`, { Job })).Warnings;
}

async function running(region: string, id: string): Promise<Json[]> {
  const allocations: Json[] = await get(region, `job/${id}/allocations`);
  return allocations.filter((it) => it.ClientStatus === "running" && it.DesiredStatus === "run");
}

function untilRunning(id: string, counts: Record<string, number>): Promise<void> {
  const count = async (region: string) => [region, (await running(region, id)).length];
  return eventually(async () =>
    expect(Object.fromEntries(await Promise.all(Object.keys(counts).map(count)))).toEqual(counts),
  );
}

const purge = (id: string) => send("DELETE", "us", `job/${id}?global=true&purge=true`);

describe("three regions", () => {
  beforeAll(async () => {
    const config = ({ id }: { readonly id: string }) => ({
      server: { job_default_priority: id.startsWith("us/") ? 60 : 50 },
    });
    cluster = await Cluster.start({ regions: REGIONS, natsNodes: 0, config });
  });

  afterAll(() => cluster?.close());

  test("a start after a global stop keeps each region's values, through any region", async () => {
    await run(shop("web"));
    await scale("eu", "web", 5);
    for (const region of ["us", "ap"]) {
      await send("DELETE", region, "job/web?global=true");
      expect(await steppe(region, "job start -detach web")).toContain("Job start successful");
      await expectOwnValues("web", [1, 5, 2]);
    }
    expect((await inAll("web")).map(({ Priority }) => Priority)).toEqual([60, 50, 50]);
  });

  test("a start after a stop in one region starts only that region", async () => {
    for (const region of ["us", "ap"]) await send("DELETE", region, "job/web");
    await steppe("us", "job start -detach web");
    expect(await inAll("web")).toMatchObject([{ Stop: false }, { Stop: false }, { Stop: true }]);
    await steppe("ap", "job start -detach web");
    await expectOwnValues("web", [1, 5, 2]);
  });

  test("a job that is sent back unchanged, to any region, makes no version", async () => {
    const before = await inAll("web");
    for (const [from, to] of [
      ["us", "us"],
      ["eu", "eu"],
      ["eu", "ap"],
    ] as const) {
      const Job = await get(from, "job/web");
      expect((await put(to, "job/web/plan", { Job, Diff: true })).Diff.Type).toBe("None");
      await put(to, "job/web", { Job });
    }
    expect(await inAll("web")).toMatchObject(before.map(({ Version }) => ({ Version })));
  });

  test("an edit of a shared value reaches all regions, and an edit of a regional value only its region", async () => {
    await edit("us", "web", (job) => (job.Meta.release = "2"));
    await expectOwnValues("web", [1, 5, 2], "2");
    await edit("eu", "web", (job) => (job.Multiregion.Regions[2].Count = 3));
    await expectOwnValues("web", [1, 5, 3], "2");
    expect(await edit("us", "web", (job) => (job.TaskGroups[0].Count = 2))).toContain("set only there");
    await expectOwnValues("web", [2, 5, 3], "2");
    await edit("us", "web", (job) => (job.Meta.db = "us-db-2"));
    expect((await inAll("web")).map(({ Meta }) => Meta.db)).toEqual(["us-db-2", "main", "main"]);
    expect(await countsOf("web")).toEqual([2, 5, 3]);

    const Job = await get("us", "job/web");
    Job.TaskGroups[0].Count = -1;
    expect(await send("PUT", "us", "jobs", { Job })).toMatchObject({ body: expect.stringContaining("negative") });
  });

  test("a job file sets all counts, unless they are preserved or it only starts the job again", async () => {
    const [file, Submission] = [shop("web", { counts: [1, 1, 1] }), { Source: "job {}", Format: "hcl2" }];
    const { Resources } = file.TaskGroups[0]?.Tasks[0] ?? {};
    Object.assign(Resources ?? {}, { CPU: 30 });
    await put("ap", "jobs", { Job: file, Submission, PreserveCounts: true, PreserveResources: true });
    await expectOwnValues("web", [2, 5, 3]);
    expect((await inAll("web")).map((job) => job.TaskGroups[0].Tasks[0].Resources.CPU)).toEqual([20, 20, 20]);

    await send("DELETE", "eu", "job/web?global=true");
    const stopped = await get("eu", "job/web");
    expect(await get("eu", `job/web/submission?version=${stopped.Version}`)).toMatchObject(Submission);
    await put("eu", "jobs", { Job: file, Submission });
    await expectOwnValues("web", [2, 5, 3]);

    await scale("ap", "web", 6);
    const { Warnings } = await put("us", "jobs", { Job: file });
    expect(Warnings).toContain('"eu" had scaled group "group" to 5, and this job lowers it to 1');
    expect(Warnings).toContain('"ap" had scaled group "group" to 6, and this job lowers it to 1');
    await expectOwnValues("web", [1, 1, 1]);
    await put("us", "jobs", { Job: shop("web", { counts: [3, 4, 2], count: 3 }) });
    await send("DELETE", "us", "job/web?global=true");
    await steppe("us", "job start -detach web");
    await expectOwnValues("web", [3, 3, 3]);
    await edit("eu", "web", (job) => (job.TaskGroups[0].Count = 2));
    await expectOwnValues("web", [2, 2, 2]);
    await purge("web");
  });

  test("importing a regional job that no region stores keeps its regional values out of other regions", async () => {
    await put("us", "jobs", { Job: shop("saved") });
    const Job = await get("us", "job/saved");
    await purge("saved");
    expect((await put("eu", "jobs", { Job })).Warnings).toContain('what the others have for the meta key "db"');
    expect(await countsOf("saved")).toEqual([1, 4, 2]);
    expect((await inAll("saved")).map(({ Meta }) => Meta.db)).toEqual(["us-db", undefined, undefined]);
    await purge("saved");
  });

  test("a start through a standby copies neither its count nor its scaling minimum to other regions", async () => {
    const meta = { ...FAILOVER, steppe_failover_standby: "ap" };
    await run(shop("spare", { counts: [1, 2, 2], meta, group: { Scaling: { Min: 1, Max: 9 } } }));
    await send("DELETE", "ap", "job/spare?global=true");
    await steppe("ap", "job start -detach spare");
    await expectOwnValues("spare", [1, 2, 0]);
    expect((await inAll("spare")).map((job) => job.TaskGroups[0].Scaling.Min)).toEqual([1, 1, 0]);
    await purge("spare");
  });

  test("a global revert gives each region its own values of that version, once", async () => {
    await run(shop("back"));
    await run(shop("back", { counts: [1, 4, 3], meta: { db: "new", release: "2" } }));
    await scale("eu", "back", 5);
    expect(await steppe("us", "job revert -global -detach back 0")).not.toContain("alone");
    await expectOwnValues("back", [1, 5, 2]);

    const request = { JobID: "back", JobVersion: 1, EnforcePriorVersion: 2, Global: true };
    const revert = () => send("PUT", "us", "job/back/revert", request, { "Idempotency-Key": "revert" });
    const { EvalID } = (await revert()).body;
    expect(await revert()).toMatchObject({ status: 200, body: { EvalID } });
    expect((await inAll("back")).map(({ Meta }) => Meta.db)).toEqual(["us-db", "new", "new"]);
    expect((await send("PUT", "us", "job/back/revert", request)).body).toContain("enforcing version 2");
    await purge("back");
  });

  test("a failover setting changes without a canary or a restart", async () => {
    const Job = shop("pids", { counts: [1, 1, 1], meta: FAILOVER, group: { Update: { ...UPDATE, Canary: 1 } } });
    const sleep = { Driver: "raw_exec", Config: { command: "/bin/sleep", args: ["3600"] } };
    Object.assign(Job.TaskGroups[0]?.Tasks[0] ?? {}, sleep);
    await run(Job);
    const tasks = () => Promise.all(REGIONS.map((region) => cluster.process(`${region}/client-1`).tasks()));
    const before = await tasks();
    expect(before.flat()).toHaveLength(3);
    await edit("us", "pids", (job) => (job.Meta.steppe_failback_after = "1h"));
    await untilDeployed("pids");
    expect(await inAll("pids")).toMatchObject(REGIONS.map(() => ({ Version: 1 })));
    expect(await tasks()).toEqual(before);
    await purge("pids");
  });

  test("a job sent to a region that it does not name is registered through another, with a warning", async () => {
    const Job = mockTaskJob("away", { job: { Multiregion: { Regions: [{ Name: "eu" }, { Name: "ap" }] } } });
    expect((await put("us", "jobs", { Job })).Warnings).toContain('registered through region "eu"');
    const again = JSON.stringify({ ...Job, Meta: { release: "2" }, Update: UPDATE });
    const NOMAD_ADDR = cluster.region("us").http;
    expect(await runSteppe(["job", "run", "-json", "-"], { NOMAD_ADDR }, again)).toMatchObject({ code: 0 });
    await purge("away");
  });

  test("an autoscaler sees a region's own count during a drain", async () => {
    await run(shop("auto", { counts: [2, 2, 2], meta: FAILOVER }));
    await put("eu", "operator/region/eu/drain");
    await untilRunning("auto", { us: 3, eu: 0, ap: 3 });
    const status = async (region: string) => (await get(region, "job/auto/scale")).TaskGroups.group;
    for (const region of REGIONS) expect(await status(region)).toMatchObject({ Desired: 2, Running: 2 });
    for (const count of [3, 4]) {
      await scale("eu", "auto", count);
      await eventually(async () => expect(await status("eu")).toMatchObject({ Desired: count, Running: count }));
    }
    await untilRunning("auto", { us: 4, eu: 0, ap: 4 });
    await put("eu", "operator/region/eu/undrain");
    await untilRunning("auto", { us: 2, eu: 4, ap: 2 });
  });

  test("with a region down, an update keeps its count for the takeover, its return and a wipe", async () => {
    await cluster.crash("eu");
    await untilRunning("auto", { us: 4, ap: 4 });
    expect((await get("us", "job/auto/scale")).TaskGroups.group).toMatchObject({ Desired: 2, Running: 2 });
    const file = shop("auto", { counts: [1, 1, 1], meta: { ...FAILOVER, release: "2" } });
    await put("us", "jobs", { Job: file, PreserveCounts: true });
    await untilDeployed("auto", ["us", "ap"]);
    await untilRunning("auto", { us: 4, ap: 4 });

    const plan = await put("us", "job/auto/plan?region=eu", {
      Job: shop("auto", { counts: [2, 2, 2], meta: FAILOVER }),
    });
    expect(plan.Warnings).toContain('region "eu" cannot be reached, so this is the plan of region "us"');
    expect(plan.Failover.slice(0, 2)).toEqual([
      "if us is lost as well as eu, no majority of regions remains, and nothing moves until `steppe region fail us`; then ap takes 4",
      "if eu is lost, us takes 1, ap takes 1",
    ]);

    for (const isWiped of [false, true]) {
      if (isWiped) await cluster.crash("eu").then(() => cluster.wipe("eu"));
      await cluster.restart("eu");
      await eventually(async () => expect(await get("eu", "job/auto")).toMatchObject({ Meta: { release: "2" } }));
      await expectOwnValues("auto", [2, 4, 2], "2");
    }
    await purge("auto");
  });

  test("a global promotion reaches a waiting region and a returning one, but no later version", async () => {
    const release = (id: string, release: string) => {
      const group = { Update: { ...UPDATE, Canary: 1 } };
      return shop(id, {
        counts: [1, 1, 1],
        meta: { release },
        group,
        strategy: { MaxParallel: id === "turns" ? 1 : 0 },
      });
    };
    const untilCanary = (region: string, id: string) =>
      eventually(async () =>
        expect(await get(region, `job/${id}/deployment`)).toMatchObject({
          Status: "running",
          TaskGroups: { group: { HealthyAllocs: 1, AutoPromote: false, Promoted: false } },
        }),
      );
    for (const id of ["turns", "return"]) await run(release(id, "1"));

    await put("us", "jobs", { Job: release("turns", "2") });
    await untilCanary("us", "turns");
    expect(await steppe("ap", "job promote -global turns")).toContain("successful");
    await untilDeployed("turns");
    await put("us", "jobs", { Job: release("turns", "3") });
    await untilCanary("us", "turns");
    const [, { ID: DeploymentID }] = await get("ap", "job/turns/deployments");
    const stale = await send("PUT", "ap", `deployment/promote/${DeploymentID}`, {
      DeploymentID,
      All: true,
      Global: true,
    });
    expect(stale.body).toContain("not of the job's current multiregion registration");

    await put("us", "jobs", { Job: release("return", "2") });
    await untilCanary("eu", "return");
    await cluster.stop("eu/server-1");
    expect(await steppe("us", "job promote -global -detach return")).toContain('"eu" did not promote the job yet');
    await cluster.stop("us/server-1");
    await cluster.restart("eu/server-1");
    const promoted = { JobVersion: 1, TaskGroups: { group: { Promoted: true } } };
    await eventually(async () => expect(await get("eu", "job/return/deployment")).toMatchObject(promoted));
  });
});

describe("two regions with access control", () => {
  const MANAGEMENT = "6f1d2c3b-4a59-4e68-8f77-9a0b1c2d3e4f";

  beforeAll(async () => {
    const acl = { enabled: true, replication_token: MANAGEMENT };
    const config = () => ({ acl, server: { authoritative_region: "us" } });
    cluster = await Cluster.start({ regions: ["us", "eu"], clients: 0, natsNodes: 0, config });
    await put("us", "acl/bootstrap", { BootstrapSecret: MANAGEMENT });
    token = MANAGEMENT;
    await eventually("eu has the token", () => put("eu", "operator/region/eu/undrain"));
  });

  afterAll(() => cluster?.close());

  test("a global revert or promotion needs a global token", async () => {
    for (const release of ["1", "2"]) {
      const job = { Meta: { release }, Multiregion: { Regions: [{ Name: "us" }, { Name: "eu" }] } };
      await put("us", "jobs", { Job: mockTaskJob("web", { job, group: { Update: { Canary: 1 } } }) });
    }
    await eventually(async () => expect(await get("us", "job/web/deployment")).toMatchObject({ JobVersion: 1 }));
    const { ID: DeploymentID } = await get("us", "job/web/deployment");
    const Rules = 'namespace "default" { capabilities = ["revert-job", "promote-deployment"] }';
    await put("us", "acl/policy/release", { Name: "release", Rules });
    for (const [Global, status] of [
      [false, 403],
      [true, 200],
    ] as const) {
      const { SecretID } = await put("us", "acl/token", { Type: "client", Policies: ["release"], Global });
      const write = (path: string, body: object) =>
        send("PUT", "us", path, { ...body, Global: true }, { "X-Nomad-Token": SecretID });
      expect(await write(`deployment/promote/${DeploymentID}`, { DeploymentID, All: true })).toMatchObject({ status });
      expect(await write("job/web/revert", { JobID: "web", JobVersion: 0 })).toMatchObject({ status });
    }
    expect(await get("eu", "job/web")).toMatchObject({ Version: 2, Meta: { release: "1" } });
  });
});
