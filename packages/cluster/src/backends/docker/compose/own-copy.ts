// The user's project as the cluster runs it: on the cluster's network, with no name of the original. Pure.
import { own } from "@steppe/model";
import type { ComposeService } from "../../../faults/compose-services.ts";
import { COMPOSE_LABELS, JOINED_LABELS } from "../emulator/protocol.ts";
import {
  aliasesOf,
  fixedPort,
  hasSeparation,
  isTcp,
  type Model,
  networksOf,
  type Port,
  type ServiceModel,
} from "./model.ts";

export interface Site {
  /** Of the copy. Compose names its containers, volumes and built images after it. */
  readonly name: string;
  readonly network: string;
  /** The address of the nth service. */
  address(n: number): string;
}

interface Member {
  readonly placed: ComposeService;
  readonly service: ServiceModel;
  readonly networks: readonly string[];
  readonly address: string | undefined;
}

/** For `docker compose --file`. */
export function ownCopy(model: Model, services: readonly ComposeService[], site: Site): object {
  const isSeparated = hasSeparation(model);
  // A machine has the same address after a crash, and a store may have recorded it.
  const members = services.map((placed, n): Member => {
    const service = own(model.services, placed.name) as ServiceModel;
    const networks = networksOf(service);
    return {
      placed,
      service,
      networks,
      address: placed.replicas === 1 && networks.length > 0 ? site.address(n) : undefined,
    };
  });
  const copyOf = (member: Member): object => {
    const { placed, service, networks, address } = member;
    const attachment = { aliases: aliasesOf(service), ipv4_address: address };
    return {
      ...service,
      container_name: undefined,
      profiles: undefined,
      labels: {
        ...service.labels,
        [JOINED_LABELS.cluster]: placed.region && site.network,
        [JOINED_LABELS.region]: placed.region,
        [JOINED_LABELS.process]: undefined,
        [COMPOSE_LABELS.machine]: placed.machine,
        [COMPOSE_LABELS.networks]: isSeparated ? networks.join(",") : undefined,
      },
      networks: networks.length === 0 ? undefined : { default: attachment },
      extra_hosts: [...listOf(service.extra_hosts), ...hostsFor(member, members)],
      ports: service.ports?.map((port) => publishedOnLoopback(port, placed)),
    };
  };
  const volumes = Object.entries(model.volumes ?? {});
  return {
    ...model,
    name: site.name,
    services: Object.fromEntries(members.map((it) => [it.placed.name, copyOf(it)])),
    networks: { default: { name: site.network, external: true } },
    volumes: Object.fromEntries(volumes.map(([key, it]) => [key, { ...it, name: undefined, external: undefined }])),
  };
}

/** The name of a crashed machine still resolves, whereas Docker's DNS forgets a container that is down. */
function hostsFor({ networks }: Member, members: readonly Member[]): string[] {
  const names = members
    .filter((it) => it.networks.some((name) => networks.includes(name)))
    .flatMap(({ placed, service, address }) =>
      [...new Set([placed.name, ...aliasesOf(service)])].map((name) => ({ name, address })),
    );
  const isUnique = (name: string): boolean => names.filter((it) => it.name === name).length === 1;
  return names.flatMap(({ name, address }) => (address !== undefined && isUnique(name) ? `${name}:${address}` : []));
}

/** Compose has printed `extra_hosts` as a map, and as a list. */
function listOf(hosts: ServiceModel["extra_hosts"] = []): readonly string[] {
  return Array.isArray(hosts) ? hosts : Object.entries(hosts).map((pair) => pair.join(":"));
}

function publishedOnLoopback(port: Port, { published }: ComposeService): Port {
  const actual = isTcp(port) ? published.find(({ wanted }) => wanted === fixedPort(port))?.actual : undefined;
  return { host_ip: "127.0.0.1", ...port, ...(actual !== undefined && { published: String(actual) }) };
}
