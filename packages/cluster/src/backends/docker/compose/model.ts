// The part of `docker compose config` that Steppe reads. Whatever else it has is passed on unchanged.

export interface Model {
  readonly services: Readonly<Record<string, ServiceModel>>;
  readonly networks?: Readonly<Record<string, NetworkModel | null>>;
  readonly volumes?: Readonly<Record<string, VolumeModel | null>>;
}

export interface ServiceModel {
  readonly labels?: Readonly<Record<string, string>>;
  readonly container_name?: string;
  readonly scale?: number;
  readonly deploy?: { readonly replicas?: number };
  readonly depends_on?: Readonly<Record<string, { readonly condition?: string }>>;
  readonly network_mode?: string;
  readonly networks?: Readonly<Record<string, Attachment | null>>;
  readonly ports?: readonly Port[];
  readonly expose?: readonly string[];
  readonly volumes?: readonly Mount[];
  readonly volumes_from?: readonly string[];
  readonly external_links?: readonly string[];
  readonly extra_hosts?: readonly string[] | Readonly<Record<string, string>>;
  readonly ipc?: string;
  readonly pid?: string;
}

export interface Attachment {
  readonly aliases?: readonly string[];
  readonly ipv4_address?: string;
  readonly ipv6_address?: string;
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
  readonly read_only?: boolean;
}

interface NetworkModel {
  readonly driver?: string;
  readonly external?: unknown;
  readonly internal?: boolean;
}

interface VolumeModel {
  readonly external?: unknown;
  readonly driver_opts?: Readonly<Record<string, string>>;
}

/** Labels that the user sets. */
export const SERVICE_LABELS = { instanceOf: "steppe.service", port: "steppe.port" } as const;

export function networksOf({ networks = {} }: ServiceModel): string[] {
  return Object.keys(networks);
}

/** The names by which others reach it, besides its own. */
export function aliasesOf({ networks = {}, container_name }: ServiceModel): string[] {
  const aliases = Object.values(networks).flatMap((it) => it?.aliases ?? []);
  return [...new Set([...aliases, ...(container_name === undefined ? [] : [container_name])])];
}

/** The service in a value such as `service:db`. */
export function sharedService(mode: string | undefined): string | undefined {
  return /^service:(.+)/.exec(mode ?? "")?.[1];
}

/** Undefined if the engine picks it. */
export function fixedPort({ published = "" }: Port): number | undefined {
  return /^[1-9]\d*$/.test(published) ? Number(published) : undefined;
}

export function isTcp({ protocol = "tcp" }: Port): boolean {
  return protocol === "tcp";
}

/** Whether two of its services have no network in common. */
export function hasSeparation({ services }: Model): boolean {
  const all = Object.values(services).map(networksOf);
  const attached = all.filter((it) => it.length > 0);
  return attached.some((one) => attached.some((other) => !one.some((name) => other.includes(name))));
}
