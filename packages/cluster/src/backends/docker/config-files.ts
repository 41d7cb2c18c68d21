// The files in a container's /etc/steppe: the deploy/ files shared with compose.yaml, and the generated configuration.
import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import { deployPath } from "../../host/command.ts";
import { mergeConfigs } from "../../topology/agent-config.ts";
import type { AgentConfig } from "../../topology/options.ts";
import { type ContainerPlan, hasApi, linkAddresses, type Plan, withRole } from "./plan.ts";

/**
 * The disk size that a node reports when `diskSizeMb` gives it a small in-memory disk. A task group reserves 300 MB by
 * default, so a node that reported the real size would get no work.
 */
const LARGE_DISK = { client: { disk_total_mb: 100_000, disk_free_mb: 100_000 } };

export function configFiles(
  container: ContainerPlan,
  plan: Plan,
  clusterConfig: AgentConfig,
  containerName: string,
): Record<string, string> {
  const { name, region, role } = container;
  const read = (...path: string[]): string => readFileSync(resolve(deployPath(), ...path), "utf8");
  if (role === "nats") return { "start.sh": read("nats/start.sh") };
  let common = read(plan.configFolder ?? "config", `${role}.hcl`);
  if (!plan.tls) common = withoutBlocks(common, "tls");
  if (withRole(plan, "nats", region).length === 0) common = withoutBlocks(common, "nats");
  // Docker resolves these too, besides the agent's name.
  const hostNames = [containerName, ...(role === "server" ? [`${region.toLowerCase()}-api`] : [])];
  const config = mergeConfigs(
    clusterConfig,
    // Agents listen on the cluster's own network, and refuse the host's other users.
    hasApi(container) && { insecure: true, advertise: { rpc: linkAddresses(container)[0], http: name } },
    role === "client" && plan.diskSizeMb !== undefined && LARGE_DISK,
    container.config,
    hasApi(container) && { http_host_names: [...hostNames, container.config.http_host_names ?? []].flat() },
  );
  return { "common.hcl": common, "agent.json": JSON.stringify(config, null, 2), "clock.cjs": read("clock.cjs") };
}

/** Removes all blocks called `name` from formatted HCL, where a block's closing brace is indented like its name. */
function withoutBlocks(hcl: string, name: string): string {
  return hcl.replace(new RegExp(`^( *)${name} \\{\\n[^]*?^\\1\\}\\n`, "gm"), "");
}
