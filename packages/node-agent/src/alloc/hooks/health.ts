// Decides an allocation's deployment health: once, and again for each deployment that updates the allocation in place.

import { timer } from "@steppe/concurrency";
import type { Clock } from "@steppe/model";
import { type AllocationUpdate, AllocDeploymentStatus, type AssignedAllocation } from "@steppe/proto";
import type { CheckResult } from "../../checks/allocation-checks.ts";
import { allocationUnhealthy, checkFailing } from "../../task/events.ts";
import { decideHealth, healthRules, unhealthyReasons, verdictWithoutRules } from "../health.ts";
import type { Allocation, AllocHook } from "../hook.ts";
import { nextStep } from "../lifecycle.ts";
import type { AllocationSnapshot } from "../store.ts";
import type { LeaseHook } from "./lease.ts";
import type { ServicesHook } from "./services.ts";

/**
 * An agent that was stalled or down learns of its tasks' exits only after its overdue timers have fired. So it waits as
 * long as a healthy verdict is overdue, up to this limit, and then judges again.
 */
const CATCH_UP_MS_MAX = 1000;

interface Judgement {
  readonly deploymentId: string;
  /** When the healthy deadline began to run. As in Nomad, the wait for the previous allocation does not count. */
  sinceMs?: number;
  /** Set while the allocation looks healthy. See `CATCH_UP_MS_MAX`. */
  catchUp?: "waiting" | "done" | undefined;
  verdict?: AllocDeploymentStatus | undefined;
}

export class HealthHook implements AllocHook {
  readonly #alloc: Allocation;
  readonly #lease: LeaseHook;
  readonly #services: ServicesHook;
  readonly #clock: Clock;
  #last: Judgement | undefined;
  #cancelTimer: (() => void) | undefined;

  constructor(alloc: Allocation, lease: LeaseHook, services: ServicesHook, clock: Clock) {
    this.#alloc = alloc;
    this.#lease = lease;
    this.#services = services;
    this.#clock = clock;
  }

  restore({ deployment }: AllocationSnapshot): void {
    this.#current.verdict = deployment;
  }

  /** A new deployment needs its own verdict, although the tasks keep running. */
  update({ DeploymentID }: AssignedAllocation): void {
    if (DeploymentID !== this.#last?.deploymentId) this.#alloc.dispatch({ kind: "changed" });
  }

  changed(): void {
    const { isStopRequested, terminal, place, taskRunners } = this.#alloc;
    // The desired status changes before the stop is requested.
    if (isStopRequested || place.assigned.DesiredStatus !== "run") return;
    // A singleton's allocation gets its lease only when the previous allocation has ended.
    if (this.#lease.awaitsGrant && !terminal) return;
    // Like the client status, the verdict waits until the siblings of a failed task are dead.
    if (nextStep([...taskRunners.values()]).kill !== undefined) return;
    this.#services.awaitHealth(this.#judge(this.#current) && !terminal);
  }

  /** A deployment that reaches its progress deadline stops allocations that have no verdict yet. */
  prekill(): void {
    const { deploymentId, verdict } = this.#current;
    if (deploymentId === "" || verdict !== undefined) return;
    for (const [task, runner] of this.#alloc.taskRunners) {
      const check = this.#failingCheck(task);
      if (check !== undefined) runner.emitEvent(checkFailing(check));
    }
  }

  postrun(): void {
    this.#cancelTimer?.();
  }

  detach(): void {
    this.#cancelTimer?.();
  }

  snapshot(): Partial<AllocationSnapshot> {
    const { verdict } = this.#current;
    return verdict === undefined ? {} : { deployment: verdict };
  }

  report(update: AllocationUpdate): void {
    update.DeploymentStatus = this.#current.verdict;
  }

  /** The judgement for the allocation's present deployment, so that an earlier verdict is never reported for it. */
  get #current(): Judgement {
    const deploymentId = this.#alloc.place.assigned.DeploymentID;
    if (this.#last?.deploymentId !== deploymentId) this.#last = { deploymentId };
    return this.#last;
  }

  /** Returns true if the verdict is still undecided and depends on service checks. */
  #judge(judgement: Judgement): boolean {
    const { place, taskRunners, terminal } = this.#alloc;
    const rules = healthRules(place.job.Type, place.group, judgement.deploymentId !== "");
    if (judgement.verdict?.Healthy !== undefined) return false;
    const states = new Map([...taskRunners].map(([name, task]) => [name, task.state]));
    if (rules === undefined) {
      const Healthy = verdictWithoutRules(place.job.Type, judgement.deploymentId !== "", states);
      if (Healthy !== undefined)
        judgement.verdict = AllocDeploymentStatus.create({ Healthy, Timestamp: this.#clock.wallNs() });
      return false;
    }
    const checks = this.#services.standing();
    const now = { monotonicMs: this.#clock.monotonicMs(), wallNs: this.#clock.wallNs() };
    judgement.sinceMs ??= now.monotonicMs;
    const health = decideHealth(rules, place.group, states, checks, judgement.sinceMs, now);
    if (health.kind === "wait") {
      judgement.catchUp = undefined;
      this.#judgeAgain(judgement, health.ms);
      return rules.usesChecks;
    }
    if (health.kind === "healthy" && judgement.catchUp !== "done" && !terminal) {
      if (judgement.catchUp === undefined) this.#judgeAgain(judgement, Math.min(health.overdueMs, CATCH_UP_MS_MAX));
      judgement.catchUp = "waiting";
      return rules.usesChecks;
    }
    this.#cancelTimer?.();
    judgement.verdict = AllocDeploymentStatus.create({ Healthy: health.kind === "healthy", Timestamp: now.wallNs });
    const reasons = health.kind === "healthy" ? [] : unhealthyReasons(rules, place.group, states, checks, now.wallNs);
    for (const [task, reason] of reasons) {
      const check = rules.usesChecks ? this.#failingCheck(task) : undefined;
      taskRunners.get(task)?.emitEvent(allocationUnhealthy(reason, check));
    }
    return false;
  }

  /** A task that does not run has a reason of its own. */
  #failingCheck(task: string): CheckResult | undefined {
    const isRunning = this.#alloc.taskRunners.get(task)?.state.State === "running";
    return isRunning ? this.#services.checks.lastFailure(task) : undefined;
  }

  #judgeAgain(judgement: Judgement, ms: number): void {
    this.#cancelTimer?.();
    if (this.#alloc.closing.aborted) return;
    this.#cancelTimer = timer(this.#clock, ms, () => {
      if (judgement.catchUp === "waiting") judgement.catchUp = "done";
      this.#alloc.dispatch({ kind: "changed" });
    });
  }
}
