// Finds the settings of a Compose project that would bypass faults, or that the cluster's copy of the project drops.

import { own } from "@steppe/model";
import { didYouMean } from "@steppe/model/did-you-mean";
import type { ComposeService } from "../../../faults/compose-services.ts";
import { JOINED_LABELS } from "../emulator/protocol.ts";
import { hasEngine, SHARE_ENGINE } from "./engine-socket.ts";
import { crossings, type HostMount, hostMounts, regionOf } from "./host-mounts.ts";
import {
  extraHostsOf,
  isReplaced,
  type Model,
  type Port,
  SERVICE_LABELS,
  type ServiceModel,
  sharedService,
} from "./model.ts";
import { isConfinable } from "./traefik.ts";

export interface Limits {
  readonly refusals: readonly string[];
  readonly warnings: readonly string[];
}

type Subject = ComposeService & { readonly model: ServiceModel };

const LABELS: readonly string[] = [JOINED_LABELS.region, ...Object.values(SERVICE_LABELS)];

export function findLimits(model: Model, services: readonly ComposeService[], sharesEngine = false): Limits {
  const all = services.map((it) => ({ ...it, model: own(model.services, it.name) as ServiceModel }));
  const about = (find: (subject: Subject) => Iterable<string>): string[] =>
    all.flatMap((it) => [...find(it)].map((text) => `${it.name} ${text}`));
  const volumes = namedVolumesOf(model);
  return {
    refusals: about((it) => [
      ...namespaceRefusals(it, all),
      ...volumeRefusals(it, all, volumes),
      ...(sharesEngine ? [] : engineRefusals(it)),
    ]),
    warnings: about((it) => warnings(it, model)).map((it) => `The Compose service ${it}`),
  };
}

/** Throws if a service can connect to this machine, where a port that the copy gave up leads to the user's own service. */
export function rejectHostAccess({ services }: Model, [moved]: Iterable<Port>): void {
  const reachesHost = (it: ServiceModel): boolean =>
    it.network_mode === "host" || /host-gateway|host\.(docker|containers)\.internal/.test(JSON.stringify(it));
  const [name] = Object.entries(services).find(([, it]) => reachesHost(it)) ?? [];
  if (moved !== undefined && name !== undefined)
    throw new Error(
      `port ${moved.published} is in use, and the Compose service ${name} can connect to this machine, so it could write to your own service there: stop what has that port`,
    );
}

function* engineRefusals({ model: service }: Subject): Iterable<string> {
  if (hasEngine(service) && !isConfinable(service))
    yield `has the engine's socket, which leads to your own containers: give the service a profile, configure a Traefik with flags, or pass ${SHARE_ENGINE}`;
}

function* namespaceRefusals({ model: service, region }: Subject, all: readonly Subject[]): Iterable<string> {
  if (service.provider !== undefined)
    yield "has a provider, whose resources Steppe can neither keep apart from yours nor remove: give the service a profile, or replace it with a container in a second file";
  const { network_mode: mode = "none" } = service;
  if (region !== undefined && mode !== "none" && !/^(service|container):/.test(mode))
    yield `has network_mode: ${mode}, which network faults do not reach: remove it, or give the service no region`;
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

/** The mounts of the named volumes whose data Docker stores itself. */
function namedVolumesOf(model: Model): HostMount[] {
  const ofHost = hostMounts(model);
  return Object.entries(model.services).flatMap(([service, { volumes = [] }]) =>
    volumes.flatMap((mount) => {
      const isNamed = mount.type === "volume" && mount.source && !ofHost.some((it) => it.mount === mount);
      const source = [mount.source, mount.volume?.subpath ?? []].flat().join("/");
      return isNamed ? { service, mount, source, name: source, isFile: false } : [];
    }),
  );
}

/**
 * Refuses a named volume that regions share. Unlike a directory of the user's, it starts empty, so its purpose is to
 * pass on what a service writes, and a private one for each region would defeat that purpose.
 */
function* volumeRefusals({ name }: Subject, all: readonly Subject[], volumes: readonly HostMount[]): Iterable<string> {
  const found = crossings(volumes, all);
  for (const written of volumes.filter(({ service }) => service === name)) {
    const { seen } = found.find((it) => it.written === written) ?? {};
    if (seen === undefined) continue;
    yield `can write to ${written.name}, which ${seen.service} in ${regionOf(seen, all)} would see through a partition: give each region a volume of its own, put both services in one region, or replace the volume with a directory and pass -compose-mounts PATH=shared`;
  }
}

function* warnings({ name, model: service, region }: Subject, { services, volumes }: Model): Iterable<string> {
  if (region === undefined) yield "has no region, so it is outside all faults.";
  for (const label of Object.keys(service.labels ?? {})) {
    if (label.startsWith("steppe.") && !LABELS.includes(label))
      yield `has the unknown label ${label}: expected one of ${LABELS.join(", ")}${didYouMean(label, LABELS)}`;
  }
  for (const [source, volume] of Object.entries(volumes ?? {}).filter(([, it]) => isReplaced(it))) {
    const [first, ...others] = Object.entries(services).flatMap(([user, { volumes: mounts = [] }]) =>
      mounts.some((it) => it.type === "volume" && it.source === source) ? user : [],
    );
    const sharing = others.length === 0 ? "" : ` It shares that volume with ${others.join(", ")}.`;
    if (first === name)
      yield `gets an empty volume in place of your ${volume?.external ? "external" : volume?.driver} volume ${source}.${sharing}`;
  }
  if (hasEngine(service) && !isConfinable(service))
    yield "has the engine's socket. Containers that it starts are outside all faults.";
  if (service.models !== undefined) yield "uses models, which Docker runs outside all faults.";
  if (service.links?.length)
    yield "has links. Their aliases work as usual, except in a name of the form ALIAS.NETWORK.";
  if (service.external_links?.length)
    yield "loses its external_links, since the copy does not reach your other containers.";
  if (region !== undefined && extraHostsOf(service).some((it) => it.includes("host-gateway")))
    yield "has a name for this machine. Connections to published ports are outside all faults.";
}
