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
  /** Null keeps the rules that it has. Until the first call it changes nothing, so a restart does not lift a partition. */
  setRules(rules: readonly Rule[] | null): void;
  /** The names of the running docker tasks that are on another network, and so outside every fault. */
  outsiders(): string[];
}

/**
 * A container with the cluster's network name and a region in these labels belongs to that region. If it also names one
 * of the region's processes, it is on that process's machine.
 */
export const JOINED_LABELS = { cluster: "steppe.cluster", region: "steppe.region", process: "steppe.process" } as const;
