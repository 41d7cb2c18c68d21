// Tracks Docker's running containers, and maps each container on the emulated networks to its machine: the ID by which
// faults target the container, such as `eu/client-1`.
import { createInterface } from "node:readline";
import { own } from "@steppe/model";
import type { Member } from "../../../network/emulator.ts";
import type { Endpoint } from "../../../network/probe.ts";
import { AGENT_LABEL } from "../../../tasks/container-tasks.ts";
import { getFromEngine, streamFromEngine } from "./engine.ts";
import { isService } from "./guests.ts";
import { COMPOSE_LABELS, INSTRUMENT_LABEL, isEmulated, joinedMachine, type Settings } from "./protocol.ts";

/**
 * Routes for a Compose service that is not on the cluster's network. For each container that is on both the cluster's
 * network and the service's, `gateways` maps its address on the cluster's network to its address on the service's.
 */
export interface Routes {
  readonly namespace: string;
  readonly mac: string;
  readonly gateways: ReadonlyMap<string, string>;
}

interface Leg {
  readonly network: string;
  readonly address: string;
  readonly mac: string;
}

interface Container {
  readonly Id: string;
  readonly Name: string;
  readonly State: { readonly Pid: number };
  readonly Config: { readonly Labels: Readonly<Record<string, string>> | null };
  readonly HostConfig: { readonly NetworkMode: string };
  readonly NetworkSettings: {
    readonly Networks: Readonly<Record<string, { IPAddress: string; MacAddress: string }>> | null;
  };
}

const EVENTS = { type: ["container", "network"], event: ["create", "start", "die", "connect", "disconnect"] };

export class Containers {
  readonly #settings: Settings;
  readonly #known: ReadonlyMap<string, Settings["containers"][string]>;
  readonly #running = new Map<string, Container>();
  /** The newest inspection in progress, by container ID. An older inspection may finish later, and is then ignored. */
  readonly #newest = new Map<string, Promise<unknown>>();
  readonly #machinesOff = new Set<string>();
  /** By container ID: the container's PID at the time of its power loss. */
  readonly #unplugged = new Map<string, number>();

  constructor(settings: Settings) {
    this.#settings = settings;
    this.#known = new Map(Object.entries(settings.containers));
  }

  membersOn(network: string): Member[] {
    return [...this.#running.values()].flatMap((container) => {
      const legs = this.#legsOf(container);
      const leg = legs.find((it) => it.network === network);
      if (leg === undefined) return [];
      const { address, mac } = leg;
      const otherAddresses = legs.flatMap((it) => (it === leg ? [] : it.address));
      const id = this.#machineOf(container);
      const controlPorts = this.#known.get(nameOf(container))?.controlPorts;
      const networks = container.Config.Labels?.[COMPOSE_LABELS.networks]?.split(",");
      const silence = this.#unplugged.has(container.Id) ? "unplugged" : undefined;
      return { id, controlPorts, address, otherAddresses, mac, networks, silence, namespace: namespaceOf(container) };
    });
  }

  /**
   * The containers between which test packets are sent to verify a network fault, including those that are only on
   * non-emulated networks. Skips containers without their own interface, which have no MAC address.
   */
  get endpoints(): Endpoint[] {
    return [...this.#running.values()].flatMap((container) => {
      const mac = Object.values(container.NetworkSettings.Networks ?? {})[0]?.MacAddress;
      const addresses = this.#legsOf(container).map(({ address }) => address);
      const id = this.#machineOf(container);
      const name = this.#known.has(nameOf(container)) ? undefined : nameOf(container);
      return mac && !this.#unplugged.has(container.Id)
        ? { id, name, mac, addresses, namespace: namespaceOf(container) }
        : [];
    });
  }

  /**
   * Compose services such as proxies need routes to the cluster's network, because tasks advertise their addresses
   * there.
   */
  get routes(): Routes[] {
    const all = [...this.#running.values()];
    const addressOn = (network: string, container: Container): string | undefined =>
      own(container.NetworkSettings.Networks ?? {}, network)?.IPAddress || undefined;
    const guests = all.filter((it) => !isService(nameOf(it), this.#settings));
    return all.flatMap((container) => {
      const [first] = this.#legsOf(container);
      if (first === undefined || addressOn(this.#settings.network, container) !== undefined) return [];
      const gateways = guests.flatMap((guest) => {
        const [address, gateway] = [addressOn(this.#settings.network, guest), addressOn(first.network, guest)];
        return address && gateway ? [[address, gateway] as const] : [];
      });
      return { namespace: namespaceOf(container), mac: first.mac, gateways: new Map(gateways) };
    });
  }

  get outsiders(): string[] {
    const hasOwnNetwork = ({ HostConfig }: Container): boolean => !/^(none$|container:)/.test(HostConfig.NetworkMode);
    const all = [...this.#running.values()].filter((it) => !this.#known.has(nameOf(it)));
    return all.filter((it) => this.#machineOf(it) && hasOwnNetwork(it) && this.#legsOf(it).length === 0).map(nameOf);
  }

  /** The machines that have lost power, and have not started again. */
  get machinesOff(): string[] {
    return [...this.#machinesOff];
  }

  async unplug(machines: readonly string[]): Promise<void> {
    // Finish pending inspections first, or a container that has just started would mark its machine as powered on.
    await Promise.all(this.#newest.values());
    for (const machine of machines) this.#machinesOff.add(machine);
    for (const it of this.#running.values()) if (this.#isOff(it)) this.#unplugged.set(it.Id, it.State.Pid);
  }

  plugIn(id: string): void {
    const container = this.#running.get(id);
    if (this.#unplugged.delete(id) && container !== undefined) this.#followPower(container);
  }

  /** Follows Docker's events, and resolves once the running containers are known. Exits if the event stream ends. */
  async follow(onChange: () => void): Promise<void> {
    const events = createInterface({ input: await streamFromEngine("/events", EVENTS) });
    events.on("close", () => process.exit(1));
    events.on("line", (line) => {
      const { Type, Actor } = JSON.parse(line);
      void this.#inspect(Type === "network" ? Actor.Attributes.container : Actor.ID).then(onChange);
    });
    const listed = await getFromEngine<{ Id: string }[]>("/containers/json");
    await Promise.all(listed.map(({ Id }) => this.#inspect(Id)));
  }

  async #inspect(id: string): Promise<void> {
    const inspection = getFromEngine<Partial<Container>>(`/containers/${id}/json`);
    this.#newest.set(id, inspection);
    const container = await inspection;
    if (this.#newest.get(id) !== inspection) return;
    this.#newest.delete(id);
    if (this.#unplugged.get(id) !== container.State?.Pid) this.#unplugged.delete(id);
    if (!container.State?.Pid) return void this.#running.delete(id);
    this.#running.set(id, container as Container);
    this.#followPower(container as Container);
  }

  /**
   * Marks a powered-off machine as on again when one of its containers starts. If that container is a task of the
   * docker driver, the machine stays off and the task's packets are dropped, because the agent may have requested the
   * start just before the power loss.
   */
  #followPower(container: Container): void {
    if (!this.#isOff(container) || this.#unplugged.has(container.Id)) return;
    if (own(container.Config.Labels ?? {}, AGENT_LABEL)) this.#unplugged.set(container.Id, container.State.Pid);
    else this.#machinesOff.delete(this.#machineOf(container) ?? "");
  }

  #isOff(container: Container): boolean {
    const isSpared = Object.hasOwn(container.Config.Labels ?? {}, INSTRUMENT_LABEL);
    return !isSpared && this.#machinesOff.has(this.#machineOf(container) ?? "");
  }

  #legsOf({ NetworkSettings }: Container): Leg[] {
    return Object.entries(NetworkSettings.Networks ?? {}).flatMap(
      ([network, { IPAddress: address, MacAddress: mac }]) =>
        address && isEmulated(network, this.#settings.network) ? { network, address, mac } : [],
    );
  }

  /** The ID by which faults target the container. A task's container has its node's ID, such as `eu/client-1`. */
  #machineOf(container: Container): string | undefined {
    const labels = container.Config.Labels ?? {};
    const node = this.#known.get(labels[AGENT_LABEL] ?? nameOf(container));
    return node?.id ?? joinedMachine(labels, this.#settings.network, nameOf(container));
  }
}

function namespaceOf({ State }: Container): string {
  return `/proc/${State.Pid}/ns/net`;
}

function nameOf({ Name }: Container): string {
  return Name.replace(/^\//, "");
}
