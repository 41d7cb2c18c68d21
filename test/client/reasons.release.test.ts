// Why a job has failed, as the client finds it out from Steppe and from a real Nomad.
import {
  Client,
  diagnose,
  diagnoseAllocation,
  diagnoseEach,
  diagnoseJob,
  explainTrace,
  type JobInput,
  type Reason,
  readJobState,
  readTrace,
} from "@steppe/api-client";
import { eventually, until } from "@steppe/runtime/internal";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import type { Json } from "../support/api.ts";
import { webJob } from "../support/web-service.ts";
import { type SecureAgent, startSecureAgent } from "./secure-agent.ts";
import { FOR_EVER, shellJob } from "./shell-job.ts";

const SOON = { HealthyDeadline: 8e9, ProgressDeadline: 9e9 };
const NOT_FOUND = { name: "page", status: 404, output: expect.stringContaining("Not Found") };

/** A web server whose check asks for `Path`. Only a change of `Env` replaces its allocations. */
function checked(id: string, Path: string, Update: object = {}, Env: object = {}, check: object = {}): JobInput {
  const job: Json = webJob(id);
  const [group] = job.TaskGroups;
  group.Update = { MinHealthyTime: 1e8, HealthyDeadline: 3600e9, ProgressDeadline: 7200e9, ...Update };
  Object.assign(group.Services[0].Checks[0], { Path, ...check });
  Object.assign(group.Tasks[0], { Env });
  return job;
}

describe.each(["Steppe", "Nomad"] as const)("against %s", (system) => {
  let agent: SecureAgent;
  let client: Client;
  beforeAll(async () => {
    agent = await startSecureAgent(system);
    client = new Client({ env: agent.env });
  });
  afterAll(() => agent?.close());

  const register = (Job: JobInput) => client.jobs.register({ Job });
  const reasonsOf = async (id: string, version?: number, api = client) =>
    diagnose(api, await readJobState(api, id), version);
  const expectReasons = (id: string, expected: Partial<Record<keyof Reason, unknown>>[], version?: number) =>
    eventually(async () => {
      const reasons = await reasonsOf(id, version);
      expect(reasons).toMatchObject(expected);
      return reasons;
    });
  const ended = (id: string, version: number, status: string) =>
    until(`version ${version} of ${id} is ${status}`, async () =>
      (await client.jobs.deployments(id)).some((it) => it.JobVersion === version && it.Status === status),
    );
  const stopped = (id: string, version: number) =>
    until(`version ${version} of ${id} has stopped`, async () =>
      (await client.jobs.allocations(id)).every((it) => it.JobVersion !== version || it.ClientStatus === "complete"),
    );
  async function afterWorking(working: JobInput, next: JobInput): Promise<void> {
    await register(working);
    await ended(working.ID ?? "", 0, "successful");
    await register(next);
  }
  /** Nomad forgets a check's answer when the allocation stops. */
  const pastCheck = system === "Steppe" ? { check: NOT_FOUND } : {};

  test.concurrent("a batch job's failure has its exit and last lines, but only for a token that may read logs", async () => {
    const script = String.raw`seq 2000 >&2; printf '\033[31mno %s\033[0m\n  at migrate\n' table >&2; exit 2`;
    await register(shellJob("migrate", script, { Type: "batch" }));
    const text = expect.stringMatching(
      /^task "task" of group "group" failed: Terminated: Exit Code: 2.*\); standard error ends with: 1997 \| 1998 \| 1999 \| 2000 \| no table$/,
    );
    const [reason] = await expectReasons("migrate", [{ kind: "failed", text }]);
    expect(reason?.lastLines?.slice(-2)).toEqual(["\x1b[31mno table\x1b[0m", "  at migrate"]);

    const Rules = 'namespace "default" { capabilities = ["read-job", "list-jobs"] }';
    await client.call("PUT /v1/acl/policy/{id}", { id: "jobs", body: { Name: "jobs", Rules } });
    const { SecretID: token } = await client.call("PUT /v1/acl/token", {
      body: { Type: "client", Policies: ["jobs"] },
    });
    const reader = client.with({ token });
    const seen = await reasonsOf("migrate", undefined, reader);
    expect(seen.map((it) => it.text)).toEqual([reason?.text.replace(/; standard error.*/, "")]);
    expect(seen[0]?.lastLines).toBeUndefined();
    if (system === "Nomad") return;
    const trace = await readTrace(reader, { of: "job", id: "migrate" });
    const step = trace.spans.find(({ Name }) => Name === "completion");
    expect(step?.Error).toBe("allocation failed");
    expect((await explainTrace(reader, trace)).reasons.get(step?.ID ?? "")?.map((it) => it.text)).toEqual([
      seen[0]?.text,
    ]);
    expect((await explainTrace(client, trace)).reasons.get(step?.ID ?? "")?.map((it) => it.text)).toEqual([
      reason?.text,
    ]);
  });

  test.concurrent("a task that writes only to its standard output is quoted from there", async () => {
    await register(shellJob("quiet", "echo bad flag; exit 1"));
    await expectReasons("quiet", [{ text: expect.stringMatching(/; standard output ends with: bad flag$/) }]);
  });

  test.concurrent("a canary's failing check is named after auto_revert has stopped it", async () => {
    const Update = { Canary: 1, AutoRevert: true };
    await afterWorking(checked("canary", "/", Update), checked("canary", "/none", { ...Update, ...SOON }, { V: "1" }));
    await ended("canary", 1, "failed");
    await stopped("canary", 1);
    const [reason] = await expectReasons("canary", [{ kind: "unhealthy", ...pastCheck }], 1);
    await eventually(async () =>
      expect(await diagnoseJob(client, await readJobState(client, "canary"))).toMatchObject([
        { text: reason?.text, rolledBack: 1 },
      ]),
    );
    expect(await diagnoseAllocation(client, reason?.allocation as Json)).toMatchObject([{ text: reason?.text }]);
    await expectReasons("canary", [], 0);
  });

  test.concurrent("a running canary's check is named, on Steppe also after a stop before its verdict", async () => {
    const Update = { Canary: 1 };
    await afterWorking(checked("early", "/", Update), checked("early", "/none", Update, { V: "1" }));
    await expectReasons("early", [{ check: NOT_FOUND }]);
    const id = (await client.call("GET /v1/job/{id}/deployment", { id: "early" }))?.ID ?? "";
    await client.call("PUT /v1/deployment/fail/{id}", { id });
    await stopped("early", 1);
    if (system === "Steppe") return void (await expectReasons("early", [{ check: NOT_FOUND }]));
    // Nomad's node may give its verdict while it stops the allocation, but never with the check's answer.
    const [stale] = (await client.jobs.allocations("early")).filter(({ JobVersion }) => JobVersion === 1);
    const verdicts = stale?.DeploymentStatus?.Healthy === false ? [["unhealthy", undefined]] : [];
    await eventually(async () => expect((await reasonsOf("early")).map((it) => [it.kind, it.check])).toEqual(verdicts));
  });

  test.concurrent("a version that was updated and reverted in place is explained on Steppe", async () => {
    const Update = { AutoRevert: true };
    await afterWorking(
      checked("in-place", "/", Update),
      checked("in-place", "/none", { ...Update, ...SOON, ProgressDeadline: 0 }),
    );
    await ended("in-place", 2, "successful");
    if (system === "Steppe") await expectReasons("in-place", [{ check: NOT_FOUND }], 1);
    await expectReasons("in-place", []);
  });

  test.concurrent("a task that its check has restarted has that check's answer on Steppe", async () => {
    await register(checked("restarted", "/none", {}, {}, { CheckRestart: { Limit: 2, Grace: 3e9 } }));
    await expectReasons("restarted", [{ kind: "failed", text: expect.stringContaining("healthcheck"), ...pastCheck }]);
  });

  test.concurrent("a crash that auto_revert has replaced keeps its last lines", async () => {
    const job = (script: string): JobInput => ({ ...shellJob("crash", script), Update: { AutoRevert: true } });
    const crashing: Json = job("echo oops >&2; exit 1");
    crashing.TaskGroups[0].Update.MinHealthyTime = 240e9;
    await afterWorking(job(FOR_EVER), crashing);
    await ended("crash", 2, "successful");
    await expectReasons("crash", [{ kind: "failed", lastLines: ["oops"] }], 1);
  });

  test.concurrent("a list has the reasons of jobs with any name, and an earlier version those of its placement", async () => {
    const ids = ["large", 'lar"ge\\é'];
    for (const id of ids) await register(shellJob(id, FOR_EVER, {}, 9_000_000));
    for (const names of [ids, ids.slice(0, 1)]) {
      const jobs = names.map((ID) => ({ ID, Namespace: "default" }));
      const expected = names.map(() => ({ count: 1, reasons: [{ text: expect.stringContaining("(memory)") }] }));
      await eventually(async () => expect([...(await diagnoseEach(client, jobs)).values()]).toMatchObject(expected));
    }
    await register(shellJob("large"));
    await expectReasons("large", [{ kind: "unplaced" }], 0);
  });

  test("a job behind a paused broker is unscheduled", async () => {
    const route = "PUT /v1/operator/scheduler/configuration";
    await client.call(route, { body: { SchedulerAlgorithm: "binpack", PauseEvalBroker: true } });
    await register(shellJob("paused"));
    const text = expect.stringMatching(
      system === "Steppe" ? /evaluation broker is paused/ : /is waiting for a worker$/,
    );
    await expectReasons("paused", [{ kind: "unscheduled", text }]);
  });
});
