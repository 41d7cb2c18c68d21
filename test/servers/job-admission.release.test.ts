// Rollbacks and periodic launches make job versions too, with a real leader and scheduler.
import { Cluster } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { afterAll, beforeAll, expect, test } from "vitest";
import { call } from "../support/api.ts";

const SECRET = "6f1d2c3b-4a59-4e68-8f77-9a0b1c2d3e4f";

let cluster: Cluster;

const ask = (method: string, path: string, body?: object, token = SECRET) =>
  call(method, `${cluster.region("eu").http}/v1/${path}`, body, { headers: { "X-Nomad-Token": token } });

async function put(path: string, body: object): ReturnType<typeof ask> {
  const answer = await ask("PUT", path, body);
  expect(answer.status, answer.text).toBe(200);
  return answer;
}

const disable = (...DisabledTaskDrivers: string[]) =>
  put("namespace/default", { Name: "default", Capabilities: { DisabledTaskDrivers } });

function register(ID: string, Driver: string, job: object, group: object = {}): Promise<unknown> {
  const Tasks = [{ Name: "task", Driver, KillTimeout: 1e8, Config: { command: "/bin/sleep", args: ["600"] } }];
  return put("jobs", { Job: { ID, TaskGroups: [{ Name: "group", Tasks, ...group }], ...job } });
}

beforeAll(async () => {
  const config = ({ role }: { role: string }) => ({ acl: { enabled: role === "server" } });
  cluster = await Cluster.start({ regions: ["eu"], servers: 1, clients: 0, config });
  await put("acl/bootstrap", { BootstrapSecret: SECRET });
  await cluster.add("eu", "client");
});

afterAll(async () => cluster?.close());

test("no rollback restores a version that could not be registered", async () => {
  await put("acl/policy/writer", { Name: "writer", Rules: 'namespace "default" { policy = "write" }' });
  const writer = (await put("acl/token", { Type: "client", Policies: ["writer"] })).body.SecretID;
  await register("web", "exec", {}, { Volumes: { data: { Type: "host", Source: "data" } } });
  await put("job/web/stable", { JobID: "web", JobVersion: 0, Stable: true });
  await register("web", "raw_exec", { Update: { AutoRevert: true, HealthCheck: "manual" } });
  await eventually("it is placed", async () => expect((await ask("GET", "job/web/allocations")).body).toHaveLength(1));
  const [allocation] = (await ask("GET", "job/web/allocations")).body;
  const DeploymentID = (await ask("GET", "job/web/deployment")).body.ID;
  await disable("exec");
  for (const verb of ["fail", "allocation-health"]) {
    const request = [
      "PUT",
      `deployment/${verb}/${DeploymentID}`,
      { DeploymentID, UnhealthyAllocationIDs: [allocation.ID] },
    ] as const;
    expect(await ask(...request, writer)).toMatchObject({ status: 403 });
    expect((await ask(...request)).text).toContain('cannot roll back to job version 0: used task driver "exec"');
  }

  const Update = {
    AutoRevert: true,
    HealthCheck: "manual",
    MinHealthyTime: 1e8,
    HealthyDeadline: 2e8,
    ProgressDeadline: 5e8,
  };
  await register("web", "raw_exec", { Update });
  await eventually("the deadline fails it", async () => {
    expect((await ask("GET", "job/web/deployment")).body).toMatchObject({
      Status: "failed",
      StatusDescription: expect.stringContaining('not rolling back to job version 0: used task driver "exec"'),
    });
  });
  expect((await ask("GET", "job/web")).body.Version).toBe(2);
});

test("a periodic job is not launched while its driver is disabled", async () => {
  const everySecond = {
    Type: "batch",
    Datacenters: ["nowhere"],
    Periodic: { Spec: "* * * * * * *", SpecType: "cron" },
  };
  const launches = async (id: string): Promise<number> => (await ask("GET", `jobs?prefix=${id}/`)).body.length;
  const launched = (id: string, count: number) =>
    eventually(`${id} is launched`, async () => expect(await launches(id)).toBeGreaterThanOrEqual(count));
  await disable();
  await register("forbidden", "exec", everySecond);
  await disable("exec");
  await register("allowed", "raw_exec", everySecond);
  const before = await launches("forbidden");
  await launched("allowed", 2);
  expect(await launches("forbidden")).toBe(before);
  await disable();
  await launched("forbidden", before + 1);
});
