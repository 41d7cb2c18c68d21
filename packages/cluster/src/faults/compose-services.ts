// Types and pure helpers that describe a Compose project's services to faults, probes and status output.

/** The options that put a Compose project under a cluster's faults. */
export interface ComposeOptions {
  /**
   * Compose files, or the directory in which `docker compose` finds them. The cluster starts their services, each in the
   * region of its `steppe.region` label, and removes them when it closes. Requires Compose 2 or later.
   */
  readonly compose?: string | readonly string[] | undefined;
  /**
   * The region of each service, in place of its `steppe.region` label. An empty string puts the service outside all
   * faults. The key `*` gives a region to all services that have none.
   */
  readonly composeRegions?: Readonly<Record<string, string>> | undefined;
  /** The Compose profiles to enable. Default: `COMPOSE_PROFILES`. */
  readonly composeProfiles?: readonly string[] | undefined;
  /**
   * The mode of each writable bind mount, by its path as in the Compose file, or by the name of a volume that binds a
   * host directory. The key `*` stands for all other mounts. Default: `copy`. `{ "docker.sock": "shared" }` lets the
   * services use the engine's socket.
   */
  readonly composeMounts?: Readonly<Record<string, MountMode>> | undefined;
  /**
   * With `pinned`, a container's DNS names resolve even while it is down. With `docker`, they do not. Default:
   * `pinned`.
   */
  readonly composeDns?: "pinned" | "docker" | undefined;
}

/**
 * What a Compose service gets for a bind mount. `shared` is your own directory. `copy` is a copy of it, and `empty`
 * starts without its data; both are private to the cluster, and are removed with it.
 */
export type MountMode = "shared" | "copy" | "empty";

export const MOUNT_MODES: readonly MountMode[] = ["shared", "copy", "empty"];
export const DNS_MODES: readonly string[] = ["pinned", "docker"];
/** The wildcard key of `composeRegions` and `composeMounts`. */
export const ALL_OTHERS = "*";

/** A fixed port that a Compose service publishes. */
export interface PublishedPort {
  readonly wanted: number;
  /** The port on the host. Differs from `wanted` if that port was in use. */
  readonly actual: number;
}

/** A service of the cluster's Compose project. */
export interface ComposeService {
  readonly name: string;
  /** Undefined if the service has no region, so that no fault affects it. */
  readonly region: string | undefined;
  /** Its name in faults, such as `eu/service:db`. A service that shares another service's network shares this name. */
  readonly machine: string | undefined;
  /**
   * Its `steppe.service` label: a second name, which it shares with the other services that are instances of the same
   * data store.
   */
  readonly instanceOf: string | undefined;
  readonly replicas: number;
  /** Whether another service waits for this one to complete, as for a migration. */
  readonly completes: boolean;
  /** The port that probes and workloads connect to. Undefined if it has to be read from the image. */
  readonly port: number | undefined;
  /** The fixed TCP ports that it publishes. */
  readonly published: readonly PublishedPort[];
  /** The fixed UDP ports that it publishes. Absent if there are none. */
  readonly publishedUdp?: readonly PublishedPort[] | undefined;
  /**
   * The service's bind mounts that the cluster copied while another container had them mounted, so the copies may have
   * that container's locks. Absent if there are none.
   */
  readonly liveCopies?: readonly string[] | undefined;
}

/** How `docker compose` finds the cluster's copy of a Compose project. */
export interface ComposeCopy {
  /** The copy's project name, as in `docker compose -p NAME stop db`. */
  readonly name: string;
  /**
   * The copy's Compose file. Its secrets are empty except in the commands of a chaos run, so do not use it for `up` or
   * `run` elsewhere. Undefined in a cluster that an earlier release created.
   */
  readonly file?: string | undefined;
  /** The name of the project that was copied. Undefined in a cluster that an earlier release created. */
  readonly original?: string | undefined;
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
  /** The container's last IP address on its first network. The cluster's containers reach it there. */
  readonly address: string | undefined;
  /** The service's `port`, or else the lowest port that the image exposes. */
  readonly port: number | undefined;
}

const PREFIX = "service:";
/** Matches the project name under which a cluster runs its copy of a Compose project. The name differs in each run. */
const COPY_PREFIX = /^steppe-[0-9a-f]{8}-compose-/;

/** Parses the items of a flag such as `-compose-regions us,db=eu`. An item without a key sets the default. */
export function readChoices(items: readonly string[]): Record<string, string> {
  return Object.fromEntries(
    items.map((item) => {
      // Split at the last `=`, because the key may be a path that contains one.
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

/** The services that have this name, or have it as their `steppe.service` label. */
export function servicesNamed(services: readonly ComposeService[], name: string): ComposeService[] {
  return services.filter((it) => it.name === name || it.instanceOf === name);
}

export function serviceNames(services: readonly ComposeService[]): string[] {
  return [...new Set(services.flatMap(({ name, instanceOf }) => [name, instanceOf ?? name]))];
}

/** Expands `db` or `service:db` to `eu/service:db`. Any other name is returned unchanged. */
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

/** Whether `docker compose run` created the container with these labels. Such a container is no instance of its service. */
export function isOneOff(labels: Readonly<Record<string, string>>): boolean {
  return labels["com.docker.compose.oneoff"] === "True";
}

/** Strips the project prefix from a Compose container's name, leaving `db-1`. Any other name is returned unchanged. */
export function shortName(container: string): string {
  return container.replace(COPY_PREFIX, "");
}

/**
 * The containers that a fault hit: `Compose containers: db-1, db-2; joined containers: cache`. Joined containers are
 * those that a user attached to the cluster's network.
 */
export function describeContainers(names: readonly string[]): string {
  const originOf = (name: string): string => (isComposeContainer(name) ? "Compose" : "joined");
  const namesOf = (origin: string): string[] => names.filter((it) => originOf(it) === origin).map(shortName);
  return [...new Set(names.map(originOf))].map((it) => `${it} containers: ${namesOf(it).join(", ")}`).join("; ");
}

/** Hints for a failed start: one for each bind mount that was copied while in use. */
export function liveCopyHints(services: readonly ComposeService[]): string[] {
  return [...new Set(services.flatMap(({ liveCopies = [] }) => liveCopies))].map(
    (path) =>
      `${path} was copied while another container had it mounted, so the copy may have that container's locks. Stop that container, or start without the data: -compose-mounts ${path}=empty`,
  );
}

/** Describes what is wrong with the container. Undefined if it is running, and passes any health check. */
export function containerProblem({ state, health = "healthy" }: ComposeContainer): string | undefined {
  if (state !== "running") return state === "exited" || state === "completed" ? "has exited" : `is ${state}`;
  return health === "healthy" ? undefined : `is ${health}`;
}
