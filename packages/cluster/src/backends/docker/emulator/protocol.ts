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
}

export interface Commands {
  ping(): void;
  /**
   * As in `Links`. Null keeps the rules that it has. Until the first call it changes nothing, so a restart does not lift a
   * partition. The emulator of an earlier release tests nothing, and returns null.
   */
  setRules(rules: readonly Rule[] | null, tested: readonly Rule[]): Promise<string[] | null>;
  /** The names of the running docker tasks that are on another network, and so outside every fault. */
  outsiders(): string[];
}

/**
 * A container with the cluster's network name and a region in these labels belongs to that region. If it also names one
 * of the region's processes, it is on that process's machine.
 */
export const JOINED_LABELS = { cluster: "steppe.cluster", region: "steppe.region", process: "steppe.process" } as const;
/** Steppe sets these on the containers of a Compose project: the service's machine, and its networks if they keep some apart. */
export const COMPOSE_LABELS = { machine: "steppe.compose.machine", networks: "steppe.compose.networks" } as const;
/** Marks a container that measures the system under test. Network faults apply to it, but `crash` and `freeze` spare it. */
export const INSTRUMENT_LABEL = "steppe.instrument";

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
