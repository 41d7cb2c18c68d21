// Decides an allocation's deployment health: once, and again for each deployment that updates the allocation in place.
import type { Clock } from "@steppe/model";
import { AllocDeploymentStatus, type Job, type TaskGroup, type TaskState } from "@steppe/proto";
import type { CheckStanding } from "../../checks/allocation-checks.ts";
import { decideHealth, healthRules, unhealthyReasons } from "../health.ts";

export interface Judged {
  readonly job: Job;
  readonly group: TaskGroup;
  readonly inDeployment: boolean;
  readonly states: ReadonlyMap<string, TaskState>;
  readonly checks: readonly CheckStanding[];
}

export class HealthJudge {
  readonly #clock: Clock;
  readonly #closing: AbortSignal;
  readonly #reevaluate: () => void;
  readonly #onUnhealthy: (task: string, reason: string) => void;
  #verdict: AllocDeploymentStatus | undefined;
  /** When the healthy deadline began to run. As in Nomad, the wait for the previous allocation does not count. */
  #sinceMs: number | undefined;
  #timer: AbortController | undefined;

  /** The last callback receives each task that made the allocation unhealthy, with the reason. */
  constructor(
    clock: Clock,
    closing: AbortSignal,
    reevaluate: () => void,
    onUnhealthy: (task: string, reason: string) => void,
  ) {
    this.#onUnhealthy = onUnhealthy;
    this.#clock = clock;
    this.#closing = closing;
    this.#reevaluate = reevaluate;
  }

  get verdict(): AllocDeploymentStatus | undefined {
    return this.#verdict;
  }

  /** Restores the verdict of a previous agent process. */
  restore(verdict: AllocDeploymentStatus | undefined): void {
    this.#verdict = verdict;
  }

  /** Discards the verdict and restarts the deadline, for a new deployment. */
  startOver(): void {
    this.#verdict = undefined;
    this.#sinceMs = undefined;
  }

  /** Evaluates health. Returns true if the verdict is still undecided and depends on service checks. */
  judge({ job, group, inDeployment, states, checks }: Judged): boolean {
    const rules = healthRules(job.Type, group, inDeployment);
    if (rules === undefined || this.#verdict?.Healthy !== undefined) return false;
    this.#timer?.abort();
    const clock = this.#clock;
    const now = { monotonicMs: clock.monotonicMs(), wallNs: clock.wallNs() };
    this.#sinceMs ??= now.monotonicMs;
    const health = decideHealth(rules, group, states, checks, this.#sinceMs, now);
    if (health.kind !== "wait") {
      this.#verdict = AllocDeploymentStatus.create({ Healthy: health.kind === "healthy", Timestamp: now.wallNs });
      if (health.kind === "healthy") return false;
      const reasons = unhealthyReasons(rules, group, states, checks, now.wallNs);
      for (const [task, reason] of reasons) this.#onUnhealthy(task, reason);
      return false;
    }
    const timer = new AbortController();
    this.#timer = timer;
    clock.after(health.ms, AbortSignal.any([timer.signal, this.#closing])).then(this.#reevaluate, () => {
      // The timer was cancelled: a task or a check changed, or the allocation ended.
    });
    return rules.usesChecks;
  }
}
