// A node agent in a container may be unreachable from the Docker host. Docker publishes the ports of that node's tasks
// on the host, at the address given in the node's attributes.
import { givenPorts, parseMovedPorts } from "@steppe/model";
import type { QueryOptions, ServiceRegistration, Task } from "@steppe/proto";
import type { StateView } from "@steppe/state";
import type { HttpRequest } from "../http/exchange.ts";
import { readOptions } from "../http/target.ts";

const LOOPBACK = /^(127\.|::1$)/;

/**
 * Read options that record whether the caller is a container, which cannot reach the Docker host's 127.0.0.1. Used by
 * all routes that list service registrations.
 */
export function queryWithOrigin(http: HttpRequest): { Query: QueryOptions } {
  return { Query: { ...readOptions(http), HasOwnLoopback: http.hasOwnLoopback() } };
}

/** Replaces a service's address with the host address where Docker publishes its port, if the caller can reach it. */
export function withPublishedAddress(
  view: StateView,
  service: ServiceRegistration,
  { HasOwnLoopback }: QueryOptions,
): ServiceRegistration {
  const attributes = view.nodes.get(service.NodeID)?.Attributes ?? {};
  const Address = attributes["driver.docker.publish_address"];
  if (Address === undefined || (HasOwnLoopback && LOOPBACK.test(Address))) return service;
  const allocation = view.allocations.get(service.AllocID);
  const group = allocation?.Job.TaskGroups.find(({ Name }) => Name === allocation.TaskGroup);
  if (group === undefined) return service;
  const ports = givenPorts(group, allocation?.Claims);
  const port = ports.find(({ hostIp, value }) => hostIp === service.Address && value === service.Port);
  if (port === undefined) return service;
  const publishes = ({ Driver, Name, Config }: Task): boolean =>
    Driver === "docker" && (Name === port.task || (Array.isArray(Config?.ports) && Config.ports.includes(port.label)));
  if (group.Networks[0]?.Mode !== "bridge" && !group.Tasks.some(publishes)) return service;
  const Port = parseMovedPorts(attributes["driver.docker.moved_ports"]).get(service.Port) ?? service.Port;
  return { ...service, Address, Port };
}
