// A singleton's container that ignores SIGTERM, under an agent that fails.
import { SingletonNode, STUBBORN_SCRIPT } from "@steppe/client/internal";
import { Resources } from "@steppe/proto";
import { eventually } from "@steppe/runtime/internal";
import { expect, onTestFinished } from "vitest";
import { docker } from "./sleepers.ts";

export const IMAGE = "localhost/steppe-fencing:1";
export const TTL_MS = 15_000;
export const STARTED = "started 41";

export interface FencedEngine {
  readonly driver: "docker" | "podman";
  /** The engine there must have `IMAGE`. */
  readonly endpoint: string;
}

export async function running(
  { driver: Driver, endpoint }: FencedEngine,
  KillSignal = "SIGTERM",
): Promise<SingletonNode> {
  const Config = { image: IMAGE, command: "sh", args: ["-c", STUBBORN_SCRIPT], network_mode: "none" };
  const driverOptions = { docker: { endpoint, gc: { image: false } }, podman: { socket_path: endpoint } };
  // A job's default. Without any, the container gets 2 CPU shares, and is slow to exit on a busy machine.
  const task = { Driver, Config, KillSignal, Resources: Resources.create({ CPU: 100 }) };
  const node = new SingletonNode(task, TTL_MS, { drivers: [Driver], driverOptions });
  onTestFinished(async () => {
    await node.remove();
    const ids = docker("-H", endpoint, "ps", "-aq", `--filter=name=${node.allocId}`).split("\n").filter(Boolean);
    if (ids.length > 0) docker("-H", endpoint, "rm", "-f", ...ids);
  });
  node.startAgent();
  await eventually(() => expect([node.update?.ClientStatus, node.log]).toEqual(["running", [STARTED]]));
  expect(node.taskProcesses()).not.toEqual([]);
  return node;
}

/** The task's kill timeout is longer than this wait, so only the end of the lease can kill it. */
export function untilKilled(node: SingletonNode): Promise<void> {
  return eventually(() => expect(node.taskProcesses()).toEqual([]));
}

export async function expectReplaced(node: SingletonNode): Promise<void> {
  await eventually(() => expect([node.isToBeReplaced, node.watchdogs()]).toEqual([true, []]));
  expect(node.log).toEqual([STARTED, "TERM"]);
}

export async function expectKilledWithAgentStopped(engine: FencedEngine): Promise<void> {
  const node = await running(engine, "");
  await node.signalAgent("SIGSTOP");
  await untilKilled(node);
  await node.signalAgent("SIGCONT");
  await expectReplaced(node);
}
