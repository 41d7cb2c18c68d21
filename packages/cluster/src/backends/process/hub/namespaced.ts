// How a process runs in its own network namespace.
import type { Disk } from "../../../disks/disks.ts";
import type { ClusterProcess, Role } from "../../../process.ts";
import type { AgentConfig } from "../../../topology/options.ts";
import type { Endpoint, Program } from "../local-process.ts";
import type { Hub } from "./hub.ts";
import { AGENT_HTTP, DEVICE, type Machine, SUBNET } from "./protocol.ts";

/** Each role's listening ports. The first is for the `rpc` address; NATS has a second for its peers. */
const PORTS: Readonly<Record<Role, readonly number[]>> = {
  nats: [4222, 6222],
  server: [4647],
  worker: [4647],
  client: [4647],
};
const NUMBER_MAX = 254;

/** Disables container drivers: their containers would be on the host's network, unreachable and immune to faults. */
export const CLIENT_CONFIG: AgentConfig = {
  client: { network_interface: DEVICE, options: { "driver.denylist": "docker,podman" } },
};

type Named = Pick<ClusterProcess, "id" | "region" | "role">;
type Regions = readonly { readonly name: string; readonly processes: readonly ClusterProcess[] }[];

/**
 * Derives the address from the process's position in `regions`, which never changes. A process that is not listed yet
 * gets the next position.
 */
export function machineOf({ id, region, role }: Named, regions: Regions): Machine {
  const regionIndex = regions.findIndex(({ name }) => name === region);
  const processes = regions[regionIndex]?.processes ?? [];
  const index = [...processes, { id }].findIndex((it) => it.id === id);
  if (Math.max(regionIndex, index) >= NUMBER_MAX) {
    throw new Error(
      `with network, a cluster has at most ${NUMBER_MAX} regions, of at most ${NUMBER_MAX} processes each`,
    );
  }
  // All connections between Steppe's processes are made to a server or a NATS node.
  const controlPorts = role === "server" || role === "nats" ? PORTS[role].map((port) => [port, id]) : [];
  // A node can reach only its own region's API proxies. Other regions' proxies would bypass a partition.
  const apis = role === "client" ? processes.filter(({ http }) => http !== "") : [];
  return {
    id,
    address: `${SUBNET}.${regionIndex + 1}.${index + 1}`,
    controlPorts: Object.fromEntries(controlPorts),
    hostPorts: apis.map(apiPortOf),
    apiPort: processes.filter((it) => it.id === id && it.http !== "").map(apiPortOf)[0],
  };
}

export function endpointsOf(role: Role, host: string): Endpoint[] {
  return PORTS[role].map((port) => ({ address: `${host}:${port}`, bind: { host, port } }));
}

/**
 * The agent's listening addresses. They override the user's configuration: the cluster's proxy in front of the agent's
 * API, not the agent itself, listens at the HTTP address that the user configured.
 */
export function listenConfig({ bind }: Endpoint): AgentConfig {
  const addresses = { http: AGENT_HTTP.host, rpc: bind.host };
  // Only the cluster's own network reaches these addresses.
  return { insecure: true, addresses, ports: { http: AGENT_HTTP.port, rpc: bind.port } };
}

export function namespaced(program: Program, hub: Hub, machine: () => Machine, disks: () => Disk[]): Program {
  let port = 0;
  return {
    ...program,
    async prepare() {
      const { launcher, httpPort } = await hub.attach(machine(), disks());
      port = httpPort;
      return [...launcher, ...(await program.prepare())];
    },
    httpIn(line) {
      const http = program.httpIn?.(line);
      return http && { ...http, host: "127.0.0.1", port };
    },
  };
}

function apiPortOf({ http }: ClusterProcess): number {
  return Number(http.slice(http.lastIndexOf(":") + 1));
}
