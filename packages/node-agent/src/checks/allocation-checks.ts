// Runs the service checks of one allocation, each at its interval while its task is running.
//
// 1. A check first runs when its task starts. Results from before that start are discarded.
// 2. Probes of one check never overlap: the next interval begins when a result arrives.
// 3. After the grace period, enough consecutive failures cause one restart, and the count starts again.
// 4. Until a check's first result, its service keeps its previous status. So a starting task gets no traffic before it
//    passes, and neither an in-place update nor an agent restart takes traffic away from a healthy task.

import { createHash } from "node:crypto";
import { pause } from "@steppe/concurrency";
import type { Clock } from "@steppe/model";
import type { FailingChecks } from "@steppe/proto";
import { regionNs } from "../region-time.ts";
import type { CheckPlan, RestartOnFailure } from "./check-plan.ts";
import type { Probe, ProbeResult } from "./probe.ts";

export interface AllocationChecksDeps {
  readonly allocId: string;
  /** `job.group[0]`, as the API names it. */
  readonly allocName: string;
  readonly probe: Probe;
  readonly clock: Clock;
  /** Called when a check's status changes. */
  readonly changed: () => void;
  /** Restarts the task, or all tasks of the group if `task` is empty. */
  readonly restart: (task: string, reason: string, failure: CheckResult) => void;
  /** Called with the result of every probe. */
  readonly answered: (plan: CheckPlan, answer: ProbeResult) => void;
}

/** A check's latest result, in the API's format. */
export interface CheckResult {
  readonly ID: string;
  readonly Mode: "healthiness" | "readiness";
  readonly Status: "pending" | "success" | "failure";
  readonly StatusCode?: number;
  readonly Output: string;
  /** Unix seconds. */
  readonly Timestamp: number;
  readonly Group: string;
  readonly Task?: string;
  readonly Service: string;
  readonly Check: string;
}

/** The state of a check that counts towards deployment health. */
export interface CheckStanding {
  readonly service: string;
  /** Empty for a group-level service. */
  readonly task: string;
  /** The wall time since which the check has been passing. Undefined if it is not passing. */
  readonly passingSinceNs: number | undefined;
}

const PENDING_OUTPUT = "nomad: waiting to run";

export class AllocationChecks {
  readonly #deps: AllocationChecksDeps;
  readonly #runners = new Map<string, CheckRunner>();
  /** The failing checks to report to the servers, or undefined if all pass. Updated by `follow`. */
  failing: FailingChecks | undefined;

  constructor(deps: AllocationChecksDeps) {
    this.#deps = deps;
  }

  get isEmpty(): boolean {
    return this.#runners.size === 0 && this.failing === undefined;
  }

  /** Starts and stops checks to match `plans`. Call this whenever the job or a task's state changes. */
  follow(plans: readonly CheckPlan[], runs: (task: string) => boolean): void {
    const wanted = new Map(plans.map((plan) => [plan.key, plan]));
    for (const [key, runner] of this.#runners) {
      if (wanted.has(key)) continue;
      runner.pause();
      this.#runners.delete(key);
    }
    for (const [key, plan] of wanted) {
      const runner = this.#runners.get(key) ?? new CheckRunner(plan, this.#deps);
      this.#runners.set(key, runner);
      if (runs(plan.task)) runner.begin();
      else runner.pause();
    }
    const failing = [...this.#runners.values()].filter(({ isAwaited, plan, result }) =>
      isAwaited ? this.failing?.Services.includes(plan.serviceKey) : result.Status !== "success",
    );
    const Services = [...new Set(failing.map(({ plan }) => plan.serviceKey))];
    const Unhealthy = failing.some(({ plan }) => plan.mode === "healthiness");
    this.failing = Services.length === 0 ? undefined : { Services, Unhealthy };
  }

  results(): Record<string, CheckResult> {
    return Object.fromEntries([...this.#runners.values()].map(({ result }) => [result.ID, result]));
  }

  standing(counts: (plan: CheckPlan) => boolean = () => true): CheckStanding[] {
    const waitedFor = [...this.#runners.values()].filter(({ plan }) => plan.mode === "healthiness" && counts(plan));
    return waitedFor.map(({ plan: { service, task }, passingSinceNs }) => ({ service, task, passingSinceNs }));
  }

  /** The last answer of a check of the task or its group that counts towards health, and has not passed since. */
  lastFailure(task: string): CheckResult | undefined {
    return [...this.#runners.values()].find(
      ({ plan, lastFailure }) => lastFailure && plan.mode === "healthiness" && ["", task].includes(plan.task),
    )?.lastFailure;
  }

  close(): void {
    for (const runner of this.#runners.values()) runner.pause();
  }
}

class CheckRunner {
  readonly plan: CheckPlan;
  readonly #deps: AllocationChecksDeps;
  readonly #id: string;
  result: CheckResult;
  /** Unlike `result`, it outlasts the task's stop. */
  lastFailure: CheckResult | undefined;
  passingSinceNs: number | undefined;
  #probing: AbortController | undefined;

  constructor(plan: CheckPlan, deps: AllocationChecksDeps) {
    this.plan = plan;
    this.#deps = deps;
    this.#id = createHash("sha256").update(`${deps.allocId} ${plan.key}`).digest("hex").slice(0, 32);
    this.result = this.#newResult("pending", PENDING_OUTPUT, 0);
  }

  /** Whether the check is running but has no result yet. */
  get isAwaited(): boolean {
    return this.#probing !== undefined && this.result.Status === "pending";
  }

  begin(): void {
    if (this.#probing !== undefined) return;
    this.#probing = new AbortController();
    void this.#probeLoop(this.#probing.signal);
  }

  pause(): void {
    if (this.#probing === undefined) return;
    this.#probing.abort();
    this.#probing = undefined;
    this.passingSinceNs = undefined;
    this.result = this.#newResult("pending", PENDING_OUTPUT, 0);
  }

  /** Probes at the check's interval until the signal aborts. Never rejects. */
  async #probeLoop(signal: AbortSignal): Promise<void> {
    const { clock, probe } = this.#deps;
    const { question, timeoutMs, intervalMs, restart } = this.plan;
    const beganMs = clock.monotonicMs();
    for (let failures = 0; !signal.aborted; ) {
      const answer = await probe(question, timeoutMs, signal);
      if (signal.aborted) return;
      const counts = restart !== undefined && clock.monotonicMs() - beganMs >= restart.graceMs;
      const isHealthy = answer.isWarning ? restart?.ignoresWarnings || answer.ok : answer.ok;
      failures = isHealthy || !counts ? 0 : failures + 1;
      this.#record(answer.ok, answer.output, answer.statusCode);
      this.#deps.answered(this.plan, answer);
      if (restart !== undefined && failures >= restart.limit) {
        failures = 0;
        this.#restart(restart);
      }
      await pause(clock, intervalMs, signal);
    }
  }

  #record(ok: boolean, output: string, statusCode: number): void {
    const before = this.result.Status;
    this.passingSinceNs = ok ? (this.passingSinceNs ?? this.#deps.clock.wallNs()) : undefined;
    this.result = this.#newResult(ok ? "success" : "failure", output, statusCode);
    this.lastFailure = ok ? undefined : this.result;
    if (this.result.Status !== before) this.#deps.changed();
  }

  #restart({ task }: RestartOnFailure): void {
    this.#deps.restart(task, `healthcheck: check ${JSON.stringify(this.plan.check)} unhealthy`, this.result);
  }

  #newResult(Status: CheckResult["Status"], Output: string, statusCode: number): CheckResult {
    const { mode, task, service, check } = this.plan;
    return {
      ID: this.#id,
      Mode: mode,
      Status,
      Output,
      Timestamp: Math.floor(regionNs(this.#deps.clock) / 1e9),
      ...(statusCode !== 0 && { StatusCode: statusCode }),
      ...(task !== "" && { Task: task }),
      Group: this.#deps.allocName,
      Service: service,
      Check: check,
    };
  }
}
