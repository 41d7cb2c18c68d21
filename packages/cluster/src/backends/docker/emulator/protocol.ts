// What the host and the emulator's container agree on.
import type { Rule } from "../../../links/rules.ts";
import type { Station } from "../../../network/forwarder.ts";

export const ENGINE_SOCKET = "/var/run/docker.sock";

/** The program's argument, as JSON. */
export interface Settings {
  /** The name of the Docker network. */
  readonly network: string;
  readonly gateway: string;
  readonly latency: string | undefined;
  /** The cluster's own containers, by name. */
  readonly containers: Readonly<Record<string, Pick<Station, "id" | "controlPorts">>>;
  /** Those of the cluster's own containers that have no business with Compose services. Absent in earlier releases. */
  readonly unattached?: readonly string[];
}

export interface Commands {
  ping(): void;
  /**
   * As in `Links`. Null keeps the rules that it has. Until the first call it changes nothing, so a restart does not lift a
   * partition. The emulator of an earlier release tests nothing, and returns null.
   */
  setRules(rules: readonly Rule[] | null, tested: readonly Rule[]): Promise<string[] | null>;
  /**
   * Before the kill of a power loss: no packet passes any more for the containers that these machines now have, except
   * instruments. A container that starts again has a new network namespace, and so needs no command.
   */
  unplug(machines: readonly string[]): Promise<void>;
  /** For a container, by its ID, that was resumed instead of killed. */
  plugIn(container: string): void;
  /** As in `Links`. */
  killPaused(containers: readonly string[]): Promise<void>;
  /** The names of the running docker tasks that are on another network, and so outside every fault. */
  outsiders(): string[];
  /** Resolves when the containers on the cluster's network are on the Compose project's networks too, with any failures. */
  attachGuests(): Promise<string[]>;
}

/**
 * A container with the cluster's network name and a region in these labels belongs to that region. If it also names one
 * of the region's processes, it is on that process's machine.
 */
export const JOINED_LABELS = { cluster: "steppe.cluster", region: "steppe.region", process: "steppe.process" } as const;
export const COMPOSE_LABELS = {
  /** On a container: the machine of its service. */
  machine: "steppe.compose.machine",
  /** On a container of 0.3.0, which put all services on one network: the networks that the service has in its file. */
  networks: "steppe.compose.networks",
  /** On a network: the addresses that are kept for services. */
  reserved: "steppe.compose.reserved",
} as const;
/** Marks a container that measures the system under test. Network faults apply to it, but `crash` and `freeze` spare it. */
export const INSTRUMENT_LABEL = "steppe.instrument";

/** The project name of the cluster's copy of a Compose project. */
export function composeNameOf(clusterNetwork: string): string {
  return `${clusterNetwork}-compose`;
}

/** Whether network faults apply on this Docker network: it is the cluster's, or one of its Compose project's. */
export function isEmulated(network: string, clusterNetwork: string): boolean {
  return network === clusterNetwork || network.startsWith(`${composeNameOf(clusterNetwork)}_`);
}

/** The machine of a container that has joined a region. It has one of its own, unless it names a process. */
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
