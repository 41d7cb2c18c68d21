// Ordinary edits of a singleton, and holders that cannot run it, on real servers, node agents and task processes.
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { eventually } from "@steppe/runtime/internal";
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import type { Json } from "../support/api.ts";
import { NO_READ_REPLICAS } from "../support/no-read-replicas.ts";
import {
  api,
  BEAT,
  cleanUp,
  cluster,
  deployStable,
  LOOP,
  type Parts,
  REGIONS,
  runs,
  singletonJob,
  start,
  untilRanIn,
} from "./singleton-cluster.ts";

let id = "";

const jobOf = (parts?: Parts) => singletonJob(id, parts);
const statusIn = async (region: string) => (await api(region, "GET", `job/${id}/regions`)).Singleton;
const untilStatus = (region: string, status: object) =>
  eventually(async () => expect(await statusIn(region)).toMatchObject(status));

beforeAll(() =>
  start({
    config: ({ role, id }) => {
      if (role === "server")
        return { ...NO_READ_REPLICAS, federation: { ...NO_READ_REPLICAS.federation, relay: true } };
      return id.startsWith("us/") ? { client: { memory_total_mb: 100 } } : {};
    },
  }),
);
afterAll(() => cluster?.close());
afterEach(() => cleanUp(id));

test("a renamed group starts only when the old one has ended", async () => {
  id = "renamed";
  const script = `trap 'for i in 1 2 3 4 5; do ${BEAT}; sleep 0.3; done; exit' INT TERM; ${LOOP}`;
  await deployStable(id, { script });
  const { Job } = jobOf({ script });
  Object.assign(Job.TaskGroups[0] ?? {}, { Name: "other" });
  await api("us", "PUT", "jobs", { Job });
  await eventually(async () => expect(await api("us", "GET", `job/${id}`)).toMatchObject({ Version: 1, Stable: true }));
  expect(await runs()).toHaveLength(2);
});

test("a handover during a bad update does not make it stable, and it is still rolled back", async () => {
  id = "bad";
  const job = { Update: { MaxParallel: 1, MinHealthyTime: 2e9, AutoRevert: true } };
  await deployStable(id, { job });
  await api("us", "PUT", "jobs", jobOf({ job, version: "2", script: `${BEAT}; exit 1` }));
  await eventually(async () => expect((await runs()).at(-1)?.version).toBe("2"));
  await api("us", "PUT", `job/${id}/handover`, {});
  await eventually(async () => expect((await runs()).at(-1)).toMatchObject({ region: "eu", version: "2" }));

  const { ID, Status } = await api("eu", "GET", `job/${id}/deployment`);
  expect(Status).toBe("running");
  await api("eu", "PUT", `deployment/fail/${ID}`);
  await eventually(async () => expect((await runs()).at(-1)).toMatchObject({ region: "eu", version: "1" }));
  for (const name of REGIONS) {
    const { Versions } = await api(name, "GET", `job/${id}/versions`);
    expect(Versions.find((it: Json) => it.Version === 1).Stable, name).toBe(false);
  }
});

test("a job of one region that loses its lease during a bad update tries the update again, and is rolled back", async () => {
  id = "alone";
  const job = { Update: { MaxParallel: 1, MinHealthyTime: 2e9, AutoRevert: true } };
  const parts = { job, regions: ["us"], meta: { steppe_failover_voters: REGIONS.join() } };
  const untilDeployment = (expected: object) =>
    eventually(async () => {
      const deployment = await api("us", "GET", `job/${id}/deployment`);
      expect(deployment).toMatchObject(expected);
      return deployment;
    });
  await api("us", "PUT", "jobs", jobOf(parts));
  await untilDeployment({ JobVersion: 0, Status: "successful" });
  await api("us", "PUT", "jobs", jobOf({ ...parts, version: "2", script: `${BEAT}; exit 1` }));
  await eventually(async () => expect((await runs()).at(-1)?.version).toBe("2"));
  await cluster.cut("us");
  const { Status } = await untilDeployment({ Status: expect.not.stringMatching("running") });
  expect(Status).not.toBe("successful");

  await cluster.heal();
  const { ID } = await untilDeployment({ JobVersion: 1, Status: "running" });
  await api("us", "PUT", `deployment/fail/${ID}`);
  await untilDeployment({ JobVersion: 2, Status: "successful" });
  expect((await runs()).at(-1)).toMatchObject({ region: "us", version: "1" });
});

test("a holder that is dropped from the multiregion block hands over", async () => {
  id = "dropped";
  await deployStable(id);
  await api(
    "eu",
    "PUT",
    "jobs",
    jobOf({ version: "2", regions: ["eu", "ap"], meta: { steppe_failover_voters: "us,eu,ap" } }),
  );
  await eventually(async () => expect((await runs()).at(-1)).toMatchObject({ region: "eu", version: "2" }));
  await untilStatus("us", {
    Holder: "eu",
    Reason: expect.stringContaining("no longer in the job's multiregion block"),
  });
});

test("a drain of the holder's only node, and a handover over a broken link, move the job", async () => {
  id = "evacuated";
  await deployStable(id);
  const [{ ID }] = await api("us", "GET", "nodes");
  await api("us", "PUT", `node/${ID}/drain`, { DrainSpec: { Deadline: -1 } });
  await untilStatus("ap", { Holder: "eu", Reason: expect.stringContaining('region "us" has no node for the job') });
  await eventually(async () => expect((await api("us", "GET", `node/${ID}`)).Drain).toBe(false));
  await api("us", "PUT", `node/${ID}/eligibility`, { Eligibility: "eligible" });
  await untilRanIn("us", "eu");

  await cluster.apply("cut us -from eu");
  await eventually(async () => expect((await api("eu", "GET", "operator/region/us")).Reachable).toBeFalsy());
  await api("eu", "PUT", `job/${id}/handover`, { To: "us" });
  await untilRanIn("us", "eu", "us");
});

test("a job moves from a region where only a part fits, and again from a region where its task crashes", async () => {
  id = "short";
  const broken = join(cluster.folder, "broken");
  const script = `while [ ! -e "${broken}-$NOMAD_REGION" ]; do sleep 0.2; done; exit 1`;
  const { Job } = jobOf({ script, meta: { steppe_failover_unhealthy: "true" } });
  const large = structuredClone(Job.TaskGroups[0] as Json);
  large.Tasks[0].Resources = { CPU: 20, MemoryMB: 200 };
  await api("us", "PUT", "jobs", { Job: { ...Job, TaskGroups: [...Job.TaskGroups, { ...large, Name: "large" }] } });
  await untilStatus("ap", { Holder: "eu", Reason: expect.stringContaining('region "us" cannot place the job') });
  await eventually(async () => expect(await api("ap", "GET", `job/${id}/regions`)).toMatchObject({ Healthy: 2 }));

  await writeFile(`${broken}-eu`, "");
  await untilStatus("us", { Holder: "ap", Reason: expect.stringContaining("cannot keep the job healthy") });
});

test("a job that was scaled to 0 stays paused when its holder is lost", async () => {
  id = "paused";
  await deployStable(id);
  await api("us", "PUT", `job/${id}/scale`, { Target: { Group: "group" }, Count: 0 });
  await eventually(async () => expect(await cluster.liveAllocations("us")).toEqual([]));
  await untilStatus("eu", { Status: "held", Reason: 'region "us" has scaled it to 0' });
  await cluster.crash("us");
  await untilStatus("eu", { Status: "free", Reason: 'region "us" has scaled it to 0' });
  await untilRanIn("us");

  await api("eu", "PUT", "jobs", jobOf());
  await untilRanIn("us", "eu");
});

test("the launches that a dead node did not start run in the next region", async () => {
  id = "launches";
  const Periodic = { Enabled: true, SpecType: "cron", Spec: "0 0 1 1 *" };
  await api("us", "PUT", "jobs", jobOf({ script: BEAT, job: { Type: "batch", Periodic } }));
  await untilStatus("us", { Status: "held" });
  await cluster.crash("us/client-1");
  await api("us", "PUT", `job/${id}/periodic/force`);
  const [{ ID }] = await api("us", "GET", `jobs?prefix=${id}/`);
  await eventually(async () => expect(await runs()).toMatchObject([{ region: "eu", job: ID }]));
  expect((await statusIn("us")).Missed ?? []).toEqual([]);
});
