import type { ApiTarget } from "../api-proxy/api-proxy.ts";
import type { AllocDir, LiveTask } from "../process.ts";
import type { Running } from "../running.ts";

export type Signal = "SIGTERM" | "SIGKILL" | "SIGSTOP" | "SIGCONT";

export interface Inspection {
  /** For a process that is down, this says how it exited, in case no operation accounts for that. */
  readonly status: "starting" | "running" | "paused" | "stopped" | "killed" | "failed";
  /** Undefined while it is down. */
  readonly pid?: number | undefined;
  /** Where its HTTP API listens, once that is known. */
  readonly http?: ApiTarget | undefined;
}

/** The tasks of a node agent that do not share the fate of its process. */
export interface Tasks {
  list(): Promise<readonly LiveTask[]>;
  kill(): Promise<void>;
  freeze(): Promise<void>;
  thaw(): Promise<void>;
}

/**
 * @internal Runs one process of a cluster, on this machine or in a container, and keeps its links pointed at it.
 * `ManagedProcess` makes one call at a time, except that SIGKILL may overtake SIGTERM.
 */
export interface Backend {
  /** These three are as in `ClusterProcess`. */
  readonly rpc: string;
  readonly logFile: string;
  readonly allocDir: AllocDir;
  readonly tasks: Tasks | undefined;
  /** The end of the last run's log, to explain a failed start. */
  readonly lastLines: readonly string[];
  /** The backend calls this when `inspect` has news: the process has become ready, or has exited. */
  onChange: () => void;

  /** Launches the process with the data that it has. It is `starting` until it is ready. */
  create(): Promise<void>;
  /** Does nothing if the process is down. With SIGTERM and SIGKILL, resolves when it has exited. */
  signal(signal: Signal): Promise<void>;
  inspect(): Promise<Inspection>;
  /**
   * What the system shows as running, of the process and its tasks, in words. Not needed if `inspect` and the methods of
   * `tasks` ask the system themselves.
   */
  survivors?(): Promise<string[]>;
  /** Finds the process and its tasks, and leaves them undisturbed. */
  findRunning(): Promise<Running>;
  /** Deletes the data and tasks of a process that is down. */
  remove(): Promise<void>;
  /** Stops watching the process, and leaves it as it is. */
  close?(): Promise<void>;
}
