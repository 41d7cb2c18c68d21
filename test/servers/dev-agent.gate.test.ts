// `steppe agent -dev` over real HTTP: the calls of the document that this project started from, and the state that
// survives a restart.
import { readdirSync, readFileSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { SEED_JOB } from "@steppe/model/internal";
import { eventually } from "@steppe/runtime/internal";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { call, type Json, watchUntil } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { Process } from "../support/process.ts";
import { type Agent, startAgent, startSteppe } from "../support/steppe.ts";
import { CURRENT } from "../upgrade/releases.ts";

const SEED_ID = "binstore-storagelocker";
const allRunning = (list: Json[]) => list.length > 0 && list.every((it) => it.ClientStatus === "running");

/** The environment of the process that has this variable. */
function environOf(name: string, value: string): Record<string, string> {
  for (const pid of readdirSync("/proc").filter((it) => /^\d+$/.test(it))) {
    const env = readEnviron(pid);
    if (env[name] === value) return env;
  }
  return {};
}

/** Empty for a process that is gone or not ours. */
function readEnviron(pid: string): Record<string, string> {
  try {
    const pairs = readFileSync(`/proc/${pid}/environ`, "utf8").split("\0");
    return Object.fromEntries(pairs.map((it) => [it.slice(0, it.indexOf("=")), it.slice(it.indexOf("=") + 1)]));
  } catch {
    return {};
  }
}

describe("dev agent", () => {
  let agent: Agent;
  beforeAll(async () => {
    agent = await startAgent("-dev");
  });
  afterAll(async () => agent.process.stop());

  test("the seed document's job registers, reads back and shows its evaluation", async () => {
    const url = `${agent.http}/v1/job/${SEED_ID}`;
    const put = await call("PUT", url, { Job: SEED_JOB });
    expect(put.status).toBe(200);
    expect(Object.keys(put.body)).toEqual(expect.arrayContaining(["EvalID", "EvalCreateIndex", "JobModifyIndex"]));
    expect(put.index).toBe(put.body.EvalCreateIndex);
    const get = await call("GET", url);
    expect(get.body).toMatchObject({ ID: SEED_ID, Type: "service", Priority: 50, Meta: { foo: "bar" } });
    expect(get.headers["x-nomad-knownleader"]).toBe("true");
    expect(get.headers["x-nomad-lastcontact"]).toBe("0");
    const [evaluation] = (await call("GET", `${url}/evaluations`)).body;
    expect(evaluation).toMatchObject({
      ID: put.body.EvalID,
      TriggeredBy: "job-register",
      JobID: SEED_ID,
      NextEval: "",
    });
    expect((await call("GET", `${url}/allocations`)).body).toEqual([]);
    expect((await call("POST", `${url}/evaluate`)).body.JobModifyIndex).toBeGreaterThan(0);
    const force = await call("PUT", `${url}/periodic/force`);
    expect([force.status, force.body]).toEqual([500, "can't force launch non-periodic job"]);
    const gone = await call("DELETE", url);
    expect(gone.body.EvalID).toMatch(/^[0-9a-f-]{36}$/);
  });

  test("a blocking query at a registration's index wakes for its evaluation and allocations", async () => {
    const put = await call("PUT", `${agent.http}/v1/jobs`, { Job: mockTaskJob("waited-for") });
    const { EvalID, EvalCreateIndex } = put.body;
    // Longer than a request's deadline, so that only a change can answer.
    const waiting = (index: number) => `index=${index}&wait=10m`;
    const [evaluation, allocations] = await Promise.all([
      call("GET", `${agent.http}/v1/evaluation/${EvalID}?${waiting(EvalCreateIndex)}`),
      call("GET", `${agent.http}/v1/job/waited-for/allocations?${waiting(put.index)}`),
    ]);
    expect(evaluation.body).toMatchObject({ Status: "complete", CreateIndex: EvalCreateIndex });
    expect(evaluation.index).toBeGreaterThan(EvalCreateIndex);
    expect(allocations.body).toHaveLength(1);
    expect(allocations.index).toBeGreaterThan(put.index);
    await call("DELETE", `${agent.http}/v1/job/waited-for?purge=true`);
  });

  test("a job with slashes and special characters in its percent-encoded ID runs and reads back", async () => {
    const url = `${agent.http}/v1/job/${encodeURIComponent("team/a/web+é")}`;
    const put = await call("PUT", url, { Job: mockTaskJob("team/a/web+é") });
    expect(put.status).toBe(200);
    const { body } = await watchUntil<Json[]>(`${url}/allocations`, allRunning);
    expect(body[0].Name).toBe("team/a/web+é.group[0]");
    expect((await call("GET", `${agent.http}/v1/job/team/a/web+%C3%A9`)).body.ID).toBe("team/a/web+é");
  });

  test("ports appear in the allocation and the task's environment, and a second reservation collides", async () => {
    const command = { command: "/bin/sleep", args: ["600"] };
    const Networks = [{ ReservedPorts: [{ Label: "http", Value: 18080 }], DynamicPorts: [{ Label: "rpc" }] }];
    const parts = { driver: "raw_exec", config: command, group: { Networks } };
    const url = `${agent.http}/v1/job/ports`;
    await call("PUT", url, { Job: mockTaskJob("ports", parts) });
    const { body } = await watchUntil<Json[]>(`${url}/allocations`, allRunning);
    const { Shared } = (await call("GET", `${agent.http}/v1/allocation/${body[0].ID}`)).body.AllocatedResources;
    const [http, rpc] = Shared.Ports;
    expect(http).toMatchObject({ Label: "http", Value: 18080 });
    expect(rpc.Value).toBeGreaterThanOrEqual(20_000);
    expect(Shared.Networks[0]).toMatchObject({ IP: http.HostIP, DynamicPorts: [{ Label: "rpc", Value: rpc.Value }] });
    expect(environOf("NOMAD_ALLOC_ID", body[0].ID)).toMatchObject({
      NOMAD_PORT_http: "18080",
      NOMAD_ADDR_rpc: `${rpc.HostIP}:${rpc.Value}`,
    });
    const second = `${agent.http}/v1/job/ports-2`;
    const { EvalID } = (await call("PUT", second, { Job: mockTaskJob("ports-2", parts) })).body;
    const failed = (evaluation: Json) => evaluation.FailedTGAllocs?.group !== undefined;
    const waiting = await watchUntil<Json>(`${agent.http}/v1/evaluation/${EvalID}`, failed);
    expect(waiting.body.FailedTGAllocs.group.DimensionExhausted).toEqual({
      "network: reserved port collision http=18080": 1,
    });
    for (const it of [second, url]) await call("DELETE", `${it}?purge=true`);
  });

  test("a registration fails with a wrong compare-and-set index, and succeeds with the right one", async () => {
    const url = `${agent.http}/v1/job/cas`;
    const first = await call("PUT", url, { Job: mockTaskJob("cas"), EnforceIndex: true, JobModifyIndex: 0 });
    const wrong = await call("PUT", url, {
      Job: { ...mockTaskJob("cas"), Priority: 70 },
      EnforceIndex: true,
      JobModifyIndex: 1,
    });
    expect(wrong.status).toBe(500);
    expect(wrong.body).toMatch(/^Enforcing job modify index 1: job exists with conflicting job modify index: \d+$/);
    const JobModifyIndex = first.body.JobModifyIndex;
    const right = await call("PUT", url, {
      Job: { ...mockTaskJob("cas"), Priority: 70 },
      EnforceIndex: true,
      JobModifyIndex,
    });
    expect(right.status).toBe(200);
    expect((await call("GET", url)).body).toMatchObject({ Priority: 70, Version: 1 });
  });

  test("scaling up, scaling down and a destructive update each end with the right allocations", async () => {
    const url = `${agent.http}/v1/job/shape`;
    const wanted = (count: number, version: number) => (list: Json[]) => {
      const live = list.filter((it) => it.DesiredStatus === "run" && it.ClientStatus === "running");
      return live.length === count && live.every((it) => it.JobVersion === version);
    };
    await call("PUT", url, { Job: mockTaskJob("shape", { count: 2 }) });
    await watchUntil<Json[]>(`${url}/allocations`, wanted(2, 0));
    await call("PUT", url, { Job: mockTaskJob("shape", { count: 4 }) });
    await watchUntil<Json[]>(`${url}/allocations`, wanted(4, 1));
    await call("PUT", url, { Job: mockTaskJob("shape", { count: 1 }) });
    await watchUntil<Json[]>(`${url}/allocations`, wanted(1, 2));
    const update = { Update: { MaxParallel: 0 } };
    await call("PUT", url, { Job: mockTaskJob("shape", { count: 1, config: { run_for: "2h" }, group: update }) });
    await watchUntil<Json[]>(`${url}/allocations`, wanted(1, 3));
  });

  test("a batch job whose task fails is rescheduled as often as its policy allows, and then is dead", async () => {
    const url = `${agent.http}/v1/job/failing`;
    const group = {
      RestartPolicy: { Attempts: 0, Interval: 60e9, Delay: 1e9, Mode: "fail" },
      ReschedulePolicy: { Attempts: 1, Interval: 3600e9, Delay: 5e9, DelayFunction: "constant", Unlimited: false },
    };
    await call("PUT", url, {
      Job: mockTaskJob("failing", { type: "batch", config: { run_for: "10ms", exit_code: 1 }, group }),
    });
    const twice = (list: Json[]) => list.length === 2 && list.every((it) => it.ClientStatus === "failed");
    const { body } = await watchUntil<Json[]>(`${url}/allocations`, twice);
    const second = body.find((it) => it.RescheduleTracker !== null);
    expect(second.RescheduleTracker.Events).toHaveLength(1);
    await watchUntil(url, (job) => job.Status === "dead");
  });

  test("a periodic job launches children on its schedule and by force", async () => {
    const url = `${agent.http}/v1/job/ticking`;
    const job = { Periodic: { Enabled: true, SpecType: "cron", Spec: "*/1 * * * * * *" } };
    const put = await call("PUT", url, {
      Job: mockTaskJob("ticking", { type: "batch", config: { run_for: "10ms" }, job }),
    });
    expect(put.body.EvalID).toBe("");
    const forced = await call("PUT", `${url}/periodic/force`);
    expect(forced.body.EvalID).toMatch(/^[0-9a-f-]{36}$/);
    const children = `${agent.http}/v1/jobs?prefix=ticking/periodic-`;
    const { body } = await watchUntil<Json[]>(children, (list) => list.length >= 4);
    expect(new Set(body.map((child) => child.ID)).size).toBe(body.length);
    await call("DELETE", `${url}?purge=true`);
  });

  test("the web UI is served by the bundle and by the checkout's command", async () => {
    const checkout = new Process("checkout", CURRENT, ["agent", "-dev", "-log-json", "-http-port=0", "-rpc-port=0"]);
    onTestFinished(() => checkout.stop());
    const { http } = await checkout.line(({ msg }) => msg === "agent started");
    for (const address of [agent.http, `http://${http}`]) {
      expect(await call("GET", `${address}/ui/`)).toMatchObject({
        status: 200,
        text: expect.stringContaining("<script"),
      });
    }
  });

  test("a second agent on the same port exits with a clear error", async () => {
    const port = new URL(agent.http).port;
    const second = await startSteppe(["agent", "-dev", "-http-port", port, "-rpc-port", "0"]);
    const line = await second.line(({ msg }) => msg.includes("EADDRINUSE"));
    expect(line.msg).toContain(`address already in use 127.0.0.1:${port}; check bind_addr`);
    await second.ended;
    expect(second.child.exitCode).toBe(1);
  });

  test("malformed requests get a 4xx and change nothing", async () => {
    const before = (await call("GET", `${agent.http}/v1/jobs`)).body.length;
    const url = `${agent.http}/v1/job/bad`;
    for (const body of [
      "{",
      "[]",
      '"text"',
      '{"Job":5}',
      '{"Job":{"ID":"bad","TaskGroups":"none"}}',
      '{"Job":{"ID":"other"}}',
    ]) {
      const { status } = await call("PUT", url, body);
      expect([body, status]).toEqual([body, 400]);
    }
    const large = await call("PUT", url, `{"Job":{"ID":"bad","Meta":{"a":"${"x".repeat(6 * 1024 * 1024)}"}}}`).catch(
      () => undefined,
    );
    expect(large === undefined || large.status === 413).toBe(true);
    expect((await call("GET", `${agent.http}/v1/jobs`)).body).toHaveLength(before);
  });
});

test("an agent with a data directory keeps every acknowledged write after kill -9", async () => {
  const folder = await mkdtemp(join(tmpdir(), "steppe-dev-test-"));
  try {
    const first = await startAgent("-dev", "-data-dir", folder);
    for (let n = 0; n < 20; n++) await call("PUT", `${first.http}/v1/job/job-${n}`, { Job: mockTaskJob(`job-${n}`) });
    const { index } = await call("GET", `${first.http}/v1/jobs`);
    await first.process.kill();
    const second = await startAgent("-dev", "-data-dir", folder);
    const jobs = await eventually("the agent answers", () => call("GET", `${second.http}/v1/jobs`));
    expect(jobs.body).toHaveLength(20);
    expect(jobs.index).toBeGreaterThanOrEqual(index);
    await second.process.stop();
    expect(second.process.lines.at(-1)?.msg).toBe("agent stopped");
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
});
