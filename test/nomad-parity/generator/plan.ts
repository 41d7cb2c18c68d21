// What a seed decides: a job, what its tasks do, and what the operator does. Texts are HCL source, without the quotes.

export type Texts = Readonly<Record<string, string>>;

export type Role = "main" | "prestart" | "prestart sidecar" | "poststart" | "poststart sidecar" | "poststop";

/**
 * What a task does once its failures are over: exit at once, stay until it is signalled, exit on the cue, or exit a
 * little after the cue. The player gives the cue when no task of the allocation is between two states.
 */
export type Behaviour = "brief" | "stay" | "cued" | "outlast";

export interface Restart {
  readonly attempts: number;
  readonly delayMs: number;
  readonly mode: "fail" | "delay";
}

export interface TaskValues {
  readonly meta: Texts;
  readonly env: Texts;
  readonly args: readonly string[];
  readonly template: string | undefined;
  /** A template with `env = true`. */
  readonly envFile: string | undefined;
  /** The tags of the task's service, or undefined if it has no service. */
  readonly tags: readonly string[] | undefined;
}

export interface TaskPlan extends TaskValues {
  readonly name: string;
  readonly role: Role;
  readonly isLeader: boolean;
  /** How many of its first runs exit with 1. */
  readonly failures: number;
  readonly behaviour: Behaviour;
  readonly exitCode: number;
  /** Overrides the group's restart policy. */
  readonly restart: Restart | undefined;
  readonly shutdownDelayMs: number;
  readonly killSignal: string | undefined;
}

/** What ends an allocation. With "stuck", a prestart task never ends. */
export type Ending = "stopped" | "stuck" | "mains end" | "leader ends" | "task fails" | "poststop fails";

export interface GroupTasks {
  readonly ending: Ending;
  readonly restart: Restart;
  readonly shutdownDelayMs: number;
  readonly tasks: readonly TaskPlan[];
}

export interface Update {
  readonly maxParallel: number;
  readonly canary: number;
  readonly autoPromote: boolean;
  readonly autoRevert: boolean;
}

/** One version of the job. */
export interface Release extends GroupTasks {
  /** Releases with the same tasks have the same name. */
  readonly name: string;
  readonly count: number;
  readonly tags: readonly string[];
  readonly update: Update | undefined;
  /** Whether its deployment is meant to fail. */
  readonly isBad: boolean;
  /** Whether it is replaced while it still waits for an earlier release to stop, so that it never runs. */
  readonly isSuperseded?: boolean;
  /** The number of its node, in a job that is not pinned. */
  readonly node?: number | undefined;
}

/** When the node agents are killed and started again. */
export interface AgentRestarts {
  /** Once the first release is steady. */
  readonly whenSteady: boolean;
  /** While the tasks of the stopped job have their signal, and have not exited. */
  readonly whenStopping: "with servers" | "without servers" | undefined;
}

export interface Dispatch {
  readonly required: readonly string[];
  readonly optional: readonly string[];
  /** Plain text, not HCL. */
  readonly meta: Texts;
  readonly payload: string | undefined;
}

export interface JobPlan {
  readonly id: string;
  readonly type: "service" | "system" | "batch" | "sysbatch";
  readonly group: string;
  /** Runs on one known node, so that texts may name it. */
  readonly isPinned: boolean;
  readonly jobMeta: Texts;
  readonly groupMeta: Texts;
  readonly ports: readonly string[];
  readonly reschedules: number;
  /** Where the `update` and `reschedule` blocks stand. */
  readonly rulesIn: "job" | "group";
  readonly isPeriodic: boolean;
  readonly dispatch: Dispatch | undefined;
  readonly disk: "sticky" | "migrate" | undefined;
  readonly releases: readonly Release[];
  readonly agentRestarts?: AgentRestarts;
}

export const isSidecar = ({ role }: Pick<TaskPlan, "role">): boolean => role.endsWith("sidecar");
