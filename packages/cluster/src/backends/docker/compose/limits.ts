// What a Compose project asks for that a cluster cannot keep, or that would get round its faults.

import { statSync } from "node:fs";
import { own } from "@steppe/model";
import type { ComposeService } from "../../../faults/compose-services.ts";
import { type Model, type Mount, networksOf, type ServiceModel, sharedService } from "./model.ts";

export interface Limits {
  readonly refusals: readonly string[];
  readonly warnings: readonly string[];
}

type Subject = ComposeService & { readonly model: ServiceModel };

export function findLimits(model: Model, services: readonly ComposeService[]): Limits {
  const all = services.map((it) => ({ ...it, model: own(model.services, it.name) as ServiceModel }));
  const about = (find: (subject: Subject) => Iterable<string>): string[] =>
    all.flatMap((it) => [...find(it)].map((text) => `${it.name} ${text}`));
  return {
    refusals: about((it) => [
      ...networkRefusals(it, model),
      ...namespaceRefusals(it, all),
      ...storageRefusals(it, all),
    ]),
    warnings: about((it) => warnings(it, model)).map((it) => `The Compose service ${it}`),
  };
}

/** All services are on the cluster's one network, where only their separation is kept. */
function* networkRefusals({ model: service, region }: Subject, { networks = {} }: Model): Iterable<string> {
  const { network_mode: mode = "none", external_links = [] } = service;
  if (region !== undefined && mode !== "none" && sharedService(mode) === undefined)
    yield `has network_mode: ${mode}, which network faults do not reach: remove it, or give the service no region`;
  if (external_links.length > 0) yield "has external_links, to containers that are not part of the project";
  for (const [name, attachment] of Object.entries(service.networks ?? {})) {
    const { external, driver = "bridge" } = own(networks, name) ?? {};
    if (external) yield `is on the external network ${name}, which network faults do not reach`;
    else if (driver !== "bridge") yield `is on the ${driver} network ${name}, which network faults do not reach`;
    if (attachment?.ipv4_address ?? attachment?.ipv6_address)
      yield `has a fixed address on ${name}, but the cluster assigns the addresses: reach it by its name`;
  }
  const names = networksOf(service);
  if (names.length > 0 && names.every((name) => own(networks, name)?.internal))
    yield "is only on internal networks, but the cluster's network leads to the outside: remove `internal`";
}

function* namespaceRefusals({ model: service, region }: Subject, all: readonly Subject[]): Iterable<string> {
  const volumes = (service.volumes_from ?? []).map((it) => it.replace(/:r[ow]$/, ""));
  const shared = [
    ...(["network_mode", "ipc", "pid"] as const).map((key) => [key, service[key] ?? ""] as const),
    ...volumes.map((it) => ["volumes_from", it.includes(":") ? it : `service:${it}`] as const),
  ];
  for (const [key, value] of shared) {
    const other = all.find(({ name }) => name === sharedService(value));
    if (value.startsWith("container:")) yield `has ${key}: ${value}, which is not part of the project`;
    if (other !== undefined && other.region !== region)
      yield `shares its ${key} with ${other.name}, and no fault can separate the two: put them in one region`;
  }
}

/** What one region writes, another could read during a partition. */
function* storageRefusals({ model: service, region }: Subject, all: readonly Subject[]): Iterable<string> {
  for (const mount of region === undefined ? [] : writtenDirectories(service)) {
    const isSame = ({ type, source }: Mount): boolean => type === mount.type && source === mount.source;
    const reader = all.find((it) => (it.region ?? region) !== region && it.model.volumes?.some(isSame));
    if (reader !== undefined)
      yield `can write to ${mount.source}, which ${reader.name} in ${reader.region} would see through a partition: mount it read-only, or put both in one region`;
  }
}

function* warnings({ model: service, region }: Subject, { volumes = {} }: Model): Iterable<string> {
  if (region === undefined) yield "has no region, so it is outside all faults.";
  for (const { type, source = "" } of service.volumes ?? []) {
    if (type === "volume" && own(volumes, source)?.external)
      yield `gets an empty volume in place of your external volume ${source}.`;
    if (source.endsWith("/docker.sock"))
      yield "has the engine's socket. Containers that it starts are outside all faults.";
  }
  for (const { type, source = "" } of writtenDirectories(service)) {
    const { device, type: fileSystem } = own(volumes, source)?.driver_opts ?? {};
    const path = type === "bind" ? source : fileSystem === "tmpfs" ? undefined : device;
    if (path !== undefined) yield `can write to ${path}, which keeps its data from one run to the next.`;
  }
  if (region !== undefined && JSON.stringify(service.extra_hosts ?? "").includes("host-gateway"))
    yield "has a name for this machine. Connections to published ports are outside all faults.";
}

/** Single files are taken for configuration, which few files bother to mount read-only. */
function writtenDirectories({ volumes = [] }: ServiceModel): Mount[] {
  const isDirectory = (path: string): boolean => statSync(path, { throwIfNoEntry: false })?.isDirectory() ?? true;
  return volumes.filter(
    ({ type, source, read_only }) =>
      source !== undefined &&
      !read_only &&
      (type === "volume" || (type === "bind" && !source.endsWith(".sock") && isDirectory(source))),
  );
}
