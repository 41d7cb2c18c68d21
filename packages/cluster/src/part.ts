// What a cluster consists of: servers, workers, node agents and NATS nodes.
import type { AllocDir } from "./task-logs.ts";
import type { LiveTask } from "./tasks/live-task.ts";

/** The kind of a part. `client` is a node agent. */
export type Role = "nats" | "server" | "worker" | "client";

/** The state of a part. `failed` means that it exited by itself or could not start. */
export type PartState = "starting" | "running" | "paused" | "stopped" | "killed" | "crashed" | "frozen" | "failed";

/**
 * One server, worker, node agent or NATS node, as a process or a container. The object stays valid across restarts. Its
 * methods do not create a fault with an ID: use the cluster's methods for that.
 */
export interface Part {
  /** Such as `eu/server-1`. */
  readonly id: string;
  /** The agent or NATS node name, such as `eu-server-1`. */
  readonly name: string;
  readonly region: string;
  readonly role: Role;
  readonly state: PartState;
  /**
   * `http://host:port` of its HTTP API, through the API proxy. Stable across restarts. Empty for workers and NATS
   * nodes.
   */
  readonly http: string;
  /** The same API without the proxy, so that API faults do not affect it. May change at each start. */
  readonly directHttp: string;
  /** The `host:port` at which other parts reach it. Stable across restarts. */
  readonly rpc: string;
  /** Undefined while it has no process. */
  readonly pid: number | undefined;
  /** The path of its log on this machine. */
  readonly logFile: string;
  /** Where a node agent keeps its tasks' files. */
  readonly allocDir?: AllocDir;
  /** Starts it, unless it is running, and waits until it is up. */
  start(): Promise<void>;
  /** Shuts it down gracefully with SIGTERM, so that it hands over leadership and work. */
  stop(): Promise<void>;
  /** Kills it with SIGKILL. */
  kill(): Promise<void>;
  /** Suspends it. Its connections stay open, but it does not respond. */
  pause(): Promise<void>;
  /** Resumes it after `pause` or `freeze`. */
  resume(): Promise<void>;
  /** Kills it and its tasks. */
  crash(): Promise<void>;
  /** Suspends it and its tasks. */
  freeze(): Promise<void>;
  /** Deletes its data. It must not be running. */
  wipe(): Promise<void>;
  /** Lists its tasks according to the operating system or Docker, regardless of what the servers report. */
  tasks(): Promise<readonly LiveTask[]>;
  /** Shifts its wall clock; 0 restores the real time. Containers only. */
  setClock?(offsetMs: number): Promise<void>;
  /** Fills or frees its disk. Containers only. */
  setDiskFull?(isFull: boolean): Promise<void>;
}
