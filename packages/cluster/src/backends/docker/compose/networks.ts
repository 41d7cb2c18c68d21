// Recreates a Compose project's networks for the cluster's copy of that project, so that Docker still decides DNS and
// reachability.
//
// 1. Docker orders networks by name to pick a DNS answer and the default route. The recreated networks are named so
//    that they keep that order.
// 2. The cluster's network serves as the project's first network, unless the first network has custom settings. The
//    cluster's own containers are also attached to the project's other networks (`emulator/guests.ts`).
// 3. Each container has a fixed address: a real machine keeps its address after a crash, and a database may store it.
//
// On one flat network, every rule of Docker's DNS and isolation would have to be imitated. Attaching the services to
// the cluster's network instead would let every service resolve every other, give an `internal` one a way out, and
// change the address that a store advertises. The cost of rule 2 is that a container that the user starts on the
// cluster's network is attached only a moment after its creation.
import { own } from "@steppe/model";
import { createNetwork, createOnFreeSubnet } from "../docker-network.ts";
import { COMPOSE_LABELS } from "../emulator/protocol.ts";
import { addressesIn } from "../subnet.ts";
import type { ClusterProject } from "./cluster-project.ts";
import { allReplicas, type Model, type NetworkModel, type Pool, type Replica } from "./model.ts";

export interface NetworkPlan {
  readonly key: string;
  /** The network's position in the order by which Docker picks a container's DNS answers and default route. */
  readonly index: number;
  /** The network's name under a plain `docker compose up`. */
  readonly name: string;
  readonly isInternal: boolean;
  readonly isOfCluster: boolean;
  readonly options: Readonly<Record<string, string>>;
  readonly pool: (Pool & { readonly subnet: string }) | undefined;
  readonly members: readonly Replica[];
  /** Warnings that describe how this network differs from the user's original. */
  readonly differences: readonly string[];
}

export interface Network extends NetworkPlan {
  readonly copyName: string;
  /** IP addresses by replica ID. */
  readonly addresses: ReadonlyMap<string, string>;
}

const BRIDGE_NAME = "com.docker.network.bridge.name";
const TRUSTED_INTERFACES = "com.docker.network.bridge.trusted_host_interfaces";
/**
 * The spare addresses that a subnet needs for Steppe's own containers: the network emulator, and the router that
 * proxies the links between processes.
 */
const GUESTS_MIN = 2;

/** Returns the networks in Docker's order of preference: internal networks last, and otherwise by name. */
export function planNetworks(model: Model): NetworkPlan[] {
  const replicas = allReplicas(model);
  const keys = new Set(Object.values(model.services).flatMap(({ networks = {} }) => Object.keys(networks)));
  const plans = [...keys].map((key) => {
    const given = own(model.networks, key) ?? {};
    const { external, driver = "bridge", name = `${model.name}_${key}` } = given;
    // Only a bridge keeps its settings. A macvlan network has the subnet of the user's LAN, and a bridge with that
    // subnet would take over the route to the LAN.
    const { driver_opts = {}, ipam } = external || driver !== "bridge" ? {} : given;
    const members = replicas.filter(({ service }) => Object.hasOwn(service.networks ?? {}, key));
    return {
      key,
      name,
      isInternal: given.internal ?? false,
      options: Object.fromEntries(Object.entries(driver_opts).filter(([option]) => option !== BRIDGE_NAME)),
      pool: ipam?.config?.find((it): it is Pool & { subnet: string } => it.subnet?.includes(".") ?? false),
      members,
      differences: [...differencesOf(given)].map((text) => `The Compose network ${key} ${text}`),
    };
  });
  plans.sort((a, b) => Number(a.isInternal) - Number(b.isInternal) || (a.name < b.name ? -1 : 1));
  return plans.map((it, n) => ({
    ...it,
    index: n,
    isOfCluster: n === 0 && !it.isInternal && it.pool === undefined && Object.keys(it.options).length === 0,
  }));
}

function* differencesOf({ external, driver = "bridge", enable_ipv6, driver_opts }: NetworkModel): Iterable<string> {
  if (external || driver !== "bridge")
    yield `is a new bridge network in place of your ${external ? "external" : driver} one: it has other addresses, and none of your other containers.`;
  if (enable_ipv6) yield "has no IPv6, which network faults would not reach.";
  if (own(driver_opts, BRIDGE_NAME) !== undefined)
    yield `has another interface name than ${own(driver_opts, BRIDGE_NAME)}.`;
}

/**
 * Creates the Compose project's networks. `createClusters` creates the cluster's own network, and resolves with a
 * function that returns the nth address that Compose services can have on that network.
 */
export async function createNetworks(
  plans: readonly NetworkPlan[],
  project: ClusterProject,
  createClusters: (flags: readonly string[]) => Promise<(n: number) => string>,
): Promise<Network[]> {
  const created = new Map<NetworkPlan, Network>();
  // Create networks with explicit subnets first, or Docker could assign those subnets to other networks.
  for (const plan of plans) {
    const network = plan.pool && (await createOnOwnSubnet(plan, plan.pool, project));
    if (network !== undefined) created.set(plan, network);
  }
  // Docker 28 drops packets from other bridges to addresses on the cluster's network, unless that network lists the
  // bridges as trusted interfaces.
  const bridges = plans.flatMap((it) => (it.isOfCluster ? [] : bridgeOf(it, project)));
  const addressAt = await createClusters(
    bridges.length === 0 ? [] : [`--opt=${TRUSTED_INTERFACES}=${bridges.join(":")}`],
  );
  for (const plan of plans.filter((it) => !created.has(it))) {
    const addresses = plan.isOfCluster && new Map(plan.members.map(({ id }, n) => [id, addressAt(n)]));
    created.set(plan, addresses ? { ...plan, copyName: project.name, addresses } : await createAnywhere(plan, project));
  }
  return plans.map((it) => created.get(it) as Network);
}

/** Creates the network on the subnet from the Compose file. Undefined if that subnet is taken or too small. */
async function createOnOwnSubnet(
  plan: NetworkPlan,
  pool: NonNullable<NetworkPlan["pool"]>,
  project: ClusterProject,
): Promise<Network | undefined> {
  const fixed = plan.members.flatMap(({ id, number, service }) => {
    const address = number === 1 ? own(service.networks, plan.key)?.ipv4_address : undefined;
    return address === undefined ? [] : [[id, address] as const];
  });
  const layout = layOut(plan, pool, new Map(fixed));
  if (layout === undefined) return undefined;
  const copyName = copyNameOf(plan, project);
  try {
    await createNetwork(copyName, [`--label=${project.composeLabel}`, bridgeFlag(plan, project), ...layout.flags]);
    return { ...plan, copyName, addresses: layout.addresses };
  } catch (error) {
    if (/overlap/i.test(String(error))) return undefined;
    throw error;
  }
}

async function createAnywhere(plan: NetworkPlan, project: ClusterProject): Promise<Network> {
  const layoutOn = (subnet: string): Layout => {
    const layout = layOut(plan, { subnet }, new Map());
    if (layout === undefined) throw new Error(`the Docker subnet ${subnet} is too small for the network ${plan.key}`);
    return layout;
  };
  const copyName = copyNameOf(plan, project);
  const subnet = await createOnFreeSubnet(copyName, project.composeLabel, (it) => [
    bridgeFlag(plan, project),
    ...layoutOn(it).flags,
  ]);
  const moved =
    plan.pool &&
    `The subnet ${plan.pool.subnet} is in use or has no room for Steppe's containers, so the Compose network ${plan.key} has ${subnet} instead. Fixed addresses are not kept, and a service that has one in its configuration will not reach it.`;
  return {
    ...plan,
    copyName,
    addresses: layoutOn(subnet).addresses,
    differences: [...plan.differences, ...(moved ? [moved] : [])],
  };
}

interface Layout {
  readonly addresses: ReadonlyMap<string, string>;
  /** Flags for `docker network create`. */
  readonly flags: readonly string[];
}

/** Assigns addresses in ascending order, as Docker does. Undefined if the subnet has too few. */
function layOut(
  { members, isInternal, options }: NetworkPlan,
  { subnet, ip_range: range = subnet, aux_addresses = {}, ...pool }: Pool & { readonly subnet: string },
  fixed: ReadonlyMap<string, string>,
): Layout | undefined {
  const [gateway = ""] = pool.gateway === undefined ? addressesIn(subnet, range, "lowest") : [pool.gateway];
  const reserved = new Set([gateway, ...Object.values(aux_addresses), ...fixed.values()]);
  const addresses = new Map(fixed);
  const unfixed = members.filter(({ id }) => !fixed.has(id));
  const free = firstFree(addressesIn(subnet, range, "lowest"), reserved, unfixed.length);
  for (const [n, address] of free.entries()) {
    addresses.set(unfixed[n]?.id ?? "", address);
    reserved.add(address);
  }
  const spare = firstFree(addressesIn(subnet, subnet, "highest"), reserved, GUESTS_MIN);
  if (free.length < unfixed.length || spare.length < GUESTS_MIN) return undefined;
  const flags = [
    `--subnet=${subnet}`,
    `--gateway=${gateway}`,
    `--internal=${isInternal}`,
    `--label=${COMPOSE_LABELS.reserved}=${[...reserved].join(",")}`,
    ...Object.entries(options).map((pair) => `--opt=${pair.join("=")}`),
  ];
  return { addresses, flags };
}

function firstFree(candidates: Iterable<string>, taken: ReadonlySet<string>, count: number): string[] {
  const free: string[] = [];
  for (const address of candidates) {
    if (free.length === count) break;
    if (!taken.has(address)) free.push(address);
  }
  return free;
}

function copyNameOf({ name }: NetworkPlan, { composeName }: ClusterProject): string {
  return `${composeName}_${name}`;
}

/** The interface name: at most 15 characters, with the `br-` prefix by which firewalls recognize Docker's bridges. */
function bridgeOf({ index }: NetworkPlan, { name }: ClusterProject): string {
  return `br-${name.slice(-8)}-${index}`;
}

function bridgeFlag(plan: NetworkPlan, project: ClusterProject): string {
  return `--opt=${BRIDGE_NAME}=${bridgeOf(plan, project)}`;
}
