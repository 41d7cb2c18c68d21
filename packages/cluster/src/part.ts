// What a cluster consists of: servers, workers, node agents and NATS nodes.
import type { AllocDir } from "./task-logs.ts";
import type { LiveTask } from "./tasks/live-task.ts";

export type Role = "nats" | "server" | "worker" | "client";

export type PartState = "starting" | "running" | "paused" | "stopped" | "killed" | "crashed" | "frozen" | "failed";

/** One process or container, over all its lives. */
export interface Part {
  /** `eu/server-1`. */
  readonly id: string;
  /** As it calls itself: `eu-server-1`. */
  readonly name: string;
  readonly region: string;
  readonly role: Role;
  readonly state: PartState;
  /** `http://host:port` of its HTTP API, behind the API proxy; it stays over restarts. Empty: it has none. */
  readonly http: string;
  /** The same API without the proxy, as of its last start. */
  readonly directHttp: string;
  /** `host:port` that others reach it at; it stays over restarts. */
  readonly rpc: string;
  readonly pid: number | undefined;
  readonly logFile: string;
  /** Where a node agent keeps its tasks' files. */
  readonly allocDir?: AllocDir;
  start(): Promise<void>;
  /** In order: it hands over what it does. */
  stop(): Promise<void>;
  kill(): Promise<void>;
  /** It stands still: its connections stay open, and nothing is answered. */
  pause(): Promise<void>;
  /** Ends a pause or a freeze. */
  resume(): Promise<void>;
  /** Kills it and its tasks. */
  crash(): Promise<void>;
  /** Pauses it and its tasks. */
  freeze(): Promise<void>;
  /** Erases its data. It must be down. */
  wipe(): Promise<void>;
  /** What runs on it according to the operating system or the engine, whatever the servers believe. */
  tasks(): Promise<readonly LiveTask[]>;
  /** Containers only. 0 is the true time. */
  setClock?(offsetMs: number): Promise<void>;
  /** Containers only. */
  setDiskFull?(isFull: boolean): Promise<void>;
}
