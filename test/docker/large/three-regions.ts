// The container cluster that the scenarios run on.
import { ContainerCluster, type ContainerOptions } from "@steppe/cluster/testing";

export const REGIONS: readonly string[] = ["us", "eu", "ap"];

/** Servers detect a lost node sooner than by default, so that a scenario takes seconds. */
const HEARTBEATS = { min_heartbeat_ttl: "4s", heartbeat_grace: "3s", failover_heartbeat_ttl: "10s" };

/** `shape`: `usual` has five containers a region, and `ha` ten. */
export function startRegions(shape: "usual" | "ha", options: ContainerOptions = {}): Promise<ContainerCluster> {
  return ContainerCluster.start({
    regions: REGIONS,
    ...(shape === "ha" && { servers: 3, natsNodes: 3 }),
    config: ({ role }) => (role === "server" ? { server: HEARTBEATS } : {}),
    onProgress: (line) => process.stdout.write(`${line}\n`),
    ...options,
  });
}
