// The running processes and containers that a backend finds on a machine, for `faults/outage.ts` to stop.

export interface RunningContainer {
  /** The container's ID or name. */
  readonly id: string;
  /** The `docker` flags that select the container's engine, if that is not the user's default. */
  readonly engine?: readonly string[];
  /**
   * Whether a crash must pause this container before killing it, even if it kills other containers without a pause. For
   * example, a node agent must not see its docker tasks die first.
   */
  readonly needsPause?: boolean;
}

/** The containers and processes that run on one machine. */
export interface Running {
  readonly containers?: readonly RunningContainer[];
  /** Outside containers: the PIDs of tasks, and their group IDs as negative numbers. */
  readonly tasks?: readonly number[];
  /** Sends SIGSTOP to the machine's agent or NATS node. */
  stopProcess?(): void;
  /** Suspends the processes that were forked after `tasks` was collected. */
  finishStop?(): Promise<void>;
  /** Sends SIGKILL to the stopped tasks synchronously, and resolves when they have exited. */
  killTasks?(): Promise<void>;
}
