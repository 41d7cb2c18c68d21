// Tests fault rules with real datagrams between the machines' network namespaces. Covers every address that is on-link
// for the sender: in both address families, and on any second network. It cannot find a path through the host or a
// third machine, or into a container whose own firewall drops UDP.
//
// 1. Each path gets a control datagram, which the network emulator (`emulator.ts`) stamps and forwards at once under
//    any fault. A stamped datagram shows that the path goes through the emulator, and that the receiver listens. A
//    control datagram that arrives unstamped has bypassed the emulator.
// 2. On a path that is cut, an ordinary datagram precedes the control datagram, and must not arrive.
import { closeSync } from "node:fs";
import { BlockList } from "node:net";
import { type NetworkInterfaceInfo, networkInterfaces } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { concerns, type Rule } from "../links/rules.ts";
import { stamp } from "./forwarder.ts";
import { datagramSocket, ifPresent, inNamespace, receive, sendTo } from "./linux.ts";

export interface Endpoint {
  /** The endpoint's machine, such as `eu/client-1`. Undefined if no fault applies. */
  readonly id: string | undefined;
  /** The name of the endpoint's container. */
  readonly name?: string | undefined;
  /** The path of the endpoint's network namespace. */
  readonly namespace: string;
  /** The MAC address of one of the endpoint's interfaces, used to verify the namespace. */
  readonly mac: string;
  /** The endpoint's IP addresses on the networks whose packets the network emulator can drop and delay. */
  readonly addresses: readonly string[];
}

interface Site extends Endpoint {
  readonly id: string;
  readonly interfaces: readonly NetworkInterfaceInfo[];
  /** By address family. */
  readonly sockets: ReadonlyMap<string, { readonly fd: number; readonly port: number }>;
}

interface Path {
  readonly from: Site;
  readonly to: Site;
  /** The sender's interface; `destination` is the receiver's. */
  readonly source: NetworkInterfaceInfo;
  readonly destination: NetworkInterfaceInfo;
  readonly isCut: boolean;
}

const TIMEOUT_MS = 10_000;
/**
 * How long to wait for control datagrams, which the emulator forwards under any fault. Some never arrive, because a
 * container has stopped or has a firewall.
 */
const ROUND_MS = 250;
/** How long to wait for datagrams on paths that have no emulator, where any arrival shows that a fault is bypassed. */
const DETOUR_MS = 20;
/** On the cluster's network, each sender tests about this many receivers. */
const RECEIVERS = 8;

/**
 * Resolves with a message for each path on which datagrams bypass the fault rules. `token` marks the control datagrams,
 * which the emulator lets through.
 */
export async function probe(
  endpoints: () => readonly Endpoint[],
  rules: readonly Rule[],
  token: Buffer,
): Promise<string[]> {
  const deadline = performance.now() + TIMEOUT_MS;
  // Each round has new sockets, so an emulator that waits long for a CPU needs a longer one.
  for (let roundMs = ROUND_MS; performance.now() < deadline; roundMs *= 2) {
    const sites: Site[] = [];
    try {
      for (const endpoint of endpoints()) sites.push(...open(endpoint));
      const leaks = await send(pathsBetween(sites, rules), token, roundMs);
      if (leaks !== undefined) return [...new Set(leaks.map(describeLeak))];
    } finally {
      for (const { sockets } of sites) for (const { fd } of sockets.values()) closeSync(fd);
    }
  }
  return [`no test packet passed through the network emulator within ${TIMEOUT_MS / 1000} s`];
}

function open({ id, ...endpoint }: Endpoint): Site[] {
  if (id === undefined) return [];
  const openSockets = (): Site[] => {
    const interfaces = Object.values(networkInterfaces()).flatMap((infos = []) => infos.filter((it) => !it.internal));
    // Verify the namespace by its interface: the path contains a PID, which another process may have reused.
    if (!interfaces.some(({ mac }) => mac === endpoint.mac)) return [];
    const families = [...new Set(interfaces.map(({ family }) => family))];
    return [{ ...endpoint, id, interfaces, sockets: new Map(families.map((it) => [it, datagramSocket(it)])) }];
  };
  return ifPresent(() => inNamespace(endpoint.namespace, openSockets)) ?? [];
}

function pathsBetween(sites: readonly Site[], rules: readonly Rule[]): Path[] {
  return sites.flatMap((from, index) => {
    const paths = sites.flatMap((to) => {
      const matching = rules.filter((rule) => from.id !== to.id && concerns(rule, from.id, to.id));
      if (matching.length === 0) return [];
      const isCut = matching.some(({ quality }) => quality === "cut");
      const destinations = to.interfaces.filter((it) => !from.interfaces.some(({ address }) => address === it.address));
      return from.interfaces.flatMap((source) =>
        destinations.filter((it) => isOnLink(source, it)).map((it) => ({ from, to, source, destination: it, isCut })),
      );
    });
    const steered = paths.filter(isSteered);
    const step = Math.ceil(steered.length / RECEIVERS);
    return [...steered.filter((_, n) => (n + index) % step === 0), ...paths.filter((it) => !isSteered(it))];
  });
}

/**
 * Sends one round of datagrams. Resolves with the paths on which one bypassed a fault, or undefined if no datagram
 * arrived.
 */
async function send(paths: readonly Path[], token: Buffer, roundMs: number): Promise<Path[] | undefined> {
  const [ordinary, stamped] = [Buffer.alloc(token.length), Buffer.from(token)];
  stamp(stamped);
  for (const [index, { from, to, source, destination, isCut }] of paths.entries()) {
    const [sender, receiver] = [from.sockets.get(source.family), to.sockets.get(source.family)];
    if (sender === undefined || receiver === undefined) continue;
    const target = { address: destination.address, port: receiver.port, scope: source.scopeid ?? 0 };
    for (const mark of isCut ? [ordinary, token] : [token])
      sendTo(sender.fd, Buffer.concat([mark, Buffer.from(String(index))]), target);
  }

  const steered = paths.filter(isSteered);
  const [awaited, leaks] = [new Set(steered), new Set<Path>()];
  const buffer = Buffer.alloc(64);
  const collect = (site: Site, fd: number): void => {
    for (let length = receive(fd, buffer); length >= 0; length = receive(fd, buffer)) {
      const path = paths[Number.parseInt(buffer.toString("latin1", token.length, length), 10)];
      if (path?.to !== site) continue;
      awaited.delete(path);
      if (stamped.compare(buffer, 0, token.length) !== 0) leaks.add(path);
    }
  };
  const receivers = new Set(paths.map(({ to }) => to));
  const leastMs = steered.length < paths.length ? DETOUR_MS : 0;
  for (let begunMs = performance.now(), waitedMs = 0; waitedMs < (awaited.size > 0 ? roundMs : leastMs); ) {
    await sleep(1);
    waitedMs = performance.now() - begunMs;
    for (const site of receivers) for (const { fd } of site.sockets.values()) collect(site, fd);
  }
  return leaks.size === 0 && steered.length > 0 && awaited.size === steered.length ? undefined : [...leaks];
}

function isSteered({ from, to, source, destination }: Path): boolean {
  return from.addresses.includes(source.address) && to.addresses.includes(destination.address);
}

function isOnLink({ cidr, family }: NetworkInterfaceInfo, destination: NetworkInterfaceInfo): boolean {
  if (cidr === null || family !== destination.family) return false;
  const [address = "", prefix] = cidr.split("/");
  const type = family === "IPv4" ? "ipv4" : "ipv6";
  const subnet = new BlockList();
  subnet.addSubnet(address, Number(prefix), type);
  return subnet.check(destination.address, type);
}

function describeLeak(path: Path): string {
  const { from, to, destination } = path;
  const isOnClusterNetwork = to.interfaces.some(
    (it) => it.mac === destination.mac && to.addresses.includes(it.address),
  );
  const way = isOnClusterNetwork ? `over ${destination.family}` : "over another network that they share";
  return `${from.name ?? from.id} still reaches ${to.name ?? to.id} ${way}`;
}
