// The protocol between a cluster of processes and its hub.
import type { Disk, DiskChange, DiskOutcome, DiskRule, RuleHit } from "../../../disks/disks.ts";
import type { Rule } from "../../../links/rules.ts";
import type { Station } from "../../../network/forwarder.ts";

export const SECRET_VARIABLE = "STEPPE_HUB_SECRET";
/** The message of the log line that has the control port and the hub's namespace. */
export const STARTED = "hub started";
/** The first two bytes of every address. The third is the region's number, and the fourth the process's. */
export const SUBNET = "10.77";
export const DEVICE = "eth0";
/**
 * Where an agent serves HTTP in its namespace. 127.0.0.1 is left free for the ports that are forwarded from the
 * namespace to the host, where a proxy listens in front of each agent's HTTP API.
 */
export const AGENT_HTTP = { host: "127.0.0.2", port: 4646 } as const;

export interface Machine extends Pick<Station, "address" | "controlPorts"> {
  readonly id: string;
  /** Ports on the host's 127.0.0.1 that are also reachable from the machine's namespace. */
  readonly hostPorts: readonly number[];
  /**
   * The host port of the proxy in front of the machine's HTTP API, also reachable from the hub's namespace. Undefined
   * without an HTTP API.
   */
  readonly apiPort: number | undefined;
}

export interface Attached {
  /** The path of the machine's network namespace. */
  readonly namespace: string;
  /** The port on the host's 127.0.0.1 that is forwarded to the agent's HTTP API; 0 without an HTTP API. */
  readonly httpPort: number;
}

export interface Commands {
  /** Creates the machine's namespace, unless it exists. With `isStarting`, also undoes `unplug` and `mute`. */
  attach(machine: Machine, isStarting: boolean): Promise<Attached>;
  /** Drops all packets of these machines. Called before a power loss kills their processes. */
  unplug(machines: readonly string[]): Promise<void>;
  /**
   * Called after a power loss has killed the processes. Destroys the machines' leftover connections, and from then on
   * drops only their kernel's TCP resets and ICMP replies. Resolves with false if the kernel cannot destroy sockets.
   */
  mute(machines: readonly string[]): Promise<boolean>;
  /**
   * Replaces the rules that cut or degrade links, tests the `tested` rules with real packets, and resolves with a
   * message for each path on which they have no effect.
   */
  setRules(rules: readonly Rule[], tested: readonly Rule[]): Promise<string[]>;
  /** Mounts, remounts or syncs the disks, or damages them by a power loss or corruption: see `DiskServer.change`. */
  changeDisks(disks: readonly Disk[], change: DiskChange): Promise<DiskOutcome>;
  impairDisks(rules: readonly DiskRule[], halting: readonly string[]): Promise<RuleHit[]>;
}

export function isOnNetwork(host: string): boolean {
  return host.startsWith(`${SUBNET}.`);
}
