// A singleton's allocation on a node agent, in stepped time. watchdog.gate.test.ts has real processes.
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { FENCING_DRIVERS, wasStoppedByNode } from "@steppe/model";
import { type AssignedAllocation, type Job, type Task, Template } from "@steppe/proto";
import { createRandom } from "@steppe/runtime";
import { eventually } from "@steppe/runtime/internal";
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { AllocationStore } from "../alloc/store.ts";
import { createAgent, type NodeAgent } from "../node/agent.ts";
import { assignedTo, jobOf, silent } from "../testing/fixtures.ts";
import { createRegionData } from "../testing/region-data.ts";
import { createServerDouble, type ServerDouble } from "../testing/server-double.ts";
import { createStepClock, type StepClock } from "../testing/step-clock.ts";

/** The kill signal is due after 12 s, and SIGKILL after 13.5 s. */
const granted = () => ({ Status: "granted", Epoch: 41, TTL: 15e9 });
const waiting = () => ({ Status: "waiting", Reason: "no majority" });
const STUBBORN = { Config: { run_for: "1h", kill_after: "1h" }, KillTimeout: 25e9 };
const POSTSTOP = { Name: "after", Lifecycle: { Hook: "poststop", Sidecar: false } };
const ID = assignedTo(jobOf([])).ID;

let clock: StepClock;
let server: ServerDouble;
let dir: string;
let agent: NodeAgent;

beforeEach(async () => {
  clock = createStepClock();
  server = createServerDouble();
  server.lease = granted;
  dir = mkdtempSync(join(tmpdir(), "steppe-singleton-"));
  await startAgent();
});
afterEach(async () => {
  await stopAgent();
  rmSync(dir, { recursive: true });
});

async function startAgent(): Promise<void> {
  agent = createAgent({
    config: { servers: ["a", "b"], dataDir: dir, hostEnv: {} },
    connect: server.connect,
    reads: createRegionData().reads,
    clock,
    uptimeMs: () => clock.monotonicMs(),
    random: createRandom(),
    logger: silent,
  });
  await agent.start();
}

async function stopAgent(): Promise<void> {
  await Promise.all([agent.stop(), clock.advance(0)]);
}

function singleton(tasks: readonly Partial<Task>[], Type = "service"): Job {
  const Meta = { steppe_singleton: "true", steppe_failover_after: "15s" };
  return jobOf(tasks, { Type, Meta, Multiregion: { Regions: [{ Name: "global" }] } as Job["Multiregion"] });
}

async function assign(job: Job, fields: Partial<AssignedAllocation> = {}): Promise<Job> {
  server.assign(job, [assignedTo(job, 0, { Singleton: true, ...fields })]);
  await clock.advance(0);
  await clock.advance(200);
  return job;
}

const status = () => server.updates.get(ID)?.ClientStatus;
const events = (task = "main") => server.updates.get(ID)?.TaskStates[task]?.Events.map((it) => it.DisplayMessage);
const starts = (task = "main") => events(task)?.filter((it) => it === "Task started by client").length;
const isToBeReplaced = () =>
  wasStoppedByNode({ ClientStatus: status() ?? "", TaskForms: server.updates.get(ID)?.TaskStates ?? {} });

test("singleton: the node lists the drivers that can enforce a lease", () => {
  expect(server.registered[0]?.Attributes[FENCING_DRIVERS]?.split(",")).toContain("raw_exec");
});

test("singleton: reports its wait for the lease, and gets an epoch that the job cannot override", async () => {
  server.lease = waiting;
  const template = Template.create({ EmbeddedTmpl: '{{ env "STEPPE_EPOCH" }} {{ env "A" }}', DestPath: "local/e" });
  // biome-ignore lint/suspicious/noTemplateCurlyInString: a job's own interpolation
  const Env = { STEPPE_EPOCH: "1", A: "at-${STEPPE_EPOCH}" };
  await assign(singleton([{ ...STUBBORN, Env, Templates: [template] }]));
  await clock.advance(60_000);
  expect([status(), events()?.slice(2)]).toEqual(["pending", ["Waiting for the singleton's lease: no majority"]]);
  server.lease = granted;
  await eventually(() => clock.advance(200).then(() => expect(status()).toBe("running")));
  expect(readFileSync(join(dir, "alloc", ID, "main/local/e"), "utf8")).toBe("41 at-41");
});

test.each(["service", "batch"])("singleton: a %s job without renewals is killed in time and replaced", async (type) => {
  await assign(singleton([{ ...STUBBORN, ShutdownDelay: 60e9 }, POSTSTOP], type));
  server.lease = waiting;
  await clock.advance(13_200);
  expect([status(), events()?.at(-2)]).toEqual([
    "running",
    "The singleton's lease was not renewed in time: no majority",
  ]);
  server.lease = granted;
  await clock.advance(100);
  expect([status(), isToBeReplaced(), starts("after")]).toEqual(["complete", true, 0]);
});

test("singleton: renews through a graceful stop, and runs its poststop task", async () => {
  const job = await assign(singleton([STUBBORN, POSTSTOP]));
  await assign(job, { DesiredStatus: "stop" });
  await clock.advance(24_000);
  expect(status()).toBe("running");
  await clock.advance(1_000);
  expect([status(), isToBeReplaced(), starts("after")]).toEqual(["complete", false, 1]);
});

test("singleton: the lease's end cuts a shutdown delay short", async () => {
  const job = await assign(singleton([{ Config: { run_for: "1h" }, ShutdownDelay: 60e9 }]));
  await assign(job, { DesiredStatus: "stop" });
  server.lease = () => ({ Status: "revoked", Reason: "another region holds it" });
  await clock.advance(1_000);
  expect(status()).toBe("complete");
  expect(events()).toContain("The singleton's lease was revoked: another region holds it");
});

test("singleton: is not reported as failed while one of its tasks is alive", async () => {
  await assign(singleton([STUBBORN, { Name: "flawed", Config: { run_for: "1s", exit_code: 1 } }]));
  await clock.advance(20_000);
  expect(status()).toBe("running");
  await clock.advance(10_000);
  expect(status()).toBe("failed");
});

test("singleton: its end is reported even if it is purged while the servers fail", async () => {
  await assign(singleton([{ Config: { run_for: "1h" } }]));
  server.intercept = (method) => {
    if (method === "updateAllocations") throw new Error("no leader");
  };
  server.remove(ID);
  await clock.advance(5_000);
  server.intercept = () => {};
  await clock.advance(10_000);
  expect([status(), agent.stats().terminal]).toEqual(["complete", 0]);
});

test("singleton: if stopped before the agent saw it, is reported complete without a lease", async () => {
  server.lease = vi.fn(granted);
  await assign(singleton([STUBBORN, POSTSTOP]), { DesiredStatus: "stop" });
  expect([status(), starts(), starts("after")]).toEqual(["complete", 0, 0]);
  expect(server.lease).not.toHaveBeenCalled();
});

test("singleton: an agent that restarts within the lease keeps the task, and renews with its epoch", async () => {
  await assign(singleton([STUBBORN]));
  await stopAgent();
  await clock.advance(10_000);
  server.lease = ({ Epoch }) => (Epoch === 41 ? granted() : waiting());
  await startAgent();
  await clock.advance(60_000);
  expect([status(), starts()]).toEqual(["running", 1]);
});

test("singleton: an agent that restarts after the lease expired stops the task, and does not renew", async () => {
  await assign(singleton([STUBBORN]));
  await stopAgent();
  await clock.advance(14_000);
  await startAgent();
  await clock.advance(200);
  expect([status(), isToBeReplaced(), starts()]).toEqual(["complete", true, 1]);
});

test("singleton: an agent that restarts while cut off does not restart a task under the old lease", async () => {
  const RestartPolicy = { Attempts: 5, Interval: 60e9, Delay: 1e9, Mode: "fail" } as Task["RestartPolicy"];
  await assign(singleton([{ Config: { run_for: "2s", exit_code: 1 }, RestartPolicy }]));
  await stopAgent();
  server.lease = waiting;
  await startAgent();
  await clock.advance(13_000);
  expect([status(), isToBeReplaced(), starts()]).toEqual(["complete", true, 1]);
});

test("singleton: stored deadlines are void after a reboot", async () => {
  await assign(singleton([STUBBORN]));
  await stopAgent();
  const store = new AllocationStore(join(dir, "client"), silent);
  for (const { snapshot } of store.readAll(silent))
    store.write({ ...snapshot, fence: snapshot.fence && { ...snapshot.fence, bootId: "earlier" } });
  store.close();
  await startAgent();
  await clock.advance(200);
  expect([status(), isToBeReplaced()]).toEqual(["complete", true]);
});

test.each(["run", "stop"])("singleton: if its state is lost, waits a full lease to %s", async (wanted) => {
  const job = await assign(singleton([STUBBORN]));
  await stopAgent();
  for (const name of ["db", "db.started"]) rmSync(join(dir, "client", `allocations.${name}`));
  await assign(job, { DesiredStatus: wanted });
  server.updates.clear();
  await startAgent();
  await clock.advance(14_000);
  expect(status() ?? "pending").toBe("pending");
  await clock.advance(2_000);
  expect(status()).toBe(wanted === "run" ? "running" : "complete");
});

test("singleton: a running task keeps running when the disk is full", async () => {
  await assign(singleton([STUBBORN]));
  const write = vi.spyOn(AllocationStore.prototype, "write").mockImplementation(() => {
    throw new Error("database or disk is full");
  });
  onTestFinished(() => write.mockRestore());
  await clock.advance(60_000);
  expect([status(), starts()]).toEqual(["running", 1]);
});

test("singleton: an allocation that was started as an ordinary one is stopped", async () => {
  const job = await assign(singleton([{ Config: { run_for: "1h" } }]), { Singleton: false });
  await assign(job);
  await clock.advance(200);
  expect([status(), isToBeReplaced()]).toEqual(["complete", true]);
});
