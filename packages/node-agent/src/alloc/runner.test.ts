import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { isShuttingDown } from "@steppe/model";
import {
  type AllocationUpdate,
  type AssignedAllocation,
  CheckRestart,
  Claims,
  type Job,
  NetworkResource,
  Node,
  Port,
  Service,
  ServiceCheck,
  type TaskState,
} from "@steppe/proto";
import { afterEach, beforeEach, expect, test } from "vitest";
import type { ProbeResult } from "../checks/probe.ts";
import type { NetworkManager } from "../drivers/driver.ts";
import { createMockDriver } from "../drivers/mock-driver.ts";
import { assignedTo, fixedJitter, jobOf, noLeases, silent } from "../testing/fixtures.ts";
import { createRegionData } from "../testing/region-data.ts";
import { createStepClock, type StepClock } from "../testing/step-clock.ts";
import { AllocRunner } from "./runner.ts";
import { AllocationStore } from "./store.ts";

let clock: StepClock;
let dir: string;
let reported: AllocationUpdate[];
let runners: AllocRunner[];
/** Settles when the servers have the reports. */
let acknowledged: PromiseWithResolvers<void>;
/** The result that every probe returns. */
let answer: ProbeResult;
/** The target of the last probe. */
let asked: string;

beforeEach(() => {
  clock = createStepClock();
  dir = mkdtempSync(join(tmpdir(), "steppe-alloc-"));
  reported = [];
  runners = [];
  acknowledged = Promise.withResolvers();
  acknowledged.resolve();
  answer = { ok: false, output: "nomad: refused", statusCode: 0 };
});
afterEach(() => {
  for (const runner of runners) runner.detach();
  rmSync(dir, { recursive: true });
});

function runnerOf(job: Job, fields: Partial<AssignedAllocation> = {}, own?: NetworkManager): AllocRunner {
  const runner = new AllocRunner(assignedTo(job, 0, fields), job, {
    node: Node.create({ ID: "n" }),
    region: "global",
    allocDir: join(dir, "alloc"),
    hostEnv: {},
    networks: { own, cni: undefined },
    maxKillTimeoutMs: 30_000,
    ...noLeases,
    drivers: new Map([["mock_driver", createMockDriver(clock)]]),
    probe: async ({ host, port }) => {
      asked = `${host}:${port}`;
      return answer;
    },
    store: new AllocationStore(dir, silent),
    reads: createRegionData().reads,
    sign: () => Promise.reject(new Error("not asked for")),
    report: (update) => reported.push(update),
    flushReports: () => acknowledged.promise,
    clock,
    random: fixedJitter(),
    logger: silent,
  });
  runners.push(runner);
  return runner;
}

async function run(job: Job): Promise<AllocRunner> {
  const runner = runnerOf(job);
  await runner.start();
  await clock.advance(0);
  return runner;
}

const statuses = () => reported.map((update) => update.ClientStatus).filter((status, i, all) => status !== all[i - 1]);
const task = (name = "main") => reported.at(-1)?.TaskStates[name] as TaskState;
const types = (name = "main") => task(name).Events.map((event) => event.Type);
const texts = (name = "main") => task(name).Events.map((event) => event.DisplayMessage);

test("an allocation whose batch task succeeds is pending, then running, then complete", async () => {
  await run(jobOf([{ Config: { run_for: "5s" } }], { Type: "batch" }));
  await clock.advance(5000);
  expect(statuses()).toEqual(["pending", "running", "complete"]);
  expect(texts()).toEqual([
    "Task received by client",
    "Building Task Directory",
    "Task started by client",
    "Exit Code: 0",
  ]);
});

test("a failing task is restarted as its policy allows, and then fails its allocation", async () => {
  const policy = { Attempts: 1, Interval: 60e9, Delay: 10e9, Mode: "fail" };
  await run(jobOf([{ Config: { run_for: "1s", exit_code: 1 } }], {}, { RestartPolicy: policy }));
  await clock.advance(1000);
  expect(task()).toMatchObject({ State: "pending", Restarts: 1 });
  expect(texts().slice(-2)).toEqual(["Exit Code: 1", "Task restarting in 10s"]);
  await clock.advance(11_000);
  expect(statuses().at(-1)).toBe("failed");
  expect(texts().at(-1)).toBe('Exceeded allowed attempts 1 in interval 1m0s and mode is "fail"');
  expect(task()).toMatchObject({ State: "dead", Failed: true, Restarts: 1 });
});

test("a restart by a user has its reason in the task event", async () => {
  const runner = await run(jobOf([{ Config: { run_for: "1h" } }]));
  const restarted = runner.requests.restart("main", false);
  await clock.advance(1000);
  await restarted;
  expect(texts()).toContain("Restart was requested - Task restarting in 0s");
  expect(task()).toMatchObject({ State: "running", Restarts: 1 });
});

test("an unrecoverable start error fails the allocation with the driver's message", async () => {
  await run(jobOf([{ Config: { start_error: "no such image" } }], {}, { RestartPolicy: { Attempts: 3 } }));
  expect(texts().slice(-2)).toEqual(["no such image", "Error was unrecoverable"]);
  expect(statuses().at(-1)).toBe("failed");
});

test("a task with an unknown driver fails without a restart", async () => {
  await run(jobOf([{ Driver: "docker" }]));
  expect(types().slice(-2)).toEqual(["Driver Failure", "Not Restarting"]);
});

test("a dispatched job's payload is written to the task's directory", async () => {
  const job = jobOf([{ DispatchPayload: { File: "in/data.txt" }, Config: { run_for: "1h" } }], {
    Payload: Buffer.from("hello"),
  });
  const runner = await run(job);
  expect(task().State).toBe("running");
  expect(readFileSync(join(runner.root, "main/local/in/data.txt"), "utf8")).toBe("hello");
});

test("a failing prestart step fails the task, with the reason in its events", async () => {
  const job = jobOf([{ DispatchPayload: { File: "../../../out" }, Config: { run_for: "1h" } }], {
    Payload: Buffer.from("hello"),
  });
  await run(job);
  expect(types().slice(-2)).toEqual(["Task hook failed", "Not Restarting"]);
  expect(texts().at(-2)).toContain("escapes the allocation's directory");
  expect(statuses().at(-1)).toBe("failed");
});

test("a stopped allocation is complete, not failed", async () => {
  const runner = await run(jobOf([{ Config: { run_for: "1h" } }]));
  await runner.stop();
  expect(statuses()).toEqual(["pending", "running", "complete"]);
  expect(types().slice(-3)).toEqual(["Killing", "Terminated", "Killed"]);
});

test("a task's kill timeout is capped at the node's maximum", async () => {
  const runner = await run(jobOf([{ KillTimeout: 3600e9, Config: { run_for: "1h", kill_after: "10m" } }]));
  const stopping = runner.stop();
  await clock.advance(30_000);
  await stopping;
  expect(texts()).toContain("Sent interrupt. Waiting 30s before force killing");
});

test("an allocation that is stopped between restarts is complete", async () => {
  const runner = await run(jobOf([{ Config: { exit_code: 1 } }], {}, { RestartPolicy: { Attempts: 3, Delay: 60e9 } }));
  await runner.stop();
  expect(statuses().at(-1)).toBe("complete");
  expect(clock.pending()).toBe(0);
});

test("a failed task's sibling is killed, but not marked as failed", async () => {
  await run(
    jobOf([
      { Name: "a", Config: { run_for: "1s", exit_code: 2 } },
      { Name: "b", Config: { run_for: "1h" } },
    ]),
  );
  await clock.advance(1000);
  expect(statuses().at(-1)).toBe("failed");
  expect(task("b")).toMatchObject({ State: "dead", Failed: false });
  expect(texts("b")).toContain('Task\'s sibling "a" failed');
});

test("prestart, main and poststop tasks run in order, and poststop runs after a stop too", async () => {
  const init = { Name: "init", Lifecycle: { Hook: "prestart", Sidecar: false }, Config: { run_for: "1s" } };
  const down = { Name: "down", Lifecycle: { Hook: "poststop", Sidecar: false }, Config: { run_for: "1s" } };
  const runner = await run(jobOf([{ Config: { run_for: "1h" } }, init, down]));
  expect([task("init").State, task().State]).toEqual(["running", "pending"]);
  await clock.advance(1000);
  expect([task("init").State, task().State, task("down").State]).toEqual(["dead", "running", "pending"]);
  const stopping = runner.stop();
  await clock.advance(0);
  expect([task().State, task("down").State]).toEqual(["dead", "running"]);
  await clock.advance(1000);
  await stopping;
  expect(statuses().at(-1)).toBe("complete");
});

test("the group's shutdown delay passes before tasks are killed", async () => {
  const runner = await run(jobOf([{ Config: { run_for: "1h" } }], {}, { ShutdownDelay: 5e9 }));
  const stopping = runner.stop();
  await clock.advance(4999);
  expect(task().State).toBe("running");
  await clock.advance(1);
  await stopping;
});

test("an allocation fails only once its other tasks have ended: after the delay, and sidecars last", async () => {
  const lasting = { Config: { run_for: "1h", kill_after: "1s" } };
  const proxy = { ...lasting, Name: "proxy", Lifecycle: { Hook: "prestart", Sidecar: true } };
  const tasks = [{ Config: { run_for: "1s", exit_code: 2 } }, { ...lasting, Name: "other" }, proxy];
  await run(jobOf(tasks, {}, { ShutdownDelay: 5e9 }));
  await clock.advance(5999);
  expect([types("other").at(-1), types("proxy").at(-1)]).toEqual(["Sibling Task Failed", "Sibling Task Failed"]);
  await clock.advance(1001);
  expect([task("other").State, task("proxy").State, statuses().at(-1)]).toEqual(["dead", "running", "running"]);
  await clock.advance(1000);
  expect(statuses().at(-1)).toBe("failed");
});

test("health is reported after min_healthy_time, and never without an update block", async () => {
  await run(jobOf([{ Config: { run_for: "1h" } }], {}, { Update: { MinHealthyTime: 10e9 } }));
  await clock.advance(9999);
  expect(reported.at(-1)?.DeploymentStatus).toBeUndefined();
  await clock.advance(1);
  expect(reported.at(-1)?.DeploymentStatus?.Healthy).toBe(true);
  await run(jobOf([{ Config: { run_for: "1h" } }]));
  await clock.advance(600_000);
  expect(reported.at(-1)?.DeploymentStatus).toBeUndefined();
});

test("an allocation is unhealthy if it fails before min_healthy_time, or misses healthy_deadline", async () => {
  await run(jobOf([{ Config: { run_for: "5s", exit_code: 1 } }], {}, { Update: { MinHealthyTime: 10e9 } }));
  await clock.advance(5000);
  expect(reported.at(-1)?.DeploymentStatus?.Healthy).toBe(false);
  expect(texts().at(-1)).toBe("Unhealthy because of failed task");
  const restart = { Attempts: 100, Interval: 3600e9, Delay: 1e9, Mode: "delay" };
  const update = { MinHealthyTime: 10e9, HealthyDeadline: 30e9 };
  await run(jobOf([{ Config: { run_for: "5s", exit_code: 1 } }], {}, { Update: update, RestartPolicy: restart }));
  await clock.advance(29_999);
  expect(reported.at(-1)?.DeploymentStatus).toBeUndefined();
  await clock.advance(1);
  expect(reported.at(-1)?.DeploymentStatus?.Healthy).toBe(false);
});

test.each([
  ["unhealthy if its task has crashed", "20ms", false],
  ["healthy if its task still runs", "1h", true],
])("after a stall longer than min_healthy_time, an allocation is %s", async (_, run_for, isHealthy) => {
  const job = jobOf([{ Config: { run_for, exit_code: 1 } }], {}, { Update: { MinHealthyTime: 100e6 } });
  await run(job);
  const { wallNs } = clock;
  clock.wallNs = () => wallNs() + 150e6;
  await clock.advance(1000);
  expect(reported.at(-1)?.DeploymentStatus?.Healthy).toBe(isHealthy);
});

test("outside a deployment, the migrate block decides health, even if updates use manual health", async () => {
  const group = { Update: { MinHealthyTime: 1e9, HealthCheck: "manual" }, Migrate: { MinHealthyTime: 5e9 } };
  await run(jobOf([{ Config: { run_for: "1h" } }], {}, group));
  await clock.advance(4999);
  expect(reported.at(-1)?.DeploymentStatus).toBeUndefined();
  await clock.advance(1);
  expect(reported.at(-1)?.DeploymentStatus?.Healthy).toBe(true);
});

test("with manual health, only a failure is reported as a verdict", async () => {
  const group = { Update: { HealthCheck: "manual" }, RestartPolicy: { Attempts: 0, Mode: "fail" } };
  const job = jobOf([{ Config: { run_for: "1m", exit_code: 1 }, RestartPolicy: group.RestartPolicy }], {}, group);
  const runner = runnerOf(job);
  runner.update(assignedTo(job, 0, { DeploymentID: "manual", AllocModifyIndex: 11 }), job);
  await runner.start();
  await clock.advance(59_000);
  expect(reported.at(-1)).toMatchObject({ ClientStatus: "running", DeploymentStatus: undefined });
  await clock.advance(1000);
  expect(reported.at(-1)).toMatchObject({ ClientStatus: "failed", DeploymentStatus: { Healthy: false } });
});

test("health is reported again, with the new ID, when a deployment takes over an allocation", async () => {
  const job = jobOf([{ Config: { run_for: "1h" } }], {}, { Update: { MinHealthyTime: 10e9 } });
  const runner = await run(job);
  await clock.advance(10_000);
  expect(reported.at(-1)).toMatchObject({ DeploymentID: "", DeploymentStatus: { Healthy: true } });
  const before = reported.at(-1)?.DeploymentStatus?.Timestamp ?? 0;
  await clock.advance(5000);
  runner.update(assignedTo(job, 0, { DeploymentID: "next", AllocModifyIndex: 11 }), { ...job, Version: 1 });
  await clock.advance(1000);
  expect(reported.at(-1)).toMatchObject({ DeploymentID: "next", DeploymentStatus: { Healthy: true } });
  expect(reported.at(-1)?.DeploymentStatus?.Timestamp).toBeGreaterThan(before);
});

const http = (check: Partial<ServiceCheck> = {}) =>
  Service.create({
    Name: "web",
    Provider: "nomad",
    PortLabel: "8080",
    Address: "127.0.0.1",
    Checks: [ServiceCheck.create({ Name: "up", Type: "http", Path: "/", Interval: 1e9, Timeout: 1e9, ...check })],
  });
const passes: ProbeResult = { ok: true, output: "nomad: http ok", statusCode: 200 };
const LAST_ANSWER = { check_name: "up", check_service: "web", check_status: "0", check_output: "nomad: refused" };
const healthy = () => reported.at(-1)?.DeploymentStatus?.Healthy;

test("an allocation is healthy once its checks have passed for min_healthy_time", async () => {
  const update = { MinHealthyTime: 10e9, HealthyDeadline: 60e9 };
  const runner = await run(jobOf([{ Config: { run_for: "1h" }, Services: [http()] }], {}, { Update: update }));
  await clock.advance(20_000);
  expect(healthy()).toBeUndefined();
  expect(Object.values(runner.hooks.services.checks.results())).toMatchObject([
    { Status: "failure", Output: "nomad: refused", Mode: "healthiness", Group: "example.web[0]", Task: "main" },
  ]);
  answer = passes;
  await clock.advance(1000);
  await clock.advance(9999);
  expect(healthy()).toBeUndefined();
  await clock.advance(1);
  expect(healthy()).toBe(true);
  expect(Object.values(runner.hooks.services.checks.results())).toMatchObject([
    { Status: "success", StatusCode: 200, Check: "up" },
  ]);
});

test("a check probes the host's address, or the allocation's with address_mode alloc", async () => {
  const claims = { Claims: Claims.create({ Ports: [25_000], HostIPs: ["127.0.0.1"] }) };
  const address = "172.26.64.2";
  const own = { open: async () => ({ namespace: "n", container: "", address }), close: async () => undefined };
  const network = NetworkResource.create({ Mode: "bridge", DynamicPorts: [Port.create({ Label: "http", To: 80 })] });
  const places = [];
  for (const AddressMode of ["", "alloc"]) {
    const service = { ...http({ AddressMode }), PortLabel: "http", Address: "" };
    const job = jobOf([{ Config: { run_for: "1h" } }], {}, { Networks: [network], Services: [service] });
    const runner = runnerOf(job, claims, own);
    await runner.start();
    await clock.advance(0);
    places.push(asked);
  }
  expect(places).toEqual(["127.0.0.1:25000", `${address}:80`]);
});

test("an allocation whose checks never pass is unhealthy at the deadline", async () => {
  const update = { MinHealthyTime: 1e9, HealthyDeadline: 30e9 };
  await run(jobOf([{ Config: { run_for: "1h" } }], {}, { Update: update, Services: [http()] }));
  await clock.advance(29_999);
  expect(healthy()).toBeUndefined();
  await clock.advance(1);
  expect(healthy()).toBe(false);
  expect([types().at(-1), texts().at(-1)]).toEqual(["Alloc Unhealthy", "Services not healthy by deadline: web"]);
  expect(task()?.Events.at(-1)?.Details).toMatchObject(LAST_ANSWER);
});

test("an allocation that is stopped before its verdict records its failing check", async () => {
  const job = jobOf([{ Config: { run_for: "1h" } }], {}, { Update: { HealthyDeadline: 30e9 }, Services: [http()] });
  const runner = await run(job);
  runner.update(assignedTo(job, 0, { DeploymentID: "d", AllocModifyIndex: 11 }), job);
  await clock.advance(5000);
  await runner.stop();
  expect(task()?.Events.filter(({ Type }) => Type === "Check Failing")).toMatchObject([{ Details: LAST_ANSWER }]);
  expect([statuses().at(-1), healthy()]).toEqual(["complete", undefined]);
});

test.each([
  ["with on_update ignore", http({ OnUpdate: "ignore" }), {}],
  ["while task states alone decide", http(), { HealthCheck: "task_states" }],
  ["of another provider", { ...http(), Provider: "consul" }, {}],
])("a failing check %s does not hold up a deployment", async (_, service, update) => {
  const Update = { MinHealthyTime: 1e9, ...update };
  await run(jobOf([{ Config: { run_for: "1h" }, Services: [service] }], {}, { Update }));
  await clock.advance(1000);
  expect(healthy()).toBe(true);
});

test("a check that reaches the check_restart limit restarts the task under its restart policy", async () => {
  const check = { CheckRestart: CheckRestart.create({ Limit: 3, Grace: 5e9 }) };
  const policy = { Attempts: 1, Interval: 600e9, Delay: 2e9, Mode: "fail" };
  const services = { Services: [http(check)] };
  await run(jobOf([{ Config: { run_for: "1h" }, ...services }], {}, { RestartPolicy: policy }));
  await clock.advance(6999);
  expect(task()).toMatchObject({ State: "running", Restarts: 0 });
  await clock.advance(1);
  expect(task()).toMatchObject({ State: "pending", Restarts: 1 });
  expect(texts()).toContain('healthcheck: check "up" unhealthy');
  expect(task()?.Events.find(({ Type }) => Type === "Restart Signaled")?.Details).toMatchObject(LAST_ANSWER);
  await clock.advance(3000);
  expect(task()).toMatchObject({ State: "running", Restarts: 1 });
  // The policy allows one restart, so the second round of failures fails the task.
  await clock.advance(8000);
  expect(statuses().at(-1)).toBe("failed");
});

test("the checks of a stopped task stop running, and return to pending", async () => {
  answer = passes;
  const runner = await run(jobOf([{ Config: { run_for: "1h" }, Services: [http()] }]));
  await clock.advance(1000);
  expect(Object.values(runner.hooks.services.checks.results())).toMatchObject([{ Status: "success" }]);
  void runner.stop();
  await clock.advance(10_000);
  expect(Object.values(runner.hooks.services.checks.results())).toMatchObject([
    { Status: "pending", Output: "nomad: waiting to run" },
  ]);
});

test.each<[string, (runner: AllocRunner) => unknown]>([
  ["on request", (runner) => runner.requests.restart("main", false)],
  ["with all tasks", (runner) => runner.requests.restart("", true)],
  ["for a check", (runner) => runner.taskRunners.get("main")?.restartFailing("unhealthy")],
])("a task with a service that restarts %s is signalled once the servers know, or after 2 s", async (_, restart) => {
  const RestartPolicy = { Attempts: 5, Interval: 60e9, Delay: 0, Mode: "fail" };
  const runner = await run(jobOf([{ Config: { run_for: "1h" }, Services: [http()] }], {}, { RestartPolicy }));
  for (const release of [() => acknowledged.resolve(), () => clock.advance(1)]) {
    acknowledged = Promise.withResolvers();
    void restart(runner);
    await clock.advance(1999);
    expect([types().at(-1), isShuttingDown(task())]).toEqual(["Restart Signaled", true]);
    await release();
    await clock.advance(0);
    expect([types().at(-1), isShuttingDown(task())]).toEqual(["Started", false]);
  }
});

const WEB_FAILS = { Services: ["main/web/8080"], Unhealthy: true };
const failingWhileRunning = () =>
  reported.filter(({ ClientStatus }) => ClientStatus === "running").map(({ FailingChecks }) => FailingChecks);

test("a service is reported as failing until its check passes, and again when the check fails", async () => {
  const runner = await run(jobOf([{ Config: { run_for: "1h" }, Services: [http()] }]));
  expect(failingWhileRunning()).not.toContain(undefined);
  const refused = answer;
  for (const [next, expectedChecks] of [
    [passes, undefined],
    [refused, WEB_FAILS],
  ] as const) {
    answer = next;
    await clock.advance(1000);
    expect(reported.at(-1)?.FailingChecks).toEqual(expectedChecks);
  }
  void runner.stop();
  await clock.advance(10_000);
  expect(reported.at(-1)).toMatchObject({ ClientStatus: "complete", FailingChecks: undefined });
});

test("a failing check with on_update ignore marks its service, but not the allocation, as failing", async () => {
  await run(jobOf([{ Config: { run_for: "1h" } }], {}, { Services: [http({ OnUpdate: "ignore" })] }));
  expect(reported.at(-1)?.FailingChecks).toEqual({ Services: ["/web/8080"], Unhealthy: false });
});

test("an in-place update keeps a service passing, and clears the failure of a removed check", async () => {
  const jobWith = (service: Service) => jobOf([{ Config: { run_for: "1h" }, Services: [service] }]);
  const refused = answer;
  answer = passes;
  const runner = await run(jobWith(http()));
  reported = [];
  runner.update(runner.assigned, jobWith(http({ Path: "/other" })));
  expect(runner.hooks.services.failingChecks).toBeUndefined();
  await clock.advance(0);
  expect(failingWhileRunning()).toEqual([undefined]);

  answer = refused;
  await clock.advance(1000);
  expect(reported.at(-1)?.FailingChecks).toEqual(WEB_FAILS);
  runner.update(runner.assigned, jobWith({ ...http(), Checks: [] }));
  expect(reported.at(-1)?.FailingChecks).toBeUndefined();
});

test.each([
  ["passing", true, undefined],
  ["failing", false, WEB_FAILS],
])("an agent restart does not change the status of a %s service", async (_, ok, expectedChecks) => {
  answer = { ...answer, ok };
  const job = jobOf([{ Config: { run_for: "1h" }, Services: [http()] }]);
  (await run(job)).detach();
  reported = [];
  const [stored] = new AllocationStore(dir, silent).readAll(silent);
  if (stored === undefined) throw new Error("nothing was stored");
  const restored = runnerOf(job);
  restored.restore(stored.snapshot);
  await restored.recover();
  await clock.advance(0);
  expect(failingWhileRunning()).toEqual([expectedChecks, expectedChecks]);
});
