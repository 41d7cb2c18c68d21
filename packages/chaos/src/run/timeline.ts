// The timed part of a run. Its schedule stands still while a step or check is under way, so that a slow machine changes
// neither the order of steps nor how long a fault lasts.
import { setTimeout as sleep } from "node:timers/promises";
import { formatDuration } from "@steppe/cluster";
import { isUndecided, judgeProbe, unchecked } from "../expectations/probes.ts";
import { nameOf, type TimelineEvent, timelineOf } from "../scenario/steps.ts";
import type { ChaosResult, ExpectationResult, RegionTimeline } from "../schema/result.ts";
import type { Check } from "../schema/scenario.ts";
import { LiveAllocations } from "../target/allocations.ts";
import { regionNames } from "../target/layout.ts";
import { describeCheck, runCheck } from "./checks.ts";
import type { RunContext } from "./context.ts";
import { Injector } from "./injector.ts";
import { Prober } from "./prober.ts";
import { SteadyState } from "./steady-state.ts";
import { watchRegion } from "./watch-region.ts";

export type Observations = Pick<ChaosResult, "durationMs" | "expectations" | "faults" | "probes" | "regions">;

const REFRESH_MS = 1_000;
const TELL_EVERY_MS = 10_000;
const OVERTIME_POLL_MS = 200;

export class Timeline {
  readonly injector: Injector;
  readonly steadyState: SteadyState;
  readonly #context: RunContext;
  readonly #probers: readonly Prober[];
  readonly #live: LiveAllocations;
  readonly #checked = new Map<Check, ExpectationResult>();
  #regions: readonly RegionTimeline[] = [];
  #positionMs = 0;
  #isComplete = false;

  constructor(context: RunContext) {
    this.#context = context;
    this.#probers = context.plan.probes.map((probe) => new Prober(context, probe));
    this.#live = new LiveAllocations(context.target);
    this.injector = new Injector(context);
    this.steadyState = new SteadyState(context, this.#probers);
  }

  /** Rejects at the first step that fails. */
  async play(): Promise<void> {
    const { target, plan, signal } = this.#context;
    this.#regions = regionNames(target).map((name) => watchRegion(this.#context, name));
    for (const prober of this.#probers) prober.start();
    try {
      for (const event of timelineOf(plan.steps, plan.checks)) {
        await this.#advanceTo(event.atMs);
        signal.throwIfAborted();
        await this.#perform(event);
      }
      await this.#advanceTo(plan.durationMs);
    } finally {
      await Promise.all(this.#probers.map((prober) => prober.stop()));
    }
    await this.#overtime();
    signal.throwIfAborted();
    this.#isComplete = true;
  }

  /** Up to now, however far the run has come. */
  observations(): Observations {
    const { plan, now } = this.#context;
    const [durationMs, faults, isComplete] = [now(), this.injector.records, this.#isComplete];
    const measured = this.#probers.map((prober) => ({ probe: prober.result(durationMs), limits: prober.limits }));
    const expectations = [
      ...measured.flatMap(({ probe, limits }) => judgeProbe(probe, limits, { faults, isComplete })),
      ...plan.checks.map((check) => this.#checked.get(check) ?? unchecked(describeCheck(check), "not reached")),
    ];
    return { durationMs, expectations, faults, probes: measured.map(({ probe }) => probe), regions: this.#regions };
  }

  async #perform(event: TimelineEvent): Promise<void> {
    if (event.kind === "check") {
      const result = await runCheck(this.#context, event.check, { probers: this.#probers, live: this.#live });
      this.#checked.set(event.check, result);
      return this.#context.tell(`check ${result.status} ${result.name}`);
    }
    if (event.kind === "undo") return await this.injector.undo(event.step);
    if (event.step.settle) await this.steadyState.regain();
    const { target, plan } = this.#context;
    // The step may take down the servers that a later check would have to ask.
    if (plan.checks.some(({ live }) => live))
      await Promise.all(regionNames(target).map((it) => this.#live.learnJobs(it)));
    await this.injector.apply(event.step);
  }

  async #advanceTo(atMs: number): Promise<void> {
    const { target, plan, signal } = this.#context;
    while (this.#positionMs < atMs) {
      const strideMs = Math.min(atMs - this.#positionMs, REFRESH_MS - (this.#positionMs % REFRESH_MS));
      await Promise.all([sleep(strideMs, undefined, { signal }), target.refresh()]);
      this.injector.noticeEnded();
      this.#positionMs += strideMs;
      if (this.#positionMs % TELL_EVERY_MS === 0 && this.#positionMs < plan.durationMs) this.#tellProgress();
    }
  }

  /** An outage that is open at the end gets the time to show whether it is within its limit. */
  async #overtime(): Promise<void> {
    const { now, signal, tell } = this.#context;
    const mayRecover = (it: Prober): boolean => isUndecided(it.result(now()), it.limits, this.injector.records);
    const attemptAll = (): Promise<unknown> => Promise.all(this.#probers.map((prober) => prober.attempt()));
    // A probe with a long interval may not have seen the last step yet.
    await attemptAll();
    // Probes that fail in turn must not keep the run going for ever.
    const limits = this.#probers.flatMap(({ limits: it }) => [it.maxOutageMs ?? 0, it.maxRecoveryMs ?? 0]);
    const longestMs = Math.max(0, ...limits.filter(Number.isFinite));
    const endMs = now() + longestMs;
    const isWaiting = (): boolean => !signal.aborted && now() <= endMs && this.#probers.some(mayRecover);
    if (isWaiting()) tell(`waiting up to ${formatDuration(longestMs)} for an outage to end or to exceed its limit`);
    while (isWaiting()) {
      await sleep(OVERTIME_POLL_MS, undefined, { signal });
      await attemptAll();
    }
  }

  #tellProgress(): void {
    const { plan, tell } = this.#context;
    const passing = `${this.#probers.filter(({ isPassing }) => isPassing).length} of ${this.#probers.length}`;
    const faults = this.injector.activeSteps.map(nameOf).join(", ") || "none";
    tell(`${formatDuration(plan.durationMs - this.#positionMs)} left; probes passing: ${passing}; faults: ${faults}`);
  }
}
