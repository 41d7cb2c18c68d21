// Queries of all regions at once, over a real link that is cut and healed.
import { Cluster, type Region } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { afterAll, beforeAll, expect, test } from "vitest";
import { call, type Json } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";

let cluster: Cluster;
let us: Region;
let eu: Region;

const http = (region: Region) => region.servers[0]?.http ?? "";

/** Also waits for the job's evaluation, which changes the job's summary and so the index of the job list. */
async function register(region: Region, id: string): Promise<void> {
  const { status, body } = await call("PUT", `${http(region)}/v1/job/${id}`, { Job: mockTaskJob(id) });
  expect(status).toBe(200);
  await eventually(async () =>
    expect((await call("GET", `${http(region)}/v1/evaluation/${body.EvalID}`)).body.Status).toBe("complete"),
  );
}

beforeAll(async () => {
  cluster = await Cluster.start({ regions: ["us", "eu"], servers: 1, clients: 0 });
  [us, eu] = ["us", "eu"].map((name) => cluster.region(name)) as [Region, Region];
  await eventually("us knows eu", async () => {
    expect((await call("GET", `${http(us)}/v1/regions`)).body).toEqual(["eu", "us"]);
  });
});

afterAll(async () => cluster?.close());

test("region=* merges rows, names a partitioned region, and wakes a blocking query when that region returns", async () => {
  await register(us, "web");
  await register(eu, "web");
  const jobs = `${http(us)}/v1/jobs?region=*`;
  const both = await call("GET", jobs);
  expect(both.body.map(({ Region, ID }: Json) => `${ID}@${Region}`)).toEqual(["web@eu", "web@us"]);
  expect(both.headers["steppe-missing-regions"]).toBeUndefined();
  const metrics = await call("GET", `${http(us)}/v1/metrics?region=*&format=prometheus`);
  expect(metrics.text).toContain('steppe_region_answered{region="eu"} 1\n');
  expect(metrics.text).toContain('nomad_runtime_sys_bytes{region="us"');

  const waiting = call("GET", `${jobs}&index=${both.index}&wait=4m`);
  cluster.cut("eu");
  const without = await waiting;
  expect(without.body.map(({ Region }: Json) => Region)).toEqual(["us"]);
  expect(without.headers["steppe-missing-regions"]).toBe("eu");
  const back = call("GET", `${jobs}&index=${without.index}&wait=4m`);
  cluster.heal();
  const again = await back;
  expect([again.body, again.index]).toEqual([both.body, both.index]);
});

test("a read replica serves a partitioned region, reports its age, and catches up after the link heals", async () => {
  const stale = `${http(us)}/v1/jobs?region=eu&stale`;
  const young = `${stale}&max_stale=3s`;
  await eventually("us has a copy of eu", async () => {
    expect((await call("GET", young)).headers["steppe-copied-regions"]).toBe("eu");
  });
  await register(eu, "before");
  const seen = (await call("GET", `${http(eu)}/v1/jobs`)).index;
  await eventually("the copy follows", async () => expect((await call("GET", young)).index).toBe(seen));

  cluster.cut("eu");
  await register(eu, "during");
  const direct = await call("GET", `${http(us)}/v1/jobs?region=eu`);
  expect([direct.status, direct.body]).toEqual([500, "No path to region"]);
  const copy = await call("GET", stale);
  expect(copy.body.map(({ ID }: Json) => ID)).toEqual(["before", "web"]);
  expect(copy.headers["steppe-copied-regions"]).toBe("eu");
  expect(copy.index).toBe(seen);
  const ageMs = Number(copy.headers["x-nomad-lastcontact"]);
  expect(ageMs).toBeGreaterThan(0);
  expect((await call("GET", `${stale}&max_stale=1ms`)).status).toBe(500);
  const all = await call("GET", `${http(us)}/v1/jobs?region=*&stale`);
  expect(all.body.map(({ Region, ID }: Json) => `${ID}@${Region}`)).toEqual(["before@eu", "web@eu", "web@us"]);

  cluster.heal();
  await eventually("the copy has what was written meanwhile", async () => {
    const { body } = await call("GET", `${stale}&max_stale=1h`);
    expect(body.map(({ ID }: Json) => ID)).toEqual(["before", "during", "web"]);
  });
});
