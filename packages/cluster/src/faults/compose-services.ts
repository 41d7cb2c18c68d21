// The services of a Compose project, as faults, probes and status see them. Pure.

/** The options that put a Compose project under a cluster's faults. */
export interface ComposeOptions {
  /**
   * Compose files, or the directory in which `docker compose` finds them. The cluster starts their services, each in the
   * region of its `steppe.region` label, and removes them when it closes. Requires Compose 2 or later.
   */
  readonly compose?: string | readonly string[] | undefined;
  /**
   * Regions by service, in place of the labels. An empty one puts the service outside all faults. The key `*` gives a
   * region to all services that have none.
   */
  readonly composeRegions?: Readonly<Record<string, string>> | undefined;
  /** The Compose profiles to enable. Default: `COMPOSE_PROFILES`. */
  readonly composeProfiles?: readonly string[] | undefined;
  /**
   * What the services get for a writable bind mount, by its path as in the Compose file, or by the name of a volume that
   * is one in disguise. The key `*` stands for all others. Default: `copy` if another container has the path mounted or
   * the cluster has `lossyDisks`, and otherwise `shared`.
   */
  readonly composeMounts?: Readonly<Record<string, MountMode>> | undefined;
  /** With `pinned`, a container's names resolve while it is down. With `docker`, they do not. Default: `pinned`. */
  readonly composeDns?: "pinned" | "docker" | undefined;
}

/** `shared` is your own directory. `copy` and `empty` are private to the cluster, and are removed with it. */
export type MountMode = "shared" | "copy" | "empty";

export const MOUNT_MODES: readonly MountMode[] = ["shared", "copy", "empty"];
export const DNS_MODES: readonly string[] = ["pinned", "docker"];
/** In `composeRegions` and `composeMounts`. */
export const ALL_OTHERS = "*";

/** A fixed port that a Compose service publishes. */
export interface PublishedPort {
  readonly wanted: number;
  /** Differs from `wanted` if that was in use. */
  readonly actual: number;
}

/** A service of the cluster's Compose project. */
export interface ComposeService {
  readonly name: string;
  /** Undefined if it is outside all faults. */
  readonly region: string | undefined;
  /** Its name in faults, such as `eu/service:db`. A service that shares another's network has that one's. */
  readonly machine: string | undefined;
  /** Its `steppe.service` label: a second name, which it shares with the other instances of one store. */
  readonly instanceOf: string | undefined;
  readonly replicas: number;
  /** Another service waits for it to complete, as for a migration. */
  readonly completes: boolean;
  /** The port that probes and workloads connect to. Undefined if only its image can tell. */
  readonly port: number | undefined;
  /** The fixed TCP ports that it publishes. */
  readonly published: readonly PublishedPort[];
  /** The same for UDP. Absent if there are none. */
  readonly publishedUdp?: readonly PublishedPort[] | undefined;
  /** The paths that were copied for it while another container had them mounted. Absent if there are none. */
  readonly liveCopies?: readonly string[] | undefined;
}

/** A container of the cluster's Compose project. */
export interface ComposeContainer {
  readonly name: string;
  readonly service: string;
  /** Its name in faults, such as `eu/service:db/1`. Undefined if it is outside all faults. */
  readonly machine: string | undefined;
  /** Docker's `running`, `paused`, `restarting` or `created`; else `completed` for exit code 0, or `exited`. */
  readonly state: string;
  /** `starting`, `healthy` or `unhealthy`. Undefined without a health check. */
  readonly health: string | undefined;
  /** How often its restart policy has started it again. Docker resets the count when a `crash` ends. */
  readonly restarts?: number | undefined;
  /** When it last started, and last exited, in ISO 8601 by the engine's clock. Undefined if it never has. */
  readonly startedAt?: string | undefined;
  readonly exitedAt?: string | undefined;
  /** The last that it had on the first of its networks. The cluster's containers reach it there. */
  readonly address: string | undefined;
  /** That of its service, or else the lowest that its image exposes. */
  readonly port: number | undefined;
}

const PREFIX = "service:";
/** The project name of a cluster's copy, which differs in each run. */
const COPY_PREFIX = /^steppe-[0-9a-f]{8}-compose-/;

/** Reads the items of a flag such as `-compose-regions us,db=eu`, in which a value alone is that of all others. */
export function readChoices(items: readonly string[]): Record<string, string> {
  return Object.fromEntries(
    items.map((item) => {
      // A path may contain the sign too.
      const at = item.lastIndexOf("=");
      return at < 0 ? [ALL_OTHERS, item] : [item.slice(0, at), item.slice(at + 1)];
    }),
  );
}

export function serviceMachine(region: string, service: string): string {
  return `${region}/${PREFIX}${service}`;
}

export function isServiceMachine(name: string): boolean {
  return name.includes(`/${PREFIX}`);
}

/** The service of this name, and those that are its instances. */
export function servicesNamed(services: readonly ComposeService[], name: string): ComposeService[] {
  return services.filter((it) => it.name === name || it.instanceOf === name);
}

export function serviceNames(services: readonly ComposeService[]): string[] {
  return [...new Set(services.flatMap(({ name, instanceOf }) => [name, instanceOf ?? name]))];
}

/** `eu/service:db` for `db` or `service:db`. Any other name is returned as it is. */
export function machineNamed(services: readonly ComposeService[], name: string): string {
  const matches = servicesNamed(services, name.startsWith(PREFIX) ? name.slice(PREFIX.length) : name);
  const [service] = matches;
  if (service === undefined) return name;
  if (matches.length > 1)
    throw new Error(`${name} stands for several services: name one of ${matches.map((it) => it.name).join(", ")}`);
  return service.machine ?? rejectOutsider(service);
}

export function rejectOutsider({ name }: ComposeService): never {
  throw new Error(`the service ${name} has no region, so it is outside all faults: ${howToPlace(name, "eu")}`);
}

export function howToPlace(service: string, region: string): string {
  return `give it the label steppe.region: ${region}, or pass -compose-regions ${service}=${region}`;
}

export function isComposeContainer(name: string): boolean {
  return COPY_PREFIX.test(name);
}

/** `db-1` for a container of a Compose service. Any other name is returned as it is. */
export function shortName(container: string): string {
  return container.replace(COPY_PREFIX, "");
}

/** The containers that a fault hit: `Compose containers: db-1, db-2; joined containers: cache`. */
export function describeContainers(names: readonly string[]): string {
  const originOf = (name: string): string => (isComposeContainer(name) ? "Compose" : "joined");
  const namesOf = (origin: string): string[] => names.filter((it) => originOf(it) === origin).map(shortName);
  return [...new Set(names.map(originOf))].map((it) => `${it} containers: ${namesOf(it).join(", ")}`).join("; ");
}

/** Why services may have failed to start, and the remedy. */
export function liveCopyHints(services: readonly ComposeService[]): string[] {
  return [...new Set(services.flatMap(({ liveCopies = [] }) => liveCopies))].map(
    (path) =>
      `${path} was copied while another container had it mounted, so the copy may be inconsistent or locked. Stop that container, or start without the data: -compose-mounts ${path}=empty`,
  );
}

/** Undefined if it runs, and passes any health check. */
export function containerProblem({ state, health = "healthy" }: ComposeContainer): string | undefined {
  if (state !== "running") return state === "exited" || state === "completed" ? "has exited" : `is ${state}`;
  return health === "healthy" ? undefined : `is ${health}`;
}
