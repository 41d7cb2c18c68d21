// Calls on jobs, and on the deployments, evaluations and allocations that they cause.
import { type JobInput, readText, type TaskGroupInput, type TaskInput } from "@steppe/api-client";
import { eventually } from "@steppe/runtime/internal";
import { expect } from "vitest";
import { first, firstChunk, rowOf, type Site } from "./world.ts";

const SECOND = 1e9;
// biome-ignore lint/suspicious/noTemplateCurlyInString: the interpolation of a job
const DATACENTER = "${node.datacenter}";

/** The second has blocks whose fields are not set. */
const JOB_FILES = [
  'job "a" {}',
  `job "a" {
    update {}
    periodic { crons = ["@daily"] }
    group "g" {
      restart {}
      reschedule {}
      migrate {}
      ephemeral_disk {}
      network {
        port "http" {}
      }
      service {
        check {}
      }
      task "t" {
        resources {}
        logs {}
        template {}
      }
    }
  }`,
];

export function jobOf(ID: string, job: JobInput = {}, group: TaskGroupInput = {}, task: TaskInput = {}): JobInput {
  const Config = { command: "/bin/sh", args: ["-c", "echo hello; exec sleep 600"] };
  const Resources = { CPU: 20, MemoryMB: 20 };
  const LogConfig = { MaxFiles: 1, MaxFileSizeMB: 1 };
  const Tasks = [{ Name: "task", Driver: "raw_exec", Config, Resources, LogConfig, ...task }];
  return { ID, TaskGroups: [{ Name: "group", Count: 1, EphemeralDisk: { SizeMB: 20 }, Tasks, ...group }], ...job };
}

function webJob(version: string): JobInput {
  const Checks = [{ Name: "alive", Type: "tcp", Interval: SECOND, Timeout: SECOND }] as const;
  return jobOf(
    "web",
    {
      Meta: { version },
      Constraints: [{ LTarget: DATACENTER, Operand: "!=", RTarget: "moon" }],
      Affinities: [{ LTarget: DATACENTER, Operand: "=", RTarget: "dc1", Weight: 50 }],
      Spreads: [{ Attribute: DATACENTER, Weight: 50, SpreadTarget: [{ Value: "dc1", Percent: 100 }] }],
      UI: { Description: "A web server", Links: [{ Label: "Home", Url: "https://example.com" }] },
    },
    {
      Update: { Canary: 1, MaxParallel: 1, HealthCheck: "manual" },
      Networks: [{ DynamicPorts: [{ Label: "http" }] }],
      Services: [{ Name: "web", Provider: "nomad", PortLabel: "http", Tags: ["a"], CanaryTags: ["b"], Checks }],
      Scaling: { Min: 1, Max: 3, Enabled: true, Policy: { cooldown: "1m" } },
      Disconnect: { LostAfter: 365 * 86_400 * SECOND },
    },
    {
      Env: { VERSION: version },
      Config: { command: "/bin/sh", args: ["-c", "trap '' HUP; echo hello; exec sleep 600"] },
      Templates: [{ DestPath: "local/page", EmbeddedTmpl: "page" }],
      Actions: [{ Name: "greet", Command: "/bin/echo", Args: ["hello"] }],
    },
  );
}

export function running({ client }: Pick<Site, "client">, job: string, version?: number) {
  return rowOf(
    () => client.jobs.allocations(job),
    (it) => it.ClientStatus === "running" && it.DesiredStatus === "run" && it.JobVersion === (version ?? it.JobVersion),
  );
}

export async function deployments(world: Site): Promise<void> {
  const { jobs, deployments } = world.client;
  async function deploy(version: number) {
    const Job = webJob(String(version));
    await jobs.validate({ Job });
    await jobs.plan("web", { Job, Diff: true });
    await jobs.register({ Job, Submission: { Source: "{}", Format: "json", VariableFlags: { a: "b" } } });
    const { ID } = await running(world, "web", version);
    const DeploymentID = (await jobs.latestDeployment("web"))?.ID ?? "";
    await deployments.pause(DeploymentID, { DeploymentID, Pause: true });
    await deployments.pause(DeploymentID, { DeploymentID, Pause: false });
    await deployments.setAllocHealth(DeploymentID, { DeploymentID, HealthyAllocationIDs: [ID] });
    return DeploymentID;
  }
  const succeeded = (id: string) => rowOf(deployments.list, (it) => it.ID === id && it.Status === "successful");

  await succeeded(await deploy(0));
  const DeploymentID = await deploy(1);
  await deployments.promote(DeploymentID, { DeploymentID, All: true });
  await succeeded(DeploymentID);
  await deployments.get(DeploymentID);
  first(await deployments.allocations(DeploymentID));
  await deployments.fail(await deploy(2));
  first(await jobs.deployments("web", { query: { all: true } }));
  await jobs.revert("web", { JobID: "web", JobVersion: 1, EnforcePriorVersion: 2 });
}

export async function jobVersions({ client }: Site): Promise<void> {
  const { jobs, scaling } = client;
  await client.call("PUT /v1/job/{id}", { id: "idle", body: { Job: jobOf("idle", {}, { Count: 0 }) } });
  expect(await jobs.latestDeployment("none")).toBeNull();
  await jobs.stable("idle", { JobID: "idle", JobVersion: 0, Stable: true });
  await jobs.tag(["web", "versions", "good"], { Version: 1, Description: "It worked" });
  await jobs.scale("idle", { Target: { Group: "group" }, Count: 1, Message: "more", Meta: { by: "test" } });
  await jobs.scale("web", { Target: { Group: "group" }, Message: "no metrics", Error: true });
  await jobs.scaleStatus("idle");
  await jobs.scaleStatus("web");
  await scaling.get(first(await scaling.list()).ID);
  await jobs.versions("web", { query: { diffs: true } });
  await jobs.versions("idle");
  await jobs.untag(["web", "versions", "good"]);
  await jobs.submission("web", { query: { version: 0 } });
  await jobs.get("web");
  await jobs.summary("web");
  await jobs.evaluate("web", { JobID: "web", EvalOptions: { ForceReschedule: true } });
  first(await jobs.actions("web"));
  await jobs.validate({ Job: { ID: "empty" } });
  for (const JobHCL of JOB_FILES) for (const Canonicalize of [false, true]) await jobs.parse({ JobHCL, Canonicalize });
  await jobs.deregister("idle");
  await jobs.deregister("idle", { query: { purge: true } });
}

export async function batchJobs({ client }: Site): Promise<void> {
  const { jobs } = client;
  const batch = (id: string, job: JobInput, command = "/bin/true") => {
    const ReschedulePolicy = { Attempts: 1, Interval: 3600 * SECOND, Delay: 5 * SECOND, Unlimited: false };
    const group = { RestartPolicy: { Attempts: 0 }, ReschedulePolicy };
    return { Job: jobOf(id, { Type: "batch", ...job }, group, { Config: { command } }) };
  };
  await jobs.register(batch("failing", {}, "/bin/false"));
  const periodic = batch("yearly", { Periodic: { Enabled: true, Spec: "0 0 1 1 *", SpecType: "cron" } });
  await jobs.plan("yearly", periodic);
  await jobs.register(periodic);
  await jobs.periodicForce("yearly");
  await jobs.register(batch("report", { ParameterizedJob: { Payload: "optional", MetaOptional: ["day"] } }));
  const { DispatchedJobID } = await jobs.dispatch("report", { Payload: btoa("a"), Meta: { day: "monday" } });
  await jobs.dispatchPayload("report", Buffer.from("b"));
  await jobs.get(DispatchedJobID);
  await jobs.summary("report");
  expect(await jobs.list({ query: { prefix: "report/" } })).toHaveLength(2);
  expect(await jobs.list({ query: { prefix: "yearly/" } })).toHaveLength(1);
  await rowOf(
    () => jobs.allocations("failing"),
    (it) => it.FollowupEvalID,
  );
}

export async function evaluations({ client, isSteppe }: Site): Promise<void> {
  const { jobs, evaluations, traces, operator } = client;
  const Job = jobOf("huge", {}, {}, { Resources: { CPU: 20, MemoryMB: 100_000_000 } });
  await jobs.plan("huge", { Job, Diff: true });
  const { EvalID } = await jobs.register({ Job });
  await rowOf(evaluations.list, (it) => it.ID === EvalID && it.FailedTGAllocs && it.BlockedEval);
  await evaluations.get(EvalID, { query: { related: true } });
  await evaluations.count();
  first(await evaluations.allocations(first(await jobs.allocations("web")).EvalID));
  first(await jobs.evaluations("huge"));
  if (isSteppe) {
    await traces.ofEvaluation(EvalID);
    await traces.get((await rowOf(() => traces.ofJob("huge"))).TraceID);
  }

  const { SchedulerConfig } = await operator.getSchedulerConfiguration();
  await operator.setSchedulerConfiguration({ ...SchedulerConfig, PauseEvalBroker: true });
  await evaluations.delete({ EvalIDs: [EvalID] });
  await operator.setSchedulerConfiguration(SchedulerConfig);
}

export async function allocations(world: Site): Promise<void> {
  const { client, isSteppe } = world;
  const { allocations, files, services } = client;
  const { ID } = await running(world, "web", 3);
  await allocations.get(ID);
  await allocations.list({ query: { resources: true, task_states: false } });
  await allocations.stats(ID);
  if (isSteppe) await eventually(async () => first(Object.values((await allocations.stats(ID)).Tasks ?? {})));
  await eventually(async () => first(Object.values(await allocations.checks(ID))));
  await client.call("GET /v1/allocation/{id}/checks", { id: ID });
  if (isSteppe) await allocations.pending(ID);

  const query = { path: "task/local/page" };
  first(await files.list(ID));
  await files.stat(ID, { query });
  expect(await readText(await files.read(ID, { query }))).toBe("page");
  expect(await readText(await files.readAt(ID, { query: { ...query, offset: 1, limit: 2 } }))).toBe("ag");
  await firstChunk(files.stream(ID, { query }));
  await firstChunk(client.call("GET /v1/client/fs/logs/{id}", { id: ID, query: { task: "task", type: "stdout" } }));
  expect(await client.logs(ID, "task").next()).toMatchObject({ value: "hello" });

  first(await services.list());
  first(await services.get("web", { query: { all: true } }));
  first(await services.ofJob("web"));
  await services.deregister(["web", first(await services.ofAllocation(ID)).ID]);

  await allocations.signal(ID, { Signal: "SIGHUP", Task: "task" });
  await allocations.restart(ID, { TaskName: "task" });
  await allocations.stop(ID);
  await rowOf(allocations.list, (it) => it.ID === ID && it.ClientStatus === "complete");
  if (isSteppe) await firstChunk(allocations.snapshot(ID));
  await eventually(() => allocations.garbageCollect(ID));
}

export async function lists({ client, isSteppe }: Site): Promise<void> {
  const { jobs, search } = client;
  for (const region of isSteppe ? ["us", "*"] : ["us"]) {
    const all = client.with({ region, namespace: "*" });
    first(await all.jobs.list({ query: { meta: true } }));
    first(await all.jobs.statuses({ query: { include_children: true } }));
    first(await all.allocations.list());
    first(await all.evaluations.list());
    first(await all.deployments.list());
    first(await all.nodes.list({ query: { resources: true, os: true } }));
    first(await all.nodePools.list());
    first(await all.namespaces.list());
    first(await all.scaling.list());
    first(await all.variables.list());
    first(await all.services.list());
  }
  expect((await jobs.list.reply({ query: { per_page: 1 } })).nextToken).not.toBe("");
  first(await jobs.statusesOf({ Jobs: [{ ID: "web", Namespace: "default" }] }));
  if (isSteppe) first(await jobs.listRegions());
  await search.prefix({ Prefix: "w", Context: "all" });
  await search.fuzzy({ Text: "web", Context: "all" });
  await search.fuzzy({ Text: "task", Context: "all" });
}
