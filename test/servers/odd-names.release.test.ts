// Names that mean something to JavaScript are names like any other: of groups, tasks, volumes, ports, metadata and so on.
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { call, type Json, watchUntil } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { type Agent, startAgent } from "../support/steppe.ts";

const NAMES = ["__proto__", "constructor", "toString", "hasOwnProperty"];

let folder = "";
let agent: Agent | undefined;

/** A job in which every map has one entry, with the key `name`. */
function jobOf(name: string): Json {
  const job: Json = mockTaskJob(`odd-${name}`, { job: { Meta: { [name]: "job" }, Update: { MinHealthyTime: 0 } } });
  const [group] = job.TaskGroups;
  const [task] = group.Tasks;
  Object.assign(group, {
    Name: name,
    Meta: { [name]: "group" },
    Volumes: { [name]: { Name: name, Type: "host", Source: name, ReadOnly: true } },
    Networks: [{ DynamicPorts: [{ Label: name }] }],
    Constraints: [{ LTarget: `\${meta.${name}}`, RTarget: "node", Operand: "=" }],
  });
  Object.assign(task, { Name: name, Meta: { [name]: "task" }, Env: { [name]: "x" } });
  return job;
}

beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), "steppe-odd-names-"));
});

afterAll(() => rmSync(folder, { recursive: true, force: true }));

describe("an agent with volumes and metadata of these names", () => {
  let http = "";
  beforeAll(async () => {
    const volumes = NAMES.map((name) => `host_volume "${name}" { path = "${folder}" }`);
    const config = join(folder, "agent.hcl");
    writeFileSync(
      config,
      `client {
        ${volumes.join("\n")}
        meta { ${NAMES.map((name) => `"${name}" = "node"`).join("\n")} }
      }`,
    );
    agent = await startAgent("-dev", "-config", config);
    http = agent.http;
  });
  afterAll(async () => agent?.process.stop());

  test.each(NAMES)("a job whose parts are named %s can be run, deployed, planned, scaled and stopped", async (name) => {
    const job = jobOf(name);
    const url = `${http}/v1/job/${job.ID}`;
    expect((await call("PUT", `${http}/v1/jobs`, { Job: job })).text).toContain("EvalID");
    const running = (list: Json[]) => list.length > 0 && list.every((it) => it.ClientStatus === "running");
    const [allocation] = (await watchUntil<Json[]>(`${url}/allocations`, running)).body;
    expect(allocation.TaskStates[name].State).toBe("running");
    const whole = (await call("GET", `${http}/v1/allocation/${allocation.ID}`)).body;
    expect(whole.AllocatedResources.Tasks[name].Cpu.CpuShares).toBe(20);
    expect(whole.AllocatedResources.Shared.Ports).toMatchObject([{ Label: name }]);
    const done = (it: Json) => it?.Status === "successful";
    const { body: deployment } = await watchUntil<Json>(`${url}/deployment`, done);
    expect(deployment.TaskGroups[name]).toMatchObject({ PlacedAllocs: 1, HealthyAllocs: 1 });
    expect((await call("GET", `${url}/summary`)).body.Summary[name]).toMatchObject({ Running: 1 });
    expect((await call("GET", `${url}/scale`)).body.TaskGroups[name]).toMatchObject({ Desired: 1, Running: 1 });
    const read = (await call("GET", url)).body;
    expect([read.Meta[name], read.TaskGroups[0].Meta[name]]).toEqual(["job", "group"]);
    expect(read.TaskGroups[0].Tasks[0].Env).toEqual({ [name]: "x" });

    const changed = { ...job, Meta: { [name]: "changed" } };
    const plan = await call("PUT", `${url}/plan`, { Job: changed, Diff: true });
    expect(plan.body.Annotations.DesiredTGUpdates[name]).toMatchObject({ InPlaceUpdate: 1 });
    expect(plan.body.Diff.Fields).toMatchObject([{ Name: `Meta[${name}]`, Old: "job", New: "changed" }]);
    const scaled = await call("PUT", `${url}/scale`, { Count: 2, Target: { Group: name } });
    expect(scaled.status).toBe(200);
    await watchUntil<Json[]>(`${url}/allocations`, (list) => running(list) && list.length === 2);
    expect((await call("DELETE", `${url}?purge=true`)).status).toBe(200);
  });

  test.each(NAMES)(
    "%s reads back as a key of a variable, of a namespace's metadata and of a dispatch",
    async (name) => {
      const items = { [name]: "secret" };
      await call("PUT", `${http}/v1/var/odd`, { Path: "odd", Items: items });
      expect((await call("GET", `${http}/v1/var/odd`)).body.Items).toEqual(items);
      await call("PUT", `${http}/v1/namespace/odd`, { Name: "odd", Meta: items });
      expect((await call("GET", `${http}/v1/namespace/odd`)).body.Meta).toEqual(items);
      const job = mockTaskJob("template", { type: "batch", job: { ParameterizedJob: { MetaRequired: [name] } } });
      await call("PUT", `${http}/v1/jobs`, { Job: job });
      const sent = await call("PUT", `${http}/v1/job/template/dispatch`, { Meta: items });
      expect((await call("GET", `${http}/v1/job/${sent.body.DispatchedJobID}`)).body.Meta).toEqual(items);
    },
  );
});

describe("a data directory of 5c748c9, whose server failed on a group named __proto__", () => {
  afterAll(async () => agent?.process.stop());

  test("opens with all its jobs, and accepts writes", async () => {
    const data = join(folder, "data");
    mkdirSync(join(data, "server"), { recursive: true });
    const log = readFileSync(join(import.meta.dirname, "../upgrade/fixtures/5c748c9-odd-names/log.db.gz"));
    writeFileSync(join(data, "server/log.db"), gunzipSync(log));
    agent = await startAgent("-server", "-data-dir", data);
    const { http } = agent;
    for (const id of ["proto", "none", "ctor"]) {
      const { body } = await call("GET", `${http}/v1/job/${id}/summary`);
      expect(Object.keys(body.Summary)).toEqual([id === "ctor" ? "constructor" : "__proto__"]);
    }
    const put = await call("PUT", `${http}/v1/jobs`, { Job: mockTaskJob("later") });
    expect([put.status, put.body.EvalID]).toEqual([200, expect.stringMatching(/^[0-9a-f-]{36}$/)]);
  });
});
