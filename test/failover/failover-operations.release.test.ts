// Ordinary commands and partial outages during regional failover, on real servers, node agents and task processes.
import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { Cluster, type ClusterOptions } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";
import type { Json } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { NO_READ_REPLICAS } from "../support/no-read-replicas.ts";

const REGIONS = ["us", "eu", "ap"];
const FAST_HEARTBEATS = { min_heartbeat_ttl: "1s", heartbeat_grace: "3s" };
/** A broken task runs for a second, as one does that cannot reach its database. That is under `min_healthy_time`. */
const SCRIPT = 'while [ "$VERSION" != bad ] && [ ! -e "$BROKEN-$NOMAD_REGION" ]; do sleep 1; done; sleep 1; exit 1';

let cluster: Cluster;

async function start(options: ClusterOptions = {}) {
  const config = ({ role, id }: { role: string; id: string }) => {
    if (role === "server") return { ...NO_READ_REPLICAS, server: FAST_HEARTBEATS };
    // A second node has room for one instance.
    return id.endsWith("client-2") ? { client: { memory_total_mb: 30 } } : {};
  };
  cluster = await Cluster.start({ regions: REGIONS, natsNodes: 0, config, ...options });
  // Rejected until the region has raised its log version.
  for (const { name } of cluster.regions)
    await eventually(`${name} is ready`, () => api(name, "PUT", `operator/region/${name}/undrain`));
}

async function api(region: string, method: string, path: string, body?: object): Promise<Json> {
  const response = await cluster.region(region).requestDirect<Json>(method, `/v1/${path}`, body);
  expect(response.status, response.text).toBe(200);
  return response.body;
}

const brokenFile = (region: string) => join(cluster.folder, `broken-${region}`);
const breakIn = (region: string) => writeFile(brokenFile(region), "");
const mendIn = (region: string) => rm(brokenFile(region), { force: true });

interface Web {
  version?: string;
  counts?: Record<string, number>;
  meta?: Record<string, string>;
  maxParallel?: number;
  update?: object;
}

function register(region: string, { version = "1", counts = { us: 2, eu: 2, ap: 2 }, ...web }: Web = {}) {
  const Job = mockTaskJob("web", {
    count: 0,
    driver: "raw_exec",
    config: { command: "/bin/sh", args: ["-c", SCRIPT] },
    group: {
      RestartPolicy: { Attempts: 1000, Interval: 3600e9, Delay: 5e8, Mode: "delay" },
      Update: { MaxParallel: 2, MinHealthyTime: 2e9, ...web.update },
    },
    job: {
      Meta: { steppe_failover_after: "3s", steppe_failback_after: "2s", ...web.meta },
      Multiregion: {
        Strategy: { MaxParallel: web.maxParallel ?? 0 },
        Regions: Object.entries(counts).map(([Name, Count]) => ({ Name, Count })),
      },
    },
  });
  Object.assign(Job.TaskGroups[0]?.Tasks[0] ?? {}, {
    Env: { VERSION: version, BROKEN: join(cluster.folder, "broken") },
  });
  return api(region, "PUT", "jobs", { Job });
}

/** Allocations that are meant to run, oldest first. */
async function placed(region: string): Promise<Json[]> {
  const all: Json[] = await api(region, "GET", "job/web/allocations");
  return all
    .filter((it) => it.DesiredStatus === "run" && ["pending", "running"].includes(it.ClientStatus))
    .sort((a, b) => a.CreateIndex - b.CreateIndex);
}

const placedIds = async (region: string) => (await placed(region)).map(({ ID }) => ID).sort();
const versions = async (region: string) => (await placed(region)).map(({ JobVersion }) => JobVersion).join("");

/** Until the operating system shows so many tasks in each of these regions. */
function untilLive(wanted: Record<string, number>) {
  const countIn = async (name: string) => [name, (await cluster.liveAllocations(name)).length];
  return eventually(async () =>
    expect(Object.fromEntries(await Promise.all(Object.keys(wanted).map(countIn)))).toEqual(wanted),
  );
}

function untilDeployment(region: string, JobVersion: number, Status: string, text = "") {
  const expected = { JobVersion, Status, StatusDescription: expect.stringContaining(text) };
  return eventually(async () => expect(await api(region, "GET", "job/web/deployment")).toMatchObject(expected));
}

async function deploy(web: Web = {}): Promise<void> {
  await register("us", web);
  for (const name of Object.keys(web.counts ?? { us: 2, eu: 2, ap: 2 })) await untilDeployment(name, 0, "successful");
}

/** Until the region's first allocation has restarted so often. Each restart takes over 1.5 s, so this outlasts timers. */
function untilRestarts(region: string, count: number) {
  const restarts = async () => Math.max(...(await placed(region)).map((it) => it.TaskStates?.task.Restarts ?? 0));
  return eventually(async () => expect(await restarts()).toBeGreaterThanOrEqual(count));
}

const regionStatus = async (name: string, from = "us") => (await api(from, "GET", `operator/region/${name}`)).Status;

describe("three regions", () => {
  beforeAll(() => start());
  afterAll(() => cluster?.close());
  afterEach(async () => {
    for (const { id } of cluster.faults.toReversed()) await cluster.undo(id);
    await cluster.ready();
    for (const name of REGIONS) await api(name, "DELETE", "job/web?purge=true&global=true");
    await untilLive({ us: 0, eu: 0, ap: 0 });
    for (const name of REGIONS) await mendIn(name);
  });

  const withStandby = { counts: { us: 2, eu: 2 }, meta: { steppe_failover_standby: "us" } };

  test("a drain stops nothing for replacements that crash, and restarts what stays unhealthy elsewhere", async () => {
    await deploy(withStandby);
    const original = await placedIds("eu");
    await breakIn("us");
    await cluster.apply("drain eu");
    await untilRestarts("us", 4);
    expect([await placedIds("eu"), await regionStatus("eu")]).toEqual([original, "draining"]);

    await mendIn("us");
    await eventually(async () => expect(await regionStatus("eu")).toBe("drained"));
    await untilLive({ eu: 0 });
    await breakIn("us");
    await untilLive({ eu: 2 });
    expect(await regionStatus("eu")).toBe("draining");
  });

  test("a crashing version does not pass a bad link, and a good one is rolled out round it", async () => {
    await deploy({ maxParallel: 1 });
    const original = await placedIds("eu");
    await cluster.apply("cut us -from eu");
    await register("ap", { version: "bad", maxParallel: 1 });
    // Longer than the 15 s after which an unreachable region is skipped.
    await untilRestarts("us", 12);
    expect(await placedIds("eu")).toEqual(original);
    await untilDeployment("eu", 1, "pending", "waiting for peer region");

    await register("us", { version: "2", maxParallel: 1 });
    for (const name of REGIONS) await untilDeployment(name, 2, "successful");
  });

  test("a reverted version is not delivered, and the service fails back to the one before", async () => {
    await deploy();
    await cluster.crash("eu");
    await untilLive({ us: 3, ap: 3 });
    await register("us", { version: "2" });
    for (const name of ["us", "ap"]) await api(name, "PUT", "job/web/revert", { JobID: "web", JobVersion: 0 });
    const undelivered = async () =>
      (await api("us", "GET", "job/web/regions")).Regions.flatMap((it: Json) => it.Undelivered ?? []);
    await eventually(async () => expect(await undelivered()).toEqual([]));

    await cluster.restart("eu");
    await untilLive({ us: 2, eu: 2, ap: 2 });
    expect(await api("eu", "GET", "job/web")).toMatchObject({ Version: 0 });
  });

  test("a region without nodes is skipped by a rollout, and gets the version when it has one again", async () => {
    await deploy({ maxParallel: 1 });
    await cluster.crash("eu/client-1");
    await untilLive({ us: 3, ap: 3 });
    expect(await regionStatus("eu")).toBe("degraded");
    await register("us", { version: "2", maxParallel: 1 });
    await untilDeployment("ap", 1, "successful", 'region "eu" has no nodes, and was skipped');

    await cluster.restart("eu/client-1");
    await eventually(async () => expect(await Promise.all(REGIONS.map(versions))).toEqual(["11", "11", "11"]));
  });

  test("a taker whose share cannot start passes it on", async () => {
    await deploy({ counts: { us: 2, eu: 4, ap: 2 }, meta: { steppe_failover_standby: "ap" } });
    await breakIn("ap");
    await cluster.crash("eu");
    await untilLive({ us: 6 });
    await mendIn("ap");
    await untilLive({ us: 4, ap: 2 });
  });

  test("survivors that know different counts of a lost region run the larger", async () => {
    await deploy();
    await cluster.apply("cut ap");
    await untilLive({ us: 3, eu: 3 });
    await api("eu", "PUT", "job/web/scale", { Target: { Group: "group" }, Count: 6 });
    await untilLive({ us: 3, eu: 7 });
    await cluster.crash("eu");
    await cluster.heal();
    const total = async () =>
      (await cluster.liveAllocations("us")).length + (await cluster.liveAllocations("ap")).length;
    await eventually(async () => expect(await total()).toBe(10));
  });

  test("a job that is started while a scaled region is down runs that region's scaled count", async () => {
    await deploy();
    await api("eu", "PUT", "job/web/scale", { Target: { Group: "group" }, Count: 4 });
    await untilDeployment("eu", 1, "successful");
    await api("us", "DELETE", "job/web?global=true");
    await untilLive({ us: 0, eu: 0, ap: 0 });
    await cluster.crash("eu");
    await api("us", "PUT", "jobs", { Job: { ...(await api("us", "GET", "job/web")), Stop: false } });
    await untilLive({ us: 4, ap: 4 });
  });

  test("counts that move between regions stop only after their replacements are healthy", async () => {
    await deploy({ counts: { us: 1, ap: 6 } });
    await register("us", { counts: { us: 6, ap: 1 } });
    await untilLive({ us: 6, ap: 1 });
    const tasksIn = async (name: string): Promise<Json[]> =>
      (await api(name, "GET", "job/web/allocations")).map((it: Json) => it.TaskStates.task);
    const lastStart = Math.max(...(await tasksIn("us")).map(({ StartedAt }) => Date.parse(StartedAt)));
    const stops = (await tasksIn("ap")).flatMap(({ Events }) => Events.filter(({ Type }: Json) => Type === "Killing"));
    expect(stops).toHaveLength(5);
    expect(Math.max(...stops.map(({ Time }) => Time / 1e6))).toBeGreaterThan(lastStart + 1_900);
    const firstStarts = (await tasksIn("us")).map(({ StartedAt }) => Date.parse(StartedAt)).sort();
    expect(Math.min(...stops.map(({ Time }) => Time / 1e6))).toBeGreaterThan((firstStarts[1] ?? 0) + 1_900);
  });

  describe("a job that opts in to moving what is unhealthy", () => {
    const meta = { steppe_failover_unhealthy: "true" };

    test("runs its total beside a region whose tasks crash, and fails back", async () => {
      await deploy({ meta });
      await breakIn("ap");
      await untilLive({ us: 3, eu: 3 });
      await eventually(async () =>
        expect(await api("us", "GET", "job/web/regions")).toMatchObject({
          Healthy: 6,
          Regions: [{ Covers: [{ Region: "ap", Reason: "unhealthy" }] }, {}, { Healthy: 0 }],
        }),
      );

      await breakIn("eu");
      await untilLive({ us: 6 });
      for (const name of REGIONS) await mendIn(name);
      await untilLive({ us: 2, eu: 2, ap: 2 });
    });

    test("tries a second bad version where the first one failed, and then the fix", async () => {
      await deploy({ meta, maxParallel: 1 });
      await register("us", { meta, maxParallel: 1, version: "bad" });
      await untilLive({ eu: 3, ap: 3 });
      await register("us", { meta, maxParallel: 1, version: "bad", update: { HealthyDeadline: 100e9 } });
      await untilDeployment("us", 2, "running");
      await untilRestarts("us", 6);
      expect(await Promise.all(["eu", "ap"].map(versions))).toEqual(["000", "000"]);
      await register("us", { meta, maxParallel: 1, version: "2" });
      for (const name of REGIONS) await untilDeployment(name, 3, "successful");
      await untilLive({ us: 2, eu: 2, ap: 2 });
    });

    test("is updated round a region whose tasks crash in every version", async () => {
      await deploy({ meta, maxParallel: 1 });
      await breakIn("us");
      await untilLive({ eu: 3, ap: 3 });
      for (const version of [1, 2]) {
        await register("us", { meta, maxParallel: 1, version: `good-${version}` });
        await untilDeployment("ap", version, "successful", 'region "us" is covered by other regions');
      }
    });

    test("rolls a bad version back at its deadline in a region that covers another", async () => {
      const update = { MaxParallel: 1, AutoRevert: true, HealthyDeadline: 15e9, ProgressDeadline: 20e9 };
      await deploy({ meta, maxParallel: 1, update });
      await breakIn("ap");
      await untilLive({ us: 3, eu: 3 });
      await register("us", { meta, maxParallel: 1, update, version: "bad" });
      await untilDeployment("us", 2, "successful");
      await untilLive({ us: 3, eu: 3 });
    });

    test("does not multiply a version that is healthy nowhere", async () => {
      const web = {
        counts: { us: 2, eu: 2, ap: 2 },
        meta: { ...meta, steppe_failover_standby: "ap" },
        update: { MaxParallel: 0 },
      };
      await register("us", web);
      await untilLive({ us: 2, eu: 2 });
      await register("us", { ...web, version: "bad" });
      await untilRestarts("eu", 6);
      expect(await Promise.all(REGIONS.map(versions))).toEqual(["11", "11", ""]);
    });
  });
});

test("a job that opts in moves only what does not fit after a region's large node is lost", async () => {
  await start({ regions: ["us", { name: "eu", clients: 2 }, "ap"] });
  await using _ = cluster;
  await deploy({ meta: { steppe_failover_unhealthy: "true" }, counts: { us: 1, eu: 4, ap: 1 } });
  await cluster.crash("eu/client-1");
  await untilLive({ us: 3, eu: 1, ap: 2 });
  await cluster.restart("eu/client-1");
  await untilLive({ us: 1, eu: 4, ap: 1 });
});

test("of two regions, a drained one takes over when the other is failed", async () => {
  await start({ regions: ["us", "eu"] });
  await using _ = cluster;
  await deploy({ counts: { us: 2, eu: 2 } });
  await cluster.apply("drain us");
  await untilLive({ us: 0, eu: 4 });
  await cluster.crash("eu");
  await api("us", "PUT", "operator/region/eu/fail");
  await untilLive({ us: 4 });
});

test("an authoritative region that returns empty, and rejects the replication token, is lost", async () => {
  await start({ acl: true });
  await using _ = cluster;
  await deploy({ meta: { steppe_failover_after: "15s" } });
  await cluster.crash("us");
  // Not through the cluster's operations, which would bootstrap ACLs again.
  await cluster.process("us/server-1").wipe();
  await cluster.process("us/server-1").start();
  await untilLive({ eu: 3, ap: 3 });
  expect(await api("eu", "GET", "operator/region/us")).toMatchObject({
    Status: "lost",
    Problem: expect.stringContaining("token"),
  });

  await api("eu", "DELETE", "job/web?global=true");
  await untilLive({ eu: 0, ap: 0 });
  await register("eu", { meta: { steppe_failover_after: "1h" } });
  await untilLive({ eu: 2, ap: 2 });
  await api("eu", "PUT", "operator/region/us/fail");
  await untilLive({ eu: 3, ap: 3 });
});
