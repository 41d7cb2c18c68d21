// What a container finds in /etc/steppe: the files of deploy/ that compose.yaml uses too, and its own configuration.
import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import { deployPath } from "../../host/command.ts";
import { mergeConfigs } from "../../topology/agent-config.ts";
import type { AgentConfig } from "../../topology/options.ts";
import { type ContainerPlan, hasApi, linkAddresses, type Plan, withRole } from "./plan.ts";

/** A group reserves 300 MB by default, so a node that reported the size of its small disk would be given no work. */
const LARGE_DISK = { client: { disk_total_mb: 100_000, disk_free_mb: 100_000 } };

export function configFiles(container: ContainerPlan, plan: Plan, clusterConfig: AgentConfig): Record<string, string> {
  const { name, region, role } = container;
  const read = (...path: string[]): string => readFileSync(resolve(deployPath(), ...path), "utf8");
  if (role === "nats") return { "start.sh": read("nats/start.sh") };
  let common = read(plan.configFolder ?? "config", `${role}.hcl`);
  if (!plan.tls) common = withoutBlocks(common, "tls");
  if (withRole(plan, "nats", region).length === 0) common = withoutBlocks(common, "nats");
  const config = mergeConfigs(
    clusterConfig,
    hasApi(container) && { advertise: { rpc: linkAddresses(container)[0], http: name } },
    role === "client" && plan.diskSizeMb !== undefined && LARGE_DISK,
    container.config,
  );
  return { "common.hcl": common, "agent.json": JSON.stringify(config, null, 2), "clock.cjs": read("clock.cjs") };
}

/** For formatted HCL, where a block's closing brace is indented like its name. */
function withoutBlocks(hcl: string, name: string): string {
  return hcl.replace(new RegExp(`^( *)${name} \\{\\n[^]*?^\\1\\}\\n`, "gm"), "");
}
