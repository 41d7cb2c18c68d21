import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { wasStoppedByNode } from "@steppe/model";
import { type AssignedAllocation, Claims, type DeepPartial, type Job, Resources, TaskGroup } from "@steppe/proto";
import { createRandom } from "@steppe/runtime";
import { eventually } from "@steppe/runtime/internal";
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { AllocationStore } from "../alloc/store.ts";
import type { ClientConfig } from "../config.ts";
import type { TaskSnapshot } from "../task/runner.ts";
import { assignedTo, jobOf, silent } from "../testing/fixtures.ts";
import { createRegionData } from "../testing/region-data.ts";
import { createServerDouble, type ServerDouble } from "../testing/server-double.ts";
import { createStepClock, type StepClock, settle } from "../testing/step-clock.ts";
import { createAgent, type NodeAgent } from "./agent.ts";

let clock: StepClock;
let server: ServerDouble;
let dir: string;
let agents: NodeAgent[];

beforeEach(() => {
  clock = createStepClock();
  server = createServerDouble();
  dir = mkdtempSync(join(tmpdir(), "steppe-agent-"));
  agents = [];
});
afterEach(async () => {
  const stopped = Promise.all(agents.map((agent) => agent.stop({ drain: true })));
  // Give slow tasks time to stop.
  await clock.advance(10_000);
  await stopped;
  rmSync(dir, { recursive: true });
});

async function startAgent(config: Partial<ClientConfig> = {}): Promise<NodeAgent> {
  const agent = createAgent({
    config: { servers: ["a", "b"], dataDir: dir, hostEnv: { PATH: process.env.PATH ?? "" }, ...config },
    connect: server.connect,
    reads: createRegionData().reads,
    clock,
    uptimeMs: clock.monotonicMs,
    random: createRandom(),
    logger: silent,
  });
  agents.push(agent);
  await agent.start();
  await settle();
  return agent;
}

const longRunning = (job: Partial<Job> = {}) => jobOf([{ Config: { run_for: "1h" } }], job);
const status = (n = 0) => server.updates.get(assignedTo(longRunning(), n).ID)?.ClientStatus;

async function assign(job: Job, allocations: readonly AssignedAllocation[]): Promise<void> {
  server.assign(job, allocations);
  await settle();
  await clock.advance(200);
}

async function assignOne(job = longRunning()): Promise<AssignedAllocation> {
  const assigned = assignedTo(job);
  await assign(job, [assigned]);
  return assigned;
}

/** Breaks the allocation stream, and runs `meanwhile` before the agent reconnects. */
async function reconnect(meanwhile: () => void = () => {}): Promise<void> {
  server.streams.at(-1)?.fail(new Error("reset"));
  meanwhile();
  await clock.advance(1000);
}

test("agent: registers the machine's resources, and keeps its identity across a restart", async () => {
  const first = await startAgent({ datacenter: "dc7", nodeClass: "big", meta: { rack: "r1" }, reserved: { cpu: 100 } });
  await first.stop();
  const second = await startAgent();
  const [node, again] = server.registered;
  expect(node).toMatchObject({
    ID: second.nodeId,
    Datacenter: "dc7",
    NodeClass: "big",
    NodePool: "default",
    // Job files refer to Nomad's default node metadata.
    Meta: { rack: "r1", "connect.log_level": "info", "connect.proxy_concurrency": "1" },
  });
  expect(again?.SecretID).toBe(node?.SecretID);
  expect(node?.Attributes).toMatchObject({ "kernel.name": "linux", "driver.raw_exec": "1", "nomad.version": "2.0.5" });
  expect(node?.NodeResources?.Cpu?.CpuShares).toBeGreaterThan(0);
  expect(node?.NodeResources?.Memory?.MemoryMB).toBeGreaterThan(0);
  expect(node?.ReservedResources?.Cpu?.CpuShares).toBe(100);
});

test("agent: heartbeats within half the TTL, and registers again if the servers do not know it", async () => {
  const agent = await startAgent();
  await clock.advance(5000);
  expect(server.heartbeats).toEqual([[agent.nodeId]]);
  server.nodes.clear();
  await clock.advance(5000);
  expect(server.registered).toHaveLength(2);
});

test("agent: registers and heartbeats with another server when one fails", async () => {
  const asked: string[] = [];
  server.intercept = (method, address) => {
    asked.push(`${method} ${address}`);
    if (address === "a") throw new Error("refused");
  };
  const starting = startAgent();
  await clock.advance(1000);
  await starting;
  await clock.advance(5000);
  expect(asked).toContain("register b");
  expect(asked).toContain("heartbeat b");
});

test("agent: runs, reports and stops an assigned allocation", async () => {
  await startAgent();
  const assigned = await assignOne();
  expect(status()).toBe("running");
  await assign(longRunning(), [{ ...assigned, DesiredStatus: "stop" }]);
  expect(status()).toBe("complete");
});

test("agent: stops and forgets an allocation that is missing from a full list", async () => {
  const agent = await startAgent();
  const { ID } = await assignOne();
  await reconnect(() => server.remove(ID));
  expect(agent.stats()).toMatchObject({ running: 0, terminal: 0, unacknowledged: 0 });
});

test("agent: ignores a full list that is older than the last one it saw", async () => {
  const agent = await startAgent();
  const { ID } = await assignOne();
  await reconnect(() => {
    server.remove(ID);
    server.index = 1;
  });
  expect(agent.stats().running).toBe(1);
  await clock.advance(10_000);
  expect(server.streams.length).toBeGreaterThan(2);
});

test("agent: stops an allocation that was marked lost while disconnected, and keeps its files", async () => {
  const agent = await startAgent();
  const assigned = await assignOne();
  await reconnect(() => server.assign(longRunning(), [{ ...assigned, DesiredStatus: "stop", ClientStatus: "lost" }]));
  expect(agent.stats()).toMatchObject({ running: 0, terminal: 1 });
  expect(existsSync(join(dir, "alloc", assigned.ID))).toBe(true);
});

test("agent: keeps ended allocations across a reconnection, and collects those over the limit", async () => {
  const agent = await startAgent({ gcMaxAllocs: 2, diskLimits: { everyMs: 60_000, usedMax: 100, inodesMax: 100 } });
  const job = jobOf([{ Config: { run_for: "1s" } }], { Type: "batch" });
  await assign(
    job,
    [0, 1, 2, 3].map((n) => assignedTo(job, n)),
  );
  await clock.advance(2000);
  await reconnect();
  await clock.advance(60_000);
  expect(agent.stats().terminal).toBe(2);
});

test("agent: an allocation that was stopped before the agent saw it is reported complete, and nothing runs", async () => {
  const agent = await startAgent();
  const job = jobOf([
    { Config: { run_for: "1h" } },
    { Name: "after", Lifecycle: { Hook: "poststop", Sidecar: false } },
  ]);
  const assigned = assignedTo(job, 0, { DesiredStatus: "stop" });
  await assign(job, [assigned]);
  expect(server.updates.get(assigned.ID)).toMatchObject({ ClientStatus: "complete" });
  expect(agent.stats()).toMatchObject({ running: 0, terminal: 0 });
  expect(existsSync(join(dir, "alloc", assigned.ID))).toBe(false);
});

test("agent: an in-place update does not restart the task", async () => {
  const agent = await startAgent();
  const assigned = await assignOne();
  const next = longRunning({ Version: 1 });
  await assign(next, [assigned]);
  expect(agent.stats().running).toBe(1);
  expect(server.updates.get(assigned.ID)?.TaskStates.main?.Restarts).toBe(0);
});

test("agent: a replacement on the same node waits for its predecessor to end", async () => {
  await startAgent();
  const job = jobOf([{ Config: { run_for: "1h", kill_after: "3s" } }]);
  const first = await assignOne(job);
  const second = assignedTo(job, 1, { PreviousAllocation: first.ID });
  await assign(job, [{ ...first, DesiredStatus: "stop" }, second]);
  expect(status(1)).toBeUndefined();
  await clock.advance(4000);
  expect([status(0), status(1)]).toEqual(["complete", "running"]);
});

/** What an allocation asks for and is given. */
interface Needs {
  readonly group?: DeepPartial<TaskGroup>;
  readonly resources?: DeepPartial<Resources>;
  readonly claims?: DeepPartial<Claims>;
}

const port = (Value: number, IgnoreCollision = false): Needs => ({
  group: { Networks: [{ ReservedPorts: [{ Label: "http", Value, IgnoreCollision }] }] },
  claims: { Ports: [Value], HostIPs: ["127.0.0.1"] },
});
const volume = (AccessMode: string): Needs => ({
  group: { Volumes: { data: { Type: "host", Source: "data", AccessMode } } },
});

/** Assigns allocation `n` of a job of its own, whose task needs 3 s to stop. Returns a function that stops it. */
async function assignNeeding(
  n: number,
  needs: Needs,
  more: Parameters<typeof jobOf>[0] = [],
): Promise<() => Promise<void>> {
  const main = { Config: { run_for: "1h", kill_after: "3s" }, Resources: Resources.create(needs.resources) };
  const { Networks, Volumes } = TaskGroup.create(needs.group);
  const job = jobOf([main, ...more], { ID: `job-${n}` }, { Networks, Volumes });
  const assigned = assignedTo(job, n, { Claims: Claims.create(needs.claims) });
  await assign(job, [assigned]);
  return () => assign(job, [{ ...assigned, DesiredStatus: "stop" }]);
}

const SMALL_NODE = { cpuTotalCompute: 1000, memoryTotalMb: 1000 };

test.each<[string, Needs, Needs, boolean]>([
  ["the same port", port(8080), port(8080), true],
  ["another port", port(8080), port(8081), false],
  ["a port that may be shared", port(8080, true), port(8080, true), false],
  ["the same core", { claims: { Cores: [0] } }, { claims: { Cores: [0] } }, true],
  [
    "the same device",
    { claims: { Devices: [{ DeviceIDs: ["a"] }] } },
    { claims: { Devices: [{ DeviceIDs: ["a"] }] } },
    true,
  ],
  ["a volume of one writer", volume("single-node-single-writer"), volume("single-node-writer"), true],
  ["a volume of many writers", volume("single-node-multi-writer"), volume("single-node-multi-writer"), false],
  ["more CPU than is left", { resources: { CPU: 600 } }, { resources: { CPU: 401 } }, true],
  ["more memory than is left", { resources: { MemoryMB: 600 } }, { resources: { MemoryMB: 401 } }, true],
  ["the memory that is left", { resources: { MemoryMB: 600 } }, { resources: { MemoryMB: 400 } }, false],
])("agent: whether a stopping allocation holds up one that needs %s", async (_, first, second, waits) => {
  await startAgent(SMALL_NODE);
  await (await assignNeeding(0, first))();
  await assignNeeding(1, second);
  expect([status(0), status(1)]).toEqual(["running", waits ? undefined : "running"]);
  await clock.advance(3000);
  expect([status(0), status(1)]).toEqual(["complete", "running"]);
});

test("agent: a purged allocation keeps its port until its task has ended", async () => {
  await startAgent();
  await assignNeeding(0, port(8080));
  server.remove(assignedTo(longRunning()).ID);
  await assignNeeding(1, port(8080));
  await clock.advance(2500);
  expect(status(1)).toBeUndefined();
  await clock.advance(1000);
  expect(status(1)).toBe("running");
});

test("agent: an allocation that is stopped while it waits for room ends at once, and the next one waits", async () => {
  await startAgent();
  for (const n of [0, 1]) await (await assignNeeding(n, port(8080)))();
  await assignNeeding(2, port(8080));
  expect([0, 1, 2].map(status)).toEqual(["running", "complete", undefined]);
  await clock.advance(3000);
  expect([0, 1, 2].map(status)).toEqual(["complete", "complete", "running"]);
});

test("agent: room that one stopping allocation frees lets only as many start as fit", async () => {
  await startAgent(SMALL_NODE);
  const half = { resources: { MemoryMB: 500 } };
  const [stopFirst, stopSecond] = [await assignNeeding(0, half), await assignNeeding(1, half)];
  await stopFirst();
  await clock.advance(1500);
  await stopSecond();
  for (const n of [2, 3]) await assignNeeding(n, half);
  await clock.advance(1200);
  expect([0, 1, 2, 3].map(status)).toEqual(["complete", "running", "running", undefined]);
  await clock.advance(2000);
  expect(status(3)).toBe("running");
});

test("agent: a poststop task that does not end holds up other allocations for a limited time", async () => {
  await startAgent();
  const after = { Name: "after", Lifecycle: { Hook: "poststop", Sidecar: false }, Config: { run_for: "22s" } };
  await (await assignNeeding(0, port(8080), [after]))();
  await assignNeeding(1, port(8080));
  await clock.advance(14_000);
  expect(status(1)).toBeUndefined();
  await clock.advance(2000);
  expect([status(0), status(1)]).toEqual(["running", "running"]);
});

test("agent: a replacement stopped before the agent saw it runs nothing, but its successor waits", async () => {
  await startAgent();
  const after = { Name: "after", Lifecycle: { Hook: "poststop", Sidecar: false }, Config: { run_for: "2s" } };
  const first = await assignOne(jobOf([{ Config: { run_for: "1h", kill_after: "3s" } }]));
  const job = jobOf([{ Config: { run_for: "1h" } }, after], { Version: 1 });
  const stopped = (n: number, PreviousAllocation: string) =>
    assignedTo(job, n, { PreviousAllocation, DesiredStatus: "stop" });
  const second = stopped(1, first.ID);
  const third = stopped(2, second.ID);
  const last = assignedTo(job, 3, { PreviousAllocation: third.ID });
  await assign(job, [last, third, second, { ...first, DesiredStatus: "stop" }]);
  expect([1, 2, 3].map(status)).toEqual([undefined, undefined, undefined]);
  await clock.advance(4000);
  expect([0, 1, 2, 3].map(status)).toEqual(["complete", "complete", "complete", "running"]);
  expect(server.updates.get(second.ID)?.TaskStates).toEqual({});
});

test("agent: collects the oldest ended allocations beyond gc_max_allocs, and never reruns them", async () => {
  const agent = await startAgent({ gcMaxAllocs: 2 });
  const job = jobOf([{ Config: { run_for: "1s" } }], { Type: "batch" });
  const batch = (n: number) => assign(job, [assignedTo(job, n)]);
  for (let n = 0; n < 5; n++) {
    await batch(n);
    await clock.advance(2000);
  }
  expect([0, 1, 2, 3, 4].map((n) => status(n))).toEqual(Array(5).fill("complete"));
  expect(agent.stats().terminal).toBeLessThanOrEqual(3);
  // A server that has not received the final status still lists the collected allocation as running.
  server.remove(assignedTo(job, 0).ID);
  await assign(job, [assignedTo(job, 0, { ClientStatus: "running" })]);
  expect(agent.stats().running).toBe(0);
});

test("agent: reports an allocation as failed if its group is missing from the job", async () => {
  await startAgent();
  const job = longRunning();
  await assign(job, [assignedTo(job, 0, { TaskGroup: "none" })]);
  expect(status()).toBe("failed");
});

test("agent: with killTasksOnStop, stopping kills the tasks and reports their end", async () => {
  const agent = await startAgent({ killTasksOnStop: true });
  await assignOne();
  const stopping = agent.stop();
  await clock.advance(1000);
  await stopping;
  expect(status()).toBe("complete");
  expect(clock.pending()).toBe(0);
});

test("agent: stopping leaves tasks running, and no timer pending", async () => {
  const agent = await startAgent();
  await assignOne();
  await agent.stop();
  expect(status()).toBe("running");
  expect(clock.pending()).toBe(0);
});

test("agent: when cut off, stops only the allocations whose stop_on_client_after has passed", async () => {
  const agent = await startAgent();
  const Disconnect = { LostAfter: undefined, StopOnClientAfter: 30e9, Replace: true, Reconcile: "best_score" };
  const cautious = jobOf([{ Config: { run_for: "1h" } }], { ID: "cautious" }, { Disconnect });
  await assign(cautious, [assignedTo(cautious, 0)]);
  await assign(longRunning(), [assignedTo(longRunning(), 1)]);
  expect(agent.stats()).toMatchObject({ running: 2, terminal: 0 });
  cutOff();
  await clock.advance(20_000);
  expect(agent.stats()).toMatchObject({ running: 2, terminal: 0 });
  await clock.advance(30_000);
  expect(agent.stats()).toMatchObject({ running: 1, terminal: 1 });
});

function stoppingAfter(StopOnClientAfter: number): Job {
  const Disconnect = { LostAfter: undefined, StopOnClientAfter, Replace: true, Reconcile: "best_score" };
  return jobOf([{ Config: { run_for: "1h" } }], {}, { Disconnect });
}

function cutOff(): void {
  server.intercept = () => {
    throw new Error("unreachable");
  };
}

test.each([
  { name: "of 0s never stops the allocation", ns: 0, runningWhenCutOff: 1 },
  { name: "below the heartbeat interval stops the allocation only once cut off", ns: 1e9, runningWhenCutOff: 0 },
])("agent: stop_on_client_after $name", async ({ ns, runningWhenCutOff }) => {
  const agent = await startAgent();
  await assignOne(stoppingAfter(ns));
  await clock.advance(60_000);
  expect(agent.stats().running).toBe(1);
  cutOff();
  await clock.advance(60_000);
  expect(agent.stats().running).toBe(runningWhenCutOff);
});

test("agent: marks an allocation as stopped by the node, unless the servers requested the stop", async () => {
  const agent = await startAgent();
  const job = longRunning();
  const [asked, wanted] = [assignedTo(job, 0), assignedTo(job, 1)];
  await assign(job, [asked, wanted]);
  await assign(job, [{ ...asked, DesiredStatus: "stop", AllocModifyIndex: asked.AllocModifyIndex + 1 }]);
  await Promise.all([agent.stop({ drain: true }), clock.advance(5000)]);
  const ends = [asked, wanted].map(({ ID }) => {
    const { ClientStatus = "", TaskStates: TaskForms = {} } = server.updates.get(ID) ?? {};
    return [ClientStatus, wasStoppedByNode({ ClientStatus, TaskForms })];
  });
  expect(ends).toEqual([
    ["complete", false],
    ["complete", true],
  ]);
});

test("agent: enforces stop_on_client_after even if it restarts while cut off", async () => {
  const first = await startAgent();
  await assignOne(stoppingAfter(30e9));
  await first.stop();
  cutOff();
  void startAgent();
  const second = agents[1] as NodeAgent;
  await eventually(() => expect(second.stats().running).toBe(1));
  await clock.advance(60_000);
  expect(second.stats()).toMatchObject({ running: 0, terminal: 1 });
});

function loseServerData({ ID }: AssignedAllocation): void {
  server.remove(ID);
  server.nodes.clear();
  server.index = 0;
}

test("agent: after a server wipe, runs new allocations, and old ones until the index has caught up", async () => {
  const agent = await startAgent();
  server.index = 1000;
  const old = await assignOne();
  await reconnect(() => loseServerData(old));
  await clock.advance(15_000);
  await assign(longRunning(), [assignedTo(longRunning(), 1)]);
  await reconnect();
  expect([status(1), agent.stats().running]).toEqual(["running", 2]);

  server.index = 2000;
  await assign(longRunning(), [assignedTo(longRunning(), 1)]);
  await clock.advance(1000);
  expect(agent.stats()).toMatchObject({ running: 1, terminal: 0 });
});

/** Leaves the state of a node whose task died with the machine. */
async function losePower(assigned = assignedTo(longRunning())): Promise<AssignedAllocation> {
  const agent = await startAgent();
  await assign(longRunning(), [assigned]);
  await agent.stop();
  const store = new AllocationStore(join(dir, "client"), silent);
  for (const { snapshot } of store.readAll(silent)) {
    const { handle: _, state, ...task } = snapshot.tasks.main as TaskSnapshot;
    store.write({ ...snapshot, tasks: { main: { ...task, state: { ...state, State: "pending" } } } });
  }
  store.close();
  return assigned;
}

const startsOf = ({ ID }: AssignedAllocation) =>
  server.updates.get(ID)?.TaskStates.main?.Events.filter(({ Type }) => Type === "Started").length;

test.each([
  ["run", 2],
  ["stop", 1],
])("agent: after a reboot, a task that the servers want to %s has started %i times", async (DesiredStatus, starts) => {
  const assigned = await losePower();
  server.assign(longRunning(), [{ ...assigned, DesiredStatus }]);
  await startAgent();
  await clock.advance(1000);
  expect(startsOf(assigned)).toBe(starts);
});

test("agent: after a reboot without a list from the servers, a task starts after a while", async () => {
  const assigned = await losePower();
  server.intercept = (method) => {
    if (method === "watchAllocations") throw new Error("unreachable");
  };
  await startAgent();
  await clock.advance(14_000);
  expect(startsOf(assigned)).toBe(1);
  await clock.advance(2000);
  expect(startsOf(assigned)).toBe(2);
});

/** Simulates a full disk. Returns a function that ends the simulation. */
function fillDisk(): () => void {
  const write = vi.spyOn(AllocationStore.prototype, "write").mockImplementation(() => {
    throw new Error("database or disk is full");
  });
  onTestFinished(() => write.mockRestore());
  return () => write.mockRestore();
}

test("agent: an allocation that arrives while the disk is full fails without starting, and says why", async () => {
  await startAgent();
  fillDisk();
  const { ID } = await assignOne();

  const events = Object.values(server.updates.get(ID)?.TaskStates ?? {}).flatMap(({ Events }) => Events);
  expect(status()).toBe("failed");
  expect(events.map(({ Type }) => Type)).not.toContain("Started");
  expect(JSON.stringify(events)).toContain("disk is full");
});

test("agent: a task that ends while the disk is full is reported at once, and stored when there is space", async () => {
  await startAgent();
  await assignOne(jobOf([{ Config: { run_for: "5s" } }], { Type: "batch" }));
  const free = fillDisk();
  await clock.advance(6_000);
  expect(status()).toBe("complete");

  free();
  await clock.advance(1_000);
  const store = new AllocationStore(join(dir, "client"), silent);
  const tasks = store.readAll(silent).flatMap(({ snapshot }) => Object.values(snapshot.tasks));
  store.close();
  expect(tasks).toMatchObject([{ state: { State: "dead" } }]);
});

test("agent: after a reboot, a task that wiped servers do not know stays dead, and keeps its files", async () => {
  server.index = 1000;
  const assigned = await losePower();
  loseServerData(assigned);
  const agent = await startAgent();
  await clock.advance(20_000);
  expect([startsOf(assigned), agent.stats().running]).toEqual([1, 0]);
  expect(existsSync(join(dir, "alloc", assigned.ID))).toBe(true);
});

const withPortOn = (address: string) =>
  assignedTo(longRunning(), 0, { Claims: { Ports: [20_000], HostIPs: [address], Devices: [], Cores: [] } });

test.each([
  ["127.0.0.1", "running"],
  ["192.0.2.77", "failed"],
])("agent: after a reboot, an allocation with a port on %s is %s", async (address, expected) => {
  const { ID } = await losePower(withPortOn(address));
  await startAgent();
  await clock.advance(1000);
  expect(status()).toBe(expected);
  expect(JSON.stringify(server.updates.get(ID)).includes("no longer an address")).toBe(expected === "failed");
});

test("agent: a live task runs on, though the address of its port is gone", async () => {
  const first = await startAgent();
  await assign(longRunning(), [withPortOn("192.0.2.77")]);
  await first.stop();
  await startAgent();
  await clock.advance(1000);
  expect(status()).toBe("running");
});
