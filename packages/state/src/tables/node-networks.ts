import { type PortAsk, parsePortRanges, resolveTarget } from "@steppe/model";
import type { Node } from "@steppe/proto";
import { PortSet } from "./port-set.ts";

/** Nomad's default dynamic port range, for nodes that report none. */
const DYNAMIC_MIN = 20_000;
const DYNAMIC_MAX = 32_000;

/** An address of a node, with the ports that the node reserves on it. */
export interface HostAddress {
  readonly ip: string;
  /** Position among the node's addresses. */
  readonly place: number;
  readonly reserved: PortSet;
  /** The number of dynamic ports that are not reserved. */
  readonly dynamicPorts: number;
}

/** The limit on addresses per node on which ports are assigned; far more than a real node has. */
const ADDRESSES_MAX = 63;

/** The addresses and ports that a node offers. Immutable: replaced when the node reports different networks. */
export interface NodeNetworks {
  /** The first address of each host network, by the network's name. */
  readonly byAlias: ReadonlyMap<string, HostAddress>;
  /** The host network "default", which nearly all ports are on. */
  readonly byDefault: HostAddress | undefined;
  /** The node's main address, used for legacy task-level networks. */
  readonly main: HostAddress | undefined;
  /** The distinct IP addresses of `byAlias` and `main`. */
  readonly addresses: readonly string[];
  /** Dynamic ports, both ends included. */
  readonly dynamicMin: number;
  readonly dynamicMax: number;
  /** False if the node's reserved ports cannot be parsed. No ports are then assigned on the node. */
  readonly valid: boolean;
}

/** The inclusive dynamic port range of one address, and its reserved ports. */
export interface DynamicRange {
  readonly min: number;
  readonly max: number;
  readonly reserved: PortSet;
  /** Position among the node's addresses. */
  readonly place: number;
}

/** Derives `NodeNetworks` from nodes. Nodes that reserve the same ports share one `PortSet`. */
export class NetworkReader {
  readonly #reserved: Map<string, PortSet | undefined> = new Map();
  /** The last result of `rangeOf`, kept for reuse: consecutive nodes usually have the same range. */
  #lastRange: DynamicRange | undefined = undefined;

  read({ NodeResources: has, ReservedResources: keeps, Resources: had, Reserved: kept }: Node): NodeNetworks {
    const dynamicMin = has?.MinDynamicPort || DYNAMIC_MIN;
    const dynamicMax = has?.MaxDynamicPort || DYNAMIC_MAX;
    // Old agents list their reserved ports under `Reserved.Networks`.
    const older = (kept?.Networks ?? []).flatMap((it) => [...it.ReservedPorts, ...it.DynamicPorts]);
    const everywhere = keeps?.Networks?.ReservedHostPorts || older.map(({ Value }) => Value).join(",");
    let valid = true;
    const addresses: string[] = [];
    const address = (ip: string, more: string): HostAddress | undefined => {
      if (!addresses.includes(ip)) {
        if (addresses.length === ADDRESSES_MAX) return undefined;
        addresses.push(ip);
      }
      const reserved = this.#portsOf([everywhere, more].filter((it) => it !== "").join(","));
      valid &&= reserved !== undefined;
      const ports = reserved ?? new PortSet();
      const span = Math.max(0, dynamicMax - dynamicMin + 1);
      const place = addresses.indexOf(ip);
      return { ip, place, reserved: ports, dynamicPorts: span - ports.countWithin(dynamicMin, dynamicMax) };
    };
    const byAlias = new Map<string, HostAddress>();
    for (const { Alias, Address, ReservedPorts } of (has?.NodeNetworks ?? []).flatMap((it) => it.Addresses)) {
      const found = byAlias.has(Alias) ? undefined : address(Address, ReservedPorts);
      if (found !== undefined) byAlias.set(Alias, found);
    }
    const networks = has !== undefined && has.Networks.length > 0 ? has.Networks : (had?.Networks ?? []);
    const main = networks.find(({ Device, IP }) => Device !== "" && IP !== "");
    const mainAddress = main && address(main.IP, "");
    const byDefault = byAlias.get("default");
    return { byAlias, byDefault, main: mainAddress, addresses, dynamicMin, dynamicMax, valid };
  }

  /** The dynamic port range of the host network "default". */
  rangeOf({ byDefault, dynamicMin: min, dynamicMax: max, valid }: NodeNetworks): DynamicRange | undefined {
    if (!valid || byDefault === undefined || max < min) return undefined;
    const { reserved, place } = byDefault;
    const last = this.#lastRange;
    if (last?.min === min && last.max === max && last.reserved === reserved && last.place === place) return last;
    this.#lastRange = { min, max, reserved, place };
    return this.#lastRange;
  }

  #portsOf(text: string): PortSet | undefined {
    if (this.#reserved.has(text)) return this.#reserved.get(text);
    const ranges = parsePortRanges(text);
    const ports = ranges && new PortSet();
    for (const [from, to] of ranges ?? []) {
      for (let port = from; port <= to; port++) if (ports?.has(port) === false) ports.add(port);
    }
    if (this.#reserved.size >= TEXTS_MAX) this.#reserved.clear();
    this.#reserved.set(text, ports);
    return ports;
  }
}

/** The limit on cached reserved-port strings. Nearly all nodes report the same string. */
const TEXTS_MAX = 256;

/** The node's address on which the requested port is assigned; undefined if the node has no such address. */
export function addressFor(networks: NodeNetworks, ask: PortAsk, node: Node): HostAddress | undefined {
  if (ask.task !== "") return networks.main;
  if (ask.hostNetwork === "default") return networks.byDefault;
  const alias = resolveTarget(ask.hostNetwork, node);
  return alias === undefined ? undefined : networks.byAlias.get(alias);
}
