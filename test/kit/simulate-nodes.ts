import type { Cluster, Region } from "@steppe/cluster";
import { FOLDER_VARIABLE, type ProcessPart } from "@steppe/cluster/internal";
import type { Process } from "./process.ts";
import { startSteppe } from "./steppe.ts";

/** Thousands of nodes take their time on a loaded machine. */
const NODES_TIMEOUT_MS = 180_000;

/** One process with many nodes of 16,000 MHz and 32 GB that pretend to run what they are given. It ends with the cluster. */
export async function simulateNodes(
  { folder }: Cluster,
  { servers }: Region,
  count: number,
  args: readonly string[] = [],
): Promise<Process> {
  const to = servers.flatMap((server) => ["-servers", (server as ProcessPart).ownAddress]);
  const env = { [FOLDER_VARIABLE]: folder };
  const nodes = await startSteppe(["simulate-nodes", ...to, "-count", String(count), "-log-json", ...args], env);
  await nodes.line(({ msg }) => msg === "simulated nodes registered", NODES_TIMEOUT_MS);
  return nodes;
}
