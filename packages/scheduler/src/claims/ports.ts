import type { ClaimAsk, PortAsk } from "@steppe/model";
import type { Claims, Node } from "@steppe/proto";
import { addressFor, type HoldingsOverlay, type HostAddress, type NodeNetworks } from "@steppe/state";

/** Number of random ports to try before falling back to a linear scan. */
const PROBES = 20;

/** The dynamic ports assigned to one allocation so far. Keys of `ports` combine the address's index and the port. */
interface Given {
  readonly ports: Set<number>;
  /** By address: the port at which the linear scan resumes. No lower port is free. */
  readonly lowest: Map<HostAddress, number>;
}

/**
 * Checks and assigns the ports of one task group. Dynamic ports are chosen at random, so that concurrent workers rarely
 * choose the same port.
 */
export class PortChooser {
  readonly #asks: readonly PortAsk[];
  readonly #holdings: HoldingsOverlay;
  /** Whether the group requests only dynamic, group-level ports on the "default" host network. */
  readonly isPlain: boolean;
  /** The collision message for each requested port, built once because a static port can collide on many nodes. */
  readonly #collisions: readonly string[];
  /** The requests for each static port number. A group can request the same number on several addresses. */
  readonly #byValue: ReadonlyMap<number, readonly PortAsk[]>;
  #random: number;

  constructor({ ports }: ClaimAsk, holdings: HoldingsOverlay, seed: number) {
    this.#asks = ports;
    this.#holdings = holdings;
    this.#collisions = ports.map(({ label, value }) => `network: reserved port collision ${label}=${value}`);
    this.#byValue = Map.groupBy(
      ports.filter(({ value }) => value !== 0),
      ({ value }) => value,
    );
    this.isPlain = ports.every((it) => it.value === 0 && it.task === "" && it.hostNetwork === "default");
    this.#random = seed >>> 0;
  }

  /** Fast check that reads only the node columns and nearly always suffices. If it fails, `lacking` decides. */
  surelyFits(slot: number): boolean {
    return this.isPlain && this.#holdings.freeDynamicLeast(slot) >= this.#asks.length;
  }

  /** The reason why the node cannot provide the requested ports, or undefined if it can. */
  lacking(slot: number, networks: NodeNetworks, node: Node): string | undefined {
    if (!networks.valid) return "network: invalid node";
    /** Addresses already found to have enough free dynamic ports. */
    const ample: HostAddress[] = [];
    for (let i = 0; i < this.#asks.length; i++) {
      const ask = this.#asks[i] as PortAsk;
      const address = addressFor(networks, ask, node);
      if (address === undefined) return noAddress(ask);
      if (ask.value === 0) {
        if (ample.includes(address)) continue;
        if (!this.#hasDynamic(slot, networks, address, node)) return "network: dynamic port selection failed";
        ample.push(address);
      } else if (!ask.shared && this.#collides(slot, ask, address, networks, node)) {
        return this.#collisions[i];
      }
    }
    return undefined;
  }

  /** Fills in one allocation's ports and host IPs, without reserving them. The node must have passed `lacking`. */
  give(slot: number, networks: NodeNetworks, node: Node, { Ports, HostIPs }: Claims): void {
    const given: Given = { ports: new Set(), lowest: new Map() };
    for (let i = 0; i < this.#asks.length; i++) {
      const ask = this.#asks[i] as PortAsk;
      const address = addressFor(networks, ask, node);
      if (address === undefined) throw new Error("a slot was chosen that has no address for a port");
      HostIPs[i] = address.ip;
      Ports[i] = ask.value || this.#choose(slot, networks, address, given);
    }
  }

  #choose(slot: number, networks: NodeNetworks, address: HostAddress, { ports, lowest }: Given): number {
    const { dynamicMin: min, dynamicMax: max } = networks;
    const take = (port: number) => {
      const key = 2 ** 16 * address.place + port;
      const isFree = this.#isFree(slot, address, port) && !ports.has(key) && !this.#byValue.has(port);
      if (isFree) ports.add(key);
      return isFree;
    };
    for (let probe = 0; probe < PROBES; probe++) {
      const port = min + this.#next(max - min + 1);
      if (take(port)) return port;
    }
    let port = lowest.get(address) ?? min;
    while (port <= max && !take(port)) port += 1;
    if (port > max) throw new Error("a port was chosen on a node that has none left");
    lowest.set(address, port + 1);
    return port;
  }

  /**
   * Fast path that reserves dynamic ports on the "default" host network. It reads only the node columns, because the
   * objects of thousands of nodes rarely stay in the CPU cache. Returns false and reserves nothing if the random probes
   * for any port fail.
   */
  takePlain(slot: number, into: number[]): boolean {
    const range = this.#holdings.dynamicRange(slot);
    if (range === undefined) return false;
    const span = range.max - range.min + 1;
    for (let i = 0; i < this.#asks.length; i++) {
      let probe = 0;
      let port: number;
      do {
        if (probe++ === PROBES) {
          while (i-- > 0) this.#holdings.returnDynamic(slot, range, into[i] as number);
          return false;
        }
        port = range.min + this.#next(span);
      } while (!this.#holdings.takeDynamic(slot, range, port));
      into[i] = port;
    }
    return true;
  }

  #hasDynamic(slot: number, networks: NodeNetworks, address: HostAddress, node: Node): boolean {
    const { ip } = address;
    let wanted = this.#asks.filter((ask) => ask.value === 0 && addressFor(networks, ask, node)?.ip === ip).length;
    for (let port = networks.dynamicMin; port <= networks.dynamicMax && wanted > 0; port++) {
      // For simplicity, the group's static port numbers are excluded on every address.
      if (this.#isFree(slot, address, port) && !this.#byValue.has(port)) wanted -= 1;
    }
    return wanted === 0;
  }

  #collides(slot: number, ask: PortAsk, address: HostAddress, networks: NodeNetworks, node: Node): boolean {
    const rivals = this.#byValue.get(ask.value) ?? [];
    const first = rivals.find((other) => addressFor(networks, other, node)?.ip === address.ip);
    return first !== ask || !this.#isFree(slot, address, ask.value);
  }

  #isFree(slot: number, address: HostAddress, port: number): boolean {
    return !address.reserved.has(port) && !this.#holdings.isPortHeld(slot, address, port);
  }

  /** A pseudo-random integer below `bound`, from xorshift. */
  #next(bound: number): number {
    let x = this.#random || 0x9e3779b9;
    x ^= x << 13;
    x ^= x >>> 17;
    x ^= x << 5;
    this.#random = x >>> 0;
    return this.#random % bound;
  }
}

function noAddress({ task, hostNetwork }: PortAsk): string {
  return task === "" ? `network: no addresses available for ${hostNetwork} network` : "network: no networks available";
}
