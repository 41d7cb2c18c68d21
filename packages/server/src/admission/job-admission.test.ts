import { type GuardedRegion, openGuardedRegion } from "@steppe/agent/internal";
import { JobsDefinition, RegisterJob } from "@steppe/proto";
import { DEADLINE_MS } from "@steppe/runtime/internal";
import { LOG_VERSION } from "@steppe/state";
import { afterEach, beforeEach, expect, test } from "vitest";

const WRITE = 'namespace "default" { policy = "write" }';
const MOUNTS = { Volumes: { data: { Type: "host", Source: "data" } } };
const PARAMETERIZED = { Type: "batch", ParameterizedJob: {} };
const PERIODIC = { Type: "batch", Periodic: { Spec: "@yearly", SpecType: "cron" } };
const NO_EXEC = { Name: "default", Capabilities: { DisabledTaskDrivers: ["exec"] } };
const NOT_ALLOWED = 'used task driver "exec" is not allowed in namespace "default"';

let guarded: GuardedRegion;
let writer: string;

beforeEach(async () => {
  guarded = await openGuardedRegion();
  writer = await guarded.tokenFor("writer", WRITE);
});
afterEach(() => guarded.region.close());

function web(job: object = {}, group: object = {}, task: object = {}): { Job: object } {
  const Tasks = [{ Name: "task", Driver: "exec", Config: { command: "true" }, ...task }];
  return { Job: { ID: "web", TaskGroups: [{ Name: "group", Count: 2, Tasks, ...group }], ...job } };
}

const register = (...parts: Parameters<typeof web>) => guarded.put("/v1/jobs", web(...parts));
const stored = () => guarded.region.replica.view.jobs.get("default", "web")?.job;
const ask = (token: string, verb: string, body: object = {}) =>
  guarded.as(token, "PUT", `/v1/job/web/${verb}`, { JobID: "web", ...body });
const to = (Count: number) => ({ Count, Target: { Group: "group" } });
const refused = (status: number, text: string) => ({ status, text: expect.stringContaining(text) });

const CSI = { Type: "csi", Source: "data", AccessMode: "multi-node-multi-writer", AttachmentMode: "file-system" };
const READ_ONLY = { Volumes: { data: { ...MOUNTS.Volumes.data, ReadOnly: true } } };
const BIDIRECTIONAL = { VolumeMounts: [{ Volume: "data", Destination: "/data", PropagationMode: "bidirectional" }] };

test.each([
  ["a host volume", MOUNTS, {}, 'host_volume "data" { policy = "write" }'],
  ["a bidirectional mount", READ_ONLY, BIDIRECTIONAL, 'host_volume "data" { policy = "write" }'],
  ["a CSI volume", { Volumes: { data: CSI } }, {}, 'plugin { policy = "read" }'],
  [
    "a CSI plugin",
    {},
    { CSIPluginConfig: { ID: "csi", Type: "node" } },
    'namespace "default" { capabilities = ["csi-register-plugin"] }',
  ],
])("%s needs permission to be registered, planned, marked stable or reverted to", async (_, group, task, right) => {
  await register({}, group, task);
  await register();
  const statuses = async (rules: string) => {
    const token = await guarded.tokenFor("tried", `${WRITE}\n${rules}`);
    return [
      await ask(token, "plan", web({}, group, task)),
      await ask(token, "stable", { JobVersion: 0, Stable: true }),
      await ask(token, "revert", { JobVersion: 0 }),
      await guarded.as(token, "PUT", "/v1/jobs", web({}, group, task)),
    ].map(({ status }) => status);
  };
  expect(await statuses('host_volume "data" { policy = "read" }')).toEqual([403, 403, 403, 403]);
  expect(await statuses(right)).toEqual([200, 200, 200, 200]);
});

test("unmarking a stable version needs the permissions of the next rollback target", async () => {
  await register({}, MOUNTS);
  await register();
  for (const JobVersion of [0, 1]) await ask(guarded.management, "stable", { JobVersion, Stable: true });
  expect(await ask(writer, "stable", { JobVersion: 1, Stable: false })).toMatchObject({ status: 403 });
});

test("unmarking a stable version skips singleton versions, as the rollback of an ordinary job does", async () => {
  await guarded.region.run({ $case: "RaiseLogVersion", value: { Version: LOG_VERSION } });
  const stop = () => guarded.as(guarded.management, "DELETE", "/v1/job/web?global=true");
  await register({}, MOUNTS);
  await register();
  await stop();
  const Multiregion = { Regions: [{ Name: stored()?.Region ?? "" }] };
  const Job = { ...stored(), Stop: false, Meta: { steppe_singleton: "true" }, Multiregion };
  await guarded.region.run({ $case: "RegisterJob", value: RegisterJob.create({ Job }) });
  const singleton = stored()?.Version;
  await stop();
  await register();
  const current = stored()?.Version;
  for (const JobVersion of [0, singleton, current])
    await guarded.put("/v1/job/web/stable", { JobID: "web", JobVersion, Stable: true });
  expect(await ask(writer, "stable", { JobVersion: current, Stable: false })).toMatchObject({ status: 403 });
  expect(await ask(writer, "stable", { JobVersion: singleton, Stable: false })).toMatchObject({ status: 200 });
});

const VERBS = [
  ["scale", {}, to(3)],
  ["dispatch", PARAMETERIZED, {}],
  ["periodic/force", PERIODIC, {}],
] as const;

test.each(VERBS)("%s needs no permission on volumes that the job already mounts", async (verb, job, body) => {
  await register(job, MOUNTS);
  expect(await ask(writer, verb, body)).toMatchObject({ status: 200 });
});

test.each([...VERBS, ["revert", {}, { JobVersion: 0 }] as const])(
  "%s is checked against the namespace's current rules",
  async (verb, job, body) => {
    await register(job);
    await register({ ...job, Meta: { changed: "yes" } });
    await guarded.put("/v1/namespace/default", NO_EXEC);
    expect(await ask(writer, verb, body)).toMatchObject(refused(500, NOT_ALLOWED));
    await guarded.put("/v1/namespace/default", { Name: "default", NodePoolConfiguration: { Denied: ["*"] } });
    expect(await ask(writer, verb, body)).toMatchObject(refused(500, 'node pool "default" is not allowed'));
    expect(await ask(writer, "scale", to(1))).toMatchObject({ status: 200 });
  },
);

test("a revert into a deleted node pool is refused", async () => {
  await guarded.put("/v1/node/pool/old", { Name: "old" });
  await register({ NodePool: "old" });
  await register();
  await guarded.as(guarded.management, "DELETE", "/v1/node/pool/old");
  expect(await ask(writer, "revert", { JobVersion: 0 })).toMatchObject(refused(500, 'nonexistent node pool "old"'));
});

test("scaling stops at job_max_count", async () => {
  await register();
  expect(await ask(writer, "scale", to(60_000))).toMatchObject(refused(500, "job_max_count: 60000 > 50000"));
});

test("a region warns when it ignores an outdated registration from another region", async () => {
  await guarded.region.run({ $case: "RaiseLogVersion", value: { Version: LOG_VERSION } });
  await register();
  const { Region: Name = "", ...job } = stored() ?? {};
  const deliver = async (Rollout: number) => {
    const Owed = { Namespace: "default", JobID: "web", Job: { ...job, Multiregion: { Regions: [{ Name }] } }, Rollout };
    const copy = JobsDefinition.methods.takeCopy.requestType.create({ Write: { AuthToken: guarded.management }, Owed });
    const call = { signal: new AbortController().signal, timeoutMs: DEADLINE_MS };
    return (await guarded.region.services.jobs.takeCopy(copy, call)).Warnings.join();
  };
  await deliver(2048);
  expect(await deliver(2048)).not.toContain("ignored");
  expect(await deliver(1024)).toContain(`region "${Name}" ignored the job`);
});

test("a region that rejects registrations rejects reverts, and jobs from other regions", async () => {
  await register();
  await register({ Meta: { changed: "yes" } });
  await guarded.put("/v1/operator/scheduler/configuration", { RejectJobRegistration: true });
  expect(await ask(writer, "revert", { JobVersion: 0 })).toMatchObject(refused(403, "disabled"));
  const copy = JobsDefinition.methods.takeCopy.requestType.create({
    Write: { AuthToken: guarded.management },
    Owed: { Job: stored() },
  });
  const call = { signal: new AbortController().signal, timeoutMs: DEADLINE_MS };
  await expect(guarded.region.services.jobs.takeCopy(copy, call)).rejects.toThrow("disabled");
});

test("a submitted job cannot name a parent, whose identity it would get", async () => {
  await register({ ParentID: "payments" });
  expect(stored()?.ParentID).toBe("");
});
