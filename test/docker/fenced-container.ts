// A node agent whose singleton is a container that ignores SIGTERM. The tests and a benchmark share it.
import { Resources } from "@steppe/proto";
import { SingletonNode, STUBBORN_SCRIPT } from "../../packages/node-agent/src/testing/singleton-node.ts";
import { docker } from "./sleepers.ts";

export const IMAGE = "localhost/steppe-fencing:1";

export interface FencedEngine {
  readonly driver: "docker" | "podman";
  /** The engine there must have `IMAGE`. */
  readonly endpoint: string;
}

export function containerNode(
  { driver: Driver, endpoint }: FencedEngine,
  ttlMs: number,
  KillSignal = "SIGTERM",
): SingletonNode {
  const Config = { image: IMAGE, command: "sh", args: ["-c", STUBBORN_SCRIPT], network_mode: "none" };
  const driverOptions = { docker: { endpoint, gc: { image: false } }, podman: { socket_path: endpoint } };
  // A job's default CPU. Without resources, the container gets 2 CPU shares, and is slow to exit on a busy machine.
  const task = { Driver, Config, KillSignal, Resources: Resources.create({ CPU: 100 }) };
  return new SingletonNode(task, ttlMs, { drivers: [Driver], driverOptions });
}

export async function removeContainerNode({ endpoint }: FencedEngine, node: SingletonNode): Promise<void> {
  await node.remove();
  const ids = docker("-H", endpoint, "ps", "-aq", `--filter=name=${node.allocId}`).split("\n").filter(Boolean);
  if (ids.length > 0) docker("-H", endpoint, "rm", "-f", ...ids);
}
