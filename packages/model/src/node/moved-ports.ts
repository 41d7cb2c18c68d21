// The node attribute `driver.docker.moved_ports`: ports that a node agent in a container publishes under another number.

/** The port on the Docker engine's host by the node's, where they differ. */
export type MovedPorts = ReadonlyMap<number, number>;

/** `6379:40112,26379:51873` */
export function formatMovedPorts(moved: MovedPorts): string {
  return [...moved].map((ports) => ports.join(":")).join(",");
}

export function parseMovedPorts(text = ""): MovedPorts {
  return new Map([...text.matchAll(/(\d+):(\d+)/g)].map(([, port, hostPort]) => [Number(port), Number(hostPort)]));
}
