// The network that an allocation's tasks share. It is created before the first task starts, and removed after the last.
import type { Logger } from "@steppe/model";
import { type AllocationUpdate, AllocNetworkStatus } from "@steppe/proto";
import { driverOf, type GroupNetwork, type NetworkManager } from "../../drivers/driver.ts";
import type { CniNetworks } from "../../networks/cni-networks.ts";
import { networkRequest } from "../../networks/group-network.ts";
import type { PrestartStep } from "../../task/prestart.ts";
import type { Allocation, AllocHook } from "../hook.ts";
import { groupVariables } from "../task-context.ts";

export interface NetworkDeps {
  /** The node's ways to create networks without a driver. Each is undefined if the node does not support it. */
  readonly networks: { readonly own: NetworkManager | undefined; readonly cni: CniNetworks | undefined };
  readonly logger: Logger;
}

export class NetworkHook implements AllocHook {
  /** Undefined until the network has been created. */
  current: GroupNetwork | undefined;
  readonly #alloc: Allocation;
  readonly #logger: Logger;
  readonly #mode: string;
  readonly #manager: NetworkManager | undefined;
  #opening: Promise<GroupNetwork> | undefined;

  constructor(alloc: Allocation, { networks: { own, cni }, logger }: NetworkDeps) {
    const { group, drivers } = alloc.place;
    this.#alloc = alloc;
    this.#logger = logger;
    this.#mode = group.Networks[0]?.Mode || "host";
    const ofTasks = group.Tasks.map((task) => driverOf(task, drivers)?.networks).find((it) => it !== undefined);
    const base = ofTasks ?? own ?? [...drivers.values()].find(({ networks }) => networks !== undefined)?.networks;
    const isPlain = this.#mode === "bridge" || this.#mode === "none";
    this.#manager = base && cni?.serves(this.#mode) ? cni.on(base) : isPlain ? base : undefined;
  }

  prestart(): PrestartStep {
    return { name: "network", run: async () => (this.#mode === "host" ? {} : { network: await this.#open() }) };
  }

  /** Removes the network, even if a previous agent process created it. A replacement may need the same ports. */
  async postrun(): Promise<void> {
    try {
      if (this.#mode !== "host") await this.#manager?.close(this.#alloc.place.assigned.ID);
    } catch (err) {
      this.#logger.warn({ err }, "failed to remove the task group's network");
    }
  }

  report(update: AllocationUpdate): void {
    if (this.current === undefined) return;
    const { device = "eth0", address } = this.current;
    update.NetworkStatus = AllocNetworkStatus.create({ InterfaceName: device, Address: address });
  }

  /** The first task to start creates the network while the others wait. Later starts recreate it if it is gone. */
  async #open(): Promise<GroupNetwork> {
    if (this.#manager === undefined) throw new Error(`network mode "${this.#mode}" is not supported on this node`);
    const { place } = this.#alloc;
    const request = networkRequest(place.group, place.assigned, place.node, groupVariables(place));
    this.#opening ??= this.#manager.open(request).finally(() => {
      this.#opening = undefined;
    });
    const network = { hostname: request.hostname, ...(await this.#opening) };
    const isNew = this.current?.address !== network.address;
    this.current = network;
    if (isNew) this.#alloc.dispatch({ kind: "changed" });
    return network;
  }
}
