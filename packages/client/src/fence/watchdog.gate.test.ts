// Real processes on the machine's clock. Each test has a node of its own, and spends most of its time waiting.
import { eventually } from "@steppe/runtime/internal";
import { describe, type TestContext, test } from "vitest";
import type { ClientConfig } from "../config.ts";
import { SingletonNode, STUBBORN_SCRIPT } from "../testing/singleton-node.ts";

/** The servers would give the lease away after this. SIGKILL is due 0.8 s earlier. */
const TTL_MS = 8_000;
const STARTED = "started 41";

const DRIVERS: readonly (readonly [string, string, Partial<ClientConfig>])[] = [
  ["raw_exec", "raw_exec", {}],
  ["raw_exec without cgroups", "raw_exec", { driverOptions: { raw_exec: { no_cgroups: true } } }],
  ...(process.getuid?.() === 0 ? [["exec", "exec", { drivers: ["exec"] }] as const] : []),
];

async function running(context: TestContext, Driver = "raw_exec", config = {}, ttlMs = TTL_MS): Promise<SingletonNode> {
  const node = new SingletonNode(
    { Driver, Config: { command: "/bin/sh", args: ["-c", STUBBORN_SCRIPT] } },
    ttlMs,
    config,
  );
  context.onTestFinished(() => node.remove());
  node.startAgent();
  await eventually(() => context.expect([node.update?.ClientStatus, node.log]).toEqual(["running", [STARTED]]));
  return node;
}

/** Call it when renewals have just ended. */
async function expectFenced({ expect }: TestContext, node: SingletonNode): Promise<void> {
  await eventually(() => expect(node.taskProcesses()).toEqual([]));
  expect(node.log).toEqual([STARTED, "TERM"]);
}

describe.concurrent.for(DRIVERS)("a task of %s that ignores SIGTERM", ([, driver, config]) => {
  test("is killed in time by an agent that is cut off", async (context) => {
    const node = await running(context, driver, config);
    node.tell("cut off");
    await expectFenced(context, node);
    await eventually(() => context.expect([node.isToBeReplaced, node.watchdogs()]).toEqual([true, []]));
  });

  test("is killed in time with the agent dead, and the next agent does not start it", async (context) => {
    const node = await running(context, driver, config);
    await node.signalAgent("SIGKILL");
    await expectFenced(context, node);
    await eventually(() => context.expect(node.watchdogs()).toEqual([]));
    node.startAgent();
    await eventually(() => context.expect(node.isToBeReplaced).toBe(true));
    context.expect(node.log).toEqual([STARTED, "TERM"]);
  });

  test("is killed in time with the agent stopped, which does not restart it", async (context) => {
    const node = await running(context, driver, config);
    await node.signalAgent("SIGSTOP");
    await expectFenced(context, node);
    await node.signalAgent("SIGCONT");
    await eventually(() => context.expect([node.isToBeReplaced, node.watchdogs()]).toEqual([true, []]));
    context.expect(node.log).toEqual([STARTED, "TERM"]);
  });
});

describe.concurrent("the watchdog", () => {
  test("is replaced when it is killed", async (context) => {
    const node = await running(context);
    const [first = 0] = node.watchdogs();
    process.kill(first, "SIGKILL");
    await eventually(() => context.expect(node.watchdogs().filter((pid) => pid !== first)).toHaveLength(1));
    await node.signalAgent("SIGKILL");
    await expectFenced(context, node);
  });

  test("gives way to that of an agent that restarts within the lease, and the task runs on", async (context) => {
    const { expect } = context;
    const ttlMs = 15_000;
    const node = await running(context, "raw_exec", {}, ttlMs);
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

  test("goes when the task is stopped, whose end is reported once its daemon is gone too", async (context) => {
    const task = {
      Driver: "raw_exec",
      Config: { command: "/bin/sh", args: ["-c", STUBBORN_SCRIPT] },
      KillTimeout: 1e8,
    };
    const node = new SingletonNode(task, TTL_MS, { driverOptions: { raw_exec: { no_cgroups: true } } });
    context.onTestFinished(() => node.remove());
    node.startAgent();
    await eventually(() => context.expect(node.log).toEqual([STARTED]));
    node.tell("stop");
    await eventually(() => context.expect(node.update?.ClientStatus).toBe("complete"));
    context.expect(node.taskProcesses()).toEqual([]);
    await eventually(() => context.expect(node.watchdogs()).toEqual([]));
  });
});
