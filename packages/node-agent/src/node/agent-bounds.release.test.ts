// What a node agent keeps of allocations that have ended, in memory and on disk.
import { existsSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setImmediate as nextTurn } from "node:timers/promises";
import { type Job, type NodeAllocations, TaskGroup } from "@steppe/proto";
import { createRandom } from "@steppe/runtime";
import { countReachable, eventually } from "@steppe/runtime/internal";
import { afterEach, beforeEach, expect, test } from "vitest";
import { AllocationStore } from "../alloc/store.ts";
import type { Connect } from "../server-api.ts";
import { ServerPool } from "../server-pool.ts";
import { templateFailed } from "../task/events.ts";
import { Answers } from "../template/answers.ts";
import { assignedTo, jobOf, silent } from "../testing/fixtures.ts";
import { createRegionData } from "../testing/region-data.ts";
import { createServerDouble, type ServerDouble } from "../testing/server-double.ts";
import { createStepClock, type StepClock, settle } from "../testing/step-clock.ts";
import { createAgent, type NodeAgent } from "./agent.ts";

const MIB = 2 ** 20;

let clock: StepClock;
let server: ServerDouble;
let dir: string;
let agent: NodeAgent | undefined;
/** The agent's own copies of the jobs that it was sent. */
let received: WeakRef<Job>[];

beforeEach(() => {
  clock = createStepClock();
  server = createServerDouble();
  dir = mkdtempSync(join(tmpdir(), "steppe-bounds-"));
  agent = undefined;
  received = [];
});
afterEach(async () => {
  await Promise.all([agent?.stop({ drain: true }), clock.advance(10_000)]);
  rmSync(dir, { recursive: true });
});

async function* copied(messages: AsyncIterable<NodeAllocations>): AsyncGenerator<NodeAllocations> {
  for await (const message of messages) {
    const Jobs = message.Jobs.map((job) => ({ ...job }));
    received.push(...Jobs.map((job) => new WeakRef(job)));
    yield { ...message, Jobs };
  }
}

async function startAgent(): Promise<NodeAgent> {
  const connect: Connect = (address) => {
    const real = server.connect(address);
    return { ...real, watchAllocations: (request, signal) => copied(real.watchAllocations(request, signal)) };
  };
  const diskLimits = { everyMs: 60_000, usedMax: 100, inodesMax: 100 };
  const config = { servers: ["a"], dataDir: dir, allocDir: join(dir, "alloc"), diskLimits };
  const { reads } = createRegionData();
  agent = createAgent({ config, connect, reads, clock, random: createRandom(), logger: silent });
  await agent.start();
  await settle();
  return agent;
}

function batchJob(ID: string, paddingBytes = 0): Job {
  return jobOf([{ Config: { run_for: "1s" }, Meta: { padding: "x".repeat(paddingBytes) } }], { ID, Type: "batch" });
}

/** Runs one allocation of each job to its end, one after the other. Resolves with their directories. */
async function runAll(jobs: readonly Job[]): Promise<string[]> {
  for (const [n, job] of jobs.entries()) {
    server.assign(job, [assignedTo(job, n)]);
    await settle();
    await clock.advance(2_000);
  }
  return jobs.map((job, n) => join(dir, "alloc", assignedTo(job, n).ID));
}

async function purge(jobs: readonly Job[]): Promise<void> {
  for (const [n, job] of jobs.entries()) server.remove(assignedTo(job, n).ID);
  // A new stream begins with a full list, which empties the job cache.
  server.streams.at(-1)?.fail(new Error("reset"));
  await clock.advance(1_000);
}

const jobsOf = (count: number, paddingBytes = 0) =>
  Array.from({ length: count }, (_, n) => batchJob(`j${n}`, paddingBytes));

test("the oldest ended allocations of large jobs are collected before gc_max_allocs is reached", async () => {
  const agent = await startAgent();
  const dirs = await runAll(jobsOf(12, 4 * MIB));
  await clock.advance(60_000);
  expect(agent.stats().terminal).toBe(8);
  await eventually(() => expect(dirs.map(existsSync)).toEqual(dirs.map((_, n) => n >= 4)));
});

test("a large job that ended allocations share counts once towards the memory limit", async () => {
  const agent = await startAgent();
  const job = batchJob("wide");
  job.TaskGroups.push(TaskGroup.create({ Name: "other", Meta: { padding: "x".repeat(4 * MIB) } }));
  await runAll(Array(20).fill(job));
  await clock.advance(60_000);
  expect(agent.stats().terminal).toBe(20);
});

/** Purges twelve allocations. The first has so many files that deleting it takes a thousand event loop turns. */
async function purgeBehindLargeDirectory(): Promise<{ large: string; others: string[] }> {
  await startAgent();
  const jobs = jobsOf(12);
  const [large = "", ...others] = await runAll(jobs);
  for (let n = 0; n < 1_000; n++) writeFileSync(join(large, `${n}`), "");
  await purge(jobs);
  return { large, others };
}

test("a directory that is slow to remove holds up no other", async () => {
  const { large, others } = await purgeBehindLargeDirectory();
  while (others.some(existsSync)) await nextTurn();
  expect(existsSync(large)).toBe(true);
});

test("allocations that wait for their files to be removed do not keep their jobs in memory", async () => {
  const { large } = await purgeBehindLargeDirectory();
  expect([received.length, await countReachable(received), existsSync(large)]).toEqual([12, 0, true]);
});

test("calls to a server do not leak signals under a long-lived abort signal", async () => {
  const pool = new ServerPool(["a"], server.connect, clock, createRandom());
  const closing = new AbortController();
  const signals: WeakRef<AbortSignal>[] = [];
  for (let n = 0; n < 10; n++) await pool.call(closing.signal, async (_, it) => void signals.push(new WeakRef(it)));
  expect(await countReachable(signals)).toBe(0);
  closing.abort();
});

test("allocations.db gives the space of removed allocations back", () => {
  const store = new AllocationStore(dir, silent);
  const job = batchJob("large", MIB);
  const ids = Array.from({ length: 40 }, (_, n) => assignedTo(job, n).ID);
  for (const id of ids) store.writeJob(id, job, job.TaskGroups[0] as TaskGroup);
  for (const id of ids) store.remove(id);
  store.close();
  expect(readdirSync(dir).reduce((sum, name) => sum + statSync(join(dir, name)).size, 0)).toBeLessThan(MIB);
});

test("long messages of a task event are truncated", () => {
  const { DisplayMessage, Message, Details } = templateFailed("x".repeat(MIB))(1);
  expect([DisplayMessage.length, Message.length, Details.message?.length]).toEqual([4_096, 4_096, 4_096]);
  expect(DisplayMessage).toMatch(/^Template failed: x+…$/);
});

test("a template that waits for one query keeps a bounded number of earlier queries open", () => {
  const answers = new Answers({ changed: () => {}, clock, random: createRandom(), logger: silent });
  const signals: AbortSignal[] = [];
  const fetch = (_: number, signal: AbortSignal) => new Promise<never>(() => signals.push(signal));
  for (let n = 0; n < 1_500; n++) answers.follow(new Map([[`${n}`, { name: `${n}`, fetch }]]), true);
  expect(signals.filter(({ aborted }) => !aborted).length).toBeLessThanOrEqual(1_001);
});
