// What the host and the router container agree on. The emulator's container has the same control port, secret and code.
import type { Rule } from "../../../links/rules.ts";
import type { ClusterProcess } from "../../../process.ts";

export const CONTROL_PORT = 7000;
/** Holds the secret that every request to the control port must carry. */
export const SECRET_VARIABLE = "STEPPE_ROUTER_SECRET";
/** Where the router has the volumes of all processes, each under the process's name. */
export const DISKS = "/disks";
export const CONFIGS = "/configs";
/** Where the images have the bundled programs. */
export const CODE = "/app/dist";

/** A port of the router that is forwarded to a port of a process. */
export interface Forward {
  readonly from: number;
  readonly to: number;
}

export interface Route {
  /** `eu/server-1`. */
  readonly id: string;
  readonly address: string;
  readonly forwards: readonly Forward[];
}

export interface Commands {
  ping(): void;
  /** Opens the ports that are not open yet. Tunnels may reach only that subnet, and the addresses of Compose services. */
  route(subnet: string, routes: readonly Route[], serviceAddresses: readonly string[]): Promise<void>;
  /** Connections to a process that is down are refused. */
  setUp(id: string, isUp: boolean): void;
  setRules(rules: readonly Rule[]): void;
  writeFiles(name: string, files: Readonly<Record<string, string>>): void;
  /** Gives each container a certificate of a new authority, unless all have one. */
  certify(containers: readonly Pick<ClusterProcess, "name" | "region" | "role">[]): Promise<void>;
  /** Whether any process has something on its disk. */
  hasData(): boolean;
  wipe(name: string): void;
  setDiskFull(name: string, isFull: boolean): Promise<void>;
  /** Copies the disks, which are in memory, to where the router's next start finds them. */
  saveDisks(): Promise<void>;
}
