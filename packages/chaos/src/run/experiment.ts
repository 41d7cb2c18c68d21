// One run, from submitting its jobs to its verdict. Whatever goes wrong, it ends with a result and no writer or probe left.
import { setMaxListeners } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { formatDuration } from "@steppe/cluster";
import { messageOf } from "../errors.ts";
import { judgeWrites } from "../expectations/writes.ts";
import { formatScenario } from "../scenario/format.ts";
import type { Plan } from "../scenario/plan.ts";
import type { ChaosResult, ExpectationResult, FaultRecord, Verdict, WriteSummary } from "../schema/result.ts";
import { type Allocation, Inventory } from "../target/inventory.ts";
import { type ChaosTarget, regionNames } from "../target/target.ts";
import { unlessAborted } from "../workloads/attempt.ts";
import { Prober } from "../workloads/prober.ts";
import type { WorkloadContext } from "../workloads/workload.ts";
import type { RunContext } from "./context.ts";
import { judgeJobs } from "./job-recovery.ts";
import { submitJobs } from "./jobs.ts";
import { recordJobs, rejectRollbacks } from "./leftovers.ts";
import { notesOnHits, notesOnKinds, notesOnOtherJobs, notesOnPlan, notesOnWrites } from "./notes.ts";
import { Timeline } from "./timeline.ts";

/** The options that control a run while it is in progress. */
export interface ExperimentOptions {
  /** Ends the run early, with the verdict `interrupted`. */
  readonly signal?: AbortSignal | undefined;
  /** Called with each line of progress. */
  readonly onProgress?: ((line: string) => void) | undefined;
  /** Set this if the cluster is closed after the run: an interrupted run then does not undo its faults. */
  readonly isDisposable?: boolean | undefined;
}

/** How long to wait for regions that were just restarted, before their writes count as unchecked. */
const LEDGER_TIMEOUT_MS = 20_000;
const LEDGER_POLL_MS = 500;

export class Experiment {
  readonly #context: RunContext;
  readonly #interrupt: AbortSignal;
  readonly #isDisposable: boolean;
  readonly #over = new AbortController();
  readonly #errors: string[] = [];
  readonly #notes: string[] = [];
  #start: { readonly time: string; readonly clockMs: number } | undefined;

  constructor(target: ChaosTarget, plan: Plan, { signal, onProgress, isDisposable = false }: ExperimentOptions) {
    this.#interrupt = signal ?? new AbortController().signal;
    this.#isDisposable = isDisposable;
    const now = (): number => (this.#start === undefined ? 0 : Math.round(performance.now() - this.#start.clockMs));
    const context: WorkloadContext = {
      target,
      regions: regionNames(target.parts),
      history: [],
      signal: AbortSignal.any([this.#interrupt, this.#over.signal]),
      now,
      log: (text) =>
        onProgress?.(this.#start === undefined ? text : `${(now() / 1000).toFixed(1).padStart(6)}s  ${text}`),
    };
    const probers = plan.probes.map((probe) => new Prober(context, probe, plan.jobs));
    const inventory = new Inventory(target);
    this.#context = { ...context, plan, probers, inventory, note: (text) => this.#notes.push(text) };
    setMaxListeners(Infinity, this.#context.signal);
  }

  async run(): Promise<ChaosResult> {
    const { target, plan } = this.#context;
    const timeline = new Timeline(this.#context);
    const since = new Date().toISOString();
    const running = (await this.#guard(() => this.#prepare(timeline, since))) ?? [];
    const writing = this.#start && target.ledger.startWriting();
    if (writing) await this.#guard(() => timeline.play());
    const seen = { startedAt: this.#start?.time ?? since, ...timeline.observations() };
    this.#over.abort();
    await Promise.all([this.#guard(async () => await writing?.stop()), this.#undoFaults(timeline)]);
    const [ledger, ofJobs] = await Promise.all([
      writing && this.#guard(() => unlessAborted(this.#interrupt, () => this.#checkLedger(since))),
      this.#judgeJobs(timeline),
    ]);
    const ofWrites = judgeWrites(plan.expect, { ...seen, ledger });
    const expectations = [...seen.expectations, ...ofJobs, ...ofWrites];
    // Jobs and writes may stay unchecked, unless nothing else has held.
    const required = expectations.some(({ status }) => status === "held") ? seen.expectations : expectations;
    const [verdict, error] = this.#verdict(expectations, required, seen.faults);
    const kinds = [...plan.steps.flatMap((it) => it.do?.kind ?? []), ...timeline.injector.kinds];
    const notes = [
      ...this.#notes,
      ...notesOnOtherJobs(this.#context, running),
      ...notesOnKinds(plan.jobs.length + running.length > 0 ? kinds : []),
      ...notesOnHits(this.#context, seen.faults, running),
      ...notesOnWrites(ledger, ofWrites),
    ];
    return { ...emptyResult(plan, verdict, error), ...seen, expectations, ledger, notes };
  }

  /** Resolves with the allocations that run when the test begins. */
  async #prepare({ steadyState }: Timeline, since: string): Promise<Allocation[]> {
    const { plan, regions, inventory, log, note } = this.#context;
    for (const text of notesOnPlan(this.#context)) note(text);
    await submitJobs(this.#context);
    const record = () => this.#isDisposable || recordJobs(this.#context);
    // Twice: the run may be killed while it waits, and a multiregion job may reach a region only meanwhile.
    await record();
    await steadyState.reach().finally(record);
    await rejectRollbacks(this.#context, since);
    await inventory.refresh();
    const running = (await Promise.all(regions.map((it) => inventory.running(it)))).flat();
    log(`Ready. Testing for ${formatDuration(plan.durationMs)}`);
    this.#start = { time: new Date().toISOString(), clockMs: performance.now() };
    return running;
  }

  async #judgeJobs({ isComplete, steadyState }: Timeline): Promise<ExpectationResult[]> {
    const context = { ...this.#context, signal: this.#interrupt };
    const isReady = isComplete && this.#errors.length === 0;
    const judged = isReady && (await this.#guard(() => judgeJobs(context, steadyState.startedWith)));
    return judged || (await judgeJobs(context));
  }

  /** Faults are undone on a disposable cluster too, because a region must be up for its writes to be checked. */
  async #undoFaults({ injector }: Timeline): Promise<void> {
    for (const step of injector.undoOrder) {
      if (this.#interrupt.aborted && this.#isDisposable) return;
      injector.noticeEnded();
      await injector.undo(step).catch((error) => this.#errors.push(messageOf(error)));
    }
  }

  async #checkLedger(since: string): Promise<WriteSummary> {
    const { target, now, log, note } = this.#context;
    log("checking the acknowledged writes to Steppe's own state");
    let ledger = await target.ledger.check({ since });
    for (const endMs = now() + LEDGER_TIMEOUT_MS; ledger.unchecked > 0 && now() < endMs; ) {
      await sleep(LEDGER_POLL_MS, undefined, { signal: this.#interrupt });
      ledger = await target.ledger.check({ since });
    }
    if (ledger.unchecked > 0)
      note(
        `${ledger.unchecked} of the acknowledged writes to Steppe's own state could not be checked, and may be lost.`,
      );
    return ledger;
  }

  /** Records an error for the result instead of throwing it, so that the run still cleans up. */
  async #guard<T>(action: () => Promise<T>): Promise<T | undefined> {
    try {
      return await action();
    } catch (error) {
      if (!this.#interrupt.aborted) this.#errors.push(messageOf(error));
      return undefined;
    }
  }

  /** A run does not pass if it had to skip a step, or could not check one of the `required` expectations. */
  #verdict(
    all: readonly ExpectationResult[],
    required: readonly ExpectationResult[],
    faults: readonly FaultRecord[],
  ): [Verdict, error?: string] {
    if (this.#errors.length > 0) return ["error", this.#errors.join("\n")];
    if (this.#interrupt.aborted) return ["interrupted"];
    if (all.some(({ status }) => status === "violated")) return ["violated"];
    const gaps = [
      ...faults.flatMap(({ text, error }) => (error === undefined ? [] : `could not apply "${text}": ${error}`)),
      ...required.flatMap((it) => (it.status === "unchecked" ? `could not check "${it.name}": ${it.observed}` : [])),
    ];
    return gaps.length === 0 ? ["passed"] : ["error", gaps.join("\n")];
  }
}

/** The result of a run that has observed nothing. */
export function emptyResult(plan: Plan, verdict: Verdict, error?: string): ChaosResult {
  const head = { name: plan.name, verdict, error, startedAt: new Date().toISOString(), durationMs: 0, seed: plan.seed };
  const lists = { expectations: [], notes: [], faults: [], probes: [], regions: [], logs: [] };
  return { ...head, ...lists, scenario: formatScenario(plan) };
}
