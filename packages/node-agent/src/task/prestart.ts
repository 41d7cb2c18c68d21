// Runs a task's prestart steps, in order, before its driver starts it.
//
// 1. Every start runs all steps again. A step whose work is already done returns at once.
// 2. A step that throws causes a task event, and the restart policy decides what follows.
// 3. For a task that is still running after an agent restart, the steps run in the background with `recovered` set.
import type { GroupNetwork, Mount, TaskContext } from "../drivers/driver.ts";
import type { Variables } from "../drivers/interpolate.ts";
import * as taskEvents from "./events.ts";

/** A step's contribution to the task's context. It replaces the result of that step's previous run. */
export interface Additions {
  /** Environment variables with tokens, and with the addresses of the services that accept them. */
  readonly env?: Variables;
  readonly templateEnv?: Variables;
  readonly secrets?: Variables;
  readonly mounts?: readonly Mount[];
  readonly network?: GroupNetwork | undefined;
}

/** Lets a step control its task. `restart`, `signal` and `run` reject if the task is not running. */
export interface RunningTask {
  readonly isRunning: boolean;
  /** Restarts the task at once, regardless of its restart policy. */
  restart(reason: string): Promise<void>;
  signal(name: string, reason: string): Promise<void>;
  /** Resolves with the exit code. */
  run(command: readonly string[], timeoutMs: number): Promise<number>;
  /** Kills the task and marks it as failed. */
  fail(because: taskEvents.TaskEventFactory): void;
}

export interface PrestartRequest {
  /** The task's context, including the additions of earlier steps. */
  readonly context: TaskContext;
  readonly recovered: boolean;
  /** Aborts when the task is killed or the agent detaches from it. */
  readonly signal: AbortSignal;
  readonly note: (createEvent: taskEvents.TaskEventFactory) => void;
  readonly task: RunningTask;
}

export interface PrestartStep {
  /** Shown in the task event if the step fails. */
  readonly name: string;
  /** Whether `run` has a time limit. Other steps wait for their data for as long as it takes. */
  readonly isBounded?: boolean;
  /** May throw `PrestartError` to choose the task event and to allow a retry. Any other error is unrecoverable. */
  run(request: PrestartRequest): Promise<Additions>;
  /** Called after the task has started. */
  started?(): void;
  /** Why the step is about to restart or notify the running task; undefined if it is not. */
  pending?(signal: AbortSignal): Promise<string | undefined>;
  /** Called when the task is dead or the agent detaches from it. */
  close?(): void;
}

export class PrestartError extends Error {
  readonly event: taskEvents.TaskEventFactory;
  readonly recoverable: boolean;

  constructor(event: taskEvents.TaskEventFactory, recoverable: boolean, options?: ErrorOptions) {
    super("a prestart hook failed", options);
    this.name = "PrestartError";
    this.event = event;
    this.recoverable = recoverable;
  }
}

/** Runs the prestart steps of one task and merges their additions. */
export class Prestart {
  readonly #steps: readonly PrestartStep[];
  readonly #given = new Map<string, Additions>();
  #current: PrestartStep | undefined;

  constructor(steps: readonly PrestartStep[]) {
    this.#steps = steps;
  }

  get isInUnboundedStep(): boolean {
    return this.#current !== undefined && this.#current.isBounded !== true;
  }

  get additions(): Required<Additions> {
    const given = [...this.#given.values()];
    return {
      env: Object.fromEntries(given.flatMap(({ env = {} }) => Object.entries(env))),
      templateEnv: Object.fromEntries(given.flatMap(({ templateEnv = {} }) => Object.entries(templateEnv))),
      secrets: Object.fromEntries(given.flatMap(({ secrets = {} }) => Object.entries(secrets))),
      mounts: given.flatMap(({ mounts = [] }) => mounts),
      network: given.find(({ network }) => network !== undefined)?.network,
    };
  }

  /** Throws `PrestartError`. Calls `context` for each step, so that a step sees the additions of earlier steps. */
  async run(context: () => TaskContext, request: Omit<PrestartRequest, "context">): Promise<void> {
    for (const step of this.#steps) {
      if (request.signal.aborted) return;
      this.#current = step;
      try {
        this.#given.set(step.name, await step.run({ ...request, context: context() }));
      } catch (error) {
        if (error instanceof PrestartError) throw error;
        throw new PrestartError(taskEvents.stepFailed(step.name, error), false, { cause: error });
      } finally {
        this.#current = undefined;
      }
    }
  }

  started(): void {
    for (const step of this.#steps) step.started?.();
  }

  async pending(signal: AbortSignal): Promise<string | undefined> {
    return (await Promise.all(this.#steps.map((step) => step.pending?.(signal)))).find((it) => it !== undefined);
  }

  close(): void {
    for (const step of this.#steps) step.close?.();
  }
}
