import { type ClaimAsk, claimAskOf } from "@steppe/model";
import type { AllocatedDeviceResource, Claims, TaskGroup } from "@steppe/proto";
import type { HoldingsOverlay, NodeColumns } from "@steppe/state";
import { DeviceRequest } from "../feasible/device.ts";
import type { Scratch } from "../scratch.ts";
import { type ChosenDevices, chooseDevices } from "./devices.ts";
import { PortChooser } from "./ports.ts";

/** An allocation's claims as a plan records them. Host IPs are omitted, because the state derives them again. */
export type Taken = Pick<Claims, "Ports" | "Devices" | "Cores">;

const NONE: AllocatedDeviceResource[] = [];

const NO_DEVICES = "devices: no devices match request";

/** Chooses ports, devices and whole cores for allocations of one group, and marks them taken as the plan grows. */
export class Claimant {
  readonly isEmpty: boolean;
  /** Whether any device request of the group has a weighted affinity. */
  readonly hasPreference: boolean;
  readonly #ask: ClaimAsk;
  readonly #nodes: NodeColumns;
  readonly #holdings: HoldingsOverlay;
  readonly #ports: PortChooser;
  readonly #requests: readonly DeviceRequest[];
  /** The group needs only dynamic ports on the "default" host network, which allows the fast path of `PortChooser`. */
  readonly #onlyPlainPorts: boolean;
  /** The result of `take`, reused for each allocation because one pass can place thousands. */
  readonly #taken: Claims = { Ports: [], HostIPs: [], Devices: NONE, Cores: [] };

  constructor(group: TaskGroup, nodes: NodeColumns, holdings: HoldingsOverlay, seed: number) {
    this.#ask = claimAskOf(group);
    this.#nodes = nodes;
    this.#holdings = holdings;
    this.#ports = new PortChooser(this.#ask, holdings, seed);
    this.#requests = this.#ask.devices.map((ask) => new DeviceRequest(ask));
    this.#onlyPlainPorts = this.#ports.isPlain && this.#requests.length === 0 && this.#ask.coreCount === 0;
    this.isEmpty = this.#ask.isEmpty;
    this.hasPreference = this.#requests.some(({ totalWeight }) => totalWeight > 0);
  }

  fits(slot: number): boolean {
    if (this.isEmpty || (this.#onlyPlainPorts && this.#ports.surelyFits(slot))) return true;
    return this.lacking(slot) === undefined;
  }

  /** Filters `slots` to the nodes that have the requested ports, devices and cores free. */
  fitting(slots: Int32Array, scratch: Scratch): Int32Array {
    if (this.isEmpty) return slots;
    const into = scratch.ints(slots.length);
    let length = 0;
    for (let i = 0; i < slots.length; i++) {
      const slot = slots[i] as number;
      if (this.fits(slot)) into[length++] = slot;
    }
    return into.subarray(0, length);
  }

  /** The resource that is exhausted on the node, named as in `DimensionExhausted`. Undefined if the group fits. */
  lacking(slot: number): string | undefined {
    if (this.isEmpty) return undefined;
    if (this.#ask.coreCount > 0 && !this.#hasCores(slot)) return "cores";
    if (this.#requests.length === 0 && this.#ports.surelyFits(slot)) return undefined;
    const node = this.#nodes.nodes[slot];
    const networks = this.#nodes.networks[slot];
    if (node === undefined || networks === undefined) return "network: invalid node";
    const lacking = this.#ask.ports.length === 0 ? undefined : this.#ports.lacking(slot, networks, node);
    if (lacking !== undefined || this.#requests.length === 0) return lacking;
    return this.#chooseDevices(slot) === undefined ? NO_DEVICES : undefined;
  }

  /**
   * Reserves ports, devices and cores for the next allocation, on a node where `fits` is true. Returns undefined if the
   * group needs none. The next call overwrites the result; only its `Devices` array is safe to keep.
   */
  take(slot: number): Taken | undefined {
    if (this.isEmpty) return undefined;
    const claims = this.#taken;
    if (this.#onlyPlainPorts && this.#ports.takePlain(slot, claims.Ports)) return claims;
    const node = this.#nodes.nodes[slot];
    const networks = this.#nodes.networks[slot];
    if (node === undefined || networks === undefined) return undefined;
    claims.Devices = this.#chooseDevices(slot)?.devices ?? NONE;
    this.#ports.give(slot, networks, node, claims);
    this.#takeCores(slot, claims.Cores);
    this.#holdings.take(slot, claims);
    return claims;
  }

  /** Releases a stopped allocation's claims, which need not match the group's current version. Undone by `restore`. */
  free(slot: number, claims: Claims | undefined): void {
    this.#holdings.free(slot, claims);
  }

  restore(slot: number, claims: Claims | undefined): void {
    this.#holdings.restore(slot, claims);
  }

  /** Affinity score, from -1 to 1, of the devices that the node would assign. NaN without device affinities. */
  preference(slot: number): number {
    if (!this.hasPreference) return Number.NaN;
    const total = this.#requests.reduce((sum, { totalWeight }) => sum + totalWeight, 0);
    return (this.#chooseDevices(slot)?.weight ?? 0) / total;
  }

  #hasCores(slot: number): boolean {
    let lacking = this.#ask.coreCount;
    for (const core of this.#nodes.cores[slot] ?? []) {
      if (!this.#holdings.isCoreHeld(slot, core) && --lacking === 0) return true;
    }
    return false;
  }

  /** Fills `into` with the lowest-numbered free cores. */
  #takeCores(slot: number, into: number[]): void {
    into.length = 0;
    if (this.#ask.coreCount === 0) return;
    for (const core of this.#nodes.cores[slot] ?? []) {
      if (into.length === this.#ask.coreCount) return;
      if (!this.#holdings.isCoreHeld(slot, core)) into.push(core);
    }
  }

  #chooseDevices(slot: number): ChosenDevices | undefined {
    if (this.#requests.length === 0) return undefined;
    const kinds = this.#nodes.nodes[slot]?.NodeResources?.Devices ?? [];
    return chooseDevices(this.#requests, kinds, (key) => this.#holdings.isDeviceHeld(slot, key));
  }
}
