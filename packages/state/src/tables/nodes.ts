import { computedClass, coreSpeed, reservableCores } from "@steppe/model";
import type { Claims, Node } from "@steppe/proto";
import type { AllocationState, Ask } from "./allocations.ts";
import { Holdings } from "./holdings.ts";
import { type DynamicRange, NetworkReader, type NodeNetworks } from "./node-networks.ts";

/**
 * Nodes in columnar form. Each node has a slot, its position in every column, so that a scheduling pass over all nodes
 * touches only a few typed arrays. After a purge, `nodes[slot]` is undefined until the slot is reused.
 *
 * Units: CPU in MHz, memory and disk in MB. Capacity is a node's resources minus its reserved resources.
 */
export class NodeTable {
  /** A token that is replaced whenever a node changes. Caches derived only from nodes are valid until then. */
  revision: object = {};
  /** By slot: the `revision` of the node's last change. Unlike the node itself, it is cheap for a cache to keep. */
  readonly revisions: object[] = [];
  /** The number of slots ever used. Columns are valid below this position. */
  length = 0;
  readonly slotOf: Map<string, number> = new Map();
  readonly nodes: (Node | undefined)[] = [];
  /** By slot: the node ID, kept even after a purge. Lets a plan list its nodes without reading the node objects. */
  readonly ids: string[] = [];
  /** All allocations of the node in a slot, terminal ones too. */
  readonly allocations: Set<AllocationState>[] = [];
  /** The sets of `allocations`, by node ID. A purged node's set stays until its allocations are deleted. */
  readonly #allocationsOf: Map<string, Set<AllocationState>> = new Map();
  cpu: Float64Array = new Float64Array(0);
  memory: Float64Array = new Float64Array(0);
  disk: Float64Array = new Float64Array(0);
  usedCpu: Float64Array = new Float64Array(0);
  usedMemory: Float64Array = new Float64Array(0);
  usedDisk: Float64Array = new Float64Array(0);
  /** MHz of one core. */
  coreMhz: Float64Array = new Float64Array(0);
  /** By slot: the cores that tasks can reserve. */
  readonly cores: (readonly number[])[] = [];
  /** 1 = ready, eligible and not draining: may take placements. */
  usable: Uint8Array = new Uint8Array(0);
  /** By slot: the addresses and ports that the node offers. */
  readonly networks: (NodeNetworks | undefined)[] = [];
  /** By slot: the dynamic port range on the host network "default", if any. Equal ranges may share one object. */
  readonly dynamicRanges: (DynamicRange | undefined)[] = [];
  /** By slot: ports and devices in use; undefined where there are none. */
  readonly holdings: (Holdings | undefined)[] = [];
  /** By slot: the number of unreserved dynamic ports on the host network "default". */
  dynamicPorts: Int32Array = new Int32Array(0);
  /** By slot: the number of ports that allocations hold, over all addresses. */
  portsHeld: Int32Array = new Int32Array(0);
  /** By slot: the computed class. */
  readonly #classes: string[] = [];
  readonly #freeSlots: number[] = [];
  readonly #networkReader = new NetworkReader();
  #countsStopping = false;

  get(id: string): Node | undefined {
    const slot = this.slotOf.get(id);
    return slot === undefined ? undefined : this.nodes[slot];
  }

  slot(id: string): number {
    return this.slotOf.get(id) ?? -1;
  }

  get size(): number {
    return this.slotOf.size;
  }

  /** Adds or replaces a node, and returns its slot. A replaced node keeps its allocations and resource usage. */
  put(node: Node): number {
    this.revision = {};
    let slot = this.slotOf.get(node.ID);
    if (slot === undefined) {
      slot = this.#freeSlots.pop() ?? this.length++;
      this.#grow(slot + 1);
      this.slotOf.set(node.ID, slot);
      this.allocations[slot] = this.#setOf(node.ID);
      this.#clearUse(slot);
      this.coreMhz[slot] = coreSpeed(node.NodeResources);
    }
    if (!sameNetworks(node, this.nodes[slot])) this.#readNetworks(slot, node);
    this.nodes[slot] = node;
    this.revisions[slot] = this.revision;
    this.ids[slot] = node.ID;
    this.#readCores(slot, node);
    const capacity = capacityOf(node);
    this.cpu[slot] = capacity.cpu;
    this.memory[slot] = capacity.memoryMb;
    this.disk[slot] = capacity.diskMb;
    this.usable[slot] = isUsable(node) ? 1 : 0;
    this.#classes[slot] = node.ComputedClass || computedClass(node);
    return slot;
  }

  remove(id: string): void {
    const slot = this.slotOf.get(id);
    if (slot === undefined) return;
    this.revision = {};
    this.slotOf.delete(id);
    if (this.allocationsOf(id).size === 0) this.#allocationsOf.delete(id);
    this.nodes[slot] = undefined;
    this.networks[slot] = undefined;
    this.dynamicRanges[slot] = undefined;
    this.dynamicPorts[slot] = 0;
    this.allocations[slot] = new Set();
    this.usable[slot] = 0;
    this.cpu[slot] = 0;
    this.memory[slot] = 0;
    this.disk[slot] = 0;
    this.#clearUse(slot);
    this.#freeSlots.push(slot);
  }

  /** `slot`: the slot of the allocation's node; negative if the node was purged. */
  addAllocation(allocation: AllocationState, slot: number): void {
    (this.allocations[slot] ?? this.#setOf(allocation.NodeID)).add(allocation);
  }

  removeAllocation(allocation: AllocationState): void {
    const set = this.#setOf(allocation.NodeID);
    set.delete(allocation);
    if (set.size === 0 && !this.slotOf.has(allocation.NodeID)) this.#allocationsOf.delete(allocation.NodeID);
  }

  allocationsOf(nodeId: string): ReadonlySet<AllocationState> {
    return this.#allocationsOf.get(nodeId) ?? NO_ALLOCATIONS;
  }

  /** Whether the allocation's resources, ports, devices, cores and volumes count as in use. */
  isHolder({ terminal, clientTerminal }: Pick<AllocationState, "terminal" | "clientTerminal">): boolean {
    return this.#countsStopping ? !clientTerminal : !terminal;
  }

  /**
   * From now on, a stopped allocation is a holder until it has ended. A node's usage can then exceed its capacity, as
   * a replacement is counted beside the allocation that it waits for.
   */
  countStopping(): void {
    if (this.#countsStopping) return;
    this.#countsStopping = true;
    for (const slot of this.slotOf.values())
      for (const it of this.allocations[slot] ?? []) if (it.isStopping) this.hold(slot, it.Ask, it.Claims);
  }

  take(slot: number, ask: Ask): void {
    this.usedCpu[slot] = (this.usedCpu[slot] as number) + this.cpuOf(slot, ask);
    this.usedMemory[slot] = (this.usedMemory[slot] as number) + ask.memoryMb;
    this.usedDisk[slot] = (this.usedDisk[slot] as number) + ask.diskMb;
  }

  free(slot: number, ask: Ask): void {
    this.usedCpu[slot] = (this.usedCpu[slot] as number) - this.cpuOf(slot, ask);
    this.usedMemory[slot] = (this.usedMemory[slot] as number) - ask.memoryMb;
    this.usedDisk[slot] = (this.usedDisk[slot] as number) - ask.diskMb;
  }

  /** The MHz that an allocation takes on the node in `slot`, including its reserved cores. */
  cpuOf(slot: number, { cpu, cores }: Ask): number {
    return cores === 0 ? cpu : cpu + cores * (this.coreMhz[slot] as number);
  }

  /** Marks an allocation's resources, ports, devices and cores as in use. */
  hold(slot: number, ask: Ask, claims: Claims | undefined): void {
    this.take(slot, ask);
    if (claims === undefined) return;
    let holdings = this.holdings[slot];
    if (holdings === undefined) {
      holdings = new Holdings();
      this.holdings[slot] = holdings;
    }
    holdings.add(claims);
    this.portsHeld[slot] = (this.portsHeld[slot] as number) + claims.Ports.length;
  }

  release(slot: number, ask: Ask, claims: Claims | undefined): void {
    this.free(slot, ask);
    const holdings = this.holdings[slot];
    if (holdings === undefined || claims === undefined) return;
    holdings.remove(claims);
    this.portsHeld[slot] = (this.portsHeld[slot] as number) - claims.Ports.length;
    if (holdings.isEmpty) this.holdings[slot] = undefined;
  }

  className(slot: number): string {
    return this.#classes[slot] as string;
  }

  #setOf(nodeId: string): Set<AllocationState> {
    let set = this.#allocationsOf.get(nodeId);
    if (set === undefined) {
      set = new Set();
      this.#allocationsOf.set(nodeId, set);
    }
    return set;
  }

  #readNetworks(slot: number, node: Node): void {
    const networks = this.#networkReader.read(node);
    this.networks[slot] = networks;
    this.dynamicRanges[slot] = this.#networkReader.rangeOf(networks);
    this.dynamicPorts[slot] = networks.valid ? (networks.byDefault?.dynamicPorts ?? 0) : 0;
  }

  /** Updates the node's cores. If their speed changed, corrects `usedCpu` for the cores that allocations reserve. */
  #readCores(slot: number, node: Node): void {
    this.cores[slot] = reservableCores(node);
    const speed = coreSpeed(node.NodeResources);
    const faster = speed - (this.coreMhz[slot] as number);
    this.coreMhz[slot] = speed;
    if (faster === 0) return;
    for (const it of this.allocations[slot] ?? []) {
      if (this.isHolder(it)) this.usedCpu[slot] = (this.usedCpu[slot] as number) + it.Ask.cores * faster;
    }
  }

  #clearUse(slot: number): void {
    this.portsHeld[slot] = 0;
    this.holdings[slot] = undefined;
    this.usedCpu[slot] = 0;
    this.usedMemory[slot] = 0;
    this.usedDisk[slot] = 0;
  }

  #grow(length: number): void {
    if (length <= this.cpu.length) return;
    const size = Math.max(64, 2 * this.cpu.length, length);
    const widen = (column: Float64Array) => {
      const wider = new Float64Array(size);
      wider.set(column);
      return wider;
    };
    this.cpu = widen(this.cpu);
    this.memory = widen(this.memory);
    this.disk = widen(this.disk);
    this.usedCpu = widen(this.usedCpu);
    this.usedMemory = widen(this.usedMemory);
    this.usedDisk = widen(this.usedDisk);
    this.coreMhz = widen(this.coreMhz);
    const usable = new Uint8Array(size);
    usable.set(this.usable);
    this.usable = usable;
    this.dynamicPorts = widenNumbers(this.dynamicPorts, size);
    this.portsHeld = widenNumbers(this.portsHeld, size);
  }
}

function widenNumbers(column: Int32Array, size: number): Int32Array {
  const wider = new Int32Array(size);
  wider.set(column);
  return wider;
}

/** Compares by identity, which suffices because a status change reuses the resource objects that the agent reported. */
function sameNetworks(node: Node, before: Node | undefined): boolean {
  return (
    before !== undefined &&
    node.NodeResources === before.NodeResources &&
    node.ReservedResources === before.ReservedResources &&
    node.Resources === before.Resources &&
    node.Reserved === before.Reserved
  );
}

const NO_ALLOCATIONS: ReadonlySet<AllocationState> = new Set();

export function isUsable(node: Node): boolean {
  return node.Status === "ready" && node.SchedulingEligibility !== "ineligible" && !node.Drain;
}

/** What a node offers to allocations: its resources less its own reserve. Old agents report only `Resources`. */
export function capacityOf(node: Node): Omit<Ask, "cores"> {
  const { NodeResources: has, ReservedResources: keeps, Resources: had, Reserved: kept } = node;
  return {
    cpu: (has?.Cpu?.CpuShares ?? had?.CPU ?? 0) - (keeps?.Cpu?.CpuShares ?? kept?.CPU ?? 0),
    memoryMb: (has?.Memory?.MemoryMB ?? had?.MemoryMB ?? 0) - (keeps?.Memory?.MemoryMB ?? kept?.MemoryMB ?? 0),
    diskMb: (has?.Disk?.DiskMB ?? had?.DiskMB ?? 0) - (keeps?.Disk?.DiskMB ?? kept?.DiskMB ?? 0),
  };
}
