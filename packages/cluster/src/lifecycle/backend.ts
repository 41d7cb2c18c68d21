import type { ApiTarget } from "../api-proxy/api-proxy.ts";
import type { AllocDir, LiveTask } from "../process.ts";
import type { Running } from "../running.ts";

export type Signal = "SIGTERM" | "SIGKILL" | "SIGSTOP" | "SIGCONT";

export interface Inspection {
  /**
   * For a process that is down: how it exited. `ManagedProcess` uses that status only if none of its own operations
   * caused the exit.
   */
  readonly status: "starting" | "running" | "paused" | "stopped" | "killed" | "failed";
  /** Undefined while the process is down. */
  readonly pid?: number | undefined;
  /** The address of the process's HTTP API, once known. */
  readonly http?: ApiTarget | undefined;
}

/** A node agent's tasks that keep running when the agent is killed or paused. */
export interface Tasks {
  list(): Promise<readonly LiveTask[]>;
  kill(): Promise<void>;
  freeze(): Promise<void>;
  thaw(): Promise<void>;
}

/**
 * @internal Runs one process of a cluster, on this machine or in a container, and points the proxies through which
 * other processes reach it at its current address. `ManagedProcess` makes one call at a time, except that SIGKILL may
 * overtake SIGTERM.
 */
export interface Backend {
  /** The `host:port` at which other processes reach this process. Stable across restarts. */
  readonly rpc: string;
  readonly logFile: string;
  readonly allocDir: AllocDir;
  readonly tasks: Tasks | undefined;
  /** The end of the last run's log, to explain a failed start. */
  readonly lastLines: readonly string[];
  /** The backend calls this when the result of `inspect` changes: the process has become ready, or has exited. */
  onChange: () => void;

  /** Launches the process with its existing data. Its status is `starting` until it is ready. */
  create(): Promise<void>;
  /** Does nothing if the process is down. With SIGTERM and SIGKILL, resolves when it has exited. */
  signal(signal: Signal): Promise<void>;
  inspect(): Promise<Inspection>;
  /**
   * Names the process and each of its tasks, if the operating system reports them as still running. Not needed if
   * `inspect` and the methods of `tasks` query the system themselves.
   */
  survivors?(): Promise<string[]>;
  /** Finds the process and its tasks, without signalling them. */
  findRunning(): Promise<Running>;
  /** Deletes the data and tasks of a process that is down. */
  remove(): Promise<void>;
  /** Stops watching the process, and leaves it as it is. */
  close?(): Promise<void>;
}
