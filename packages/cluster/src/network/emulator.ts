// The network emulator, one per bridge, for both processes and containers. To impair a link, the emulator gives the
// sender a permanent neighbour (ARP) entry that maps the receiver's IP address to the emulator's MAC address. It then
// forwards the frames that it receives.
//
// 1. A link without a fault bypasses the emulator, and open connections follow a changed neighbour entry at once.
// 2. While any link may be impaired, all neighbour entries are permanent and no station (a network namespace on the
//    bridge) answers ARP. So a new container reaches nothing until the emulator knows it, and its first packets wait in
//    its own kernel.
// 3. While no link is impaired, the stations have their original settings.
//
// Neighbour entries need no root, netem, route, firewall rule or device, so they also work in Docker Desktop's virtual
// machine, and leave the host's network alone. A packet socket needs no access to /dev/net/tun, and passes TCP segments
// in bulk.
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { type NetworkInterfaceInfo, networkInterfaces } from "node:os";
import { Worker } from "node:worker_threads";
import type { Rule } from "../links/rules.ts";
import { type Network, type Station, TOKEN_BYTES } from "./forwarder.ts";
import { LinkModel } from "./link-model.ts";
import { addRoute, ifPresent, inNamespace, packetSocket, pinnedNeighbours, setNeighbours } from "./linux.ts";
import { type Endpoint, probe } from "./probe.ts";

export interface Member extends Station {
  /** The path of the member's network namespace. */
  readonly namespace: string;
  /** The member's addresses on other networks, which may also appear in its packets on this network. */
  readonly otherAddresses?: readonly string[] | undefined;
  /**
   * The member's Compose networks, only in clusters that Steppe 0.3.0 created. Members with disjoint lists cannot
   * communicate.
   */
  readonly networks?: readonly string[] | undefined;
}

export interface EmulatorOptions extends Pick<Network, "latency" | "gateway"> {
  /** The name of the emulator's interface on the bridge. `mac` is that interface's address. */
  readonly device: string;
  readonly mac: string;
}

/** The value of `arp_ignore` for which no ARP request is answered. */
const IGNORE_ALL = 8;
/** No interface has this MAC address, so frames sent to it are lost. */
const NOWHERE = "02:00:00:00:00:00";
/** Marks the control datagrams of `probe.ts`, which the emulator forwards under any fault. */
const TOKEN = randomBytes(TOKEN_BYTES);

export class Emulator {
  /** Resolves once the forwarding thread has started, so that its startup no longer delays frames. */
  readonly ready: Promise<unknown>;
  readonly #options: EmulatorOptions;
  readonly #thread: Worker;

  constructor(options: EmulatorOptions) {
    this.#options = options;
    this.#thread = new Worker(new URL("./emulator-thread.js", import.meta.url), {
      workerData: packetSocket(options.device),
    });
    this.ready = once(this.#thread, "message");
  }

  /** Applies the network faults in `rules` to the bridge's members. They are in effect as soon as the call returns. */
  apply(members: readonly Member[], rules: readonly Rule[]): void {
    const stations = members.flatMap((it) => [it, ...(it.otherAddresses ?? []).map((address) => ({ ...it, address }))]);
    const network: Network = { ...this.#options, stations, rules, token: TOKEN };
    // Configure the forwarding thread before redirecting traffic, since it drops the packets of unknown addresses.
    this.#thread.postMessage(network);
    const model = new LinkModel(network);
    const isActive =
      rules.length > 0 || network.latency !== undefined || members.some((it) => it.networks ?? it.silence);
    for (const member of members) {
      // A powered-off member also gets a neighbour entry for its own address, so that packets to itself are dropped
      // too. `hub-process.ts` routes those packets through the member's interface instead of loopback.
      const receivers = members.filter((to) => to !== member || member.silence);
      const macOf = (to: Member): string => {
        if (areSeparated(member, to) || member.silence === "unplugged" || to.silence === "unplugged") return NOWHERE;
        // Send packets for the emulator's own interface nowhere. The kernel would deliver them directly, so the
        // forwarding thread could not drop them.
        if (member.silence) return to === member || to.mac === network.mac ? NOWHERE : network.mac;
        return isImpaired(model, member, to) ? network.mac : to.mac;
      };
      const macs = new Map(receivers.map((to) => [to.address, macOf(to)]));
      if (member.silence && network.gateway !== undefined) macs.set(network.gateway, NOWHERE);
      this.#steer(member, isActive ? macs : undefined);
    }
  }

  /** Removes the members' permanent neighbour entries, and lets them answer ARP again. */
  release(members: readonly Member[]): void {
    for (const member of members) this.#steer(member, undefined);
  }

  #steer({ namespace, address, mac }: Member, macs: ReadonlyMap<string, string> | undefined): void {
    ifPresent(() =>
      inNamespace(namespace, () => {
        // Verify the namespace by its interface: the path contains a PID, which another process may have reused.
        const device = findInterface((it) => it.address === address && it.mac === mac)?.name;
        if (device === undefined) return;
        // Point the neighbour entries of members that have left the network at the emulator, in case a new container
        // reuses one of their addresses.
        const leftOver = macs && this.#options.mac;
        const pinned = pinnedNeighbours(device).map(
          (it) => [it, it === this.#options.gateway ? undefined : leftOver] as const,
        );
        setNeighbours(device, new Map([...pinned, ...(macs ?? [])]));
        writeFileSync(`/proc/sys/net/ipv4/conf/${device}/arp_ignore`, String(macs ? IGNORE_ALL : 0));
      }),
    );
  }
}

/** Tests the active rules with real packets. Resolves with a message for each path that escapes the rules. */
export async function testRules(endpoints: () => readonly Endpoint[], rules: readonly Rule[]): Promise<string[]> {
  const forPackets = rules.filter(({ reachesTasks }) => reachesTasks);
  return forPackets.length === 0 ? [] : await probe(endpoints, forPackets, TOKEN);
}

/** Routes each address through its gateway, in the namespace that has an interface with this MAC address. */
export function addRoutes(namespace: string, mac: string, gateways: ReadonlyMap<string, string>): void {
  ifPresent(() =>
    inNamespace(namespace, () => {
      if (findInterface((it) => it.mac === mac) === undefined) return;
      for (const [address, gateway] of gateways) addRoute(address, gateway);
    }),
  );
}

/** Finds an interface in this thread's current network namespace. */
export function findInterface(
  matches: (info: NetworkInterfaceInfo) => boolean,
): (NetworkInterfaceInfo & { readonly name: string }) | undefined {
  const all = Object.entries(networkInterfaces()).flatMap(([name, infos = []]) => infos.map((it) => ({ ...it, name })));
  return all.find(matches);
}

function areSeparated({ networks: one }: Member, { networks: other }: Member): boolean {
  return one !== undefined && other !== undefined && !one.some((name) => other.includes(name));
}

function isImpaired(model: LinkModel, sender: Station, receiver: Station): boolean {
  const owners = ({ controlPorts = {} }: Station): string[] => Object.values(controlPorts);
  const links = [
    { from: sender.id, to: receiver.id, isControl: false },
    ...owners(sender).map((from) => ({ from, to: receiver.id, isControl: true })),
    ...owners(receiver).map((to) => ({ from: sender.id, to, isControl: true })),
  ];
  return links.some((link) => model.isImpaired(link));
}
