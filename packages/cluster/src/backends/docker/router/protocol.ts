// The protocol between the host and the router container. The emulator and disk server containers use the same control
// port, secret variable and code directory.
import type { Rule } from "../../../links/rules.ts";
import type { ClusterProcess } from "../../../process.ts";

export const CONTROL_PORT = 7000;
/** The environment variable with the secret that every request to the control port must carry. */
export const SECRET_VARIABLE = "STEPPE_ROUTER_SECRET";
/** Where the router mounts the volumes of all processes, each under the process's name. */
export const DISKS = "/disks";
export const CONFIGS = "/configs";
/** The directory of the bundled programs inside the images. */
export const CODE = "/app/dist";

/** A port of the router that is forwarded to a port of a process. */
export interface Forward {
  readonly from: number;
  readonly to: number;
}

export interface Route {
  /** The process's ID, such as `eu/server-1`. */
  readonly id: string;
  readonly address: string;
  readonly forwards: readonly Forward[];
}

export interface Commands {
  ping(): void;
  /**
   * Opens the routes' ports that are not open yet, and restricts the control port's CONNECT tunnels to `subnet` and
   * `serviceAddresses`.
   */
  route(subnet: string, routes: readonly Route[], serviceAddresses: readonly string[]): Promise<void>;
  /** Marks a process as up or down. Connections to a process that is down are refused. */
  setUp(id: string, isUp: boolean): void;
  setRules(rules: readonly Rule[]): void;
  writeFiles(name: string, files: Readonly<Record<string, string>>): void;
  /** Creates a CA and issues a certificate to each container, unless all containers already have one. */
  certify(containers: readonly Pick<ClusterProcess, "name" | "region" | "role">[]): Promise<void>;
  /** Whether any process has something on its disk. */
  hasData(): boolean;
  wipe(name: string): void;
  setDiskFull(name: string, isFull: boolean): Promise<void>;
  /** Saves the in-memory disks to the router's own file system, from which its next start restores them. */
  saveDisks(): Promise<void>;
}
