// What a part finds in /etc/steppe: the files of deploy/ that compose.yaml uses too, and its own configuration.
import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import type { Role } from "../../process.ts";
import { type AgentConfig, overlaid } from "../../topology/agent-config.ts";
import { aclConfig } from "../process/agent.ts";
import { deployPath } from "./installation.ts";
import { linkAddresses, type PartPlan, type Plan, partsWithRole } from "./plan.ts";

/** A group reserves 300 MB by default, so a node that told the size of its small disk would be given no work. */
const ADVERTISED_DISK_MB = 100_000;

export interface Surroundings {
  readonly token: string | undefined;
  readonly controls: string | undefined;
}

export function filesOf(part: PartPlan, plan: Plan, surroundings: Surroundings): Record<string, string> {
  const read = (...path: string[]): string => readFileSync(resolve(deployPath(), ...path), "utf8");
  if (part.role === "nats") return { "start.sh": read("nats/start.sh") };
  let common = read(plan.configFolder ?? "config", `${part.role}.hcl`);
  if (!plan.tls) common = withoutBlocks(common, "tls");
  if (partsWithRole(plan, "nats", part.region).length === 0) common = withoutBlocks(common, "nats");
  return {
    "common.hcl": common,
    "agent.json": JSON.stringify(configOf(part, plan, surroundings), null, 2),
    "clock.cjs": read("clock.cjs"),
  };
}

function configOf(part: PartPlan, plan: Plan, { token, controls }: Surroundings): AgentConfig {
  const { name, region, role } = part;
  const addresses = (of: Role, within?: string) => partsWithRole(plan, of, within).map((it) => linkAddresses(it)[0]);
  const nats = addresses("nats", region);
  const layers: (AgentConfig | false)[] = [
    { name, region },
    role !== "client" && nats.length > 0 && { nats: { servers: nats, replicas: nats.length } },
    role !== "worker" && {
      advertise: { rpc: linkAddresses(part)[0], http: name },
      // All requests from the host come from one address.
      limits: { http_max_conns_per_client: 0 },
      ...(controls !== undefined && { ui: { controls } }),
    },
    role === "server" && { server: { join: addresses("server") } },
    role === "server" && partsWithRole(plan, "worker", region).length === 0 && { server: { num_schedulers: 1 } },
    role === "client" && { client: { servers: addresses("server", region) } },
    role === "client" &&
      plan.diskSizeMb !== undefined && {
        client: { disk_total_mb: ADVERTISED_DISK_MB, disk_free_mb: ADVERTISED_DISK_MB },
      },
    // Tasks can read their node's configuration, so only servers get the token.
    plan.acl && (role === "server" ? aclConfig(token ?? "", plan.parts[0]?.region ?? "") : { acl: { enabled: true } }),
    part.config,
  ];
  return layers.filter((layer) => layer !== false).reduce(overlaid);
}

/** For formatted HCL, where a block's closing brace is indented like its name. */
function withoutBlocks(hcl: string, name: string): string {
  return hcl.replace(new RegExp(`^( *)${name} \\{\\n[^]*?^\\1\\}\\n`, "gm"), "");
}
