// What the tests expect of a singleton's container under an agent that fails.
import type { SingletonNode } from "@steppe/node-agent/internal";
import { eventually } from "@steppe/runtime/internal";
import { expect, onTestFinished } from "vitest";
import { containerNode, type FencedEngine, removeContainerNode } from "./fenced-container.ts";

export const TTL_MS = 15_000;
export const STARTED = "started 41";

export async function running(engine: FencedEngine, killSignal?: string): Promise<SingletonNode> {
  const node = containerNode(engine, TTL_MS, killSignal);
  onTestFinished(() => removeContainerNode(engine, node));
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
