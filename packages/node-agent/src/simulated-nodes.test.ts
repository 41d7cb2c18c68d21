import { deriveId } from "@steppe/model";
import type { AssignedAllocation, Job } from "@steppe/proto";
import { afterEach, beforeEach, expect, test } from "vitest";
import { type SimulatedNodes, type SimulateOptions, simulateNodes } from "./simulated-nodes.ts";
import { assignedTo, fixedJitter, jobOf, silent } from "./testing/fixtures.ts";
import { createServerDouble, type ServerDouble } from "./testing/server-double.ts";
import { createStepClock, type StepClock, settle } from "./testing/step-clock.ts";

let clock: StepClock;
let server: ServerDouble;
let nodes: SimulatedNodes;

beforeEach(() => {
  clock = createStepClock();
  server = createServerDouble();
});
afterEach(() => nodes.stop());

async function start(options: Partial<SimulateOptions> = {}): Promise<void> {
  nodes = simulateNodes({
    connect: server.connect,
    servers: ["a"],
    count: 3,
    cpu: 16_000,
    memoryMb: 32_768,
    seed: new Uint8Array(16).fill(3),
    clock,
    random: fixedJitter(),
    logger: silent,
    ...options,
  });
  await nodes.start();
  await settle();
}

async function assign(job: Job, allocations: readonly AssignedAllocation[]): Promise<void> {
  server.assign(job, allocations);
  await settle();
  await clock.advance(50);
}

const batch = jobOf([{ Config: { run_for: "10s", exit_code: 1 } }], { Type: "batch" });
const service = jobOf([{ Config: {} }], {}, { Update: {} });
const status = (n = 0) => server.updates.get(assignedTo(service, n).ID)?.ClientStatus;

test("simulated nodes alternate datacenters, derive IDs from the seed, and share heartbeats", async () => {
  await start({ datacenters: ["dc1", "dc2"], classes: ["big"], attributes: { "os.name": "alpine" } });
  expect(server.registered.map((node) => `${node.Name} ${node.Datacenter} ${node.NodeClass}`)).toEqual([
    "sim-0 dc1 big",
    "sim-1 dc2 big",
    "sim-2 dc1 big",
  ]);
  expect(server.registered[0]).toMatchObject({
    ID: deriveId(new Uint8Array(16).fill(3), 0),
    NodeResources: { Cpu: { CpuShares: 16_000 } },
  });
  expect(server.registered[0]?.Attributes).toMatchObject({ "os.name": "alpine", "driver.mock_driver": "1" });
  await clock.advance(5000);
  expect(server.heartbeats).toEqual([nodes.nodeIds]);
});

test("simulated nodes share one stream per 500 nodes", async () => {
  await start({ count: 1200 });
  expect(server.streams.map((stream) => stream.nodeIds.length).sort()).toEqual([200, 500, 500]);
  expect(new Set(server.registered.map((node) => node.ID)).size).toBe(1200);
});

test("simulated nodes report a new allocation as running and healthy, and a stopped one as complete", async () => {
  await start();
  await assign(service, [assignedTo(service)]);
  const update = server.updates.get(assignedTo(service).ID);
  expect(update).toMatchObject({ ClientStatus: "running", DeploymentStatus: { Healthy: true } });
  expect(update?.TaskStates.main?.State).toBe("running");
  await assign(service, [assignedTo(service, 0, { DesiredStatus: "stop", ClientStatus: "running" })]);
  expect(status()).toBe("complete");
});

test("simulated nodes report a running allocation's health only if its deployment lacks it", async () => {
  await start();
  const part = { ClientStatus: "running", DeploymentID: "d" };
  const known = { Healthy: true, Timestamp: 1, Canary: false, ModifyIndex: 1 };
  const waiting = assignedTo(service, 0, part);
  const done = assignedTo(service, 1, { ...part, DeploymentStatus: known });
  await assign(service, [waiting, done]);
  expect(server.updates.get(waiting.ID)).toMatchObject({ DeploymentID: "d", DeploymentStatus: { Healthy: true } });
  expect(status(1)).toBeUndefined();
});

test("simulated nodes honour run_for and exit_code, also for an allocation that was already running", async () => {
  await start();
  const running = assignedTo(batch, 1, { ClientStatus: "running" });
  await assign(batch, [assignedTo(batch, 0), running]);
  await clock.advance(9800);
  expect([status(0), status(1)]).toEqual(["running", undefined]);
  await clock.advance(400);
  expect([status(0), status(1)]).toEqual(["failed", "failed"]);
});

test("simulated nodes report a burst in batches of 1,000, until all is acknowledged", async () => {
  await start();
  const many = Array.from({ length: 5000 }, (_, n) => assignedTo(service, n));
  await assign(service, many);
  await clock.advance(1000);
  expect(Math.max(...server.reported)).toBe(1000);
  expect(server.updates.size).toBe(5000);
  expect(nodes.stats()).toMatchObject({ started: 5000, unacknowledged: 0, acknowledged: 5000 });
});
