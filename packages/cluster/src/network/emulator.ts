// The network emulator, for processes and for containers. Each bridge has one. To impair a link, it gives
// the sender a permanent neighbour entry with its own MAC address for the receiver, and forwards what it then gets.
//
// 1. A link without a fault never passes through it, and open connections follow a changed entry at once.
// 2. While any link may be impaired, all entries are permanent and no station answers ARP. So a container that has just
//    started reaches nobody until it is known, and its first packets wait in its own kernel.
// 3. Otherwise the stations are left as they were found.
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
  /** The path of its network namespace. */
  readonly namespace: string;
  /** Those that it has on other networks, which its packets on this one may have too. */
  readonly otherAddresses?: readonly string[] | undefined;
  /** Two members that both have networks reach each other only if they share one. Only a cluster of 0.3.0 has them. */
  readonly networks?: readonly string[] | undefined;
}

export interface EmulatorOptions extends Pick<Network, "latency" | "gateway"> {
  /** Its interface on the bridge, and the MAC address of that. */
  readonly device: string;
  readonly mac: string;
}

/** The value of `arp_ignore` for which no request is answered. */
const IGNORE_ALL = 8;
/** No interface has this MAC address. */
const NOWHERE = "02:00:00:00:00:00";
/** Marks the controls of `probe.ts`. */
const TOKEN = randomBytes(TOKEN_BYTES);

export class Emulator {
  /** Resolves when frames are forwarded without the delay of its start. */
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

  /** When it returns, the rules are in effect for these members. */
  apply(members: readonly Member[], rules: readonly Rule[]): void {
    const stations = members.flatMap((it) => [it, ...(it.otherAddresses ?? []).map((address) => ({ ...it, address }))]);
    const network: Network = { ...this.#options, stations, rules, token: TOKEN };
    // The thread goes first, since it drops the packets of a station that it does not know.
    this.#thread.postMessage(network);
    const model = new LinkModel(network);
    const isActive =
      rules.length > 0 || network.latency !== undefined || members.some((it) => it.networks ?? it.silence);
    for (const member of members) {
      // A silent member's own address gets an entry too: the hub routes that address out of the namespace.
      const receivers = members.filter((to) => to !== member || member.silence);
      const macOf = (to: Member): string => {
        if (areSeparated(member, to) || member.silence === "unplugged" || to.silence === "unplugged") return NOWHERE;
        // The kernel delivers a packet for the emulator's own interface, so the forwarder could not drop it.
        if (member.silence) return to === member || to.mac === network.mac ? NOWHERE : network.mac;
        return isImpaired(model, member, to) ? network.mac : to.mac;
      };
      const macs = new Map(receivers.map((to) => [to.address, macOf(to)]));
      if (member.silence && network.gateway !== undefined) macs.set(network.gateway, NOWHERE);
      this.#steer(member, isActive ? macs : undefined);
    }
  }

  /** Leaves them as they were found. */
  release(members: readonly Member[]): void {
    for (const member of members) this.#steer(member, undefined);
  }

  #steer({ namespace, address, mac }: Member, macs: ReadonlyMap<string, string> | undefined): void {
    ifPresent(() =>
      inNamespace(namespace, () => {
        // The process that named this namespace may have exited, and its PID may be another's.
        const device = findInterface((it) => it.address === address && it.mac === mac)?.name;
        if (device === undefined) return;
        // The address of a station that has left leads to the emulator, in case a new container gets it.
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

/** Tests rules that are in effect with real packets. Resolves with what still works despite them, in words. */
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

/** In this thread's network namespace. */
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
