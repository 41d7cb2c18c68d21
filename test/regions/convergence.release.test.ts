// Regions that lost or missed writes converge, and an unproved version does not spread.
// The tests share one cluster, in order.
import { Cluster } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { call } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { startSteppe } from "../support/steppe.ts";

const UPDATE = { MaxParallel: 1, MinHealthyTime: 100e6, HealthyDeadline: 300e9, ProgressDeadline: 600e9 };

let cluster: Cluster;

const url = (region: string, path: string) => `${cluster.region(region).http}/v1/${path}`;
const get = async (region: string, path: string) => (await call("GET", url(region, path))).body;

async function register(region: string, id: string, version: string, { Canary = 0, names = ["us", "eu"] } = {}) {
  const Multiregion = { Strategy: { MaxParallel: 1 }, Regions: names.map((Name) => ({ Name })) };
  const Job = mockTaskJob(id, { group: { Update: { ...UPDATE, Canary } }, job: { Multiregion, Meta: { version } } });
  const { status, body } = await call("PUT", url(region, "jobs"), { Job });
  expect(status).toBe(200);
  return body.Warnings;
}

function expectVersion(region: string, id: string, version: string | 404) {
  const read = () => call("GET", url(region, `job/${id}`)).then(({ status, body }) => body.Meta?.version ?? status);
  return eventually(async () => expect(await read()).toBe(version));
}

function expectDeployment(region: string, id: string, JobVersion: number, Status: string, text = "") {
  const expected = { JobVersion, Status, StatusDescription: expect.stringContaining(text) };
  return eventually(async () => expect(await get(region, `job/${id}/deployment`)).toMatchObject(expected));
}

describe("two regions", () => {
  beforeAll(async () => {
    cluster = await Cluster.start({ regions: ["us", "eu"], servers: 1, clients: 1, natsNodes: 0 });
  });

  afterAll(async () => cluster?.close());

  test("a restored region gets the updates, jobs and purges since its snapshot", async () => {
    expect(await register("us", "misspelt", "1", { names: ["us", "ue"] })).toContain("no region of this name");
    for (const id of ["updated", "purged"]) await register("us", id, "1");
    const body = await (await fetch(url("eu", "operator/snapshot"))).arrayBuffer();
    for (const id of ["updated", "added"]) await register("eu", id, "2");
    await call("DELETE", url("us", "job/purged?purge=true&global=true"));
    expect((await fetch(url("eu", "operator/snapshot"), { method: "PUT", body })).status).toBe(200);
    await expectVersion("eu", "updated", "1");
    for (const id of ["updated", "added"]) await expectVersion("eu", id, "2");
    for (const name of ["eu", "us"]) await expectVersion(name, "purged", 404);
  });

  test("a deployment names a misspelt region", async () => {
    await expectDeployment("us", "misspelt", 0, "successful", 'region "ue" is not a known region');
  });

  test("a wiped region gets its jobs back", async () => {
    await cluster.crash("eu");
    await cluster.wipe("eu");
    await cluster.restart("eu");
    for (const id of ["updated", "added"]) await expectDeployment("eu", id, 0, "successful");
  });

  test("when an update and a global purge conflict during a partition, the later one wins", async () => {
    await cluster.cut("eu");
    await register("eu", "added", "3");
    await Promise.all(["added", "updated"].map((id) => call("DELETE", url("us", `job/${id}?purge=true&global=true`))));
    await register("eu", "updated", "3");
    await cluster.heal();
    for (const name of ["eu", "us"]) {
      await expectVersion(name, "added", 404);
      await expectVersion(name, "updated", "3");
    }
  });

  test("a region that was shut down gets a global purge when it starts again", async () => {
    await register("us", "missed", "1");
    await cluster.stop("eu/server-1");
    const { body } = await call("DELETE", url("us", "job/missed?purge=true&global=true"));
    expect(body.Warnings).toContain('region "eu" did not stop the job yet');
    await cluster.restart("eu/server-1");
    await expectVersion("eu", "missed", 404);
  });

  test("a revert warns, and is shown as a difference", async () => {
    const { body } = await call("PUT", url("eu", "job/updated/revert"), { JobID: "updated", JobVersion: 0 });
    expect(body.Warnings).toContain('reverted in region "eu" alone');
    await eventually(async () => expect(JSON.stringify(await get("us", "job/updated/regions"))).toContain("reverted"));
  });

  test("a region that dies in its turn holds the other's rollout until an operator decides", async () => {
    const ids = ["replaced", "unblocked", "removed"];
    for (const id of ids) await register("us", id, "1");
    for (const id of ids) await expectDeployment("eu", id, 0, "successful");
    for (const id of ids) await register("us", id, "2", { Canary: 1 });
    await cluster.crash("us");
    await cluster.restart("eu/server-1");
    await eventually(async () =>
      expect(await call("PUT", url("eu", "operator/region/us/fail"))).toMatchObject({ status: 200 }),
    );

    await register("eu", "replaced", "3");
    await expectDeployment("eu", "replaced", 2, "successful", 'region "us" could not be reached');
    for (const id of ids.slice(1))
      await expectDeployment("eu", id, 1, "pending", 'region "us" was lost during its turn');

    const { ID } = await get("eu", "job/unblocked/deployment");
    await (await startSteppe(["deployment", "unblock", "-detach", ID], { NOMAD_ADDR: cluster.region("eu").http }))
      .ended;
    await expectDeployment("eu", "unblocked", 1, "running");

    await eventually(async () =>
      expect(await call("DELETE", url("eu", "operator/region/us"))).toMatchObject({ status: 200 }),
    );
    await expectDeployment("eu", "removed", 1, "running");
  });
});
