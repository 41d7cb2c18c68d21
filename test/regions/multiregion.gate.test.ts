// Jobs that name their regions, with three regions of real processes.
import { Cluster, type Region } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { call, type Json, watchUntil } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { NO_READ_REPLICAS } from "../support/no-read-replicas.ts";

const UPDATE = { MaxParallel: 1, MinHealthyTime: 100e6 };
const NAMES = ["us", "eu", "asia"] as const;

let cluster: Cluster;
let regions: Region[];

const http = (n: number) => regions[n]?.servers[0]?.http ?? "";

/** Counts of 1, 2 and 3. */
function job(id: string, version: string, config: object = { run_for: "1h" }) {
  const Regions = NAMES.map((Name, n) => ({ Name, Count: n + 1, Meta: { where: Name } }));
  const group = {
    Update: { ...UPDATE, AutoRevert: true },
    Meta: { version },
    RestartPolicy: { Attempts: 0, Interval: 60e9, Delay: 1e9, Mode: "fail" },
    ReschedulePolicy: { Attempts: 0, Unlimited: false },
  };
  const Multiregion = { Strategy: { MaxParallel: 1, OnFailure: "" }, Regions };
  return { Job: mockTaskJob(id, { count: 0, config: { ...config }, group, job: { Multiregion } }) };
}

const latest = (status: string, version: number) => (deployment: Json) =>
  deployment !== null && deployment.Status === status && deployment.JobVersion === version;

const everywhere = (id: string, status: string, version: number) =>
  Promise.all(NAMES.map((_, n) => watchUntil(`${http(n)}/v1/job/${id}/deployment`, latest(status, version))));

async function know(count: number): Promise<void> {
  await eventually(`each knows ${count} regions`, async () => {
    for (const { servers } of regions) {
      const { body } = await call<Json[]>("GET", `${servers[0]?.http}/v1/regions`);
      if (body.length !== count) throw new Error(JSON.stringify(body));
    }
  });
}

beforeAll(async () => {
  cluster = await Cluster.start({ regions: NAMES, natsNodes: 0, config: () => NO_READ_REPLICAS });
  regions = [];
  regions = NAMES.map((name) => cluster.region(name));
  await know(3);
});

afterAll(async () => cluster.close());

describe("a job in three regions", () => {
  test("is planned with the values of the target region", async () => {
    const { body } = await call("PUT", `${http(0)}/v1/job/planned/plan?region=eu`, {
      ...job("planned", "a"),
      Diff: true,
    });
    expect(body.Annotations.DesiredTGUpdates.group.Place).toBe(2);
    const region = body.Diff.Fields.find((it: Json) => it.Name === "Region");
    expect(region).toMatchObject({ Type: "Added", New: "eu" });
  });

  test("is registered once, and deploys successfully in one region after another", async () => {
    const { status, body } = await call("PUT", `${http(0)}/v1/job/web`, job("web", "a"));
    expect([status, body.Warnings]).toEqual([200, ""]);
    const ended = await everywhere("web", "successful", 0);
    for (const [n, { body: deployment }] of ended.entries()) {
      expect(deployment).toMatchObject({ IsMultiregion: true, TaskGroups: { group: { DesiredTotal: n + 1 } } });
      const { body: own } = await call("GET", `${http(n)}/v1/job/web`);
      expect(own).toMatchObject({ Region: NAMES[n], Meta: { where: NAMES[n] } });
    }
    const lists = await Promise.all(NAMES.map((_, n) => call<Json[]>("GET", `${http(n)}/v1/job/web/allocations`)));
    const times = lists.map(({ body: list }) => list.map((it) => Number(it.CreateTime)));
    const ends = lists.map(({ body: list }) =>
      Math.max(...list.map((it) => Date.parse(it.DeploymentStatus.Timestamp))),
    );
    expect(times.map(({ length }) => length)).toEqual([1, 2, 3]);
    // The next region begins when the one before it is healthy.
    for (const n of [1, 2]) expect(Math.min(...(times[n] ?? [])) / 1e6).toBeGreaterThanOrEqual(ends[n - 1] ?? 0);
  });

  test("gets no new version when it is registered again unchanged", async () => {
    const { status } = await call("PUT", `${http(1)}/v1/job/web`, job("web", "a"));
    expect(status).toBe(200);
    for (const [n] of NAMES.entries()) expect((await call("GET", `${http(n)}/v1/job/web`)).body.Version).toBe(0);
  });

  test("rolls back everywhere when the first region fails, and places nothing in the later regions", async () => {
    await call("PUT", `${http(0)}/v1/job/web`, job("web", "b", { run_for: "20ms", exit_code: 1 }));
    await everywhere("web", "successful", 2);
    for (const n of [1, 2]) {
      const { body } = await call<Json[]>("GET", `${http(n)}/v1/job/web/deployments`);
      const failed = body.find((it) => it.JobVersion === 1);
      expect(failed?.Status).toBe("failed");
      expect(failed?.StatusDescription).toContain("Failed because of an error in peer region");
      expect(failed?.TaskGroups.group.PlacedAllocs).toBe(0);
    }
  });

  test("deploys without a region that is down, and reaches that region when it returns", async () => {
    await cluster.kill(NAMES[2]);
    const { status, body } = await call("PUT", `${http(0)}/v1/job/late`, job("late", "a"));
    expect(status).toBe(200);
    expect(body.Warnings).toContain('region "asia" did not accept the job yet');
    for (const n of [0, 1]) await watchUntil(`${http(n)}/v1/job/late/deployment`, latest("successful", 0));
    await cluster.restart(NAMES[2]);
    await know(3);
    const begun = (it: Json) => it?.IsMultiregion && ["running", "successful"].includes(it.Status);
    const { body: own } = await watchUntil(`${http(2)}/v1/job/late/deployment`, begun);
    expect(own.TaskGroups.group).toMatchObject({ DesiredTotal: 3 });
    expect((await call("GET", `${http(2)}/v1/job/late`)).body).toMatchObject({
      Region: "asia",
      Meta: { where: "asia" },
    });
  });

  test("is stopped in every region by a global stop", async () => {
    expect((await call("DELETE", `${http(1)}/v1/job/web?global=true`)).status).toBe(200);
    for (const [n] of NAMES.entries()) {
      expect((await call("GET", `${http(n)}/v1/job/web`)).body.Stop).toBe(true);
    }
  });
});

describe("unrelated jobs with the same ID", () => {
  async function register(n: number, id: string, names: readonly string[] = []): Promise<void> {
    const Multiregion = names.length > 0 ? { Regions: names.map((Name) => ({ Name })) } : undefined;
    const Job = mockTaskJob(id, { count: 0, job: { Multiregion, Periodic: { Spec: "0 0 1 1 *" } }, type: "batch" });
    expect((await call("PUT", `${http(n)}/v1/jobs`, { Job })).status).toBe(200);
  }

  const purge = (n: number, id: string) => call("DELETE", `${http(n)}/v1/job/${id}?global=true&purge=true`);

  async function regionsWith(id: string): Promise<string[]> {
    const answers = await Promise.all(NAMES.map((_, n) => call("GET", `${http(n)}/v1/job/${id}`)));
    return NAMES.filter((_, n) => answers[n]?.status === 200 && !answers[n].body.Stop);
  }

  test.each([
    { other: "an ordinary job", id: "ordinary", names: [] },
    { other: "a multiregion job of other regions", id: "apart", names: ["asia"] },
  ])("a global purge spares $other, also when it is repeated", async ({ id, names }) => {
    await register(2, id, names);
    await register(0, id, ["us", "eu"]);
    for (const n of [0, 0, 1]) {
      expect((await purge(n, id)).body.Warnings).toBeUndefined();
      expect(await regionsWith(id)).toEqual(["asia"]);
    }
  });

  test("a global purge spares an ordinary job that replaced a regional job, and reaches a dropped region", async () => {
    await register(0, "replaced", NAMES);
    await register(0, "replaced", ["us", "eu"]);
    await register(1, "replaced");
    await purge(0, "replaced");
    expect(await regionsWith("replaced")).toEqual(["eu"]);
  });

  test("a global purge of an ordinary job stays in its region, with a warning", async () => {
    await register(0, "local");
    await register(1, "local");
    await register(2, "local", ["asia"]);
    expect((await purge(0, "local")).body.Warnings).toContain('stopped in region "us" only');
    expect(await regionsWith("local")).toEqual(["eu", "asia"]);
  });

  test("a global purge through a region without the job deletes only its regional jobs", async () => {
    await register(0, "remote", ["us"]);
    await register(1, "remote");
    await purge(2, "remote");
    expect(await regionsWith("remote")).toEqual(["eu"]);
  });
});

describe("concurrent writes get distinct indexes, so that a check-index names one version", () => {
  const EIGHT = Array.from({ length: 8 }, (_, n) => String(n));
  const expectDistinct = (indexes: readonly number[]) => expect([...new Set(indexes)]).toEqual(indexes);

  test("each registration and global stop of a multiregion job has its own index", async () => {
    const url = `${http(0)}/v1/job/raced`;
    for (const round of EIGHT.slice(0, 3)) {
      const writes = EIGHT.map((n) => call("PUT", url, job("raced", round + n)));
      const answers = await Promise.all([...writes, call("DELETE", `${url}?global=true`)]);
      expectDistinct(answers.map(({ body }) => body.JobModifyIndex));
    }
  });

  test("a variable's lock gets a different index from a concurrent write", async () => {
    await Promise.all(
      EIGHT.map(async (n) => {
        const url = `${http(0)}/v1/var/raced/${n}`;
        const answers = await Promise.all([
          call("PUT", url, { Items: { by: "writer" } }),
          call("PUT", `${url}?lock-acquire`, { Items: { by: "holder" }, Lock: {} }),
        ]);
        expect(answers[1].status).toBe(200);
        expectDistinct(answers.filter(({ status }) => status === 200).map(({ body }) => body.ModifyIndex));
      }),
    );
  });
});
