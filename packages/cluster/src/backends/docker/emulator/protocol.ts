// The protocol between the host and the network emulator's container, which drops and delays packets during faults.
import type { Rule } from "../../../links/rules.ts";
import type { Station } from "../../../network/forwarder.ts";

export const ENGINE_SOCKET = "/var/run/docker.sock";

/** Passed to the emulator as a JSON command-line argument. */
export interface Settings {
  /** The name of the Docker network. */
  readonly network: string;
  readonly gateway: string;
  readonly latency: string | undefined;
  /** The cluster's own containers, by name. */
  readonly containers: Readonly<Record<string, Pick<Station, "id" | "controlPorts">>>;
  /** The cluster's containers that need not join the Compose project's networks. A resumed emulator's settings may lack it. */
  readonly unattached?: readonly string[];
}

export interface Commands {
  ping(): void;
  /**
   * Replaces the rules of the active network faults (null keeps them), tests the `tested` rules with real packets, and
   * resolves with a message for each path that escapes them. The emulator changes nothing before the first call, so
   * restarting it does not lift a partition.
   */
  setRules(rules: readonly Rule[] | null, tested: readonly Rule[]): Promise<string[]>;
  /**
   * Drops all packets of these machines' current containers, except containers that only measure (`INSTRUMENT_LABEL`).
   * Called before a power loss kills the containers. A restarted container has a new network namespace, so it needs no
   * `plugIn`.
   */
  unplug(machines: readonly string[]): Promise<void>;
  /** Stops dropping the packets of the unplugged container with this ID, when it was resumed instead of killed. */
  plugIn(container: string): void;
  /** Kills all but the main process of these paused containers, so that none resumes during `docker kill`. */
  killPaused(containers: readonly string[]): Promise<void>;
  /** The names of the running docker tasks that are on no emulated network, so network faults miss them. */
  outsiders(): string[];
  /** Attaches the cluster's containers to the Compose project's networks. Resolves with a message per failure. */
  attachGuests(): Promise<string[]>;
}

/**
 * The labels by which a user's container joins a region, and so becomes subject to that region's faults. `cluster` is
 * the name of the cluster's network. The optional `process` puts the container on the machine of one of the region's
 * processes.
 */
export const JOINED_LABELS = { cluster: "steppe.cluster", region: "steppe.region", process: "steppe.process" } as const;
export const COMPOSE_LABELS = {
  /** Container label: the name by which faults target the service, such as `eu/service:db`. */
  machine: "steppe.compose.machine",
  /**
   * Container label: the service's networks in its Compose file. Set only by Steppe 0.3.0, which put all services on
   * one network.
   */
  networks: "steppe.compose.networks",
  /** Network label: the addresses that are reserved for services. */
  reserved: "steppe.compose.reserved",
} as const;
/** Marks a container that measures the system under test. Network faults apply, but `crash` and `freeze` do not. */
export const INSTRUMENT_LABEL = "steppe.instrument";

/** The project name of the cluster's copy of a Compose project. */
export function composeNameOf(clusterNetwork: string): string {
  return `${clusterNetwork}-compose`;
}

/** Whether network faults apply on this Docker network: it is the cluster's, or one of its Compose project's. */
export function isEmulated(network: string, clusterNetwork: string): boolean {
  return network === clusterNetwork || network.startsWith(`${composeNameOf(clusterNetwork)}_`);
}

/**
 * The ID by which faults target a user's container whose labels put it in a region; undefined for any other container.
 * The container has an ID of its own, unless its `steppe.process` label names a process whose machine it shares.
 */
export function joinedMachine(
  labels: Readonly<Record<string, string>>,
  network: string,
  name: string,
): string | undefined {
  const region = labels[JOINED_LABELS.cluster] === network ? labels[JOINED_LABELS.region] : undefined;
  if (!region) return undefined;
  const service = labels[COMPOSE_LABELS.machine];
  if (service !== undefined) return `${service}/${labels["com.docker.compose.container-number"]}`;
  return labels[JOINED_LABELS.process] ?? `${region}/container:${name}`;
}

/** The service name of the emulator's container. */
export const EMULATOR = "network-emulator";
