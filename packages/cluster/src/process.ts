// The processes of a cluster: servers, workers, node agents and NATS nodes. The web UI loads this file, so it must not
// import Node's modules.

/** What a process of the cluster does. `client` is a node agent. */
export type Role = "nats" | "server" | "worker" | "client";

/**
 * The state of a process. `failed` means that it exited by itself or could not start. A container's exit code decides:
 * 0 and 143 count as `stopped`, and 137 as `killed`.
 */
export type ProcessState = "starting" | "running" | "paused" | "stopped" | "killed" | "crashed" | "frozen" | "failed";

/** The location of a node agent's `alloc_dir`. */
export interface AllocDir {
  readonly path: string;
  /** The container that has this path, whether or not it is running. Absent if the path is on this machine. */
  readonly container?: string;
}

/** A task as the operating system or Docker sees it, regardless of what the servers report. */
export interface LiveTask {
  /** The allocation's ID. */
  readonly allocation: string;
  readonly task: string;
  /** Changes when the task is restarted. */
  readonly instance: string;
  readonly state: "running" | "frozen";
}

/** The name, state and addresses of one server, worker, node agent or NATS node. */
export interface ProcessInfo {
  /** Such as `eu/server-1`. */
  readonly id: string;
  /** The agent or NATS node name, such as `eu-server-1`. */
  readonly name: string;
  readonly region: string;
  readonly role: Role;
  readonly state: ProcessState;
  /**
   * `http://host:port` of its HTTP API, through the API proxy. Stable across restarts. Empty for workers and NATS
   * nodes.
   */
  readonly http: string;
  /** The same API without the proxy, so that API faults do not affect it. May change at each start. */
  readonly directHttp: string;
  /** The `host:port` at which other processes reach it. Stable across restarts. */
  readonly rpc: string;
  /** Undefined while the process is down. */
  readonly pid: number | undefined;
  /** The path of its log on this machine. */
  readonly logFile: string;
}

/**
 * One server, worker, node agent or NATS node, on this machine or in a container. The object stays valid across
 * restarts. Its methods do not create a fault with an ID: use the cluster's methods for that.
 */
export interface ClusterProcess extends ProcessInfo {
  /** Where a node agent keeps its tasks' files. */
  readonly allocDir?: AllocDir;
  /** Starts the process, unless it is running, and waits until it is up. */
  start(): Promise<void>;
  /** Shuts the process down gracefully with SIGTERM, so that it hands over leadership and work. */
  stop(): Promise<void>;
  /** Kills the process with SIGKILL. */
  kill(): Promise<void>;
  /** Suspends the process. Its connections stay open, but it does not respond. */
  pause(): Promise<void>;
  /** Resumes the process after `pause` or `freeze`. */
  resume(): Promise<void>;
  /** Kills the process and its tasks. */
  crash(): Promise<void>;
  /** Suspends the process and its tasks. */
  freeze(): Promise<void>;
  /** Deletes the data of the process, which must not be running. */
  wipe(): Promise<void>;
  /** Lists its tasks according to the operating system or Docker, regardless of what the servers report. */
  tasks(): Promise<readonly LiveTask[]>;
  /** Shifts its wall clock; 0 restores the real time. Containers only. */
  setClock?(offsetMs: number): Promise<void>;
  /** Fills or frees its disk. Containers only. */
  setDiskFull?(isFull: boolean): Promise<void>;
}

/** Each role depends on those after it, so it stops before them. */
export const STOP_ORDER: readonly Role[] = ["client", "worker", "server", "nats"];

/** Like `Promise.all`, but rejects only once all have settled, so that nothing changes after the error is reported. */
export async function onEach<T>(items: readonly T[], action: (item: T) => Promise<unknown> | undefined): Promise<void> {
  const results = await Promise.allSettled(items.map(action));
  for (const result of results) if (result.status === "rejected") throw result.reason;
}
