// A Compose service is only on the networks that its file gives it. To let the services and the rest of the cluster
// reach each other, every other container on the cluster's network joins each project network as a "guest". Guests take
// addresses from the top of a subnet, so they never take the address of a service that is down.

import { createMutex } from "@steppe/concurrency";
import { own } from "@steppe/model";
import { addressesIn } from "../subnet.ts";
import { getFromEngine, postToEngine } from "./engine.ts";
import { COMPOSE_LABELS, composeNameOf, type Settings } from "./protocol.ts";

export interface ProjectNetwork {
  readonly Name: string;
  readonly Labels: Readonly<Record<string, string>>;
  readonly IPAM: { readonly Config: readonly [{ readonly Subnet: string; readonly Gateway: string }] };
}

interface Attachment {
  readonly IPAMConfig: { readonly IPv4Address?: string } | null;
  readonly Aliases: readonly string[] | null;
}

interface Guest {
  readonly Id: string;
  readonly Name?: string;
  readonly NetworkSettings?: { readonly Networks: Readonly<Record<string, Attachment>> };
}

interface Listed {
  readonly Id: string;
  readonly Names: readonly [string];
  readonly State: string;
  readonly Created: number;
}

export function listProjectNetworks({ network }: Settings): Promise<ProjectNetwork[]> {
  return getFromEngine("/networks", { label: [`com.docker.compose.project=${composeNameOf(network)}`] });
}

export function isService(name: string, { network }: Settings): boolean {
  return name.startsWith(`${composeNameOf(network)}-`);
}

export class Guests {
  readonly #settings: Settings;
  readonly #networks: readonly ProjectNetwork[];
  readonly #inOrder = createMutex();
  /** The IDs of the containers that have been attached to all of the project's networks. */
  readonly #attached = new Set<string>();

  constructor(settings: Settings, networks: readonly ProjectNetwork[]) {
    this.#settings = settings;
    this.#networks = networks;
  }

  /**
   * Attaches the containers on the cluster's network, other than the Compose services, to the project's networks, even
   * if they have not started yet. Resolves with a message per failure.
   */
  async attach(): Promise<string[]> {
    return this.#networks.length === 0 ? [] : await this.#inOrder(() => this.#attach());
  }

  async #attach(): Promise<string[]> {
    const { network: home, unattached = [] } = this.#settings;
    const listed = (await getFromEngine<Listed[]>("/containers/json", { network: [home] }))
      .filter(({ Names: [name] }) => !isService(name.slice(1), this.#settings) && !unattached.includes(name.slice(1)))
      .filter(({ State }) => State !== "removing" && State !== "dead")
      // Oldest first, so that the cluster's own emulator and router containers get an address even in a small subnet.
      .sort((a, b) => a.Created - b.Created);
    if (listed.every(({ Id }) => this.#attached.has(Id))) return [];
    const guests = await Promise.all(listed.map(({ Id }) => getFromEngine<Guest>(`/containers/${Id}/json`)));
    const spares = this.#networks.map((network) => ({ network, addresses: spareAddresses(network, guests) }));
    const failures = guests.map(async ({ Id, Name = "", NetworkSettings }) => {
      const aliases = own(NetworkSettings?.Networks, home)?.Aliases;
      if (aliases === undefined) return [];
      const missing = spares.filter(({ network }) => own(NetworkSettings?.Networks, network.Name) === undefined);
      const planned = missing.map(({ network, addresses }) => ({ network, address: addresses.next().value }));
      const reasons: string[] = [];
      for (const { network, address } of planned) {
        await connect(Id, network, address, aliases).catch(({ message }: Error) =>
          reasons.push(`${Name.slice(1)} could not join the network ${network.Name}: ${message}`),
        );
      }
      if (reasons.length === 0) this.#attached.add(Id);
      return reasons;
    });
    return (await Promise.all(failures)).flat();
  }
}

function* spareAddresses(
  { Name, Labels, IPAM }: ProjectNetwork,
  guests: readonly Guest[],
): Generator<string, undefined> {
  const [{ Subnet }] = IPAM.Config;
  const taken = new Set([
    ...(Labels[COMPOSE_LABELS.reserved] ?? "").split(","),
    ...guests.map((it) => own(it.NetworkSettings?.Networks, Name)?.IPAMConfig?.IPv4Address),
  ]);
  for (const address of addressesIn(Subnet, Subnet, "highest")) if (!taken.has(address)) yield address;
}

async function connect(
  Container: string,
  { Name, IPAM }: ProjectNetwork,
  IPv4Address: string | undefined,
  Aliases: Attachment["Aliases"],
): Promise<void> {
  if (IPv4Address === undefined) throw new Error(`the subnet ${IPAM.Config[0].Subnet} has no address left`);
  await postToEngine(`/networks/${Name}/connect`, {
    Container,
    EndpointConfig: { IPAMConfig: { IPv4Address }, Aliases },
  });
}
