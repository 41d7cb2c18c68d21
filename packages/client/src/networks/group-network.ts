// The network that an allocation's tasks share. It is created before the first task starts, and removed after the last.

import { givenPorts } from "@steppe/model";
import type { AllocNetworkStatus, AssignedAllocation, Node, Task, TaskGroup } from "@steppe/proto";
import {
  type DnsSettings,
  type Driver,
  driverOf,
  type GroupNetwork,
  type GroupNetworkRequest,
  type NetworkManager,
} from "../drivers/driver.ts";
import { interpolate, interpolateMap, type Variables } from "../drivers/interpolate.ts";
import type { PrestartStep } from "../task/prestart.ts";
import type { CniNetworks } from "./cni-networks.ts";

/** The node's ways to create networks without a driver. Each is undefined if the node does not support it. */
export interface HostNetworkManagers {
  readonly own: NetworkManager | undefined;
  readonly cni: CniNetworks | undefined;
}

export class AllocationNetwork {
  readonly #maker: NetworkManager | undefined;
  readonly #mode: string;
  readonly #request: () => GroupNetworkRequest;
  readonly #changed: () => void;
  #opening: Promise<GroupNetwork> | undefined;
  #status: GroupNetwork | undefined;

  /** `request` builds the group's network request. `changed` is called when the network's address changes. */
  constructor(
    group: TaskGroup,
    drivers: ReadonlyMap<string, Driver>,
    { own, cni }: HostNetworkManagers,
    request: () => GroupNetworkRequest,
    changed: () => void,
  ) {
    this.#changed = changed;
    this.#mode = group.Networks[0]?.Mode || "host";
    this.#request = request;
    const ofTasks = group.Tasks.map((task) => driverOf(task, drivers)?.networks).find((it) => it !== undefined);
    const base = ofTasks ?? own ?? [...drivers.values()].find(({ networks }) => networks !== undefined)?.networks;
    const isPlain = this.#mode === "bridge" || this.#mode === "none";
    this.#maker = base && cni?.serves(this.#mode) ? cni.on(base) : isPlain ? base : undefined;
  }

  /** Undefined until the network has been created. */
  get current(): GroupNetwork | undefined {
    return this.#status;
  }

  get status(): Partial<AllocNetworkStatus> | undefined {
    return this.#status && { InterfaceName: this.#status.device ?? "eth0", Address: this.#status.address };
  }

  /** The first task to start creates the network while the others wait. Later starts recreate it if it is gone. */
  step(): PrestartStep {
    return {
      name: "network",
      run: async () => {
        if (this.#mode === "host") return {};
        if (this.#maker === undefined) throw new Error(`network mode "${this.#mode}" is not supported on this node`);
        const request = this.#request();
        this.#opening ??= this.#maker.open(request).finally(() => {
          this.#opening = undefined;
        });
        const network = { hostname: request.hostname, ...(await this.#opening) };
        const isNew = this.#status?.address !== network.address;
        this.#status = network;
        if (isNew) this.#changed();
        return { network };
      },
    };
  }

  /** Removes the network, even if a previous agent process created it. */
  async close(): Promise<void> {
    if (this.#mode !== "host") await this.#maker?.close(this.#request().allocId);
  }
}

export function networkRequest(
  group: TaskGroup,
  assigned: AssignedAllocation,
  node: Node,
  variables: Variables,
): GroupNetworkRequest {
  const { Mode = "", Hostname = "", CNI } = group.Networks[0] ?? {};
  const elsewhere = new Set(group.Tasks.flatMap(portsElsewhere));
  return {
    allocId: assigned.ID,
    nodeId: node.ID,
    mode: Mode,
    args: { ...interpolateMap(CNI?.Args ?? {}, variables), ...workloadArgs(assigned, variables) },
    ports: givenPorts(group, assigned.Claims).filter(({ task, label }) => task === "" && !elsewhere.has(label)),
    hostname: interpolate(Hostname, variables),
    dns: dnsOf(group, variables) ?? { servers: [], searches: [], options: [] },
  };
}

export function dnsOf({ Networks }: TaskGroup, variables: Variables): DnsSettings | undefined {
  const dns = Networks[0]?.DNS;
  const fill = (texts: readonly string[]) => texts.map((text) => interpolate(text, variables));
  return dns && { servers: fill(dns.Servers), searches: fill(dns.Searches), options: fill(dns.Options) };
}

/** Identifies the allocation to CNI plugins. Omits values that contain a semicolon, the separator in `CNI_ARGS`. */
function workloadArgs({ ID, Namespace, JobID, TaskGroup: group }: AssignedAllocation, variables: Variables) {
  const all = {
    NOMAD_REGION: variables.NOMAD_REGION ?? "",
    NOMAD_NAMESPACE: Namespace,
    NOMAD_JOB_ID: JobID,
    NOMAD_GROUP_NAME: group,
    NOMAD_ALLOC_ID: ID,
  };
  return Object.fromEntries(Object.entries(all).filter(([, value]) => !value.includes(";")));
}

/** The ports that a container with its own `network_mode` publishes. The group's network cannot map them too. */
function portsElsewhere({ Config }: Task): readonly string[] {
  const { network_mode: mode, ports } = (Config ?? {}) as Readonly<Record<string, unknown>>;
  const joinsGroup = typeof mode !== "string" || mode === "" || mode.startsWith("container:");
  return joinsGroup || !Array.isArray(ports) ? [] : ports.map(String);
}
