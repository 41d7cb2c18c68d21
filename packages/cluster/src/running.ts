// What the backends find for an outage, which `faults/outage.ts` then stops.

export interface RunningContainer {
  /** Or its name. */
  readonly id: string;
  /** The flags of `docker` that select another engine than the user's. */
  readonly engine?: readonly string[];
  /** It must not be killed together with the others. */
  readonly needsPause?: boolean;
}

/** What runs on one machine. */
export interface Running {
  readonly containers?: readonly RunningContainer[];
  /** Outside containers: the PIDs of tasks, and their group IDs as negative numbers. */
  readonly tasks?: readonly number[];
  /** Sends SIGSTOP to the machine's agent or NATS node. */
  stopProcess?(): void;
  /** Stops the processes that tasks have started since they were found. */
  finishStop?(): Promise<void>;
  /** Sends SIGKILL to the stopped tasks synchronously, and resolves when they have exited. */
  killTasks?(): Promise<void>;
}
