// The names by which a Compose project's containers find each other. Pure.
import { own } from "@steppe/model";
import { extraHostsOf, type Model, type Replica, replicasOf } from "./model.ts";
import type { Network } from "./networks.ts";

/**
 * The container's DNS names on this network in the user's original project. The cluster's copy of the project renames
 * containers and networks, so the copy must add these names as aliases.
 */
export function namesOn({ key, name: network }: Network, { id, name, service }: Replica, project: string): string[] {
  const { container_name: container = `${project}-${id}`, hostname = [] } = service;
  const names = [name, container, hostname, own(service.networks, key)?.aliases ?? []].flat();
  return [...new Set([...names, ...names.map((it) => `${it}.${network}`)])];
}

/**
 * The container's links, as `TARGET:ALIAS`. Includes the alias `PROJECT-TARGET-N` that Compose adds to each link, where
 * N is the linking container's number.
 */
export function linksOf({ service, number }: Replica, { name: project, services }: Model): string[] {
  return (service.links ?? []).flatMap((link) => {
    const [target = "", alias = target] = link.split(":");
    // If the target has several replicas, the numbered name must keep referring to one replica.
    const numbered = replicasOf(own(services, target) ?? {}) === 1 ? [`${project}-${target}-${number}`] : [];
    return [alias, ...numbered].map((it) => `${target}:${it}`);
  });
}

/**
 * Entries for the /etc/hosts of `viewer`, so that a crashed container's name still resolves: Docker's DNS forgets a
 * container that is down. A name gets an entry only if it refers to exactly one container, which is not `viewer`.
 */
export function pinnedHosts(
  viewer: Replica,
  networks: readonly Network[],
  model: Model,
  isPinned: (replica: Replica) => boolean,
): string[] {
  const [{ service }, { name: project = "" }] = [viewer, model];
  const priorityOf = ({ key }: Network): number => own(service.networks, key)?.gw_priority ?? 0;
  const records = networks
    .filter(({ addresses }) => addresses.has(viewer.id))
    .sort((a, b) => priorityOf(b) - priorityOf(a))
    .flatMap((network) =>
      network.members.flatMap((replica) =>
        namesOn(network, replica, project).map((name) => ({
          name,
          replica,
          address: network.addresses.get(replica.id),
        })),
      ),
    );
  const ownEntries = extraHostsOf(service).map((it) => it.split(/[=:]/, 1)[0]?.toLowerCase());
  const links = linksOf(viewer, model).map((it) => it.split(":"));
  // Add no /etc/hosts entry for a name that the container's own `extra_hosts` or `links` define, unless a link's alias
  // is just its target's service name or default container name. A link's alias applies on every network, whereas the
  // target may have the same name as a network alias on only some networks.
  const isTaken = (name: string, { name: owner, id }: Replica): boolean =>
    ownEntries.includes(name) ||
    links.some(
      ([target, alias = ""]) =>
        alias.toLowerCase() === name && (target !== owner || ![owner, `${project}-${id}`].includes(alias)),
    );
  const byName = new Map<string, typeof records>();
  for (const record of records) {
    const name = record.name.toLowerCase();
    byName.set(name, [...(byName.get(name) ?? []), record]);
  }
  return [...byName].flatMap(([name, [first, ...others]]) => {
    if (
      first === undefined ||
      first.replica.id === viewer.id ||
      isTaken(name, first.replica) ||
      !isPinned(first.replica)
    )
      return [];
    return others.every(({ replica }) => replica.id === first.replica.id) ? `${first.name}:${first.address}` : [];
  });
}
