// The timed phase of a run. Its schedule pauses while a step or check is in progress, so that a slow machine changes
// neither the order of steps nor how long a fault lasts.
import { setTimeout as sleep } from "node:timers/promises";
import { formatDuration, isFault } from "@steppe/cluster";
import { isUndecided, judgeProbe, probeResult, selectProbe, undecidedMaxMs } from "../expectations/probes.ts";
import { endingAt, type Plan } from "../scenario/plan.ts";
import { nameOf, type PlannedStep, type TimelineEvent, timelineOf } from "../scenario/steps.ts";
import { type ChaosResult, type ExpectationResult, type RegionTimeline, unchecked } from "../schema/result.ts";
import type { Check } from "../schema/scenario.ts";
import { watchRegion } from "../target/observe.ts";
import type { Pacer } from "../workloads/pacer.ts";
import type { Prober } from "../workloads/prober.ts";
import { describeCheck, runCheck } from "./checks.ts";
import type { RunContext } from "./context.ts";
import { Injector } from "./injector.ts";
import { judgeProbeRecovery } from "./probe-recovery.ts";
import { SteadyState } from "./steady-state.ts";
import { TestWrites } from "./test-writes.ts";
import { WorkloadRecovery } from "./workload-recovery.ts";

type Surging = Pick<Pacer, "startSurge" | "endSurge">;

const REFRESH_MS = 1_000;
const LOG_EVERY_MS = 10_000;
/** Lets the clients finish slow operations and get up to speed before a fault. */
const SURGE_LEAD_MS = 300;
const OVERTIME_POLL_MS = 200;

export class Timeline {
  /** The run's plan, or after `endEarly` its first part. */
  plan: Plan;
  readonly injector: Injector;
  readonly steadyState: SteadyState;
  readonly testWrites: TestWrites;
  readonly #context: RunContext;
  readonly #checked = new Map<Check, ExpectationResult>();
  #regions: readonly RegionTimeline[] = [];
  /** The probers that have violated no limit. The run waits only for their recovery. */
  #soundProbers: readonly Prober[] = [];
  #probeRecoveries: ExpectationResult[] | undefined;
  #positionMs = 0;
  #isComplete = false;

  constructor(context: RunContext) {
    this.#context = context;
    this.plan = context.plan;
    this.injector = new Injector(context);
    this.steadyState = new SteadyState(context);
    this.testWrites = new TestWrites(context.target);
  }

  /** Whether the test has run to its end. */
  get isComplete(): boolean {
    return this.#isComplete;
  }

  get positionMs(): number {
    return this.#positionMs;
  }

  /** The limits and checks that are violated already, while the test is in progress. */
  get violated(): ExpectationResult[] {
    const all = this.#isComplete ? [] : [...this.#probes().flatMap(judgeProbe), ...this.#checked.values()];
    return all.filter(({ status }) => status === "violated");
  }

  /** Skips the faults that have not begun, if that is safe. The run still waits for recovery as usual. */
  endEarly(): void {
    this.plan = endingAt(this.plan, this.#positionMs);
  }

  /** Rejects at the first step that fails. The clients of the workloads go on reading, until the caller stops them. */
  async play(): Promise<void> {
    const { target, regions, plan, probers, workloads, signal, now, pace } = this.#context;
    this.#regions = regions.map((name) => watchRegion(target, name, signal, now, pace.regionPollMs));
    for (const it of [...probers, ...workloads]) it.start();
    try {
      for (const event of timelineOf(plan.steps, plan.checks)) await this.#perform(event);
      await this.#advanceTo(plan.durationMs);
    } finally {
      for (const it of workloads) it.stopWriting();
      await Promise.all(probers.map((it) => it.stop()));
    }
    await this.#overtime();
    signal.throwIfAborted();
    this.#isComplete = true;
  }

  /**
   * Runs the final steps, reads and checks, once the faults are undone and the jobs have recovered. It takes its own
   * signal, because that of the timed phase has aborted by then.
   */
  async finish(signal: AbortSignal): Promise<void> {
    const context = { ...this.#context, signal };
    const { plan, workloads } = context;
    const isAtEnd = ({ atMs }: { readonly atMs: number }): boolean => atMs === Infinity;
    const recoveries = workloads.map((it) => new WorkloadRecovery(context, it));
    // A step at the end may be what brings the replicas up to date, and so has to follow the last write if it can.
    if (plan.steps.some(isAtEnd)) await Promise.all(recoveries.map((it) => it.write()));
    for (const step of plan.steps.filter(isAtEnd)) await this.injector.apply(step, signal);
    await Promise.all([
      judgeProbeRecovery(context, this.#soundProbers, true).then((results) => {
        this.#probeRecoveries = results;
      }),
      ...recoveries.map((it) => it.run()),
    ]);
    for (const check of plan.checks.filter(isAtEnd)) await this.#check(check, signal);
  }

  async probeRecoveries(): Promise<ExpectationResult[]> {
    return this.#probeRecoveries ?? (await judgeProbeRecovery(this.#context, this.#soundProbers, false));
  }

  get checks(): ExpectationResult[] {
    return this.#context.plan.checks.map(
      (it, _, all) => this.#checked.get(it) ?? unchecked(describeCheck(it, all), "not reached"),
    );
  }

  /** What has been observed up to now, however far the run has come. The expectations are those of the probes. */
  observations(): Pick<ChaosResult, "durationMs" | "expectations" | "faults" | "probes" | "regions"> {
    const { now, probers } = this.#context;
    const [durationMs, faults] = [now(), this.injector.records];
    const probes = this.#probes(durationMs);
    const judged = probes.map(judgeProbe);
    this.#soundProbers = probers.filter((_, n) => judged[n]?.every(({ status }) => status !== "violated"));
    return { durationMs, expectations: judged.flat(), faults, probes: probes.map(probeResult), regions: this.#regions };
  }

  #probes(durationMs = this.#context.now()) {
    const { plan, probers } = this.#context;
    const recording = { faults: this.injector.records, durationMs, isComplete: this.#isComplete };
    return probers.map(({ probe, history, instances }) =>
      selectProbe(probe, plan, { ...recording, history, instances }),
    );
  }

  async #perform(event: TimelineEvent): Promise<void> {
    const { signal, workloads } = this.#context;
    const pacers = event.kind === "apply" ? this.#surgingAt(event.step) : [];
    await this.#advanceTo(event.atMs - (pacers.length > 0 ? SURGE_LEAD_MS : 0));
    signal.throwIfAborted();
    if (event.kind === "check") return await this.#check(event.check, signal);
    if (!this.plan.steps.includes(event.step)) return;
    await (event.kind === "undo" ? this.#undo(event.step) : this.#apply(event.step, pacers));
    for (const it of workloads) it.noticeStep();
  }

  /** The clients and writes that speed up for this step. A command or function counts as a fault, since it may be one. */
  #surgingAt({ do: operation, idle }: PlannedStep): Surging[] {
    if (idle || (operation !== undefined && !isFault(operation.kind))) return [];
    const { workloads, pace } = this.#context;
    const pacers = workloads.map(({ pacer }) => pacer).filter(({ canSurge }) => canSurge);
    return pace.surgesWrites ? [...pacers, this.testWrites] : pacers;
  }

  async #apply(step: PlannedStep, pacers: readonly Surging[]): Promise<void> {
    if (step.settle) await this.steadyState.regain();
    const resumes = step.idle ? await Promise.all(this.#context.workloads.map((it) => it.pause())) : [];
    for (const it of pacers) it.startSurge();
    try {
      await this.#advanceTo(step.atMs);
      // The step may take down the servers, which alone know the job of each allocation.
      await this.#context.inventory.refresh();
      if (this.plan.steps.includes(step)) await this.injector.apply(step);
    } finally {
      for (const it of pacers) it.endSurge();
      for (const resume of resumes) resume();
    }
  }

  async #undo(step: PlannedStep): Promise<void> {
    // The service may come back before the undo returns.
    for (const it of this.#context.workloads) it.noticeStep();
    await this.injector.undo(step);
  }

  async #check(check: Check, signal: AbortSignal): Promise<void> {
    const result = await runCheck({ ...this.#context, signal }, check);
    this.#checked.set(check, result);
    this.#context.log(`check ${result.status} ${result.name}`);
  }

  async #advanceTo(atMs: number): Promise<void> {
    const { target, signal } = this.#context;
    while (this.#positionMs < Math.min(atMs, this.plan.durationMs)) {
      const strideMs = Math.min(atMs - this.#positionMs, REFRESH_MS - (this.#positionMs % REFRESH_MS));
      await Promise.all([sleep(strideMs, undefined, { signal }), target.refresh()]);
      this.injector.noticeChanges();
      this.#positionMs += strideMs;
      if (this.#positionMs % LOG_EVERY_MS === 0 && this.#positionMs < this.plan.durationMs) this.#logProgress();
    }
  }

  /** Extends the run while an outage is open, until it ends or exceeds its limit. */
  async #overtime(): Promise<void> {
    const { probers, now, signal, log } = this.#context;
    const attemptEach = (): Promise<unknown> => Promise.all(probers.map((prober) => prober.attempt()));
    // A probe with a long interval may not have seen the last step yet.
    await attemptEach();
    // Probes that fail in turn must not keep the run going for ever.
    const longestMs = Math.max(0, ...this.#probes().map(undecidedMaxMs));
    const endMs = now() + longestMs;
    const isWaiting = (): boolean => !signal.aborted && now() <= endMs && this.#probes().some(isUndecided);
    if (isWaiting()) log(`waiting up to ${formatDuration(longestMs)} for an outage to end or to exceed its limit`);
    while (isWaiting()) {
      await sleep(OVERTIME_POLL_MS, undefined, { signal });
      await attemptEach();
    }
  }

  #logProgress(): void {
    const { probers, workloads, log } = this.#context;
    const operations = workloads.reduce((sum, { history }) => sum + history.length, 0);
    const parts = [
      `${formatDuration(this.plan.durationMs - this.#positionMs)} left`,
      (probers.length > 0 || workloads.length === 0) &&
        `probes passing: ${probers.filter(({ isPassing }) => isPassing).length} of ${probers.length}`,
      workloads.length > 0 && `operations: ${operations}`,
      `faults: ${this.injector.activeSteps.map(nameOf).join(", ") || "none"}`,
    ];
    log(parts.filter(Boolean).join("; "));
  }
}
