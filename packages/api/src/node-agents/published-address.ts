// A node agent in a container has an address that the engine's host may have no route to. The engine publishes the ports
// of that node's docker tasks on the host, and the node says at which address.
import { givenPorts, parseMovedPorts } from "@steppe/model";
import type { QueryOptions, ServiceRegistration, Task } from "@steppe/proto";
import type { StateView } from "@steppe/state";
import type { HttpRequest } from "../http/exchange.ts";
import { readOptions } from "../http/target.ts";

const LOOPBACK = /^(127\.|::1$)/;

/** For the binding of each route that lists registrations. */
export function queryWithOrigin(http: HttpRequest): { Query: QueryOptions } {
  return { Query: { ...readOptions(http), HasOwnLoopback: http.hasOwnLoopback() } };
}

/** Unchanged unless the service is on such a node, at a port that the engine publishes and that the caller can reach. */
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
