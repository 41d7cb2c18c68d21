// The part of `docker compose config` that Steppe reads. Whatever else it has is passed on unchanged.
import { parse } from "yaml";

export interface Model {
  readonly name?: string;
  readonly services: Readonly<Record<string, ServiceModel>>;
  readonly networks?: Readonly<Record<string, NetworkModel | null>>;
  readonly volumes?: Readonly<Record<string, VolumeModel | null>>;
}

export interface ServiceModel {
  readonly labels?: Readonly<Record<string, string>>;
  readonly build?: { readonly ssh?: readonly string[] };
  readonly container_name?: string;
  readonly hostname?: string;
  readonly scale?: number;
  readonly deploy?: { readonly replicas?: number };
  readonly depends_on?: Readonly<Record<string, { readonly condition?: string }>>;
  readonly network_mode?: string;
  readonly networks?: Readonly<Record<string, Attachment | null>>;
  readonly ports?: readonly Port[];
  readonly expose?: readonly string[];
  readonly volumes?: readonly Mount[];
  readonly volumes_from?: readonly string[];
  readonly links?: readonly string[];
  readonly external_links?: readonly string[];
  readonly extra_hosts?: readonly string[] | Readonly<Record<string, string>>;
  readonly ipc?: string;
  readonly pid?: string;
}

export interface Attachment {
  readonly aliases?: readonly string[];
  readonly ipv4_address?: string;
  readonly gw_priority?: number;
}

export interface Port {
  readonly target: number;
  /** One port, or a range from which the engine picks. */
  readonly published?: string;
  readonly host_ip?: string;
  readonly protocol?: string;
}

export interface Mount {
  readonly type: string;
  readonly source?: string;
  readonly target: string;
  readonly read_only?: boolean;
  readonly volume?: { readonly nocopy?: boolean; readonly subpath?: string };
}

export interface NetworkModel {
  readonly name?: string;
  readonly driver?: string;
  readonly driver_opts?: Readonly<Record<string, string>>;
  readonly external?: unknown;
  readonly internal?: boolean;
  readonly enable_ipv6?: boolean;
  readonly ipam?: { readonly config?: readonly Pool[] };
}

export interface Pool {
  readonly subnet?: string;
  readonly gateway?: string;
  readonly ip_range?: string;
  readonly aux_addresses?: Readonly<Record<string, string>>;
}

export interface VolumeModel {
  readonly external?: unknown;
  readonly driver?: string;
  readonly driver_opts?: Readonly<Record<string, string>>;
}

/** Labels that the user sets. */
export const SERVICE_LABELS = { instanceOf: "steppe.service", port: "steppe.port" } as const;

/** Reads the YAML of `docker compose config`. Its JSON loses values, such as a limit of 0. */
export function parseModel(text: string): Model {
  const model: Model = { services: {}, ...parse(text.replaceAll("$$", "$")) };
  const all = Object.entries(model.services);
  const asService = (reference: string): string => {
    const [kind, container, ...mode] = reference.split(":");
    const [name] = (kind === "container" && all.find(([, it]) => it.container_name === container)) || [];
    return name === undefined ? reference : ["service", name, ...mode].join(":");
  };
  const readable = (service: ServiceModel): ServiceModel => ({
    ...service,
    // Compose prints an optional dependency whose profile is disabled, and a key in a form that it cannot read.
    ...(service.depends_on && {
      depends_on: Object.fromEntries(
        Object.entries(service.depends_on).filter(([it]) => Object.hasOwn(model.services, it)),
      ),
    }),
    ...(service.build?.ssh && {
      build: { ...service.build, ssh: service.build.ssh.map((it) => it.replace(": ", "=")) },
    }),
    // In the copy, a container name would lead to the user's own container.
    ...(service.network_mode && { network_mode: asService(service.network_mode) }),
    ...(service.ipc && { ipc: asService(service.ipc) }),
    ...(service.pid && { pid: asService(service.pid) }),
    ...(service.volumes_from && {
      volumes_from: service.volumes_from.map((it) => asService(it).replace(/^service:(?!r[ow]$)/, "")),
    }),
  });
  return { ...model, services: Object.fromEntries(all.map(([name, it]) => [name, readable(it)])) };
}

/** For `docker compose --file`, which would interpolate a `$`. */
export function formatModel(model: object): string {
  return JSON.stringify(model, (_, value) => (typeof value === "string" ? value.replaceAll("$", "$$$$") : value));
}

export function replicasOf({ deploy, scale }: ServiceModel): number {
  return deploy?.replicas ?? scale ?? 1;
}

/** A container of a project. */
export interface Replica {
  /** `db-1`. */
  readonly id: string;
  /** Of its service. */
  readonly name: string;
  readonly number: number;
  readonly service: ServiceModel;
}

export function allReplicas({ services }: Model): Replica[] {
  return Object.entries(services).flatMap(([name, service]) =>
    Array.from({ length: replicasOf(service) }, (_, n) => ({ id: `${name}-${n + 1}`, name, number: n + 1, service })),
  );
}

/** Compose has printed `extra_hosts` as a map, and as a list. */
export function extraHostsOf({ extra_hosts: hosts = [] }: ServiceModel): readonly string[] {
  return Array.isArray(hosts) ? hosts : Object.entries(hosts).map((pair) => pair.join(":"));
}

/** The service in a value such as `service:db`. */
export function sharedService(mode: string | undefined): string | undefined {
  return /^service:(.+)/.exec(mode ?? "")?.[1];
}

/** Whether the copy gets a plain volume in its place. Another driver may lead to the user's data, and delete it with the copy's volume. */
export function isReplaced(volume: VolumeModel | null | undefined): boolean {
  return Boolean(volume?.external) || (volume?.driver ?? "local") !== "local";
}
