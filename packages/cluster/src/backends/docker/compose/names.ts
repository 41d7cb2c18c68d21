// The names by which a project's containers find each other. Pure.
import { own } from "@steppe/model";
import { extraHostsOf, type Model, type Replica, replicasOf } from "./model.ts";
import type { Network } from "./networks.ts";

/** All that Docker's DNS would know the container by on this network. The copy's containers and networks have other names. */
export function namesOn({ key, name: network }: Network, { id, name, service }: Replica, project: string): string[] {
  const { container_name: container = `${project}-${id}`, hostname = [] } = service;
  const names = [name, container, hostname, own(service.networks, key)?.aliases ?? []].flat();
  return [...new Set([...names, ...names.map((it) => `${it}.${network}`)])];
}

/** Compose gives the target of a link another alias: the project's name, the target's, and the linking container's number. */
export function linksOf({ service, number }: Replica, { name: project, services }: Model): string[] {
  return (service.links ?? []).flatMap((link) => {
    const [target = "", alias = target] = link.split(":");
    // Of several replicas, each keeps its own name.
    const numbered = replicasOf(own(services, target) ?? {}) === 1 ? [`${project}-${target}-${number}`] : [];
    return [alias, ...numbered].map((it) => `${target}:${it}`);
  });
}

/**
 * Entries for the container's /etc/hosts, so that the name of a crashed machine still resolves. Docker's DNS forgets a
 * container that is down. A name that could mean anything but one other container is left to Docker.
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
  // A link applies on every network, but the target may have the same alias on only some.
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
