// What a cluster of processes and its hub agree on.
import type { Disk, DiskChange, DiskReply, DiskRule, RuleHit } from "../../../disks/disks.ts";
import type { Rule } from "../../../links/rules.ts";
import type { Station } from "../../../network/forwarder.ts";

export const SECRET_VARIABLE = "STEPPE_HUB_SECRET";
/** The message of the log line that has the control port and the hub's namespace. */
export const STARTED = "hub started";
/** The first two bytes of every address. The third is the region's number, and the fourth the process's. */
export const SUBNET = "10.77";
export const DEVICE = "eth0";
/** Where an agent serves HTTP in its namespace. 127.0.0.1 has the API addresses that the host knows. */
export const AGENT_HTTP = { host: "127.0.0.2", port: 4646 } as const;

export interface Machine extends Pick<Station, "address" | "controlPorts"> {
  readonly id: string;
  /** The ports of the host's 127.0.0.1 that work in its namespace too. */
  readonly hostPorts: readonly number[];
  /** The port of its own API proxy, which works in the hub's namespace too. Undefined if it has no HTTP API. */
  readonly apiPort: number | undefined;
}

export interface Attached {
  /** The path of its network namespace. */
  readonly namespace: string;
  /** The port of the host's 127.0.0.1 that leads to its agent's HTTP API; 0 if it has none. */
  readonly httpPort: number;
}

export interface Commands {
  /** Creates the machine's namespace, unless it has one. `isStarting` ends its silence. */
  attach(machine: Machine, isStarting: boolean): Promise<Attached>;
  /** Before the kill of a power loss: no packet of these machines passes any more. */
  unplug(machines: readonly string[]): Promise<void>;
  /** After that kill: the machines forget their connections, and are `muted`. Resolves with false if the kernel cannot forget. */
  mute(machines: readonly string[]): Promise<boolean>;
  /** As in `Links`. The hub of an earlier release tests nothing, and returns null. */
  setRules(rules: readonly Rule[], tested: readonly Rule[]): Promise<string[] | null>;
  /** As in `DiskServer`. */
  changeDisks(disks: readonly Disk[], change: DiskChange): Promise<DiskReply>;
  impairDisks(rules: readonly DiskRule[], halting: readonly string[]): Promise<RuleHit[]>;
}

export function isOnNetwork(host: string): boolean {
  return host.startsWith(`${SUBNET}.`);
}
