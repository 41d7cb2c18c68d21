// NOMAD_PORT_<label> and related variables: where a task listens, and where others reach it. Pure.
import { type GivenPort, givenPorts } from "@steppe/model";
import type { Claims, Task, TaskGroup } from "@steppe/proto";
import type { GroupNetwork } from "./driver.ts";
import { withAliases } from "./variable-names.ts";

/**
 * Covers the ports of the group, of the task, and of the other tasks, whose labels are prefixed with their task's name.
 * If `mapped` is set, the task listens on each group port's `to` value.
 */
export function portVariables(
  group: TaskGroup,
  task: Task,
  claims: Claims | undefined,
  mapped: boolean,
  network?: GroupNetwork,
): Record<string, string> {
  const variables = givenPorts(group, claims).flatMap((port) => {
    const isOwn = port.task === "" || port.task === task.Name;
    const ofPort = isOwn
      ? ownVariables(port, port.task === "" && mapped)
      : addresses("", `${port.task}_${port.label}`, port.hostIp, port.value);
    return Object.entries(network && port.task === "" ? { ...ofPort, ...insideVariables(port, network) } : ofPort);
  });
  return withAliases(Object.fromEntries(variables));
}

function ownVariables({ task, label, value, to, hostIp }: GivenPort, mapped: boolean): Record<string, string> {
  const inside = mapped && to > 0 ? to : value;
  return {
    ...addresses("", label, hostIp, value),
    ...addresses("HOST_", label, hostIp, value),
    ...(task !== "" && { [`NOMAD_IPv${hostIp.includes(":") ? 6 : 4}_${label}`]: hostIp }),
    [`NOMAD_PORT_${label}`]: String(inside),
    [`NOMAD_ALLOC_PORT_${label}`]: String(inside),
  };
}

function insideVariables({ label, value, to }: GivenPort, { address, device }: GroupNetwork): Record<string, string> {
  return {
    ...addresses("ALLOC_", label, address, to > 0 ? to : value),
    [`NOMAD_ALLOC_INTERFACE_${label}`]: device ?? "eth0",
  };
}

function addresses(kind: string, label: string, ip: string, port: number): Record<string, string> {
  const host = ip.includes(":") ? `[${ip}]` : ip;
  return {
    [`NOMAD_${kind}IP_${label}`]: ip,
    [`NOMAD_${kind}PORT_${label}`]: String(port),
    [`NOMAD_${kind}ADDR_${label}`]: `${host}:${port}`,
  };
}
