// Real processes on the machine's clock. Each test has a node of its own, and spends most of its time waiting.
// A task's `kill_timeout` is longer than any wait, so only its lease can end it. singleton.test.ts checks the times.
import type { Task } from "@steppe/proto";
import { eventually } from "@steppe/runtime/internal";
import { describe, type TestContext, test } from "vitest";
import type { ClientConfig } from "../config.ts";
import { SingletonNode, STUBBORN_SCRIPT } from "../testing/singleton-node.ts";

/** Leaves a task 3 s between SIGTERM and SIGKILL, enough to log the SIGTERM even on a busy machine. */
const TTL_MS = 30_000;
const WITHOUT_CGROUPS = { driverOptions: { raw_exec: { no_cgroups: true } } };
const STARTED = "started 41";

const DRIVERS: readonly (readonly [string, string, Partial<ClientConfig>])[] = [
  ["raw_exec", "raw_exec", {}],
  ["raw_exec without cgroups", "raw_exec", WITHOUT_CGROUPS],
  ...(process.getuid?.() === 0 ? [["exec", "exec", { drivers: ["exec"] }] as const] : []),
];

/** Nodes start one at a time, since only the start takes much CPU. */
let lastStart: Promise<unknown> = Promise.resolve();

async function running(context: TestContext, task: Partial<Task> = {}, config = {}, ttlMs = TTL_MS) {
  const Config = { command: "/bin/sh", args: ["-c", STUBBORN_SCRIPT] };
  const node = new SingletonNode({ Driver: "raw_exec", Config, ...task }, ttlMs, config);
  context.onTestFinished(() => node.remove());
  const start = lastStart.then(() => {
    node.startAgent();
    return eventually(() => context.expect([node.update?.ClientStatus, node.log]).toEqual(["running", [STARTED]]));
  });
  lastStart = start.catch(() => undefined);
  await start;
  return node;
}

/** Expects the task to get SIGTERM and then be killed. Call this right after the lease's renewals have stopped. */
async function expectFenced({ expect }: TestContext, node: SingletonNode): Promise<void> {
  await eventually(() => expect(node.taskProcesses()).toEqual([]));
  expect(node.log).toEqual([STARTED, "TERM"]);
}

async function expectReported({ expect }: TestContext, node: SingletonNode): Promise<void> {
  await eventually(() => expect([node.isToBeReplaced, node.watchdogs()], node.describe()).toEqual([true, []]));
}

describe.concurrent("the watchdog", () => {
  test("is replaced when it is killed", async (context) => {
    const node = await running(context);
    const [first = 0] = node.watchdogs();
    process.kill(first, "SIGKILL");
    await eventually(() => context.expect(node.watchdogs().filter((pid) => pid !== first)).toHaveLength(1));
    await node.signalAgent("SIGKILL");
    await expectFenced(context, node);
  });

  test("is replaced when the agent restarts within the lease, and the task keeps running", async (context) => {
    const { expect } = context;
    // Long enough for the agent to restart before the lease expires.
    const ttlMs = 45_000;
    const node = await running(context, {}, {}, ttlMs);
    const [first] = node.watchdogs();
    await node.signalAgent("SIGKILL");
    const oldLeaseEndsMs = performance.now() + ttlMs;
    node.startAgent();
    await eventually(() => expect(node.watchdogs().map((pid) => pid === first)).toEqual([false]));
    await eventually(() => expect(performance.now()).toBeGreaterThan(oldLeaseEndsMs));
    await eventually(() => expect(node.update).toBeDefined());
    expect([node.update?.ClientStatus, node.log]).toEqual(["running", [STARTED]]);
    await node.signalAgent("SIGKILL");
    await eventually(() => expect(node.taskProcesses()).toEqual([]));
  });

  test("exits when the task is stopped, which is reported only once all its processes are gone", async (context) => {
    const node = await running(context, { KillTimeout: 1e8 }, WITHOUT_CGROUPS);
    node.send("stop");
    await eventually(() => context.expect(node.update?.ClientStatus).toBe("complete"));
    context.expect(node.taskProcesses()).toEqual([]);
    await eventually(() => context.expect(node.watchdogs()).toEqual([]));
  });
});

describe.concurrent.for(DRIVERS)("a task of %s that ignores SIGTERM", ([, Driver, config]) => {
  test("is killed by an agent that is cut off", async (context) => {
    const node = await running(context, { Driver }, config);
    node.send("cut off");
    await expectFenced(context, node);
    await expectReported(context, node);
  });

  test("is killed while the agent is dead, and the next agent does not start it", async (context) => {
    const node = await running(context, { Driver }, config);
    await node.signalAgent("SIGKILL");
    await expectFenced(context, node);
    await eventually(() => context.expect(node.watchdogs()).toEqual([]));
    node.startAgent();
    await eventually(() => context.expect(node.isToBeReplaced).toBe(true));
    context.expect(node.log).toEqual([STARTED, "TERM"]);
  });

  test("is killed while the agent is paused, and the resumed agent does not restart it", async (context) => {
    const node = await running(context, { Driver }, config);
    await node.signalAgent("SIGSTOP");
    await expectFenced(context, node);
    await node.signalAgent("SIGCONT");
    await expectReported(context, node);
    context.expect(node.log).toEqual([STARTED, "TERM"]);
  });
});
