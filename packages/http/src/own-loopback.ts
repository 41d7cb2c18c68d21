// Tells two kinds of caller apart by a connection's source address: a program on the Docker host itself, and a task or
// another container, whose own 127.0.0.1 does not lead to that host.
import { isIPv4, type Socket } from "node:net";
import { networkInterfaces } from "node:os";

interface Place {
  interfaces(): readonly { readonly address: string; readonly netmask: string }[];
  /**
   * Whether this agent is a node agent in a container. A connection from one of the container's own addresses then
   * comes from one of the node's tasks.
   */
  readonly isNodeInContainer: boolean;
}

const HERE: Place = {
  interfaces: () => Object.values(networkInterfaces()).flatMap((addresses) => addresses ?? []),
  isNodeInContainer: Boolean(process.env.STEPPE_DOCKER_PUBLISH),
};

/** Caches the result per socket, because listing the interfaces is too slow to repeat for each request. */
const known = new WeakMap<Socket, boolean>();

export function hasOwnLoopback(socket: Socket): boolean {
  const answer = known.get(socket) ?? isOffHost(socket.remoteAddress, HERE);
  known.set(socket, answer);
  return answer;
}

/** Whether the caller is a task or another container. `peer`, its IP address, is undefined on the Task API's socket. */
export function isOffHost(peer: string | undefined, { interfaces, isNodeInContainer }: Place): boolean {
  if (peer === undefined) return true;
  const ip = peer.replace(/^::ffff:/, "");
  if (ip.startsWith("127.") || interfaces().some(({ address }) => address === ip)) return isNodeInContainer;
  return interfaces().some(({ address, netmask }) => {
    if (!isIPv4(ip) || !isIPv4(address)) return false;
    const [bits, mask] = [bitsOf(ip), bitsOf(netmask)];
    // The first address of a Docker network is its gateway, from which the host connects.
    return (bits & mask) === (bitsOf(address) & mask) && (bits & ~mask) !== 1;
  });
}

function bitsOf(ipv4: string): number {
  return ipv4.split(".").reduce((bits, byte) => (bits << 8) | Number(byte), 0);
}
