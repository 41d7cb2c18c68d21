import { type ClaimAsk, claimAskOf, type DeviceAsk, isDeviceKind } from "@steppe/model";
import type { AllocatedDeviceResource, Claims, Node, Placements, TaskGroup } from "@steppe/proto";
import type { State } from "../state.ts";
import type { AllocationState } from "../tables/allocations.ts";
import { instanceKey, instanceKeys } from "../tables/holdings.ts";
import { HoldingsOverlay } from "../tables/holdings-overlay.ts";
import { addressFor } from "../tables/node-networks.ts";
import type { AllocationView } from "../view.ts";

/** The ports, devices and cores that a placement claims (undefined for none), or "refused" if any is unavailable. */
export type RowClaims = { readonly claims: Claims | undefined } | "refused";

const NOTHING: RowClaims = { claims: undefined };

/** Tracks the ports, devices and cores that a plan frees and takes on each node, and checks placements against them. */
export class ClaimCheck {
  readonly #state: State;
  readonly #overlay: HoldingsOverlay;

  constructor(state: State, stopped: ReadonlySet<AllocationView>) {
    this.#state = state;
    this.#overlay = new HoldingsOverlay(state.nodes);
    for (const { NodeID, Claims } of stopped) this.#overlay.free(state.nodes.slot(NodeID), Claims);
  }

  /**
   * Reads the claims of one placement. Refuses them if a port, device or core is in use at this point of the log, or
   * the node does not offer it.
   */
  read(group: TaskGroup, placements: Placements, row: number, slot: number): RowClaims {
    const ask = claimAskOf(group);
    if (ask.isEmpty) return NOTHING;
    const node = this.#state.nodes.nodes[slot];
    const claims = node && this.#portsOf(ask, placements, row, slot, node);
    if (claims === undefined || !this.#devicesFit(ask.devices, claims.Devices, slot, node as Node)) return "refused";
    if (!this.#coresFit(ask.coreCount, claims.Cores, slot)) return "refused";
    return { claims };
  }

  /** Frees the claims of preempted allocations, so that the preempting placement can take them. */
  free(slot: number, victims: readonly AllocationState[]): void {
    for (const { Claims } of victims) this.#overlay.free(slot, Claims);
  }

  restore(slot: number, victims: readonly AllocationState[]): void {
    for (const { Claims } of victims) this.#overlay.restore(slot, Claims);
  }

  take(slot: number, claims: Claims | undefined): void {
    this.#overlay.take(slot, claims);
  }

  #portsOf(ask: ClaimAsk, placements: Placements, row: number, slot: number, node: Node): Claims | undefined {
    const networks = this.#state.nodes.networks[slot];
    if (networks === undefined || (ask.ports.length > 0 && !networks.valid)) return undefined;
    const Cores = placements.Cores.slice(row * ask.coreCount, (row + 1) * ask.coreCount);
    const claims: Claims = { Ports: [], HostIPs: [], Devices: placements.Devices[row]?.Devices ?? [], Cores };
    /** The (address, port) pairs that this placement has claimed so far, to detect duplicates. */
    const given = new Set<number>();
    let dynamic = row * ask.dynamicPorts;
    for (const it of ask.ports) {
      const address = addressFor(networks, it, node);
      const isDynamic = it.value === 0;
      const port = isDynamic ? (placements.DynamicPorts[dynamic++] ?? 0) : it.value;
      if (address === undefined) return undefined;
      if (isDynamic && (port < networks.dynamicMin || port > networks.dynamicMax)) return undefined;
      const key = 2 ** 16 * address.place + port;
      const taken = address.reserved.has(port) || this.#overlay.isPortHeld(slot, address, port) || given.has(key);
      if (taken && !it.shared) return undefined;
      given.add(key);
      claims.Ports.push(port);
      claims.HostIPs.push(address.ip);
    }
    return claims;
  }

  #coresFit(count: number, given: readonly number[], slot: number): boolean {
    const cores = this.#state.nodes.cores[slot] ?? [];
    return (
      given.length === count &&
      new Set(given).size === count &&
      given.every((core) => cores.includes(core) && !this.#overlay.isCoreHeld(slot, core))
    );
  }

  #devicesFit(
    asks: readonly DeviceAsk[],
    given: readonly AllocatedDeviceResource[],
    slot: number,
    node: Node,
  ): boolean {
    const keys = instanceKeys(given);
    return (
      given.length === asks.length &&
      new Set(keys).size === keys.length &&
      keys.every((key) => !this.#overlay.isDeviceHeld(slot, key)) &&
      asks.every((ask, i) => satisfiesRequest(ask, given[i] as AllocatedDeviceResource, node))
    );
  }
}

/** Whether the assigned devices match the request in name and count, and exist on the node and are healthy. */
function satisfiesRequest({ request, count }: DeviceAsk, given: AllocatedDeviceResource, node: Node): boolean {
  if (given.DeviceIDs.length !== count || !isDeviceKind(request.Name, given)) return false;
  const healthy = new Set<string>();
  for (const kind of node.NodeResources?.Devices ?? []) {
    for (const { ID, Healthy } of kind.Instances) if (Healthy) healthy.add(instanceKey(kind, ID));
  }
  return given.DeviceIDs.every((id) => healthy.has(instanceKey(given, id)));
}
