// A node agent in a container has an address that the engine's host may have no route to. The engine publishes the ports
// of that node's docker tasks on the host, and the node says at which address.
import { givenPorts } from "@steppe/model";
import type { ServiceRegistration, Task } from "@steppe/proto";
import type { StateView } from "@steppe/state";

/** Unchanged unless the service is on such a node, at a port that the engine publishes. */
export function withPublishedAddress(view: StateView, service: ServiceRegistration): ServiceRegistration {
  const Address = view.nodes.get(service.NodeID)?.Attributes["driver.docker.publish_address"];
  if (Address === undefined) return service;
  const allocation = view.allocations.get(service.AllocID);
  const group = allocation?.Job.TaskGroups.find(({ Name }) => Name === allocation.TaskGroup);
  if (group === undefined) return service;
  const ports = givenPorts(group, allocation?.Claims);
  const port = ports.find(({ hostIp, value }) => hostIp === service.Address && value === service.Port);
  if (port === undefined) return service;
  const publishes = ({ Driver, Name, Config }: Task): boolean =>
    Driver === "docker" && (Name === port.task || (Array.isArray(Config?.ports) && Config.ports.includes(port.label)));
  return group.Networks[0]?.Mode === "bridge" || group.Tasks.some(publishes) ? { ...service, Address } : service;
}
