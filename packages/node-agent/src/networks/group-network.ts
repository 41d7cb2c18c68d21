// Builds the request for the network that an allocation's tasks share.

import { givenPorts } from "@steppe/model";
import type { AssignedAllocation, Node, Task, TaskGroup } from "@steppe/proto";
import type { DnsSettings, GroupNetworkRequest } from "../drivers/driver.ts";
import { interpolate, interpolateMap, type Variables } from "../drivers/interpolate.ts";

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
