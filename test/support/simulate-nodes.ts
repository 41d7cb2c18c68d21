import type { Cluster, Region } from "@steppe/cluster";
import { FOLDER_VARIABLE, type LocalProcess } from "@steppe/cluster/internal";
import type { Process } from "./process.ts";
import { startSteppe } from "./steppe.ts";

/** One process with many nodes of 16,000 MHz and 32 GB that pretend to run what they are given. It ends with the cluster. */
export function simulateNodes(
  { folder }: Cluster,
  { servers }: Region,
  count: number,
  args: readonly string[] = [],
): Promise<Process> {
  const addresses = servers.map((server) => (server as LocalProcess).ownAddress);
  return simulateNodesAt(addresses, count, args, { [FOLDER_VARIABLE]: folder });
}

/** Like `simulateNodes`, for servers at these gRPC addresses. The caller must stop the process. */
export async function simulateNodesAt(
  addresses: readonly string[],
  count: number,
  args: readonly string[] = [],
  env: NodeJS.ProcessEnv = {},
): Promise<Process> {
  const to = addresses.flatMap((address) => ["-servers", address]);
  const nodes = await startSteppe(["simulate-nodes", ...to, "-count", String(count), "-log-json", ...args], env);
  try {
    await nodes.line(({ msg }) => msg === "simulated nodes registered");
    return nodes;
  } catch (error) {
    await nodes.kill();
    throw error;
  }
}
