// Rewrites the user's Compose project into the cluster's copy, which shares no Docker names with the original. Pure.
import { own } from "@steppe/model";
import type { ComposeService } from "../../../faults/compose-services.ts";
import { COMPOSE_LABELS, JOINED_LABELS } from "../emulator/protocol.ts";
import { builtAs } from "./builds.ts";
import {
  allReplicas,
  extraHostsOf,
  isReplaced,
  type Model,
  type Port,
  type Replica,
  type ServiceModel,
} from "./model.ts";
import { linksOf, namesOn, pinnedHosts } from "./names.ts";
import type { Network } from "./networks.ts";
import { onLoopback } from "./ports.ts";
import type { PrivateVolumes } from "./private-volumes.ts";
import { SECRETS_LABEL, secretPaths } from "./secrets.ts";
import { dropsRoutes, withOwnRoutes } from "./traefik.ts";

export interface Site {
  /** The copy's project name, after which Compose names containers, volumes and built images. */
  readonly name: string;
  /** The name of the cluster's network. */
  readonly cluster: string;
  readonly networks: readonly Network[];
  readonly volumes: PrivateVolumes;
  readonly movedPorts: ReadonlyMap<Port, number>;
  readonly pinsNames: boolean;
}

/**
 * The Compose model that creates replica `number` of each service. A Compose file cannot give the replicas of a service
 * different names and addresses, so the cluster scales each service up one replica at a time.
 */
export function ownCopy(original: Model, services: readonly ComposeService[], site: Site, number: number): object {
  const model = withOwnRoutes(original, site.name, site.networks);
  const { name: project = "" } = model;
  const replicas = allReplicas(model);
  const isPinned = ({ name }: Replica): boolean => !services.some((it) => it.name === name && it.completes);
  const attachmentsOf = (replica: Replica): [string, object][] =>
    site.networks.flatMap((network) => {
      const ipv4_address = network.addresses.get(replica.id);
      const given = own(replica.service.networks, network.key);
      // Skip the first name, the service's, which Compose adds itself.
      const aliases = namesOn(network, replica, project).slice(1);
      return ipv4_address === undefined
        ? []
        : [[network.key, { ...given, aliases, ipv4_address, ipv6_address: undefined }]];
    });
  const copyOf = (placed: ComposeService): object => {
    const service = own(model.services, placed.name) as ServiceModel;
    const scale = Math.min(number, placed.replicas);
    const replica = replicas.find((it) => it.name === placed.name && it.number === scale);
    const pinned = replica && site.pinsNames ? pinnedHosts(replica, site.networks, model, isPinned) : [];
    return {
      ...service,
      ...builtAs(`${site.name}-${placed.name.toLowerCase()}`, service),
      container_name: undefined,
      external_links: undefined,
      profiles: undefined,
      scale: undefined,
      deploy: { ...service.deploy, replicas: scale },
      labels: {
        ...service.labels,
        [JOINED_LABELS.cluster]: placed.region && site.cluster,
        [JOINED_LABELS.region]: placed.region,
        [JOINED_LABELS.process]: undefined,
        [COMPOSE_LABELS.machine]: placed.machine,
        [SECRETS_LABEL]: secretPaths(service),
      },
      networks: replica && service.networks ? Object.fromEntries(attachmentsOf(replica)) : service.networks,
      links: replica && service.links && linksOf(replica, model),
      extra_hosts: [...extraHostsOf(service), ...pinned],
      ports: service.ports?.map((port) => onLoopback(port, site.movedPorts)),
      volumes: service.volumes?.map((mount) => site.volumes.mounts.get(mount) ?? mount),
    };
  };
  return {
    ...model,
    name: site.name,
    services: Object.fromEntries(services.map((it) => [it.name, copyOf(it)])),
    networks: Object.fromEntries(site.networks.map(({ key, copyName }) => [key, { name: copyName, external: true }])),
    volumes: Object.fromEntries([
      ...Object.entries(model.volumes ?? {}).map(([key, it]) => [
        key,
        isReplaced(it) ? {} : { ...it, name: undefined },
      ]),
      ...[...site.volumes.names].map(([key, name]) => [key, { name, external: true }]),
    ]),
  };
}

/**
 * Summarizes the routine ways in which the cluster's copy of the project differs from the user's original. Other
 * differences are reported separately, as warnings.
 */
export function describeCopy(model: Model, name: string, pinsNames: boolean, copiesFiles = false): string {
  const { services, volumes = {} } = model;
  const ports = Object.values(services).flatMap((it) => it.ports ?? []);
  const traits = [
    `is the project ${name}`,
    Object.keys(volumes).length > 0 && "has new volumes",
    copiesFiles && "writes to copies of your files",
    ports.some(({ host_ip }) => host_ip === undefined) && "publishes ports on 127.0.0.1",
    dropsRoutes(model) && "has no Traefik routes",
    pinsNames && "pins its containers' names in /etc/hosts",
  ];
  return `The copy ${new Intl.ListFormat("en").format(traits.filter((it) => it !== false))}`;
}
