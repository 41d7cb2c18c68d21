// Turns the plan of a part into its folder, ports and command line.
import { mkdir } from "node:fs/promises";
import type { ApiListener } from "../../api-proxy/api-proxy.ts";
import type { BaseCluster } from "../../base-cluster.ts";
import { reserveEntry } from "../../folder/manifest.ts";
import { steppeCommand } from "../../host/command.ts";
import { FOLDER_VARIABLE } from "../../lifecycle/end-processes.ts";
import type { ProxyListener } from "../../links/proxy.ts";
import type { Role } from "../../process.ts";
import type { Region } from "../../region.ts";
import { type AgentConfig, overlaid } from "../../topology/agent-config.ts";
import type { ClusterOptions, ProcessName } from "../../topology/options.ts";
import type { PartPlan } from "../../topology/topology.ts";
import { type AgentContext, aclConfig, agentPart } from "./agent.ts";
import { configuredHttp, urlOf } from "./http-address.ts";
import type { ProcessOptions } from "./local-process.ts";
import { natsPart } from "./nats.ts";
import type { ProcessNetwork } from "./process-links.ts";

export interface Site {
  readonly cluster: BaseCluster;
  readonly network: ProcessNetwork;
  readonly options: ClusterOptions;
  /** Called when a planned port is in use. Unless it throws, the part gets another. */
  readonly onPortTaken: (id: string, port: number) => void;
}

/** Access control turns these off by default, but the same jobs should run with it as without. */
const DRIVERS = { client: { options: { "driver.raw_exec.enable": "true", "driver.mock_driver.enable": "true" } } };

export async function natsNodes(
  site: Site,
  region: string,
  plans: readonly PartPlan[],
  binary: string,
): Promise<ProcessOptions[]> {
  const env = { [FOLDER_VARIABLE]: site.cluster.folder };
  const all = plans.length === 1 ? [] : await Promise.all(plans.map((plan) => openDoor(site, plan, 1)));
  return await Promise.all(
    plans.map(async (plan, n) => {
      const { id } = plan;
      const cluster = all[n] && { door: all[n], all };
      const folder = await createFolder(site, id);
      return natsPart(binary, { id, region, folder, env, door: await openDoor(site, plan, 0), cluster });
    }),
  );
}

export async function agent(
  site: Site,
  region: Region,
  plan: PartPlan,
  role: Exclude<Role, "nats">,
): Promise<ProcessOptions> {
  const { cluster, network, options } = site;
  const { id } = plan;
  const folder = await createFolder(site, id);
  const api = role === "worker" ? undefined : await openApi(site, plan);
  const place = { id, region: region.name, role, folder, api, door: await openDoor(site, plan, 0) };
  const env = await network.environment(id, { [FOLDER_VARIABLE]: cluster.folder, ...options.env?.({ id, role }) });
  return agentPart(await steppeCommand(), place, () => contextOf(site, region, { id, role }), env);
}

function contextOf({ cluster, options }: Site, region: Region, part: ProcessName): AgentContext {
  const { regions, token } = cluster;
  const drivers = part.role === "client" ? DRIVERS : {};
  const acl =
    options.acl && token !== undefined ? { ...aclConfig(token, (regions[0] ?? region).name), ...drivers } : {};
  return {
    nats: region.nats.map(({ rpc }) => rpc),
    servers: (part.role === "server" ? regions : [region]).flatMap(({ servers }) => servers.map(({ rpc }) => rpc)),
    schedulers: region.schedules ? 1 : 0,
    controls: options.controls,
    networkInterface: options.networkInterface,
    more: overlaid(acl, options.config?.(part) ?? {}),
  };
}

async function openApi(site: Site, { id, role, httpPort }: PartPlan): Promise<ApiListener> {
  const { host, port } = configuredHttp(earlyConfig(site, { id, role }));
  const open = (at: number): Promise<ApiListener> => site.cluster.apiProxy.open(id, at, host);
  const door = await (port === undefined ? openAt(site, id, httpPort, open) : open(port));
  return { ...door, url: urlOf(host, door.port) };
}

/** The function may look up parts that do not exist yet. It is called again at the start, where an error counts. */
function earlyConfig({ options }: Site, part: ProcessName): AgentConfig {
  try {
    return options.config?.(part) ?? {};
  } catch {
    return {};
  }
}

function openDoor(site: Site, { id, doors }: PartPlan, index: number): Promise<ProxyListener> {
  return openAt(site, id, doors?.[index]?.port, (port) => site.network.open(id, port));
}

async function openAt<T>(
  site: Site,
  id: string,
  port: number | undefined,
  open: (port: number) => Promise<T>,
): Promise<T> {
  if (port === undefined) return await open(0);
  return await open(port).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== "EADDRINUSE") throw error;
    site.onPortTaken(id, port);
    return open(0);
  });
}

async function createFolder({ cluster }: Site, id: string): Promise<string> {
  const folder = reserveEntry(cluster.folder, id);
  await mkdir(folder, { recursive: true });
  return folder;
}
