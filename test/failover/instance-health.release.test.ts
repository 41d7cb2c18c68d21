// What counts as a healthy instance, on real servers and node agents: after a power cut, a crash and restarts.
import { Cluster } from "@steppe/cluster";
import { silentLogger } from "@steppe/model";
import { createGrpcServer } from "@steppe/rpc";
import { createClock } from "@steppe/runtime";
import { eventually } from "@steppe/runtime/internal";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { call, type Json, watchUntil } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { Process } from "../support/process.ts";
import { CURRENT } from "../upgrade/releases.ts";
import { Site } from "../upgrade/site.ts";

function service(id: string, counts: Record<string, number>, more: { Meta?: object; config?: Json } = {}) {
  const { Meta = {}, config = { run_for: "1h" } } = more;
  return mockTaskJob(id, {
    count: 0,
    config,
    group: { Services: [{ Name: id, Provider: "nomad" }], Update: { MinHealthyTime: 1e8 } },
    job: { Meta, Multiregion: { Regions: Object.entries(counts).map(([Name, Count]) => ({ Name, Count })) } },
  });
}

describe("three regions of one server", () => {
  let cluster: Cluster;
  const at = (region: string, path: string) => `${cluster.region(region).http}/v1/${path}`;
  const get = async (region: string, path: string) => (await call<Json>("GET", at(region, path))).body;
  const until = (region: string, path: string, holds: (body: Json) => boolean) =>
    watchUntil<Json>(at(region, path), holds);
  const regionsOf = (instances: Json[]) => instances.map(({ Region }) => Region).join();
  const eusRow = (job: Json) => job.Regions.find(({ Region }: Json) => Region === "eu");

  beforeAll(async () => {
    // A node may be silent for 9 s. After an election it still stays `ready` for the default five minutes.
    const server = { min_heartbeat_ttl: "2s", heartbeat_grace: "5s" };
    cluster = await Cluster.start({
      regions: ["us", "eu", "ap"],
      servers: 1,
      natsNodes: 0,
      config: ({ role }) => (role === "server" ? { server } : {}),
    });
    const jobs = [
      service("shop", { eu: 1, us: 1 }),
      service("web", { us: 2, eu: 2, ap: 2 }, { Meta: { steppe_failover_after: "15s", steppe_failback_after: "1s" } }),
    ];
    for (const Job of jobs) expect((await call("PUT", at("us", "jobs"), { Job })).status).toBe(200);
    await until("us", "jobs/regions", (all) => all.every(({ Status }: Json) => Status === "healthy"));
  });

  afterAll(() => cluster?.close());

  test("a task that exits before min_healthy_time is never healthy, also without a deployment", async () => {
    const Job: Json = service("crashing", { eu: 1 }, { config: { run_for: "1s", exit_code: 1 } });
    Object.assign(Job.TaskGroups[0], {
      Update: { MaxParallel: 0, MinHealthyTime: 5e9 },
      RestartPolicy: { Attempts: 100, Delay: 1e8, Interval: 600e9 },
    });
    await call("PUT", at("us", "jobs"), { Job });
    await until("us", "job/crashing/regions", ({ Running }) => Running === 1);
    // Until the allocation is older than min_healthy_time.
    await until("eu", "job/crashing/allocations", ([it]) => it.TaskStates.task.Restarts >= 6);
    const { body } = await until("us", "job/crashing/regions", ({ Running }) => Running === 1);
    expect(body).toMatchObject({ Status: "degraded", Healthy: 0 });
    await call("DELETE", at("us", "job/crashing?global=true&purge=true"));
  });

  test("a restarted server lists its region's instances before their node's first heartbeat", async () => {
    const before = await call("GET", at("eu", "service/shop?nearest"));
    await cluster.apply("pause eu/client-1");
    await cluster.restart("eu/server-1");
    const after = await call("GET", at("eu", "service/shop?nearest"));
    const job = await get("eu", "job/shop/regions");
    await cluster.apply("resume eu/client-1");
    expect([after.body, after.index]).toEqual([before.body, before.index]);
    expect(eusRow(job)).toMatchObject({ Running: 1, Healthy: 0 });
    await until("us", "job/web/regions", ({ Status }) => Status === "healthy");
  });

  test("after a power cut with only the server back, its instances get no traffic and are taken over", async () => {
    await until("ap", "service/shop?nearest", (it) => regionsOf(it) === "eu");
    await cluster.crash("eu");
    await until("ap", "service/shop?nearest", (it) => regionsOf(it) === "us");
    await cluster.restart("eu/server-1");

    await until("ap", "job/web/regions", (job) => {
      expect(eusRow(job).Healthy).toBe(0);
      return eusRow(job).Contact === "reachable";
    });
    expect(regionsOf(await get("ap", "service/shop?nearest"))).toBe("us");
    await until("ap", "service/shop?all&passing", (it) => regionsOf(it) === "us");
    expect(await get("eu", "service/shop?passing")).toEqual([]);
    expect(regionsOf(await get("eu", "service/shop?nearest"))).toBe("us");
    expect(await get("ap", "job/shop/regions")).toMatchObject({ Status: "degraded", Running: 1 });

    const isCovered = ({ Regions: [us], Healthy }: Json) => us.Covers?.[0].Reason === "no-nodes" && Healthy === 6;
    const { body } = await until("ap", "job/web/regions", isCovered);
    expect(body.Regions.map(({ Running }: Json) => Running)).toEqual([3, 0, 3]);
    // As in Nomad.
    expect(await get("eu", "nodes")).toMatchObject([{ Status: "ready" }]);
    expect(await get("eu", "service/shop")).toHaveLength(1);

    await cluster.restart("eu/client-1");
    await until("ap", "service/shop?nearest", (it) => regionsOf(it) === "eu");
    await until("ap", "job/web/regions", ({ Regions }) => Regions.every(({ Running }: Json) => Running === 2));
  });
});

test("a rolling restart changes no health and no lookup (3 servers)", async () => {
  // Heartbeats are so rare that a server must learn of them from the others.
  const server = { min_heartbeat_ttl: "10m" };
  await using cluster = await Cluster.start({
    regions: [{ name: "us", servers: 3 }],
    config: ({ role }) => (role === "server" ? { server } : {}),
  });
  const { http, servers } = cluster.region("us");
  await call("PUT", `${http}/v1/jobs`, { Job: service("web", { us: 2 }) });
  const isDone = ({ Status, Regions: [us] }: Json) => Status === "healthy" && us.Job.DeploymentStatus === "successful";
  await watchUntil(`${http}/v1/job/web/regions`, isDone);
  const read = async (address: string | undefined) => {
    const first = (path: string) => watchUntil(`${address}/v1/${path}`, () => true);
    const responses = [await first("job/web/regions"), await first("service/web?passing")];
    return responses.map(({ body, index }) => ({ body, index }));
  };
  const before = await read(http);

  // A node agent that moves to another server is heard at once, which would hide the fault.
  await cluster.apply("pause us/client-1");
  for (const [n, { http: address }] of servers.entries()) {
    await cluster.restart(`us/server-${n + 1}`);
    expect(await read(address)).toEqual(before);
  }
});

test("an outage of the log takes no instance out of lookups", async () => {
  const server = { min_heartbeat_ttl: "2s", heartbeat_grace: "8s" };
  await using cluster = await Cluster.start({
    regions: [{ name: "us", servers: 1, natsNodes: 1 }],
    config: ({ role }) => (role === "server" ? { server } : {}),
  });
  const at = (path: string) => `${cluster.region("us").http}/v1/${path}`;
  const untilHealthy = (count: number) =>
    watchUntil<Json>(at("job/web/regions?stale"), ({ Healthy }) => Healthy === count);
  await call("PUT", at("jobs"), { Job: service("web", { us: 2 }) });
  await untilHealthy(2);
  const { body, index } = await call("GET", at("service/web?nearest&stale"));

  await cluster.apply("kill us/nats-1");
  await untilHealthy(0);
  expect(await call("GET", at("service/web?nearest&stale"))).toMatchObject({ body, index });
  await cluster.restart("us/nats-1");
  await untilHealthy(2);
  expect(await call("GET", at("service/web?nearest&stale"))).toMatchObject({ body, index });
});

test("a crashed region whose address returns errors is not healthy", async () => {
  await using site = new Site();
  await using cleanup = new AsyncDisposableStack();
  const start = async (region: string, join: string[]) => {
    const server = await site.start(region, CURRENT, { region, server: { enabled: true, join } });
    const args = ["simulate-nodes", "-servers", site.rpc(region), "-count", "1"];
    cleanup.adopt(new Process(`${region} nodes`, CURRENT, args), (it) => it.kill());
    return server;
  };
  const us = await start("us", []);
  const eu = await start("eu", [site.rpc("us")]);
  const at = (path: string) => `${site.http("us")}/v1/${path}`;
  await watchUntil<string[]>(at("regions"), (names) => names.length === 2);
  await call("PUT", at("jobs"), { Job: service("web", { us: 2, eu: 2 }) });
  await watchUntil<Json>(at("job/web/regions"), ({ Status }) => Status === "healthy");
  await eventually("the read replica has eu's instances", async () => {
    const { body, headers } = await call("GET", at("job/web/deployment?region=eu&max_stale=1h"));
    expect([body.Status, headers["steppe-copied-regions"]]).toEqual(["successful", "eu"]);
  });

  // A server without any method takes eu's place. While us is suspended, it cannot find the port closed.
  const port = Number(site.rpc("eu").split(":")[1]);
  us.signal("SIGSTOP");
  await eu.kill();
  const failing = await createGrpcServer({ host: "127.0.0.1", port, clock: createClock(), logger: silentLogger }, {});
  cleanup.defer(() => failing.close(0));
  us.signal("SIGCONT");

  const hasFailed = ({ Status, Regions: [, row] }: Json) => {
    expect([Status === "healthy", row.Running, row.Healthy]).toEqual([false, 0, 0]);
    return row.Contact === "unreadable";
  };
  const { body } = await watchUntil<Json>(at("job/web/regions"), hasFailed);
  expect(body).toMatchObject({ Status: "unknown", Regions: [{ Healthy: 2 }, { LastRunning: 2 }] });
});
