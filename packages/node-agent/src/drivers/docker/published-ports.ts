// Maps host ports to container ports.
import { type GivenPort, own, quote, setOwn } from "@steppe/model";
import { DriverError, type TaskContext } from "../driver.ts";
import type { DockerTask } from "./task-options.ts";

export type PortBindings = Record<string, readonly { readonly HostIp: string; readonly HostPort: string }[]>;

/**
 * Publishes the ports that the `ports` option lists, or by default all ports of the task-level network. Throws
 * `DriverError` for an unknown label.
 */
export function publishedPorts({ ports }: TaskContext, task: DockerTask): PortBindings {
  const map = task.port_map ?? {};
  if (task.ports !== undefined && task.ports.length > 0) {
    return bindingsOf(task.ports.map((label) => [named(label, ports), 0] as const));
  }
  const ofTask = ports.filter((port) => port.task !== "");
  if (ofTask.length === 0 && Object.keys(map).length > 0) {
    throw new DriverError("'port_map' cannot map group network ports, use 'ports' instead", false);
  }
  return bindingsOf(ofTask.map((port) => [port, Number(own(map, port.label) ?? 0)] as const));
}

function named(label: string, ports: readonly GivenPort[]): GivenPort {
  const port = ports.find((it) => it.label === label);
  if (port === undefined) throw new DriverError(`Port ${quote(label)} not found, check network block`, false);
  return port;
}

/**
 * Each pair is an allocated port and its container port, where 0 defers to the `network` block. Binds both TCP and UDP,
 * because a job does not specify the protocol.
 */
export function bindingsOf(ports: readonly (readonly [GivenPort, number])[]): PortBindings {
  const bindings: PortBindings = {};
  for (const [port, asked] of ports) {
    const inside = asked || port.to || port.value;
    for (const protocol of ["tcp", "udp"]) {
      const key = `${inside}/${protocol}`;
      const binding = { HostIp: port.hostIp, HostPort: String(port.value) };
      setOwn(bindings, key, [...(own(bindings, key) ?? []), binding]);
    }
  }
  return bindings;
}
